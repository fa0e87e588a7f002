/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-run.c: runs the queued moves that take a copy from this host.  A move
 * can take hours, so it has a unit of its own beside the timer.
 */
#include "base/clock.h"
#include "duetctl/history/history.h"
#include "duetctl/host/task.h"
#include "queue.h"
#include "shutdown.h"
#include "duetctl/host/world-store.h"

#define LOCK_NAME ".rebalance"

/* After a failure.  If a host has died, its report expires in this time.  The
 * move then waits for that host, and keeps its other attempts.
 */
enum { RETRY_MS = 60000 };

/* "duetctl apply" restarts nodes, and expects them to keep their hosts. */
static bool
may_begin_here (const struct cluster *cluster)
{
  AUTO (raw, shutdown) = {};

  return !cluster->record.is_frozen && !task_is_locked (PAIR_NAME) &&
    !task_exists (PAIR_NAME, TASK_APPLY) &&
    !world_file_load (WORLD_SHUTDOWN, AS (raw, &shutdown));
}

void
queue_run_watch (struct cluster *cluster)
{
  bool has_ended = false, has_work = false;

  if (!queue_is_active (&cluster->record) || !may_begin_here (cluster))
    return;
  CLEANUP_QUEUE struct queue queue = queue_view_judge (cluster);
  int me = view_index (cluster, cluster->me);

  for (size_t i = 0; i < queue.count; i++) {
    const struct queue_move *move = &queue.moves[i];

    has_ended |= queue_has_ended (move->verdict);
    has_work |= move->from == me &&
      (move->verdict == QUEUE_READY || move->verdict == QUEUE_RUNS);
  }
  if (has_ended)
    queue_edit_prune (cluster);
  if (has_work && !task_is_locked (LOCK_NAME))
    run_program (WORDS ("systemctl", "start", "--no-block", QUEUE_UNIT));
}

static bool
is_queued (const struct cluster_record *record, const void *argument)
{
  const struct queue_claim *claim = argument;

  return record->revision < claim->revision ||
    queue_edit_find (record, claim) != NULL;
}

/* Returns false if the move has failed, and may be tried again. */
static bool
attempt (struct cluster *cluster, struct queue_claim claim)
{
  uint64_t began_ms = clock_ms ();

  complain_collect (true);
  bool done = move_copy_guarded (cluster, claim.name, claim.from, claim.to,
                                 &(struct move_guard){ is_queued, &claim });
  CLEANUP_FREE char *error = complain_take ();

  complain_collect (false);
  claim.took_ms = clock_ms () - began_ms;
  claim.error = done ? NULL : error;
  if (!done) {
    complain ("%s", claim.error);
    history_note (KIND_MOVE, claim.name,
                  "rebalance: the move from %s to %s has stopped: %s",
                  claim.from, claim.to, claim.error);
  }
  if (queue_edit_release (cluster, &claim))
    queue_edit_prune (cluster);
  return done ||
    (cluster->record.exists && !is_queued (&cluster->record, &claim));
}

/* A process runs one move, because duetctl tests each host only once. */
int
queue_run_move (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  CLEANUP_CLOSE int lock = task_lock (LOCK_NAME, false);
  struct queue_claim claim = { .queue = 0 };

  if (lock == -1 || !cluster_open (&cluster))
    return EXIT_UNREACHABLE;
  if (may_begin_here (&cluster) && queue_edit_claim (&cluster, &claim) &&
      claim.queue != 0 && !attempt (&cluster, claim))
    run_sleep_ms (RETRY_MS);
  free (claim.name);
  free (claim.from);
  free (claim.to);
  return EXIT_OK;
}
