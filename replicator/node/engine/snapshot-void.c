/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-void.c: makes a list of changes void on both nodes.
 *
 * A backup or a mirror can read the data from one node, and the next list of
 * changes from the other.  So if the copies have differed, neither node's list
 * is complete.  Each node reports its void lists with its snapshots, and the
 * peer makes its own lists void for the same time.
 */
#include "internal.h"

static void
run_poll (void *engine, void *job)
{
  (void) job;
  engine_poll_snapshots (engine, false);
}

void
engine_void_changes (struct engine *engine, const char *why)
{
  if (!snapshots_void (engine->snapshots.store, 0))
    return;
  engine_log (engine, "%s: " SNAPSHOT_VOID_TEXT, why);
  jobs_add (engine->jobs, run_poll, job_new (0));
}

/* If this node does not have a snapshot of the peer, the preceding snapshot
 * that both nodes have covers its time.
 */
static uint32_t
find_void_locked (const struct engine_snapshots *all, uint64_t *ids)
{
  const struct snapshot_info *common = NULL;
  uint32_t count = 0;

  for (uint32_t i = 0; i < all->peer.count; i++) {
    const struct snapshot_info *peer = &all->peer.list[i];
    const struct snapshot_info *local = engine_listed_snapshot (&all->local,
                                                                peer->label.id);

    if (local != NULL)
      common = local;
    if (peer->is_void && common != NULL && !common->is_void)
      ids[count++] = common->label.id;
  }
  return count;
}

void
engine_check_void_lists (struct engine *engine)
{
  uint64_t ids[SNAPSHOTS_MAX];
  bool was_complete = false;

  pthread_mutex_lock (&engine->lock);
  uint32_t count = find_void_locked (&engine->snapshots, ids);

  pthread_mutex_unlock (&engine->lock);
  for (uint32_t i = 0; i < count; i++)
    was_complete |= snapshots_void (engine->snapshots.store, ids[i]);
  if (was_complete)
    engine_log (engine, "the peer has reported a change: " SNAPSHOT_VOID_TEXT);
}

void
engine_schedule_void_check_locked (struct engine *engine)
{
  uint64_t ids[SNAPSHOTS_MAX];

  if (find_void_locked (&engine->snapshots, ids) > 0)
    jobs_add (engine->jobs, run_poll, job_new (0));
}
