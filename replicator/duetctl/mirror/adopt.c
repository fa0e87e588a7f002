/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * adopt.c: makes the catalog match the data disk.  Either of them may be new,
 * damaged or restored from a backup.  The copies and their snapshots decide,
 * and nothing is deleted here.
 */
#include "catalog.h"

/* Takes the states of ENTRY from the SNAPSHOTS of its copy. */
static void
adopt_snapshots (const struct mirror *mirror, json_t *entry,
                 const json_t *snapshots)
{
  json_t *states = json_array ();
  json_t *listed = json_object_get (entry, "states");
  size_t missing = json_array_size (listed);
  uint64_t summed = 0;

  list_foreach (one, snapshots) {
    uint64_t time = mirror_time_of (listed_snapshot (one).name);

    if (time == 0 || list_has_number (json_object_get (entry, "dropped"), time))
      continue;
    json_array_append_new (states, number_json (time));
    if (list_has_number (listed, time))
      missing--;
    else if (disk_has (mirror, entry, time, DISK_SUM))
      summed = time;
  }
  if (!json_equal (states, listed)) {
    /* The newest adopted state knows the names of those that have expired. */
    json_auto_t *sum = disk_read (mirror, entry, summed, DISK_SUM);

    json_array_extend (child_at (entry, "used", json_array ()),
                       json_object_get (sum, "used"));
    json_array_clear (json_object_get (entry, "segments"));
    json_object_del (entry, "made");
  }
  if (missing > 0)
    json_object_set_new (entry, "missing", json_true ());
  json_object_set_new (entry, "states", states);
  damage_adopt (mirror, entry, snapshots);
}

bool
adopt_states (const struct mirror *mirror, json_t *entry)
{
  const char *copy = text_at (entry, "copy");
  json_auto_t *status = copy_start (copy, 0) ? mirror_status (copy) : NULL;
  json_auto_t *snapshots = status != NULL ? mirror_snapshots (copy) : NULL;
  json_t *node = json_object_get (status, "node");
  json_t *known = json_object_get (entry, "node");
  uint64_t damaged = number_at (entry, "damaged");

  if (catalog_newest (entry) != 0 && !files_exists (copy_image (copy)))
    adopt_snapshots (mirror, entry, NULL);
  if (snapshots == NULL)
    return false;
  adopt_snapshots (mirror, entry, snapshots);
  set_number (entry, "damaged", catalog_count (mirror, entry, DISK_DAMAGED));
  /* Without segments, the next transfer compares all data.  It also fetches the
   * pieces that cannot be read.
   */
  if (number_at (entry, "damaged") > damaged ||
      (!is_true (entry, "compares") &&
       disk_has (mirror, entry, catalog_newest (entry), DISK_DAMAGED)) ||
      (known != NULL && !json_equal (known, node)) ||
      (!is_true (entry, "writing") && catalog_newest (entry) != 0 &&
       !mirror_is_unchanged (copy, mirror_time_text (catalog_newest (entry)))))
    json_array_clear (json_object_get (entry, "segments"));
  json_object_set (entry, "node", node);
  json_object_set (entry, "copy_id", json_object_get (status, "volume"));
  return true;
}

/* Adds an entry for COPY, which is called MIRROR.VOLUME.NUMBER.  If no checksum
 * names the volume's id, the next survey finds the volume by its name.
 */
static void
adopt_copy (const struct mirror *mirror, const char *copy)
{
  const char *name = copy + strlen (mirror->name) + 1;
  json_t *entry = catalog_add_entry (mirror, copy);
  json_auto_t *origin = json_pack ("{s:s, s:s, s:n, s:s%}", "id", "", "group",
                                   "", "settings", "volume", name,
                                   (size_t) (strrchr (copy, '.') - name));

  copy_configure (copy, 0, true);
  adopt_states (mirror, entry);
  list_foreach (state, json_object_get (entry, "states")) {
    json_auto_t *sum = disk_read (
      mirror, entry, (uint64_t) json_integer_value (state), DISK_SUM);
    json_t *stored = json_object_get (sum, "origin");

    if (conf_is_volume (text_at (stored, "volume")))
      json_object_update_existing (origin, stored);
  }
  if (catalog_find (mirror, "id", text_at (origin, "id")) != NULL)
    json_object_del (origin, "id");
  json_object_update (entry, origin);
  life_forget_content (entry);
}

/* Follows a rename of the promoted volume of ENTRY.  Returns false if the user
 * has deleted it.  Another volume may have its name now.
 */
static bool
follow_promoted (json_t *entry)
{
  char name[CONF_VOLUME];

  snprintf (name, sizeof name, "%s", text_at (entry, "promoted"));
  const char *id = mirror_id_of (name);

  if (files_exists (copy_image (text_at (entry, "copy"))) ||
      (id[0] == '\0' && (is_volume (name) || files_exists (copy_image (name)))))
    return true;
  /* Earlier releases have not recorded the id. */
  child_at (entry, "copy_id", json_string (id));
  return mirror_find_volume (text_at (entry, "copy_id"), name) &&
    json_object_set_new (entry, "promoted", json_string (name)) == 0;
}

/* Adopts the copies that the catalog or this machine lacks, or ALL.  Without
 * the lock, only counts them.
 */
static size_t
adopt_copies (const struct mirror *mirror, bool all)
{
  json_auto_t *copies = disk_copies (mirror->name);
  size_t count = 0;

  for (size_t i = json_array_size (catalog_entries (mirror)); i-- > 0;) {
    json_t *one = json_array_get (catalog_entries (mirror), i);

    if (has_key (one, "promoted") && !follow_promoted (one))
      count += mirror->lock == NULL || disk_remove_entry (mirror, i);
  }
  list_foreach (one, copies) {
    const char *copy = json_string_value (one);
    json_t *entry = catalog_find (mirror, "copy", copy);

    if (entry != NULL &&
        (has_key (entry, "promoted") ||
         (!all && mirror_this_node (copy) != -1)))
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
check_reported (const struct mirror *mirror, const json_t *volume)
{
  json_t *entry = catalog_find (mirror, "copy", text_at (volume, "copy"));
  uint64_t newest = number_at (volume, "newest");

  if (newest == 0 || is_true (volume, "promoted") ||
      has_key (entry, "promoted") ||
      list_has_number (json_object_get (entry, "states"), newest))
    return;
  if (entry == NULL) {
    entry = catalog_add_entry (mirror, text_at (volume, "copy"));
    json_object_set (entry, "volume", json_object_get (volume, "volume"));
  }
  json_array_append_new (json_object_get (entry, "states"),
                         number_json (newest));
  copy_configure (text_at (entry, "copy"), 0, true);
  adopt_states (mirror, entry);
}

bool
adopt_lock (struct mirror *mirror, bool wait)
{
  if (!mirror_lock (mirror, wait))
    return false;
  if (mirror->lacks_disk || mirror->catalog == NULL)
    return fail_with (false,
                      DATA_FOLDER
                      " at the mirror has no states.  Mount its disk.  If "
                      "the disk is new, run duetctl mirror add %s again.",
                      mirror->name);
  disk_migrate (mirror);
  adopt_copies (mirror, wait);
  json_auto_t *report = files_load (mirror_path (mirror->name, MIRRORS_REPORT));

  list_foreach (volume, json_object_get (report, "volumes"))
    check_reported (mirror, volume);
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
