/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-view.c: converts the jobs for decide/queue.h, and describes them.
 */
#include <sys/param.h>

#include "queue.h"

static struct queue_move
convert_move (const struct cluster *cluster, const struct cluster_job *job,
              const struct queued_move *move)
{
  const struct cluster_entry *entry = cluster_entry (cluster, move->key);

  return (struct queue_move){
    .job = job->id,
    .number = move->number,
    .kind = cluster_record_kind (job),
    .is_paused = job->is_paused,
    .is_cancelled = job->is_cancelled,
    .volume = view_find_key (&cluster->view, move->key),
    .from = view_index (cluster, move->from),
    .to = view_index (cluster, move->to),
    .chooses = move->to[0] == '\0',
    .gives_up = move->gives_up,
    .has_reached_pool = strcmp (cluster_record_pool_on (entry, move->from),
                                move->pool) == 0,
    .reason = cluster_record_reason (move),
    .attempts = (unsigned) move->attempts,
    .has_failed = move->has_failed,
    .is_claimed = move->began_s != 0,
    .claimant = view_index (cluster, move->runner),
  };
}

struct queue
queue_view_judge (struct cluster *cluster)
{
  const struct place_view *view = view_build (cluster);
  struct queue queue = { .rebuild_after_ms = view_rebuild_after_ms (cluster) };
  size_t count = 0;

  vector_foreach (job, cluster->record.jobs)
    count += job->moves.count;
  queue.moves = calloc (count + 1, sizeof *queue.moves);
  if (queue.moves == NULL)
    abort ();
  for (enum queue_kind kind = 0; kind < QUEUE_KINDS; kind++)
    vector_foreach (job, cluster->record.jobs)
      vector_foreach (move, job->moves)
        if (cluster_record_kind (job) == kind)
          queue.moves[queue.count++] = convert_move (cluster, job, move);
  queue_judge (view, &queue);
  return queue;
}

void
queue_view_free (struct queue *queue)
{
  free (queue->moves);
}

struct cluster_job *
queue_view_find_rebalance (const struct cluster *cluster)
{
  struct cluster_job *job = cluster_record_last_job (&cluster->record,
                                                     QUEUE_FOR_REBALANCE);

  return job != NULL && job_is_open (job) ? job : NULL;
}

const char *
queue_view_find_old_host (const struct cluster *cluster)
{
  vector_foreach (host, cluster->record.hosts)
    if (cluster_has_report (cluster, host->id) &&
        !cluster_report_of (cluster, host->id)->knows_jobs)
      return host->name;
  return NULL;
}

bool
queue_view_check_releases (const struct cluster *cluster)
{
  const char *host = queue_view_find_old_host (cluster);

  return host == NULL ||
    fail_with (false,
               "no copy can move, because %s has release 0.8 of duet.  Upgrade "
               "it first: see docs/install.md.",
               host);
}

char *
queue_view_explain (const struct cluster *cluster,
                    const struct queue_move *move)
{
  static const char *const of_host[QUEUE_VERDICTS] = {
    [QUEUE_MAINTENANCE] = "is in maintenance",
    [QUEUE_REMOVAL] = "is being removed",
    [QUEUE_HOST_AWAY] = "is away",
    [QUEUE_POOL_DOWN] = "cannot write to the pool",
  };
  static const char *const others[QUEUE_VERDICTS] = {
    [QUEUE_READY] = "it is next",
    [QUEUE_RUNS] = "it runs",
    [QUEUE_FILLS] = "its new copy is being filled",
    [QUEUE_CANCELLED] = "its rebuild was cancelled",
    [QUEUE_DONE] = "it is complete",
    [QUEUE_OBSOLETE] = "the volume or its hosts have changed meanwhile",
    [QUEUE_HAS_GUEST] = "its guest now runs on the host of this copy",
    [QUEUE_NO_PLACE] = "its new host was removed",
    [QUEUE_PAUSED] = "the queue is paused",
    [QUEUE_VOLUME_PAUSED] = "the volume is paused",
    [QUEUE_DIRECT_CLIENT] = "it would disconnect a client without a proxy",
    [QUEUE_NOT_IN_SYNC] = "its copies are not in sync",
    [QUEUE_TURN] = "other moves are first",
  };

  const struct queued_move *stored = queue_stored (cluster, move);

  if (move->verdict == QUEUE_FAILED && move->has_failed)
    return format_text ("%s", stored->error);
  if (move->verdict == QUEUE_FAILED)
    return format_text ("%u attempts have failed: %s", move->attempts,
                        stored->error);
  if (move->verdict == QUEUE_NO_PLACE && move->to != NO_HOST)
    return format_text (
      "%s %s", view_name (cluster, move->to),
      view_explain_refusal (cluster, move->volume, move->from, move->to));
  if (move->verdict == QUEUE_REBUILD)
    return format_text (
      "%s needs its second copy first",
      cluster_entry (cluster, move->awaited_volume->key)->name);
  if (of_host[move->verdict] != NULL)
    return format_text ("%s %s", view_name (cluster, move->awaited_host),
                        of_host[move->verdict]);
  return format_text ("%s", others[move->verdict]);
}

/* ----------------------------------------------------------------- progress */

#define ALWAYS .always = true

#define SELF queue_row
static SCHEMA_STRUCT (
  queue_row, OBJECT, FIELD (volume, "volume", ALWAYS),
  FIELD (from, "from", ALWAYS), FIELD (to, "to", ALWAYS), FIELD (pool, "pool"),
  FIELD (reason, "reason"), FIELD (done_bytes, "done_bytes", ALWAYS),
  FIELD (total_bytes, "total_bytes", ALWAYS), FIELD (runs, "running", ALWAYS),
  FIELD (waits, "waits", .keeps_null = true, .or_null = true),
  FIELD (error, "error", .or_null = true));
#undef SELF

static SCHEMA_VECTOR (queue_rows, LIST, queue_row);

#define SELF queue_status
SCHEMA_STRUCT (queue_status, OBJECT, FIELD_EXISTS (exists), FIELD (id, "id"),
               FIELD (kind, "kind"), FIELD (state, "state"),
               FIELD_OF (strings, leaving, "leaving"),
               FIELD (done_moves, "done_moves", ALWAYS),
               FIELD (skipped_moves, "skipped_moves", ALWAYS),
               FIELD (total_moves, "total_moves", ALWAYS),
               FIELD (done_bytes, "done_bytes", ALWAYS),
               FIELD (total_bytes, "total_bytes", ALWAYS),
               FIELD (seconds_left, "seconds_left", KNOWN_IF (has_estimate),
                      .or_null = true),
               FIELD_OF (queue_rows, moves, "moves", ALWAYS),
               FIELD_OF (failed_moves, failed, "failed", ALWAYS),
               FIELD (text, "text"));
#undef SELF

SCHEMA_VECTOR (queue_statuses, LIST, queue_status);

struct totals {
  uint64_t done_bytes, left_bytes, running;
  uint64_t later_moves; /* to a pool; each is queued after the previous one */
  uint64_t timed_bytes, timed_ms;
};

/* A move that chooses its host has none until it begins. */
static const char *
find_target (const struct cluster *cluster, const struct queued_move *move)
{
  const struct cluster_entry *entry = cluster_entry (cluster, move->key);

  if (move->to[0] != '\0' || !move->was_claimed)
    return move->to;
  if (entry->next.exists)
    return entry->next.to;
  vector_foreach (host, entry->hosts)
    if (host->value == entry->serial &&
        (!entry_has_host (entry, move->from) ||
         strcmp (cluster_record_pool_on (entry, move->from), move->pool) == 0))
      return host->key;
  return "";
}

static uint64_t
count_sent_bytes (const struct cluster *cluster, const struct queued_move *move,
                  const char *target)
{
  const struct cluster_entry *entry = cluster_entry (cluster, move->key);
  const struct reported_copy *copy = view_copy (cluster, move->key,
                                                move->runner);

  if (!entry_has_host (entry, target) || strcmp (entry->next.to, target) == 0)
    return MIN (reported_arrival (cluster_report_of (cluster, target),
                                  move->key, entry->next.serial),
                move->bytes);
  /* A host that keeps its copy has sent no files, and fills a blank node. */
  if (!entry_has_host (entry, move->runner) ||
      strcmp (move->runner, target) == 0 || copy->is_in_sync)
    return move->bytes;
  return (uint64_t) ((double) move->bytes * (double) copy->resync.done_bytes /
                     (double) MAX (copy->resync.total_bytes, 1));
}

static struct queue_row
describe_move (const struct cluster *cluster, const struct queue_move *move,
               struct totals *totals)
{
  const struct queued_move *stored = queue_stored (cluster, move);
  const struct cluster_entry *entry = cluster_entry (cluster, stored->key);
  const char *target = find_target (cluster, stored);
  bool runs = move->verdict == QUEUE_RUNS || move->verdict == QUEUE_FILLS;
  uint64_t sent = runs
    ? MIN (count_sent_bytes (cluster, stored, target), stored->bytes)
    : 0;
  /* Both times are from the clock of the host that runs the move. */
  uint64_t now_s = cluster_report_of (cluster, stored->runner)->time_s;

  totals->done_bytes += sent;
  totals->left_bytes += stored->bytes - sent;
  totals->running += runs;
  if (stored->pool[0] != '\0' &&
      cluster_record_find_outside (entry, stored->pool, stored->from)[0] !=
        '\0') {
    totals->later_moves++;
    totals->left_bytes += stored->bytes;
  }
  if (sent > 0 && stored->began_s != 0 && now_s > stored->began_s) {
    totals->timed_bytes += sent;
    totals->timed_ms += (now_s - stored->began_s) * 1000;
  }
  return (struct queue_row){
    .volume = lists_copy_text (entry->name),
    .from = lists_copy_text (cluster_host_name (cluster, stored->from)),
    .to = lists_copy_text (cluster_host_name (cluster, target)),
    .pool = lists_copy_text (stored->pool),
    .reason = lists_copy_text (stored->reason),
    .done_bytes = sent,
    .total_bytes = stored->bytes,
    .runs = runs,
    .waits = runs ? NULL : queue_view_explain (cluster, move),
    .error = lists_copy_text (stored->error),
  };
}

static const char *
name_state (const struct cluster_job *job, const struct queue *queue)
{
  if (job->is_cancelled)
    return "cancelled";
  if (!job_is_open (job))
    return "finished";
  if (job->is_paused)
    return "paused";
  queue_foreach (move, queue)
    if (move->job == job->id && move->verdict < QUEUE_PAUSED)
      return "running";
  return "waiting";
}

/* The moves so far give the rate, if there are any. */
static void
estimate_seconds (struct queue_status *status, const struct totals *totals)
{
  status->has_estimate = totals->timed_bytes > 0 && totals->left_bytes > 0;
  if (status->has_estimate)
    status->seconds_left = (uint64_t) ((double) totals->left_bytes /
                                       (double) totals->timed_bytes *
                                       (double) totals->timed_ms / 1000) /
      MAX (totals->running, 1);
}

static char *
summarize (const struct queue_status *status)
{
  char *text = format_text (
    "%s, %" PRIu64 " of %" PRIu64 " moves are done, %s of %s", status->state,
    status->done_moves, status->total_moves, SIZE_OF (status->done_bytes),
    SIZE_OF (status->total_bytes));

  if (status->has_estimate)
    format_append (
      &text, ", about %s left",
      format_clock (status->seconds_left, (char[SIZE_TEXT]){ "" }));
  if (status->skipped_moves > 0)
    format_append (&text, "; %" PRIu64 " skipped", status->skipped_moves);
  if (status->failed.count > 0)
    format_append (&text, "; %zu given up", status->failed.count);
  if (status->leaving.count > 0) {
    CLEANUP_FREE char *names = lists_join (status->leaving, " ");

    format_append (&text, "; it ends with: duetctl host remove %s", names);
  }
  if (strcmp (status->state, "waiting") == 0 && status->moves.count > 0)
    format_append (&text, "; %s waits, because %s", status->moves.at[0].volume,
                   status->moves.at[0].waits);
  return text;
}

struct queue_status
queue_view_describe (const struct cluster *cluster,
                     const struct cluster_job *job)
{
  if (job == NULL)
    return (struct queue_status){};
  CLEANUP_VIEW struct cluster own = view_borrow (cluster);
  CLEANUP_QUEUE struct queue queue = queue_view_judge (&own);
  struct totals totals = { .done_bytes = job->done_bytes,
                           .timed_bytes = job->timed_bytes,
                           .timed_ms = job->timed_ms };
  struct queue_status status = {
    .exists = true,
    .id = job->id,
    .kind = lists_copy_text (job->kind),
    .state = lists_copy_text (name_state (job, &queue)),
    .done_moves = job->done,
    .skipped_moves = job->skipped,
    .total_moves = job->done + job->skipped + job->moves.count +
      job->failed.count,
  };

  vector_foreach (host, job->leaving)
    lists_add_text (&status.leaving, "%s", cluster_host_name (cluster, *host));
  queue_foreach (move, &queue)
    if (move->job == job->id)
      vector_add (&status.moves, describe_move (&own, move, &totals));
  failed_moves_set (&status.failed, &job->failed);
  status.total_moves += totals.later_moves;
  status.done_bytes = totals.done_bytes;
  status.total_bytes = totals.done_bytes + totals.left_bytes;
  estimate_seconds (&status, &totals);
  status.text = summarize (&status);
  return status;
}
