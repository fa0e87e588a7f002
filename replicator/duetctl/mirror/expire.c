/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * expire.c: applies retain.c to the catalog.  Apart from "mirror remove
 * --data", only this file deletes states.
 */
#include "catalog.h"

enum { NOTICE_S = 3 * 24 * 3600 };

static const struct retain_rules *
rules_of (const struct mirror *mirror)
{
  return &catalog_settings (mirror)->retain;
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

  return *lists_count (&entry->born, UTC_OF (time), run_s - age_s);
}

/* Returns the states of ENTRY that RULES keep at RUN_S.  If the rules do not
 * exist, all stay.
 */
static struct numbers
choose (const struct mirror *mirror, struct entry *entry,
        const struct retain_rules *rules, uint64_t run_s)
{
  struct numbers times = entry->states, kept = {};
  size_t count = times.count;
  uint64_t latest = 0;
  CLEANUP_FREE struct retain_state *states = calloc (count + 1, sizeof *states);

  if (states == NULL)
    abort ();
  for (size_t i = 0; i < count; i++) {
    uint64_t time = times.at[i];

    latest = time > latest ? time : latest;
    states[i] = (struct retain_state){
      time, born_s (mirror, entry, time, time < latest),
      !rules->exists || disk_has (mirror, entry, time, DISK_HELD)
    };
  }
  retain_choose (rules, states, count, run_s);
  for (size_t i = 0; i < count; i++)
    if (states[i].stays)
      vector_add (&kept, times.at[i]);
  return kept;
}

size_t
expire_count (const struct mirror *mirror,
              const struct mirror_settings *settings)
{
  const struct retain_rules *rules = &settings->retain, none = {};
  const struct mirror_settings *old = catalog_settings (mirror);
  bool selects = settings->selects &&
    !(old->selects &&
      schema_equal (AS (strings, &settings->volumes),
                    AS (strings, &old->volumes)));
  size_t count = 0;

  catalog_foreach (mirror, entry) {
    bool is_mirrored = catalog_is_mirrored (entry);
    AUTO (numbers, before) = choose (
      mirror, entry, is_mirrored ? &old->retain : &none, INT64_MAX);
    AUTO (numbers, after) = {};

    if (!is_mirrored &&
        retain_longest_s (rules) >= retain_longest_s (&old->retain))
      continue;
    if (entry->deleted == 0 &&
        (!selects || lists_has_text (settings->volumes, entry->volume)))
      after = choose (mirror, entry, rules, INT64_MAX);
    vector_foreach (time, before)
      count += !lists_has_number (after, *time) &&
        !disk_has (mirror, entry, *time, DISK_HELD);
  }
  return count;
}

/* Notes in the other members of GROUP which states KEEPER has CHOSEN.  KEEPER
 * forgets its own notes for these, so two volumes never wait for each other.
 */
static void
note_keeper (const struct entry_list *group, struct entry *keeper,
             struct numbers chosen)
{
  vector_foreach (one, chosen) {
    uint64_t time = *one;
    const char *name = UTC_OF (time);

    /* The newest state is chosen only until the next one exists. */
    if (time == catalog_newest (keeper) && one > chosen.at)
      continue;
    lists_set (&keeper->kept_for, name, NULL);
    entry_foreach (entry, group)
      if (entry != keeper && lists_has_number (entry->states, time))
        lists_set (&entry->kept_for, name, keeper->copy);
  }
}

/* The source chooses the groups.  So a state that ENTRY has kept for another
 * volume stays, even if the source deletes or regroups that volume.
 */
static bool
is_kept_for_former (const struct mirror *mirror, const struct entry_list *group,
                    const struct entry *entry, uint64_t time)
{
  const char *copy = lists_get (entry->kept_for, UTC_OF (time));
  const struct entry *keeper = copy != NULL ? catalog_find (mirror, copy, copy)
                                            : NULL;

  return keeper != NULL && entry_find (group, copy, copy) == NULL &&
    lists_has_number (keeper->states, time);
}

/* A volume also keeps the states that the others of its group keep.  Otherwise
 * a disk that was added later would have its first state alone.
 */
void
expire_states (const struct mirror *mirror, const struct entry_list *group)
{
  AUTO (numbers, kept) = {};

  entry_foreach (entry, group) {
    AUTO (numbers, chosen) = choose (mirror, entry, rules_of (mirror),
                                     catalog_run_s (mirror));

    note_keeper (group, entry, chosen);
    vector_foreach (time, chosen)
      vector_add (&kept, *time);
    /* sums.c still needs these. */
    vector_add (&kept, entry->summing.time);
    vector_add (&kept, entry->summing.base);
    vector_foreach (time, entry->compared)
      vector_add (&kept, *time);
  }
  entry_foreach (entry, group)
    for (size_t k = entry->states.count; k-- > 0;) {
      uint64_t time = entry->states.at[k];

      if (!lists_has_number (kept, time) &&
          !is_kept_for_former (mirror, group, entry, time)) {
        lists_set (&entry->kept_for, UTC_OF (time), NULL);
        vector_add (&entry->dropped, time);
        vector_remove (&entry->states, k);
      }
    }
}

/* A snapshot that is being read stays until a later round. */
void
expire_delete_dropped (const struct mirror *mirror, struct entry *entry)
{
  AUTO (snapshot_list, snapshots) = {};
  const char *copy = entry->copy;

  complain_silence (true);
  if (entry->dropped.count > 0)
    snapshots = mirror_snapshots (copy);
  for (size_t i = entry->dropped.count; snapshots.exists && i-- > 0;) {
    uint64_t time = entry->dropped.at[i];
    const char *name = UTC_OF (time);

    if (vector_find (snapshots.items, name, name) == NULL ||
        mirror_snapshot (copy, "delete", name)) {
      for (enum disk_file file = 0; file < DISK_FILES; file++)
        disk_write (mirror, entry, time, file, NO_STRUCT);
      lists_remove_count (&entry->born, name);
      vector_remove (&entry->dropped, i);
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
