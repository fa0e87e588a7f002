/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-edit.c: the transactions that add, change and end jobs.
 */
#include "duetctl/decide/rooms.h"
#include "duetctl/history/history.h"
#include "queue.h"

enum { ENDED_JOBS = 8 }; /* so many stay, for their commands and "jobs" */

/* ----------------------------------------------------------------- new jobs */

struct queued_move
queue_edit_new_move (const struct cluster *cluster,
                     const struct place_volume *volume, int from, int to)
{
  struct queued_move move = { .bytes = place_size (volume),
                              .gives_up = !volume->has_two_members };

  snprintf (move.key, ID_TEXT, "%s", volume->key);
  snprintf (move.from, ID_TEXT, "%s", view_host (cluster, from));
  snprintf (move.to, ID_TEXT, "%s", view_host (cluster, to));
  return move;
}

struct queued_move
queue_edit_planned_move (const struct cluster *cluster,
                         const struct rebalance_move *planned)
{
  struct queued_move move = queue_edit_new_move (cluster, planned->volume,
                                                 planned->from, planned->to);

  move.reason = lists_copy_text (cluster_record_reason_word (planned->reason));
  return move;
}

struct queued_move
queue_edit_pool_move (const struct cluster *cluster,
                      const struct place_volume *volume, const char *pool)
{
  const char *from = cluster_record_find_outside (
    cluster_entry (cluster, volume->key), pool, "");
  struct queued_move move = queue_edit_new_move (
    cluster, volume, view_index (cluster, from), NO_HOST);

  move.gives_up = false;
  snprintf (move.pool, sizeof move.pool, "%s", pool);
  return move;
}

struct addition {
  enum queue_kind kind;
  struct queued_moves moves;
  struct strings leaving;
  uint64_t id;
};

static struct queued_move *
find_move (const struct cluster_job *job, const struct queued_move *move)
{
  vector_foreach (one, job->moves)
    if (strcmp (one->key, move->key) == 0 &&
        strcmp (one->pool, move->pool) == 0 &&
        (move->pool[0] != '\0' ||
         (strcmp (one->from, move->from) == 0 &&
          strcmp (one->to, move->to) == 0)))
      return one;
  return NULL;
}

static bool
has_same_aim (const struct cluster_job *job, const struct addition *addition)
{
  if (addition->kind == QUEUE_FOR_MOVE)
    return find_move (job, addition->moves.at) != NULL;
  vector_foreach (host, addition->leaving)
    if (lists_has_text (job->leaving, *host))
      return true;
  return addition->kind != QUEUE_FOR_REMOVAL;
}

static struct cluster_job *
find_same_job (const struct cluster_record *record,
               const struct addition *addition)
{
  vector_foreach (job, record->jobs)
    if (job_is_open (job) && !job->is_cancelled &&
        cluster_record_kind (job) == addition->kind &&
        has_same_aim (job, addition))
      return job;
  return NULL;
}

/* Of the other kinds, only the newest job stays.  So rebuilds that fail again
 * and again cannot displace the result of a command.
 */
static void
forget_old_jobs (struct cluster_jobs *jobs, enum queue_kind added)
{
  size_t ended = 0;

  for (size_t i = jobs->count; i-- > 0;) {
    struct cluster_job *job = &jobs->at[i];

    if (job_is_open (job) || cluster_record_kind (job) != added ||
        (added == QUEUE_FOR_MOVE && ++ended < ENDED_JOBS))
      continue;
    cluster_job_clear (job);
    vector_remove (jobs, i);
  }
}

static struct cluster_job *
add_job (struct cluster_record *record, enum queue_kind kind)
{
  forget_old_jobs (&record->jobs, kind);
  vector_add (&record->jobs,
              (struct cluster_job){
                .exists = true,
                .id = record->revision,
                .kind = lists_copy_text (cluster_record_kind_word (kind)) });
  return &record->jobs.at[record->jobs.count - 1];
}

static void
forget_failure (struct cluster_job *job, const char *name)
{
  struct failed_move *failed = vector_find (job->failed, volume, name);

  if (failed == NULL)
    return;
  failed_move_clear (failed);
  vector_remove (&job->failed, (size_t) (failed - job->failed.at));
}

static void
add_move (const struct cluster *cluster, struct cluster_job *job,
          const struct queued_move *move)
{
  struct queued_move *stored = find_move (job, move);

  forget_failure (job, cluster_entry (cluster, move->key)->name);
  if (stored != NULL) {
    stored->gives_up = move->gives_up;
    return;
  }
  struct queued_move copy = {};

  queued_move_set (&copy, move);
  copy.number = ++job->last_number;
  vector_add (&job->moves, copy);
}

static bool
store_job (struct cluster *cluster, void *argument)
{
  struct addition *addition = argument;
  struct cluster_job *job = find_same_job (&cluster->record, addition);

  if (job != NULL && addition->kind == QUEUE_FOR_REBALANCE)
    return fail_with (
      false, "another plan was faster.  See: duetctl rebalance status");
  if (job == NULL)
    job = add_job (&cluster->record, addition->kind);
  /* A repeated removal has a move for each copy that is left. */
  if (addition->kind == QUEUE_FOR_REMOVAL)
    failed_moves_clear (&job->failed);
  vector_foreach (move, addition->moves)
    add_move (cluster, job, move);
  vector_foreach (host, addition->leaving)
    if (!lists_has_text (job->leaving, *host))
      lists_add_text (&job->leaving, "%s", *host);
  addition->id = job->id;
  return true;
}

uint64_t
queue_edit_add (struct cluster *cluster, enum queue_kind kind,
                struct queued_moves moves, struct strings leaving)
{
  struct addition addition = { kind, moves, leaving, 0 };

  return cluster_update (cluster, store_job, &addition) ? addition.id : 0;
}

/* ------------------------------------------------- pauses and cancellations */

struct job_change {
  uint64_t id;
  bool pauses;
  struct queued_moves *moves;
};

static struct cluster_job *
find_open_job (const struct cluster *cluster, uint64_t id)
{
  struct cluster_job *job = cluster_record_job (&cluster->record, id);

  if (job != NULL && job_is_open (job))
    return job;
  return fail_with (NULL, "job %" PRIu64 " %s.  See: duetctl jobs", id,
                    job != NULL ? "has ended" : "does not exist");
}

static bool
store_pause (struct cluster *cluster, void *argument)
{
  const struct job_change *change = argument;
  struct cluster_job *job = find_open_job (cluster, change->id);

  if (job != NULL)
    job->is_paused = change->pauses;
  return job != NULL;
}

bool
queue_edit_pause (struct cluster *cluster, uint64_t id, bool pauses)
{
  return cluster_update (cluster, store_pause,
                         &(struct job_change){ id, .pauses = pauses });
}

/* The moves of a rebuild stay until their volumes have two copies. */
static void
cancel_job (struct cluster_job *job)
{
  job->is_cancelled = true;
  strings_clear (&job->leaving);
  if (cluster_record_kind (job) == QUEUE_FOR_REBUILD)
    return;
  job->skipped += job->moves.count;
  queued_moves_clear (&job->moves);
}

/* The timers would otherwise queue the separation again at once. */
static void
keep_in_rooms (struct cluster *cluster)
{
  const struct place_view *view = view_build (cluster);

  view_foreach (volume, view)
    if (rooms_has_both (view, volume))
      cluster_find_entry (cluster, volume->key)->stays_in_room = true;
}

static bool
store_cancellation (struct cluster *cluster, void *argument)
{
  const struct job_change *change = argument;
  struct cluster_job *job = find_open_job (cluster, change->id);

  if (job == NULL)
    return false;
  queued_moves_set (change->moves, &job->moves);
  cancel_job (job);
  if (cluster_record_kind (job) == QUEUE_FOR_SEPARATION)
    keep_in_rooms (cluster);
  return true;
}

bool
queue_edit_cancel (struct cluster *cluster, uint64_t id,
                   struct queued_moves *moves)
{
  return cluster_update (cluster, store_cancellation,
                         &(struct job_change){ id, .moves = moves });
}

/* ------------------------------------------------------- a change of hosts */

static void
follow_removal (const struct cluster_record *record, struct cluster_job *job,
                bool cancels)
{
  for (size_t i = job->leaving.count; i-- > 0;)
    if (!cluster_record_has_host (record, job->leaving.at[i])) {
      free ((char *) job->leaving.at[i]);
      vector_remove (&job->leaving, i);
    }
  if (job->leaving.count > 0 && cancels)
    cancel_job (job);
}

/* If a copy has left with its host, the timer queues its rebuild anew. */
static void
skip_removed_copies (const struct cluster_record *record,
                     struct cluster_job *job)
{
  for (size_t i = job->moves.count; i-- > 0;) {
    struct queued_move *move = &job->moves.at[i];

    if (move->from[0] == '\0' || cluster_record_has_host (record, move->from))
      continue;
    queued_move_clear (move);
    vector_remove (&job->moves, i);
    job->skipped++;
  }
}

void
queue_edit_follow_hosts (struct cluster_record *record, bool cancels_removals)
{
  vector_foreach (job, record->jobs) {
    enum queue_kind kind = cluster_record_kind (job);

    if (kind == QUEUE_FOR_REMOVAL || kind == QUEUE_FOR_REBUILD)
      skip_removed_copies (record, job);
    follow_removal (record, job, cancels_removals);
  }
}

/* ------------------------------------------------------------ ends of moves */

struct pruning {
  bool (*edit) (struct cluster *, void *);
  void *argument;
  /* For the history, once the transaction has succeeded: a text for each
   * volume, or for "".
   */
  struct pairs events;
};

/* The command "move" has not achieved its aim if its move is skipped. */
static bool
is_failure (const struct queue_move *move)
{
  return move->verdict == QUEUE_NO_PLACE || move->verdict == QUEUE_FAILED ||
    (move->kind == QUEUE_FOR_MOVE && move->verdict != QUEUE_DONE);
}

static void
count_move (const struct cluster *cluster, struct cluster_job *job,
            const struct queue_move *move, struct pairs *events)
{
  const struct queued_move *stored = queue_stored (cluster, move);
  CLEANUP_FREE char *why = queue_view_explain (cluster, move);
  const char *name = cluster_entry (cluster, stored->key)->name;
  const char *from = cluster_host_name (cluster, stored->from);
  const char *to = cluster_host_name (cluster, stored->to);
  const char *result = "skipped, because ";

  if (move->verdict == QUEUE_DONE) {
    job->done++;
    job->done_bytes += stored->bytes;
    result = "done";
    why[0] = '\0';
  }
  else if (is_failure (move)) {
    struct failed_move failed = { .volume = lists_copy_text (name),
                                  .from = lists_copy_text (from),
                                  .to = lists_copy_text (to),
                                  .error = lists_copy_text (why) };

    if (move->verdict == QUEUE_FAILED)
      advice_extend (&failed.advice, stored->advice);
    vector_add (&job->failed, failed);
    result = "given up, because ";
  }
  else
    job->skipped++;
  if (queue_is_planned (move->kind) || is_failure (move))
    lists_set (events, name,
               files_text ("%s: the move from %s to %s is %s%s", job->kind,
                           format_or_dash (from), format_or_dash (to), result,
                           why));
}

static void
remove_move (struct cluster *cluster, const struct queue_move *move,
             struct pairs *events)
{
  struct cluster_job *job = cluster_record_job (&cluster->record, move->job);
  struct queued_move *stored = queue_stored (cluster, move);
  struct queued_move next = {};

  /* A rebuild may have put a copy into the former pool meanwhile. */
  if (move->verdict == QUEUE_DONE && stored->pool[0] != '\0')
    next = queue_edit_pool_move (cluster, move->volume, stored->pool);
  count_move (cluster, job, move, events);
  queued_move_clear (stored);
  vector_remove (&job->moves, (size_t) (stored - job->moves.at));
  if (next.from[0] != '\0')
    add_move (cluster, job, &next);
  if (job->moves.count == 0 && move->kind == QUEUE_FOR_REBALANCE)
    lists_set (events, "",
               files_text ("rebalance: the queue has finished: %" PRIu64
                           " done, %" PRIu64 " skipped, %zu given up",
                           job->done, job->skipped, job->failed.count));
}

static bool
remove_ended (struct cluster *cluster, void *argument)
{
  struct pruning *pruning = argument;
  bool has_changed = pruning->edit != NULL &&
    pruning->edit (cluster, pruning->argument);
  CLEANUP_QUEUE struct queue queue = queue_view_judge (cluster);

  pairs_clear (&pruning->events);
  queue_foreach (move, &queue)
    if (queue_has_ended (move->verdict)) {
      remove_move (cluster, move, &pruning->events);
      has_changed = true;
    }
    else if (queue_has_caught_up (move)) {
      queue_stored (cluster, move)->gives_up = false;
      has_changed = true;
    }
  return has_changed;
}

bool
queue_edit_prune (struct cluster *cluster,
                  bool (*edit) (struct cluster *, void *), void *argument)
{
  struct pruning pruning = { edit, argument, {} };
  bool is_stored = cluster_update (cluster, remove_ended, &pruning);

  vector_foreach (event, pruning.events)
    if (is_stored)
      history_note (KIND_MOVE, event->key[0] != '\0' ? event->key : NULL, "%s",
                    event->value);
  pairs_clear (&pruning.events);
  return is_stored;
}
