/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * adopt.c: makes the catalog match the data disk.  Either of them may be new,
 * damaged or restored from a backup.  The copies and their snapshots decide,
 * and nothing is deleted here.
 */
#include "catalog.h"

/* Takes the states of ENTRY from the SNAPSHOTS of its copy. */
static void
adopt_snapshots (const struct mirror *mirror, struct entry *entry,
                 struct snapshot_items snapshots)
{
  AUTO (numbers, listed) = entry->states;
  size_t missing = listed.count;
  uint64_t summed = 0;

  entry->states = (struct numbers){};
  vector_foreach (one, snapshots) {
    uint64_t time = format_read_utc (one->name);

    if (time == 0 || lists_has_number (entry->dropped, time))
      continue;
    vector_add (&entry->states, time);
    if (lists_has_number (listed, time))
      missing--;
    else if (disk_has (mirror, entry, time, DISK_SUM))
      summed = time;
  }
  if (!schema_equal (AS (numbers, &entry->states), AS (numbers, &listed))) {
    /* The newest adopted state knows the names of those that have expired. */
    AUTO (disk_sum, sum) = {};

    disk_read (mirror, entry, summed, DISK_SUM, AS (disk_sum, &sum));
    vector_foreach (span, sum.used)
      vector_add (&entry->used, *span);
    entry->segments.count = 0;
    entry->made = 0;
  }
  if (missing > 0)
    entry->has_lost_states = true;
  damage_adopt (mirror, entry, snapshots);
}

bool
adopt_states (const struct mirror *mirror, struct entry *entry)
{
  const char *copy = entry->copy;
  AUTO (node_status, status) = copy_start (copy, 0) ? mirror_status (copy)
                                                    : (struct node_status){};
  AUTO (snapshot_list, snapshots) = status.exists ? mirror_snapshots (copy)
                                                  : (struct snapshot_list){};
  const char *node = status.node_id;
  uint64_t damaged = entry->damaged;

  if (catalog_newest (entry) != 0 && !files_exists (copy_image (copy)))
    adopt_snapshots (mirror, entry, (struct snapshot_items){});
  if (!snapshots.exists)
    return false;
  adopt_snapshots (mirror, entry, snapshots.items);
  entry->damaged = catalog_count (mirror, entry, DISK_DAMAGED);
  /* Without segments, the next transfer compares all data.  It also fetches the
   * pieces that cannot be read.
   */
  if (entry->damaged > damaged ||
      (!entry->compares &&
       disk_has (mirror, entry, catalog_newest (entry), DISK_DAMAGED)) ||
      (entry->node[0] != '\0' && strcmp (entry->node, node) != 0) ||
      (!entry->is_writing && catalog_newest (entry) != 0 &&
       !mirror_is_unchanged (copy, UTC_OF (catalog_newest (entry)))))
    entry->segments.count = 0;
  entry_set_text (entry->node, node);
  entry_set_text (entry->copy_id, status.volume_id);
  return true;
}

/* Adds an entry for COPY, which is called MIRROR.VOLUME.NUMBER.  If no checksum
 * names the volume's id, the next survey finds the volume by its name.
 */
static void
adopt_copy (const struct mirror *mirror, const char *copy)
{
  const char *name = copy + strlen (mirror->name) + 1;
  struct entry *entry = catalog_add_entry (mirror, copy);
  char id[ID_TEXT] = "";

  entry_set_text (
    entry->volume,
    files_text ("%.*s", (int) (strrchr (copy, '.') - name), name));
  copy_configure (copy, 0, true);
  adopt_states (mirror, entry);
  vector_foreach (state, entry->states) {
    AUTO (disk_sum, sum) = {};

    disk_read (mirror, entry, *state, DISK_SUM, AS (disk_sum, &sum));
    if (!conf_is_volume (sum.origin.volume))
      continue;
    entry_set_text (id, sum.origin.id);
    entry_set_text (entry->volume, sum.origin.volume);
    entry_set_text (entry->group, sum.origin.group);
    if (sum.origin.has_settings)
      pairs_set (&entry->settings, &sum.origin.settings);
    entry->has_settings |= sum.origin.has_settings;
  }
  if (catalog_find (mirror, id, id) == NULL)
    entry_set_text (entry->id, id);
  life_forget_content (entry);
}

/* Follows a rename of the promoted volume of ENTRY.  Returns false if the user
 * has deleted it.  Another volume may have its name now.
 */
static bool
follow_promoted (struct entry *entry)
{
  char name[CONF_VOLUME];

  entry_set_text (name, entry->promoted);
  const char *id = mirror_id_of (name);

  if (files_exists (copy_image (entry->copy)) ||
      (id[0] == '\0' && (is_volume (name) || files_exists (copy_image (name)))))
    return true;
  /* The catalog may lack the id. */
  if (entry->copy_id[0] == '\0')
    entry_set_text (entry->copy_id, id);
  if (!mirror_find_volume (entry->copy_id, name))
    return false;
  entry_set_text (entry->promoted, name);
  return true;
}

/* Adopts the copies that the catalog or this machine lacks, or ALL.  Without
 * the lock, only counts them.
 */
static size_t
adopt_copies (const struct mirror *mirror, bool all)
{
  AUTO (strings, copies) = disk_copies (mirror->name);
  size_t count = 0;

  for (size_t i = catalog_entries (mirror)->count; i-- > 0;) {
    struct entry *one = catalog_entries (mirror)->at[i];

    if (entry_is_promoted (one) && !follow_promoted (one))
      count += mirror->lock == NULL || disk_remove_entry (mirror, i);
  }
  vector_foreach (one, copies) {
    const char *copy = *one;
    struct entry *entry = catalog_find (mirror, copy, copy);

    if (entry != NULL &&
        (entry_is_promoted (entry) || (!all && mirror_this_node (copy) != -1)))
      continue;
    count++;
    if (mirror->lock != NULL && entry == NULL)
      adopt_copy (mirror, copy);
    else if (mirror->lock != NULL)
      adopt_states (mirror, entry);
  }
  return count;
}

/* A data disk from a backup matches its own catalog.  But it lacks the newest
 * state of VOLUME, which is a part of the last report on the system disk.
 */
static void
check_reported (const struct mirror *mirror, struct mirror_volume volume)
{
  struct entry *entry = catalog_find (mirror, copy, volume.copy);

  if (volume.newest == 0 || volume.is_promoted ||
      (entry != NULL &&
       (entry_is_promoted (entry) ||
        lists_has_number (entry->states, volume.newest))))
    return;
  if (entry == NULL) {
    entry = catalog_add_entry (mirror, volume.copy);
    entry_set_text (entry->volume, volume.name);
  }
  vector_add (&entry->states, volume.newest);
  copy_configure (entry->copy, 0, true);
  adopt_states (mirror, entry);
}

bool
adopt_lock (struct mirror *mirror, bool wait)
{
  if (!mirror_lock (mirror, wait))
    return false;
  if (mirror->lacks_disk || mirror->catalog == NULL)
    return fail_with (
      false,
      DATA_FOLDER
      " at the mirror has no restore points.  Mount its disk.  If the disk is "
      "new, run duetctl mirror add %s again.",
      mirror->name);
  adopt_copies (mirror, wait);
  AUTO (mirror_report, report) = mirror_read_report (mirror);

  vector_foreach (volume, report.volumes)
    check_reported (mirror, *volume);
  return true;
}

bool
adopt_for_reading (struct mirror *mirror, bool always)
{
  bool done = (!always && !mirror->lacks_disk &&
               adopt_copies (mirror, false) == 0) ||
    (adopt_lock (mirror, true) && catalog_save (mirror));

  mirror_unlock (mirror);
  return done;
}
