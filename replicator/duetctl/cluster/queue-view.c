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
  return MIN (
    queue_record_arrived_bytes (json_object_get (cluster->reports, move->to),
                                move->key, entry->next.serial),
    move->bytes);
}

static json_t *
describe_move (const struct cluster *cluster, const struct queue_move *move,
               const struct queued_move *stored, struct totals *totals)
{
  CLEANUP_FREE char *why = queue_view_explain (cluster, move, stored);
  bool runs = move->verdict == QUEUE_RUNS;
  uint64_t sent = runs ? count_sent_bytes (cluster, stored) : 0;
  /* Both times are from the clock of the host that runs the move. */
  uint64_t now_s =
    typed_report (json_object_get (cluster->reports, stored->from)).time_s;

  totals->done_bytes += sent;
  totals->left_bytes += stored->bytes - sent;
  totals->running += runs;
  if (sent > 0 && now_s > stored->began_s) {
    totals->timed_bytes += sent;
    totals->timed_ms += (now_s - stored->began_s) * 1000;
  }
  return json_pack (
    "{s:s, s:s, s:s, s:s, s:o, s:o, s:b, s:s?, s:o}", "volume",
    cluster_entry (cluster, stored->key)->name, "from",
    cluster_host_name (cluster, stored->from), "to",
    cluster_host_name (cluster, stored->to), "reason",
    cluster_record_reason_word (move->reason), "done_bytes", number_json (sent),
    "total_bytes", number_json (stored->bytes), "running", runs, "waits",
    runs ? NULL : why, "error", text_or_null_json (stored->error));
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

/* The moves so far give the rate.  Returns null if there is none. */
static json_t *
estimate_seconds (const struct totals *totals)
{
  if (totals->timed_bytes == 0 || totals->left_bytes == 0)
    return json_null ();
  return number_json (
    (uint64_t) ((double) totals->left_bytes / (double) totals->timed_bytes *
                (double) totals->timed_ms / 1000) /
    MAX (totals->running, 1));
}

/* Returns the line that the status, "duetctl health" and the page show. */
static json_t *
summarize (const json_t *queue)
{
  const json_t *left = json_object_get (queue, "seconds_left");
  size_t failed = json_array_size (json_object_get (queue, "failed"));
  CLEANUP_FREE char *text = format_text (
    "%s, %" PRIu64 " of %" PRIu64 " moves are done, %s of %s",
    text_at (queue, "state"), number_at (queue, "done_moves"),
    number_at (queue, "total_moves"), SIZE_AT (queue, "done_bytes"),
    SIZE_AT (queue, "total_bytes"));

  if (json_is_integer (left))
    format_append (&text, ", about %s left",
                   format_clock ((uint64_t) json_integer_value (left),
                                 (char[SIZE_TEXT]){ "" }));
  if (number_at (queue, "skipped_moves") > 0)
    format_append (&text, "; %" PRIu64 " skipped",
                   number_at (queue, "skipped_moves"));
  if (failed > 0)
    format_append (&text, "; %zu given up", failed);
  if (text_is (queue, "state", "waiting"))
    format_append (
      &text, "; %s waits, because %s",
      text_at (json_array_get (json_object_get (queue, "moves"), 0), "volume"),
      text_at (json_array_get (json_object_get (queue, "moves"), 0), "waits"));
  return json_string (text);
}

json_t *
queue_view_describe (const struct cluster *cluster)
{
  struct cluster_queue stored = cluster->record.queue;

  if (stored.id == 0)
    return NULL;
  CLEANUP_VIEW struct cluster own = view_borrow (cluster);
  CLEANUP_QUEUE struct queue queue = queue_view_judge (&own);
  struct totals totals = { .done_bytes = stored.done_bytes,
                           .timed_bytes = stored.timed_bytes,
                           .timed_ms = stored.timed_ms };
  json_t *moves = json_array ();

  for (size_t i = 0; i < queue.count; i++)
    json_array_append_new (
      moves,
      describe_move (&own, &queue.moves[i], &stored.moves.at[i], &totals));
  json_t *result = json_pack (
    "{s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "state",
    name_state (&stored, &queue), "done_moves", number_json (stored.done),
    "skipped_moves", number_json (stored.skipped), "total_moves",
    number_json (stored.done + stored.skipped + queue.count +
                 stored.failed.count),
    "done_bytes", number_json (totals.done_bytes), "total_bytes",
    number_json (totals.done_bytes + totals.left_bytes), "seconds_left",
    estimate_seconds (&totals), "moves", moves, "failed",
    schema_render (AS (failed_moves, &stored.failed)));

  json_object_set_new (result, "text", summarize (result));
  return result;
}
