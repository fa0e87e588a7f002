/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-overruled.c: with overruled=resync, keeps the state of an overruled
 * copy in a snapshot, and deletes that snapshot when its time is over or the
 * disk is nearly full.  Only this node has the snapshot.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "internal.h"
#include "base/fileio.h"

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

static void
log_kept (struct engine *engine, const struct snapshot_label *label)
{
  time_t seconds = (time_t) ((label->made_ms +
                              engine->config.core.overruled_keep_ms) /
                             1000);
  struct tm local = { 0 };
  char until[32];

  localtime_r (&seconds, &local);
  strftime (until, sizeof until, "%F %T", &local);
  engine_log (engine,
              "the overruled state of this copy is kept on this node in the "
              "snapshot \"%s\", until %s or until the disk is nearly full",
              label->name, until);
}

void
engine_keep_overruled (struct engine *engine, uint64_t id)
{
  struct snapshot_label label = { .id = id, .made_ms = engine_wall_ms () };

  format_name (label.made_ms, label.name);
  if (snapshots_make (engine->snapshots.store, &label) == 0)
    log_kept (engine, &label);
  else if (errno != EEXIST)
    engine_log (engine, "the overruled state of this copy cannot be kept: %s",
                errno == EMFILE ? "there are too many snapshots"
                                : fileio_error (errno, engine->config.file));
}

void
engine_expire_overruled (struct engine *engine,
                         const struct engine_snapshot_list *list,
                         bool nearly_full)
{
  const struct core_config *config = &engine->config.core;

  for (uint32_t i = 0; i < list->count && config->overruled != OVERRULED_KEEP;
       i++) {
    const struct snapshot_label *label = &list->list[i].label;
    bool is_old = engine_wall_ms () >=
      label->made_ms + config->overruled_keep_ms;

    if (!is_old && !nearly_full)
      continue;
    /* While a client reads the snapshot, the deletion fails.  The next poll
     * tries again.
     */
    if (!engine_is_overruled (label) ||
        snapshots_delete (engine->snapshots.store, label->id) == -1)
      continue;
    engine_log (
      engine, "the snapshot \"%s\" was deleted, because %s", label->name,
      is_old ? "it is older than overruled-keep=" : "the disk is nearly full");
    return;
  }
}
