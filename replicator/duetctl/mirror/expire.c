/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * expire.c: applies retain.c to the catalog.  Apart from "mirror remove
 * --data", only this file deletes states.
 */
#include "catalog.h"
#include "retain.h"

enum { NOTICE_S = 3 * 24 * 3600 };

static const json_t *
rules_of (const struct mirror *mirror)
{
  return mirror_file_settings (catalog_settings (mirror)).retain;
}

/* Returns the run time at which the state TIME was created.  For an adopted
 * state, records an estimate.  One whose date IS_WRONG counts as new.
 */
static uint64_t
born_s (const struct mirror *mirror, struct entry *entry, uint64_t time,
        bool is_wrong)
{
  uint64_t newest = catalog_newest (entry), run_s = catalog_run_s (mirror);
  uint64_t age_s = is_wrong ? 0 : least (newest - least (time, newest), run_s);

  return (uint64_t) json_integer_value (child_at (
    entry->born, mirror_time_text (time), number_json (run_s - age_s)));
}

/* Appends the states of ENTRY that RULES keep at RUN_S to the array KEPT. */
static void
choose (const struct mirror *mirror, struct entry *entry, const json_t *rules,
        uint64_t run_s, json_t *kept)
{
  const json_t *times = entry->states;
  size_t count = json_array_size (times);
  uint64_t latest = 0;
  CLEANUP_FREE struct retain_state *states = calloc (count + 1, sizeof *states);

  if (states == NULL)
    abort ();
  for (size_t i = 0; i < count; i++) {
    uint64_t time = list_number_at (times, i);

    latest = time > latest ? time : latest;
    states[i] = (struct retain_state){
      time, born_s (mirror, entry, time, time < latest),
      rules == NULL || disk_has (mirror, entry, time, DISK_HELD)
    };
  }
  retain_choose (rules, states, count, run_s);
  for (size_t i = 0; i < count; i++)
    if (states[i].stays)
      json_array_append (kept, json_array_get (times, i));
}

size_t
expire_count (const struct mirror *mirror, const json_t *settings)
{
  const json_t *rules = mirror_file_settings (settings).retain;
  const json_t *volumes = mirror_file_settings (settings).volumes;
  bool selects = volumes != NULL &&
    !json_equal (volumes,
                 mirror_file_settings (catalog_settings (mirror)).volumes);
  size_t count = 0;

  catalog_foreach (mirror, entry) {
    bool is_mirrored = catalog_is_mirrored (entry);
    json_auto_t *before = json_array (), *after = json_array ();

    choose (mirror, entry, is_mirrored ? rules_of (mirror) : NULL, INT64_MAX,
            before);
    if (!is_mirrored &&
        retain_longest_s (rules) >= retain_longest_s (rules_of (mirror)))
      continue;
    if (entry->deleted == 0 &&
        (!selects || list_has_text (volumes, entry->volume)))
      choose (mirror, entry, rules, INT64_MAX, after);
    for (size_t k = 0; k < json_array_size (before); k++)
      count += !list_has_number (after, list_number_at (before, k)) &&
        !disk_has (mirror, entry, list_number_at (before, k), DISK_HELD);
  }
  return count;
}

/* Notes in the other members of GROUP which states KEEPER has CHOSEN.  KEEPER
 * forgets its own notes for these, so two volumes never wait for each other.
 */
static void
note_keeper (const struct entry_list *group, const struct entry *keeper,
             const json_t *chosen)
{
  list_foreach (one, chosen) {
    uint64_t time = (uint64_t) json_integer_value (one);
    const char *name = mirror_time_text (time);

    /* The newest state is chosen only until the next one exists. */
    if (time == catalog_newest (keeper) && one_i > 0)
      continue;
    json_object_del (keeper->kept_for, name);
    entry_foreach (entry, group)
      if (entry != keeper && list_has_number (entry->states, time))
        json_object_set_new (entry->kept_for, name, json_string (keeper->copy));
  }
}

/* The source chooses the groups.  So a state that ENTRY has kept for another
 * volume stays, even if the source deletes or regroups that volume.
 */
static bool
is_kept_for_former (const struct mirror *mirror, const struct entry_list *group,
                    const struct entry *entry, uint64_t time)
{
  const char *copy = text_at (entry->kept_for, mirror_time_text (time));
  const struct entry *keeper = catalog_find (mirror, copy, copy);

  return keeper != NULL && entry_find (group, copy, copy) == NULL &&
    list_has_number (keeper->states, time);
}

/* A volume also keeps the states that the others of its group keep.  Otherwise
 * a disk that was added later would have its first state alone.
 */
void
expire_states (const struct mirror *mirror, const struct entry_list *group)
{
  json_auto_t *kept = json_array ();

  entry_foreach (entry, group) {
    json_auto_t *chosen = json_array ();

    choose (mirror, entry, rules_of (mirror), catalog_run_s (mirror), chosen);
    note_keeper (group, entry, chosen);
    json_array_extend (kept, chosen);
    /* sums.c still needs these. */
    json_array_append_new (kept, number_json (entry->summing.time));
    json_array_append_new (kept, number_json (entry->summing.base));
    json_array_extend (kept, entry->compared);
  }
  entry_foreach (entry, group) {
    json_t *states = entry->states;

    for (size_t k = json_array_size (states); k-- > 0;) {
      uint64_t time = list_number_at (states, k);

      if (!list_has_number (kept, time) &&
          !is_kept_for_former (mirror, group, entry, time)) {
        json_object_del (entry->kept_for, mirror_time_text (time));
        json_array_append (entry->dropped, json_array_get (states, k));
        json_array_remove (states, k);
      }
    }
  }
}

/* A snapshot that is being read stays until a later round. */
void
expire_delete_dropped (const struct mirror *mirror, struct entry *entry)
{
  json_t *dropped = entry->dropped;
  json_auto_t *snapshots = NULL;
  const char *copy = entry->copy;

  complain_silence (true);
  if (json_array_size (dropped) > 0)
    snapshots = mirror_snapshots (copy);
  for (size_t i = json_array_size (dropped); snapshots != NULL && i-- > 0;) {
    uint64_t time = list_number_at (dropped, i);
    const char *name = mirror_time_text (time);

    if (listed_find_snapshot (snapshots, name) == NULL ||
        mirror_snapshot (copy, "delete", name)) {
      for (enum disk_file file = 0; file < DISK_FILES; file++)
        disk_write (mirror, entry, time, file, NULL);
      json_object_del (entry->born, name);
      json_array_remove (dropped, i);
    }
  }
  complain_silence (false);
}

/* Is the time of a deleted volume over?  "expires_run_s" announces the end, so
 * the mail always precedes the deletion by the full notice.
 */
static bool
has_expired (const struct mirror *mirror, struct entry *entry)
{
  uint64_t longest_s = retain_longest_s (rules_of (mirror));
  uint64_t notice_s = least (NOTICE_S, longest_s / 2);
  uint64_t run_s = catalog_run_s (mirror);

  if (entry->deleted_run_s == 0)
    entry->deleted_run_s = run_s;
  if (longest_s == 0 || catalog_count (mirror, entry, DISK_HELD) > 0 ||
      run_s + notice_s < entry->deleted_run_s + longest_s) {
    entry->expires_run_s = 0;
    return false;
  }
  if (entry->expires_run_s == 0)
    entry->expires_run_s = run_s + notice_s;
  return run_s >= entry->expires_run_s;
}

void
expire_deleted (const struct mirror *mirror)
{
  for (size_t i = catalog_entries (mirror)->count; i-- > 0;) {
    struct entry *entry = catalog_entries (mirror)->at[i];

    if (life_allows (entry, LIFE_EXPIRE) && has_expired (mirror, entry) &&
        copy_delete (entry->copy))
      disk_remove_entry (mirror, i);
  }
}
