/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * schedule-snapshots.c: creates the snapshots that are due, and deletes those
 * that have expired.
 */
#include "schedule.h"

/* A snapshot that has a reader stays until a later run. */
static void
expire (const struct volume *volume)
{
  struct retain_rules rules = schedule_own_rules (volume, SCHEDULE_SNAPSHOTS);

  if (!rules.exists)
    return;
  AUTO (snapshot_list, list) = schedule_ask_snapshots (volume);
  AUTO (strings, ids) = schedule_expired_snapshots (&rules, list.items);

  complain_about (volume->name);
  vector_foreach (id, ids)
    schedule_drop (volume->name, "delete", *id);
  complain_about (NULL);
}

bool
schedule_run_snapshots (const struct volumes *volumes)
{
  AUTO (schedule_dues, dues) = schedule_list (volumes, SCHEDULE_SNAPSHOTS);
  bool is_done = true;

  for (size_t i = 0; i < dues.count; i++) {
    CLEANUP_VECTOR struct schedule_dues group = schedule_group (dues, i);
    const char *name = SCHEDULE_NAME (SCHEDULE_SNAPSHOTS,
                                      (uint64_t) time (NULL));

    if (group.count > 0)
      is_done &= schedule_create (group, name);
  }
  for (size_t i = 0; i < volumes->count; i++)
    expire (&volumes->list[i]);
  return is_done;
}
