/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-run.c: runs the moves that are this host's part.  A move can take
 * hours, so each volume has a unit of its own beside the timer.
 */
#include "base/clock.h"
#include "duetctl/host/task.h"
#include "duetctl/host/world-store.h"
#include "duetctl/migrate/migrate.h"
#include "move.h"

/* "duetctl apply" restarts nodes, and expects them to keep their hosts. */
static bool
may_begin_here (const struct cluster *cluster)
{
  AUTO (raw, shutdown) = {};

  return !cluster->record.is_frozen && !task_is_locked (PAIR_NAME) &&
    !world_file_load (WORLD_SHUTDOWN, AS (raw, &shutdown));
}

/* The unit of a move that counts as running may have ended with its host. */
void
queue_run_start (struct cluster *cluster)
{
  if (!cluster_record_has_moves (&cluster->record) || !may_begin_here (cluster))
    return;
  CLEANUP_QUEUE struct queue queue = queue_view_judge (cluster);
  int me = view_index (cluster, cluster->me);

  queue_foreach (move, &queue)
    if (queue_claim_is_due (cluster, move) ||
        (move->verdict == QUEUE_RUNS && move->runner == me))
      run_program (WORDS ("systemctl", "start", "--no-block",
                          files_text (QUEUE_UNIT, move->volume->key)));
}

static bool
needs_pruning (struct cluster *cluster)
{
  if (!cluster_record_has_moves (&cluster->record))
    return false;
  CLEANUP_QUEUE struct queue queue = queue_view_judge (cluster);

  queue_foreach (move, &queue)
    if (queue_has_ended (move->verdict) || queue_has_caught_up (move))
      return true;
  return false;
}

/* A host that is away may still have release 0.8. */
static bool
may_convert (const struct cluster *cluster)
{
  vector_foreach (host, cluster->record.hosts)
    if (!cluster_report_of (cluster, host->id)->knows_jobs)
      return false;
  return old_queue_exists (&cluster->record);
}

static bool
convert (struct cluster *cluster, void *unused)
{
  (void) unused;
  return may_convert (cluster) && old_queue_convert (&cluster->record);
}

void
queue_run_watch (struct cluster *cluster)
{
  if (!cluster->record.is_frozen &&
      (may_convert (cluster) || needs_pruning (cluster)))
    queue_edit_prune (cluster, convert, NULL);
  queue_run_start (cluster);
}

static void
attempt (struct cluster *cluster, struct queue_claim claim)
{
  uint64_t began_ms = clock_ms ();
  CLEANUP_ADVICE struct advice *advice = NULL;

  complain_collect (true);
  bool done = claim.kind == QUEUE_FOR_REBUILD
    ? replace_lost_copy (cluster, &claim)
    : move_copy (cluster, &claim);
  CLEANUP_FREE char *error = complain_take_advised (&advice);

  complain_collect (false);
  claim.took_ms = clock_ms () - began_ms;
  if (!done) {
    claim.error = error;
    claim.advice = advice;
    complain ("%s", error);
  }
  queue_claim_release (cluster, &claim);
}

/* A process runs one move, because duetctl tests each host only once. */
int
queue_run_move (const char *key)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  struct queue_claim claim = {};

  id_text (strtoull (key, NULL, 16), claim.key);
  CLEANUP_CLOSE int lock = task_lock (files_text (".move-%s", claim.key),
                                      false);

  if (lock == -1 || !cluster_open (&cluster))
    return EXIT_UNREACHABLE;
  if (!may_begin_here (&cluster) || !queue_claim_take (&cluster, &claim))
    return EXIT_OK;
  attempt (&cluster, claim);
  queue_run_start (&cluster);
  return EXIT_OK;
}
