/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-claim.c: a host claims a move, and reports its steps and its result.
 */
#include <stdarg.h>

#include "duetctl/host/task.h"
#include "queue.h"

enum { STEPS_MAX = 8 }; /* of a job in the record */

bool
queue_claim_is_due (const struct cluster *cluster,
                    const struct queue_move *move)
{
  uint64_t left_s = queue_stored (cluster, move)->retry_s -
    (uint64_t) time (NULL);

  if (move->verdict != QUEUE_READY ||
      move->runner != view_index (cluster, cluster->me) ||
      left_s <= queue_retry_s (move->kind, move->attempts))
    return false;
  /* A repair must not wait for an interrupted change of hosts. */
  return !queue_is_planned (move->kind) || !task_exists (PAIR_NAME, TASK_APPLY);
}

/* One process of a host runs the moves of a volume.  So another claim of this
 * host is from a process that has ended.  Returns true if there was one.
 */
static bool
drop_claims (struct cluster *cluster, const char *key)
{
  bool has_dropped = false;

  vector_foreach (job, cluster->record.jobs)
    vector_foreach (move, job->moves) {
      if (move->began_s == 0 || strcmp (move->runner, cluster->me) != 0 ||
          strcmp (move->key, key) != 0)
        continue;
      move->began_s = 0;
      lists_set_text (&move->error, "the move was interrupted");
      advice_free (&move->advice);
      has_dropped = true;
    }
  return has_dropped;
}

static bool
store_claim (struct cluster *cluster, void *argument)
{
  struct queue_claim *claim = argument;
  bool has_dropped = drop_claims (cluster, claim->key);
  CLEANUP_QUEUE struct queue queue = queue_view_judge (cluster);

  claim->job = 0;
  queue_foreach (move, &queue) {
    struct queued_move *stored = queue_stored (cluster, move);

    if (strcmp (stored->key, claim->key) != 0 ||
        !queue_claim_is_due (cluster, move))
      continue;
    claim->job = move->job;
    claim->number = move->number;
    claim->kind = move->kind;
    claim->gives_up = move->gives_up;
    claim->revision = cluster->record.revision;
    snprintf (claim->name, sizeof claim->name, "%s",
              cluster_entry (cluster, claim->key)->name);
    strcpy (claim->from, stored->from);
    strcpy (claim->to, stored->to);
    strcpy (stored->runner, cluster->me);
    stored->was_claimed = true;
    stored->attempts++;
    stored->began_s = (uint64_t) time (NULL);
    /* Without a limit, a move that crashes would begin again and again. */
    if (stored->attempts >= QUEUE_ATTEMPTS)
      stored->retry_s = stored->began_s +
        queue_retry_s (move->kind, stored->attempts);
    return true;
  }
  return has_dropped;
}

bool
queue_claim_take (struct cluster *cluster, struct queue_claim *claim)
{
  return cluster_update (cluster, store_claim, claim) && claim->job != 0;
}

/* Another host may have claimed the move while this one was cut off. */
static struct queued_move *
find_claimed (const struct cluster_record *record,
              const struct queue_claim *claim)
{
  struct queued_move *move = cluster_record_move (record, claim->job,
                                                  claim->number);

  return move != NULL && strtoull (move->runner, NULL, 16) == record_own_id ()
    ? move
    : NULL;
}

bool
queue_claim_holds (const struct cluster_record *record,
                   const struct queue_claim *claim)
{
  return record->revision < claim->revision ||
    find_claimed (record, claim) != NULL;
}

/* -------------------------------------------------------------------- steps */

struct report_of_step {
  uint64_t job;
  char *text;
};

static bool
store_step (struct cluster *cluster, void *argument)
{
  const struct report_of_step *step = argument;
  struct cluster_job *job = cluster_record_job (&cluster->record, step->job);

  if (job == NULL)
    return false;
  if (job->steps.count >= STEPS_MAX) {
    free ((char *) job->steps.at[0]);
    vector_remove (&job->steps, 0);
  }
  lists_add_text (&job->steps, "%s", step->text);
  job->step_count++;
  return true;
}

/* The transaction has a record of its own, so the caller's stays valid. */
void
queue_claim_report (const struct queue_claim *claim, const char *format, ...)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  struct report_of_step step = { claim->job, NULL };
  va_list arguments;

  va_start (arguments, format);
  if (vasprintf (&step.text, format, arguments) == -1)
    abort ();
  va_end (arguments);
  puts (step.text);
  complain_silence (true);
  if (cluster_connect (&cluster, conf_files_read_pair (), NULL))
    cluster_update (&cluster, store_step, &step);
  complain_silence (false);
  free (step.text);
}

/* --------------------------------------------------------------- the result */

/* A cancellation skips each move, but cannot undo one in its last round. */
static bool
count_late_move (struct cluster_job *job, const struct queue_claim *claim)
{
  if (job == NULL || !job->is_cancelled || job->skipped == 0 ||
      claim->kind == QUEUE_FOR_REBUILD || claim->error != NULL)
    return false;
  job->skipped--;
  job->done++;
  return true;
}

/* Nobody may watch a planned move, so only such moves get further attempts. */
static bool
store_result (struct cluster *cluster, void *argument)
{
  const struct queue_claim *claim = *(const struct queue_claim **) argument;
  struct cluster_job *job = cluster_record_job (&cluster->record, claim->job);
  struct queued_move *move = find_claimed (&cluster->record, claim);

  if (move == NULL)
    return count_late_move (job, claim);
  move->began_s = 0;
  lists_set_text (&move->error, claim->error != NULL ? claim->error : "");
  advice_free (&move->advice);
  advice_extend (&move->advice, claim->advice);
  if (claim->error != NULL && queue_is_planned (claim->kind))
    move->retry_s = (uint64_t) time (NULL) +
      queue_retry_s (claim->kind, move->attempts);
  else if (claim->error != NULL)
    move->has_failed = !claim->must_wait;
  else if (claim->kind != QUEUE_FOR_REBUILD) {
    job->timed_bytes += move->bytes;
    job->timed_ms += claim->took_ms;
  }
  return true;
}

void
queue_claim_release (struct cluster *cluster, const struct queue_claim *claim)
{
  queue_edit_prune (cluster, store_result, &claim);
}
