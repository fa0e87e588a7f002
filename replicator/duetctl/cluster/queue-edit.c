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
  if (queue_is_active (&cluster->record))
    return fail_with (
      false, "another plan was faster.  See: duetctl rebalance status");
  cluster_queue_set (
    &cluster->record.queue,
    &(struct cluster_queue){ .exists = true,
                             .id = cluster->record.revision,
                             .moves = *(struct queued_moves *) moves });
  return true;
}

bool
queue_edit_begin (struct cluster *cluster, struct queued_moves moves)
{
  if (!cluster_update (cluster, store_plan, &moves))
    return false;
  history_note (KIND_MOVE, NULL, "rebalance: a plan with %zu move%s is queued",
                moves.count, moves.count == 1 ? "" : "s");
  return true;
}

static bool
check_active (const struct cluster *cluster)
{
  return queue_is_active (&cluster->record) ||
    fail_with (false, "the queue has no moves.  See: duetctl rebalance status");
}

static bool
store_pause (struct cluster *cluster, void *pauses)
{
  cluster->record.queue.is_paused = *(bool *) pauses;
  return check_active (cluster);
}

bool
queue_edit_pause (struct cluster *cluster, bool pauses)
{
  return cluster_update (cluster, store_pause, &pauses);
}

static bool
store_cancellation (struct cluster *cluster, void *moves)
{
  struct cluster_queue *queue = &cluster->record.queue;

  if (!check_active (cluster))
    return false;
  queue->is_cancelled = true;
  queue->skipped += queue->moves.count;
  queued_moves_set (moves, &queue->moves);
  queued_moves_clear (&queue->moves);
  return true;
}

bool
queue_edit_cancel (struct cluster *cluster, struct queued_moves *moves)
{
  return cluster_update (cluster, store_cancellation, moves);
}

/* ----------------------------------------------------------- ends of moves */

/* Counts the move that has ended.  Adds the name of its volume and a text to
 * EVENTS.
 */
static void
count_move (struct cluster *cluster, struct strings *events,
            const struct queue_move *move, const struct queued_move *stored)
{
  struct cluster_queue *queue = &cluster->record.queue;
  CLEANUP_FREE char *why = queue_view_explain (cluster, move, stored);
  const char *name = cluster_entry (cluster, stored->key)->name;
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
    vector_add (&queue->failed,
                (struct failed_move){ .volume = lists_copy_text (name),
                                      .from = lists_copy_text (from),
                                      .to = lists_copy_text (to),
                                      .error = lists_copy_text (why) });
    result = "given up, because ";
  }
  else
    queue->skipped++;
  lists_add_text (events, "%s", name);
  lists_add_text (events, "the move from %s to %s is %s%s", from, to, result,
                  why);
}

/* EVENTS is for the history, once the transaction has succeeded. */
static bool
remove_ended (struct cluster *cluster, void *events)
{
  CLEANUP_QUEUE struct queue judged = queue_view_judge (cluster);
  struct cluster_queue *queue = &cluster->record.queue;
  size_t left = 0;

  strings_clear (events);
  for (size_t i = 0; i < judged.count; i++) {
    struct queued_move *stored = &queue->moves.at[i];

    if (queue_has_ended (judged.moves[i].verdict)) {
      count_move (cluster, events, &judged.moves[i], stored);
      queued_move_clear (stored);
    }
    else
      queue->moves.at[left++] = *stored;
  }
  queue->moves.count = left;
  if (left == 0) {
    lists_add_text (events, "%s", "");
    lists_add_text (events,
                    "the queue has finished: %" PRIu64 " done, %" PRIu64
                    " skipped, %zu given up",
                    queue->done, queue->skipped, queue->failed.count);
  }
  return left < judged.count;
}

bool
queue_edit_prune (struct cluster *cluster)
{
  AUTO (strings, events) = {};

  if (!cluster_update (cluster, remove_ended, &events))
    return false;
  for (size_t i = 0; i < events.count; i += 2)
    history_note (KIND_MOVE, events.at[i][0] != '\0' ? events.at[i] : NULL,
                  "rebalance: %s", events.at[i + 1]);
  return true;
}

/* ------------------------------------------------------------------- claims */

struct queued_move *
queue_edit_find (const struct cluster_record *record,
                 const struct queue_claim *claim)
{
  vector_foreach (move, record->queue.moves)
    if (record->queue.id == claim->queue && move->number == claim->number)
      return move;
  return NULL;
}

/* One process of a host runs its moves.  So another claim of this host is from
 * a process that has ended.  Returns true if there was one.
 */
static bool
drop_claims (struct cluster *cluster)
{
  bool has_dropped = false;

  vector_foreach (move, cluster->record.queue.moves) {
    if (move->began_s == 0 || strcmp (move->from, cluster->me) != 0)
      continue;
    move->began_s = 0;
    lists_set_text (&move->error, "the move was interrupted");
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

  claim->queue = 0;
  for (size_t i = 0; i < judged.count; i++) {
    struct queued_move *move = &cluster->record.queue.moves.at[i];

    if (judged.moves[i].verdict != QUEUE_READY ||
        strcmp (move->from, cluster->me) != 0)
      continue;
    claim->queue = cluster->record.queue.id;
    claim->number = move->number;
    claim->revision = cluster->record.revision;
    set_name (&claim->name, cluster_entry (cluster, move->key)->name);
    set_name (&claim->from, cluster_host_name (cluster, move->from));
    set_name (&claim->to, cluster_host_name (cluster, move->to));
    move->was_claimed = true;
    move->attempts++;
    move->began_s = (uint64_t) time (NULL);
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
  struct queued_move *move = queue_edit_find (&cluster->record, claim);

  if (move == NULL)
    return false;
  if (claim->error == NULL) {
    cluster->record.queue.timed_bytes += move->bytes;
    cluster->record.queue.timed_ms += claim->took_ms;
  }
  move->began_s = 0;
  lists_set_text (&move->error, claim->error != NULL ? claim->error : "");
  return true;
}

bool
queue_edit_release (struct cluster *cluster, const struct queue_claim *claim)
{
  return cluster_update (cluster, store_result, &claim);
}
