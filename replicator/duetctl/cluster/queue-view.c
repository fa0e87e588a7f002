/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-view.c: converts the queue for decide/queue.h, and describes it.
 */
#include <sys/param.h>

#include "queue.h"

struct queue
queue_view_judge (struct cluster *cluster)
{
  const struct place_view *view = view_build (cluster);
  struct cluster_queue stored = cluster->record.queue;
  struct queue queue = {
    .moves = calloc (stored.moves.count + 1, sizeof *queue.moves),
    .is_paused = stored.is_paused,
    .has_rebuilds = view_rebuild_after_ms (cluster) != 0,
  };

  if (queue.moves == NULL)
    abort ();
  vector_foreach (move, stored.moves)
    queue.moves[queue.count++] = (struct queue_move){
      .volume = view_find_key (view, move->key),
      .from = view_index (cluster, move->from),
      .to = view_index (cluster, move->to),
      .reason = cluster_record_reason (move),
      .attempts = (unsigned) move->attempts,
      .is_claimed = move->began_s != 0,
    };
  queue_judge (view, &queue);
  return queue;
}

void
queue_view_free (struct queue *queue)
{
  free (queue->moves);
}

char *
queue_view_explain (const struct cluster *cluster,
                    const struct queue_move *move,
                    const struct queued_move *stored)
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
    [QUEUE_DONE] = "it is complete",
    [QUEUE_OBSOLETE] = "the volume or its hosts have changed since the plan",
    [QUEUE_HAS_GUEST] = "its guest now runs on the host of this copy",
    [QUEUE_NO_PLACE] = "its new host was removed",
    [QUEUE_PAUSED] = "the queue is paused",
    [QUEUE_VOLUME_PAUSED] = "the volume is paused",
    [QUEUE_DIRECT_CLIENT] = "it would disconnect a client without a proxy",
    [QUEUE_NOT_IN_SYNC] = "its copies are not in sync",
    [QUEUE_TURN] = "other moves are first",
  };

  if (move->verdict == QUEUE_FAILED)
    return format_text ("%u attempts have failed: %s", move->attempts,
                        stored->error);
  if (move->verdict == QUEUE_NO_PLACE && move->to != NO_HOST)
    return format_text ("%s %s", view_name (cluster, move->to),
                        view_explain_refusal (cluster, move->volume, move->to));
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
  FIELD (from, "from", ALWAYS), FIELD (to, "to", ALWAYS),
  FIELD (reason, "reason", ALWAYS), FIELD (done_bytes, "done_bytes", ALWAYS),
  FIELD (total_bytes, "total_bytes", ALWAYS), FIELD (runs, "running", ALWAYS),
  FIELD (waits, "waits", .keeps_null = true, .or_null = true),
  FIELD (error, "error", .or_null = true));
#undef SELF

static SCHEMA_VECTOR (queue_rows, LIST, queue_row);

#define SELF queue_status
SCHEMA_STRUCT (queue_status, OBJECT, FIELD_EXISTS (exists),
               FIELD (state, "state"), FIELD (done_moves, "done_moves", ALWAYS),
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

struct totals {
  uint64_t done_bytes, left_bytes, running;
  uint64_t timed_bytes, timed_ms;
};

static uint64_t
count_sent_bytes (const struct cluster *cluster, const struct queued_move *move)
{
  const struct cluster_entry *entry = cluster_entry (cluster, move->key);

  if (entry_has_host (entry, move->to))
    return move->bytes;
  return MIN (reported_arrival (cluster_report_of (cluster, move->to),
                                move->key, entry->next.serial),
              move->bytes);
}

static struct queue_row
describe_move (const struct cluster *cluster, const struct queue_move *move,
               const struct queued_move *stored, struct totals *totals)
{
  bool runs = move->verdict == QUEUE_RUNS;
  uint64_t sent = runs ? count_sent_bytes (cluster, stored) : 0;
  /* Both times are from the clock of the host that runs the move. */
  uint64_t now_s = cluster_report_of (cluster, stored->from)->time_s;

  totals->done_bytes += sent;
  totals->left_bytes += stored->bytes - sent;
  totals->running += runs;
  if (sent > 0 && now_s > stored->began_s) {
    totals->timed_bytes += sent;
    totals->timed_ms += (now_s - stored->began_s) * 1000;
  }
  return (struct queue_row){
    .volume = lists_copy_text (cluster_entry (cluster, stored->key)->name),
    .from = lists_copy_text (cluster_host_name (cluster, stored->from)),
    .to = lists_copy_text (cluster_host_name (cluster, stored->to)),
    .reason = lists_copy_text (cluster_record_reason_word (move->reason)),
    .done_bytes = sent,
    .total_bytes = stored->bytes,
    .runs = runs,
    .waits = runs ? NULL : queue_view_explain (cluster, move, stored),
    .error = lists_copy_text (stored->error),
  };
}

static const char *
name_state (const struct cluster_queue *stored, const struct queue *queue)
{
  if (queue->count == 0)
    return stored->is_cancelled ? "cancelled" : "finished";
  if (stored->is_paused)
    return "paused";
  for (size_t i = 0; i < queue->count; i++)
    if (queue->moves[i].verdict < QUEUE_PAUSED)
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
  if (strcmp (status->state, "waiting") == 0)
    format_append (&text, "; %s waits, because %s", status->moves.at[0].volume,
                   status->moves.at[0].waits);
  return text;
}

struct queue_status
queue_view_describe (const struct cluster *cluster)
{
  struct cluster_queue stored = cluster->record.queue;

  if (stored.id == 0)
    return (struct queue_status){};
  CLEANUP_VIEW struct cluster own = view_borrow (cluster);
  CLEANUP_QUEUE struct queue queue = queue_view_judge (&own);
  struct totals totals = { .done_bytes = stored.done_bytes,
                           .timed_bytes = stored.timed_bytes,
                           .timed_ms = stored.timed_ms };
  struct queue_status status = {
    .exists = true,
    .state = lists_copy_text (name_state (&stored, &queue)),
    .done_moves = stored.done,
    .skipped_moves = stored.skipped,
    .total_moves = stored.done + stored.skipped + queue.count +
      stored.failed.count,
  };

  for (size_t i = 0; i < queue.count; i++)
    vector_add (
      &status.moves,
      describe_move (&own, &queue.moves[i], &stored.moves.at[i], &totals));
  failed_moves_set (&status.failed, &stored.failed);
  status.done_bytes = totals.done_bytes;
  status.total_bytes = totals.done_bytes + totals.left_bytes;
  estimate_seconds (&status, &totals);
  status.text = summarize (&status);
  return status;
}
