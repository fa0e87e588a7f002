/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-edit.c: the transactions that change the queue.
 */
#include "duetctl/history/history.h"
#include "queue.h"

/* ------------------------------------------------------------- the commands */

static bool
store_plan (struct cluster *cluster, void *moves)
{
  json_auto_t *failed = json_array ();

  if (queue_is_active (cluster->record))
    return fail_with (
      false, "another plan was faster.  See: duetctl rebalance status");
  queue_record_store (
    cluster->record,
    &(struct typed_queue){ .id = typed_record (cluster->record).revision,
                           .moves = moves,
                           .failed = failed });
  return true;
}

bool
queue_edit_begin (struct cluster *cluster, json_t *moves)
{
  if (!cluster_update (cluster, store_plan, moves))
    return false;
  history_note (KIND_MOVE, NULL, "rebalance: a plan with %zu move%s is queued",
                json_array_size (moves),
                json_array_size (moves) == 1 ? "" : "s");
  return true;
}

static bool
check_active (const struct cluster *cluster)
{
  return queue_is_active (cluster->record) ||
    fail_with (false, "the queue has no moves.  See: duetctl rebalance status");
}

static bool
store_pause (struct cluster *cluster, void *pauses)
{
  struct typed_queue queue = queue_record_of (cluster->record);

  if (!check_active (cluster))
    return false;
  queue.is_paused = *(bool *) pauses;
  queue_record_store (cluster->record, &queue);
  return true;
}

bool
queue_edit_pause (struct cluster *cluster, bool pauses)
{
  return cluster_update (cluster, store_pause, &pauses);
}

static bool
store_cancellation (struct cluster *cluster, void *moves)
{
  struct typed_queue queue = queue_record_of (cluster->record);

  if (!check_active (cluster))
    return false;
  queue.is_cancelled = true;
  queue.skipped += json_array_size (queue.moves);
  json_array_clear (moves);
  json_array_extend (moves, queue.moves);
  json_array_clear (queue.moves);
  queue_record_store (cluster->record, &queue);
  return true;
}

bool
queue_edit_cancel (struct cluster *cluster, json_t *moves)
{
  return cluster_update (cluster, store_cancellation, moves);
}

/* ----------------------------------------------------------- ends of moves */

/* Counts the move that has ended in QUEUE.  Returns its event. */
static json_t *
count_move (const struct cluster *cluster, struct typed_queue *queue,
            const struct queue_move *move, const struct typed_move *stored)
{
  CLEANUP_FREE char *why = queue_view_explain (cluster, move, stored);
  const char *name = typed_entry (cluster_entry (cluster, stored->key)).name;
  const char *from = cluster_host_name (cluster, stored->from);
  const char *to = cluster_host_name (cluster, stored->to);
  const char *result = "skipped, because ";

  if (move->verdict == QUEUE_DONE) {
    queue->done++;
    queue->done_bytes += stored->bytes;
    result = "done";
    why[0] = '\0';
  }
  else if (move->verdict == QUEUE_NO_PLACE || move->verdict == QUEUE_FAILED) {
    json_array_append_new (queue->failed,
                           json_pack ("{s:s, s:s, s:s, s:s}", "volume", name,
                                      "from", from, "to", to, "error", why));
    result = "given up, because ";
  }
  else
    queue->skipped++;
  return json_pack ("{s:o, s:o}", "volume", text_or_null_json (name), "text",
                    json_sprintf ("rebalance: the move from %s to %s is %s%s",
                                  from, to, result, why));
}

/* EVENTS is for the history, once the transaction has succeeded. */
static bool
remove_ended (struct cluster *cluster, void *events)
{
  CLEANUP_QUEUE struct queue judged = queue_view_judge (cluster);
  struct typed_queue queue = queue_record_of (cluster->record);
  json_auto_t *left = json_array ();

  json_array_clear (events);
  list_foreach (one, queue.moves) {
    struct typed_move stored = queue_record_move_of (one);

    if (queue_has_ended (judged.moves[one_i].verdict))
      json_array_append_new (
        events, count_move (cluster, &queue, &judged.moves[one_i], &stored));
    else
      json_array_append (left, one);
  }
  if (json_array_size (events) == 0)
    return false;
  if (json_array_size (left) == 0)
    json_array_append_new (
      events,
      json_pack ("{s:o}", "text",
                 json_sprintf ("rebalance: the queue has finished: %" PRIu64
                               " done, %" PRIu64 " skipped, %zu given up",
                               queue.done, queue.skipped,
                               json_array_size (queue.failed))));
  queue.moves = left;
  queue_record_store (cluster->record, &queue);
  return true;
}

bool
queue_edit_prune (struct cluster *cluster)
{
  json_auto_t *events = json_array ();

  if (!cluster_update (cluster, remove_ended, events))
    return false;
  list_foreach (event, events)
    history_note (KIND_MOVE, string_at (event, "volume"), "%s",
                  text_at (event, "text"));
  return true;
}

/* ------------------------------------------------------------------- claims */

static void
replace_move (json_t *one, const struct typed_move *move)
{
  json_object_update_new (one, queue_record_move (move));
}

json_t *
queue_edit_find (const json_t *record, const struct queue_claim *claim)
{
  struct typed_queue queue = queue_record_of (record);

  list_foreach (one, queue.moves)
    if (queue.id == claim->queue &&
        queue_record_move_of (one).number == claim->number)
      return one;
  return NULL;
}

/* One process of a host runs its moves.  So another claim of this host is from
 * a process that has ended.  Returns true if there was one.
 */
static bool
drop_claims (struct cluster *cluster)
{
  bool has_dropped = false;

  list_foreach (one, queue_record_of (cluster->record).moves) {
    struct typed_move move = queue_record_move_of (one);

    if (move.began_s == 0 || strcmp (move.from, cluster->me) != 0)
      continue;
    move.began_s = 0;
    move.error = "the move was interrupted";
    replace_move (one, &move);
    has_dropped = true;
  }
  return has_dropped;
}

static void
set_name (char **name, const char *text)
{
  free (*name);
  *name = format_text ("%s", text);
}

static bool
store_claim (struct cluster *cluster, void *argument)
{
  struct queue_claim *claim = argument;
  bool has_dropped = drop_claims (cluster);
  CLEANUP_QUEUE struct queue judged = queue_view_judge (cluster);
  struct typed_queue queue = queue_record_of (cluster->record);

  claim->queue = 0;
  list_foreach (one, queue.moves) {
    struct typed_move move = queue_record_move_of (one);

    if (judged.moves[one_i].verdict != QUEUE_READY ||
        strcmp (move.from, cluster->me) != 0)
      continue;
    claim->queue = queue.id;
    claim->number = move.number;
    claim->revision = typed_record (cluster->record).revision;
    set_name (&claim->name,
              typed_entry (cluster_entry (cluster, move.key)).name);
    set_name (&claim->from, cluster_host_name (cluster, move.from));
    set_name (&claim->to, cluster_host_name (cluster, move.to));
    move.attempts++;
    move.began_s = (uint64_t) time (NULL);
    replace_move (one, &move);
    return true;
  }
  return has_dropped;
}

bool
queue_edit_claim (struct cluster *cluster, struct queue_claim *claim)
{
  return cluster_update (cluster, store_claim, claim);
}

static bool
store_result (struct cluster *cluster, void *argument)
{
  const struct queue_claim *claim = *(const struct queue_claim **) argument;
  json_t *one = queue_edit_find (cluster->record, claim);
  struct typed_queue queue = queue_record_of (cluster->record);
  struct typed_move move = queue_record_move_of (one);

  if (one == NULL)
    return false;
  if (claim->error == NULL) {
    queue.timed_bytes += move.bytes;
    queue.timed_ms += claim->took_ms;
  }
  move.began_s = 0;
  move.error = claim->error != NULL ? claim->error : "";
  replace_move (one, &move);
  queue_record_store (cluster->record, &queue);
  return true;
}

bool
queue_edit_release (struct cluster *cluster, const struct queue_claim *claim)
{
  return cluster_update (cluster, store_result, &claim);
}
