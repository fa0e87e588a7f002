/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-follow.c: a command shows its job.  The job does not depend on that,
 * because the timers begin its moves too, only some seconds later.
 */
#include <sys/param.h>

#include "base/clock.h"
#include "duetctl/output/waiting.h"
#include "queue.h"

enum {
  FIRST_POLL_MS = 100,
  POLL_MS = 1000,
  WAKE_MS = 5000,
  SHOW_MS = 5000,
  PATIENCE_MS = 60000, /* with a job that does not advance */
};

struct follower {
  struct cluster *cluster;
  uint64_t id;
  enum queue_kind kind;
  bool is_quiet;
  uint64_t steps; /* that it has shown */
  size_t failures;
  char *shown;
  uint64_t shown_ms, advanced_ms;
  uint64_t woken_number, woken_ms;
};

/* A change of hosts can replace etcd. */
static void
read_again (struct cluster *cluster)
{
  complain_silence (true);
  if (!cluster->record.exists || cluster->record.is_frozen ||
      !cluster_read (cluster)) {
    cluster_close (cluster);
    (void) cluster_open (cluster);
  }
  complain_silence (false);
}

/* ------------------------------------------------------------------ showing */

static void
show_news (struct follower *follower, const struct cluster_job *job)
{
  uint64_t first = job->step_count - job->steps.count;

  for (uint64_t i = MAX (follower->steps, first); i < job->step_count; i++)
    if (!follower->is_quiet)
      puts (job->steps.at[i - first]);
  follower->steps = job->step_count;
  for (size_t i = follower->failures; i < job->failed.count; i++) {
    const struct failed_move *failed = &job->failed.at[i];
    struct advice *advice = NULL;

    advice_extend (&advice, failed->advice);
    complain_advise (advice, "%s: its move is given up: %s",
                     format_or_dash (failed->volume), failed->error);
  }
  follower->failures = job->failed.count;
}

static void
show_progress (struct follower *follower, const struct cluster_job *job)
{
  if (follower->is_quiet || clock_ms () - follower->shown_ms < SHOW_MS)
    return;
  AUTO (queue_status, status) = queue_view_describe (follower->cluster, job);
  const char *text = status.exists ? status.text
                                   : "waiting, because etcd does not answer";

  if (follower->shown != NULL && strcmp (text, follower->shown) == 0)
    return;
  printf ("%s: %s\n", cluster_record_kind_word (follower->kind), text);
  waiting_note_output ();
  free (follower->shown);
  follower->shown = format_text ("%s", text);
  follower->shown_ms = clock_ms ();
}

/* ------------------------------------------------------------------ waiting */

/* What the moves of the job do. */
struct activity {
  bool advances; /* or waits for another job that does */
  bool has_ended_move;
  const struct queue_move *ready, *first;
  bool lacks_hosts; /* each move waits for a host that is away */
};

static struct activity
observe (const struct queue *queue, uint64_t id)
{
  struct activity activity = { .lacks_hosts = true };
  bool any_runs = false, has_turn = false;

  queue_foreach (move, queue) {
    bool runs = move->verdict == QUEUE_RUNS || move->verdict == QUEUE_FILLS;

    any_runs |= runs;
    if (move->job != id)
      continue;
    activity.advances |= runs;
    activity.has_ended_move |= queue_has_ended (move->verdict);
    activity.lacks_hosts &= move->verdict == QUEUE_HOST_AWAY;
    has_turn |= move->verdict == QUEUE_TURN;
    if (move->verdict == QUEUE_READY && activity.ready == NULL)
      activity.ready = move;
    if (activity.first == NULL)
      activity.first = move;
  }
  activity.advances |= has_turn && any_runs;
  return activity;
}

/* Each host starts its moves after it has followed the record. */
static void
wake_hosts (struct follower *follower, const struct queue_move *ready)
{
  const char *key = files_text ("%s", ready->volume->key);

  if (ready->number == follower->woken_number &&
      clock_ms () - follower->woken_ms < WAKE_MS)
    return;
  follower->woken_number = ready->number;
  if (ready->runner != view_index (follower->cluster, follower->cluster->me))
    calls_sync_all (follower->cluster, key);
  queue_run_start (follower->cluster);
  follower->woken_ms = clock_ms ();
}

static bool
fail_waiting (const struct follower *follower, const char *why)
{
  return fail_with (false,
                    "job %" PRIu64 " waits, because %s.  It continues by "
                    "itself, unless you run: duetctl jobs cancel %" PRIu64,
                    follower->id, why, follower->id);
}

static bool
fail_stuck (const struct follower *follower, const struct activity *activity)
{
  const struct cluster *cluster = follower->cluster;

  if (cluster->record.is_frozen)
    return fail_waiting (follower, "a change of hosts is not complete");
  if (activity->ready != NULL)
    return fail_waiting (
      follower,
      files_text ("%s does not start " QUEUE_UNIT ", or another command "
                  "changes the hosts",
                  view_name (cluster, activity->ready->runner),
                  activity->ready->volume->key));
  CLEANUP_FREE char *why = queue_view_explain (cluster, activity->first);

  complain_about (
    cluster_entry (cluster, queue_stored (cluster, activity->first)->key)
      ->name);
  fail_waiting (follower, why);
  complain_about (NULL);
  return false;
}

/* A rebalance is expected to wait, and has a time limit of its own. */
static bool
has_patience (const struct follower *follower)
{
  return follower->kind == QUEUE_FOR_REBALANCE ||
    clock_ms () - follower->advanced_ms < PATIENCE_MS;
}

/* Returns false after printing why the command does not wait any longer. */
static bool
push_job (struct follower *follower)
{
  struct cluster *cluster = follower->cluster;

  if (!cluster->record.exists)
    return has_patience (follower) ||
      fail_waiting (follower, "etcd does not answer");
  CLEANUP_QUEUE struct queue queue = queue_view_judge (cluster);
  struct activity activity = observe (&queue, follower->id);

  if (activity.advances && !cluster->record.is_frozen)
    follower->advanced_ms = clock_ms ();
  if (!has_patience (follower) ||
      (activity.lacks_hosts && follower->kind != QUEUE_FOR_REBALANCE))
    return fail_stuck (follower, &activity);
  complain_silence (true);
  if (activity.has_ended_move)
    queue_run_watch (cluster);
  else if (activity.ready != NULL)
    wake_hosts (follower, activity.ready);
  complain_silence (false);
  return true;
}

static int
judge_end (const struct follower *follower, const struct cluster_job *job)
{
  if (job == NULL)
    return fail_with (EXIT_REFUSED,
                      "the record no longer has job %" PRIu64
                      ".  Check duetctl list.",
                      follower->id);
  if (job->is_cancelled)
    return fail_with (EXIT_REFUSED, "job %" PRIu64 " was cancelled.", job->id);
  if (job->failed.count > 0 && follower->kind != QUEUE_FOR_MOVE)
    return fail_advising (EXIT_REFUSED, ADVISE ({ ADVICE_REPEAT, "" }),
                          "some moves were given up.");
  return job->failed.count > 0 ? EXIT_REFUSED : EXIT_OK;
}

static int
await_end (struct follower *follower, uint64_t limit_ms)
{
  struct cluster *cluster = follower->cluster;
  uint64_t began_ms = clock_ms ();

  for (;; read_again (cluster)) {
    const struct cluster_job *job = cluster_record_job (&cluster->record,
                                                        follower->id);
    uint64_t passed_ms = clock_ms () - began_ms;

    if (job != NULL)
      show_news (follower, job);
    if (cluster->record.exists && (job == NULL || job->moves.count == 0))
      return judge_end (follower, job);
    if (limit_ms != 0 && passed_ms >= limit_ms)
      return fail_with (EXIT_TIMEOUT,
                        "job %" PRIu64 " has not finished yet, and continues: "
                        "duetctl jobs",
                        follower->id);
    show_progress (follower, job);
    if (!push_job (follower))
      return EXIT_TIMEOUT;
    run_sleep_ms (MIN (FIRST_POLL_MS + passed_ms / 20, POLL_MS));
  }
}

int
queue_follow (struct cluster *cluster, uint64_t id, uint64_t limit_ms,
              bool is_quiet)
{
  const struct cluster_job *job = cluster_record_job (&cluster->record, id);
  struct follower follower = { cluster, id, .is_quiet = is_quiet };

  if (job == NULL)
    return judge_end (&follower, NULL);
  follower.kind = cluster_record_kind (job);
  follower.shown_ms = follower.advanced_ms = clock_ms ();
  waiting_set_step ("waiting for job %" PRIu64, id);
  int status = await_end (&follower, limit_ms);

  free (follower.shown);
  if (cluster->record.exists)
    report_publish (cluster);
  return status;
}

/* ------------------------------------------------------------- cancellation */

/* Returns a move of MOVES that still sends data, or NULL. */
static const struct queued_move *
find_sending (const struct cluster *cluster, struct queued_moves moves)
{
  vector_foreach (move, moves)
    if (move->began_s != 0 && cluster_has_report (cluster, move->runner) &&
        strcmp (cluster_entry (cluster, move->key)->next.owner, move->runner) ==
          0)
      return move;
  return NULL;
}

int
queue_follow_cancel (struct cluster *cluster, uint64_t id)
{
  AUTO (queued_moves, moves) = {};

  if (!queue_edit_cancel (cluster, id, &moves))
    return EXIT_REFUSED;
  /* A move ends when its host has followed the record. */
  complain_silence (true);
  calls_sync_all (cluster, "");
  complain_silence (false);
  for (uint64_t until_ms = clock_ms () + PATIENCE_MS;
       !cluster->record.exists || find_sending (cluster, moves) != NULL;
       read_again (cluster)) {
    if (clock_ms () >= until_ms)
      return fail_with (EXIT_TIMEOUT,
                        "job %" PRIu64 " is cancelled, but a move may still "
                        "run.  See: duetctl health",
                        id);
    run_sleep_ms (POLL_MS);
  }
  printf ("Job %" PRIu64 " is cancelled.  Complete moves stay as they are.\n",
          id);
  return EXIT_OK;
}
