/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-overruled.c: with overruled=resync, keeps the state of an overruled
 * copy in a snapshot.  Only this node has the snapshot.  It is a problem of the
 * volume until the administrator deletes it.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "internal.h"
#include "base/problem-kinds.h"

#define PREFIX "overruled."

/* The name contains the snapshot's own creation time, in UTC.  That tells it
 * from a snapshot to which a user has given a similar name.
 */
static void
format_name (uint64_t made_ms, char name[SNAPSHOT_NAME])
{
  time_t seconds = (time_t) (made_ms / 1000);
  struct tm utc = { 0 };

  gmtime_r (&seconds, &utc);
  strftime (name, SNAPSHOT_NAME, PREFIX "%Y%m%d-%H%M%S", &utc);
}

bool
engine_is_overruled (const struct snapshot_label *label)
{
  char name[SNAPSHOT_NAME];

  if (strncmp (label->name, PREFIX, strlen (PREFIX)) != 0)
    return false;
  format_name (label->made_ms, name);
  return strcmp (name, label->name) == 0;
}

int
engine_keep_overruled (struct engine *engine, uint64_t id)
{
  struct snapshot_label label = { .id = id, .made_ms = engine_wall_ms () };

  format_name (label.made_ms, label.name);
  /* A node that has restarted before the resync may have the snapshot. */
  if (snapshots_make (engine->snapshots.store, &label) == -1)
    return errno == EEXIST ? 0 : -1;
  engine_log (engine,
              "the overruled state of this copy is kept on this node in the "
              "snapshot \"%s\", until you delete it",
              label.name);
  return 0;
}

void
engine_warn_of_overruled_locked (const struct engine *engine,
                                 struct engine_status *status)
{
  const struct engine_snapshot_list *list = &engine->snapshots.local;

  for (uint32_t i = 0; i < list->count; i++)
    if (engine_is_overruled (&list->list[i].label)) {
      status->warning_kinds[status->warning_count] = PROBLEM_OVERRULED;
      snprintf (status->warnings[status->warning_count++], ENGINE_REASON,
                "take --fence has overruled writes of this node, and only its "
                "snapshot %s has them: save what you need, and delete the "
                "snapshot; see \"Writes were overruled\" in docs/problems.md",
                list->list[i].label.name);
      return;
    }
}
