/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue.c: judges the moves of the queue.  A move that must wait does not hold
 * back the later ones, but it keeps its room.
 */
#include "queue.h"

#include <sys/param.h>

#include "ledger.h"
#include "rooms.h"

/* The moves that run, or are about to. */
struct load {
  unsigned jobs[HOSTS_MAX];
  unsigned busy_disks[PLACE_POOLS]; /* a bit for each host */
  unsigned runners[QUEUE_KINDS];    /* the same */
};

static unsigned
bit_of (int host)
{
  return host != NO_HOST ? 1u << host : 0;
}

static unsigned
hosts_of (const struct place_volume *volume)
{
  return bit_of (volume->hosts[0]) | bit_of (volume->hosts[1]) |
    bit_of (volume->target);
}

/* Returns one of HOSTS that is away, or NO_HOST. */
static int
find_absent (const struct place_view *view, unsigned hosts)
{
  for (int i = 0; i < view->host_count; i++)
    if ((hosts & bit_of (i)) != 0 && view->hosts[i].is_up != FACT_YES)
      return i;
  return NO_HOST;
}

/* --------------------------------------------------------------- the limits */

static void
add_job (struct load *load, unsigned pool, unsigned hosts)
{
  load->busy_disks[pool] |= hosts;
  for (int i = 0; i < HOSTS_MAX; i++)
    load->jobs[i] += hosts >> i & 1;
}

static void
add_move (struct load *load, const struct queue_move *move)
{
  unsigned counted = move->volume->target != NO_HOST ? hosts_of (move->volume)
                                                     : 0;

  add_job (load, move->volume->pool,
           (hosts_of (move->volume) | bit_of (move->to)) & ~counted);
  load->runners[move->kind] |= bit_of (move->runner);
}

/* A disk takes part in one move at a time, and a host in as many as rebuilds.
 */
static bool
is_within_limits (const struct load *load, const struct queue_move *move)
{
  unsigned hosts = hosts_of (move->volume) | bit_of (move->to);

  for (int i = 0; i < HOSTS_MAX; i++)
    if ((hosts & bit_of (i)) != 0 && load->jobs[i] >= PLACE_REBUILDS)
      return false;
  return (load->busy_disks[move->volume->pool] & hosts) == 0 &&
    (load->runners[move->kind] & bit_of (move->from)) == 0;
}

static bool
has_enough_rebuilds (const struct place_view *view, int host)
{
  unsigned count = 0;

  view_foreach (one, view)
    count += one->is_filling && place_has_copy (one, host);
  return count >= PLACE_REBUILDS;
}

static bool
runs (const struct place_view *view, const struct queue_move *move)
{
  return move->is_claimed && move->volume != NULL &&
    move->claimant != NO_HOST && view->hosts[move->claimant].is_up == FACT_YES;
}

/* -------------------------------------------------------- the whole cluster */

/* Is VOLUME getting its second copy, or will it?  If no host has room for that,
 * a move may make the room.
 */
static bool
awaits_copy (const struct place_view *view, const struct queue *queue,
             const struct place_volume *volume)
{
  if (volume->source == NO_HOST || volume->is_paused)
    return false;
  if (volume->hosts[1] != NO_HOST && volume->alone_ms == 0)
    return true;
  queue_foreach (move, queue)
    if (move->volume == volume && move->is_cancelled)
      return false;
  return (queue->rebuild_after_ms != 0 || volume->hosts[1] == NO_HOST) &&
    place_choose (view, volume, place_peer (volume, volume->source)) != NO_HOST;
}

/* Does MOVE free room that an outdated copy needs to catch up? */
static bool
makes_room (const struct place_view *view, const struct queue_move *move)
{
  struct ledger ledger;

  if (!place_has_outdated (view, move->volume->pool, move->from))
    return false;
  ledger_open (&ledger, view, move->volume->pool, NULL);
  const struct ledger_sums *host = &ledger.hosts[move->from];

  return host->free_bytes < host->total_bytes / 100 * PLACE_RESERVE_PERCENT;
}

/* Returns a volume whose second copy goes before MOVE, or NULL.  A move that
 * any such copy waits for is itself a part of the repair.
 */
static const struct place_volume *
find_repair (const struct place_view *view, const struct queue *queue,
             const struct queue_move *move)
{
  if (makes_room (view, move))
    return NULL;
  view_foreach (volume, view)
    if (awaits_copy (view, queue, volume))
      return volume;
  return NULL;
}

/* Returns what holds back a whole rebalance, or QUEUE_READY. */
static enum queue_verdict
judge_cluster (const struct place_view *view, struct queue_move *move)
{
  if (move->is_paused)
    return QUEUE_PAUSED;
  for (int i = 0; i < view->host_count; i++)
    if (view->hosts[i].is_in_maintenance || view->hosts[i].is_leaving) {
      move->awaited_host = i;
      return view->hosts[i].is_leaving ? QUEUE_REMOVAL : QUEUE_MAINTENANCE;
    }
  return QUEUE_READY;
}

/* ----------------------------------------------------------------- one move */

#define earlier_foreach(one, queue, move)                                  \
  for (const struct queue_move *one = (queue)->moves; one < (move); one++) \
    if (!queue_has_ended (one->verdict) && one->verdict != QUEUE_CANCELLED)

/* A rebalance keeps the order of its plan.  Any other move waits only for one
 * that advances, so that no waiting move can hold back a repair.
 */
static bool
is_volume_taken (const struct place_view *view, const struct queue *queue,
                 const struct queue_move *move)
{
  earlier_foreach (other, queue, move)
    if (other->volume == move->volume &&
        (other->verdict == QUEUE_READY || queue_is_planned (move->kind)))
      return true;
  /* The host of an outdated copy may hang in its move, and still report. */
  bool overrules = move->gives_up && !move->volume->has_two_members;

  queue_foreach (other, queue)
    if (other->volume == move->volume && runs (view, other) &&
        !(overrules && other->claimant == move->from))
      return true;
  return false;
}

/* If a volume loses a copy again, that is the work of another rebuild. */
static enum queue_verdict
judge_arrival (const struct place_view *view, const struct queue_move *move)
{
  const struct place_volume *volume = move->volume;

  if (volume->has_two_members)
    return QUEUE_DONE;
  if (volume->is_filling)
    return QUEUE_FILLS;
  if (move->kind == QUEUE_FOR_REBUILD &&
      (move->is_cancelled || place_has_copy (volume, NO_HOST) ||
       find_absent (view, hosts_of (volume)) != NO_HOST))
    return QUEUE_OBSOLETE;
  return QUEUE_NOT_IN_SYNC;
}

/* The timer queues the separation anew if another host can take the copy. */
static bool
still_separates (const struct place_view *view, const struct queue_move *move)
{
  return rooms_must_separate (view, move->volume) &&
    !rooms_are_same (view->hosts, move->from, move->to) &&
    place_check_host (view, move->volume, move->to) == PLACE_OK;
}

/* The job may be old.  Returns QUEUE_READY if MOVE still has its purpose. */
static enum queue_verdict
judge_purpose (const struct place_view *view, const struct queue *queue,
               const struct queue_move *move)
{
  const struct place_volume *volume = move->volume;
  bool is_planned = queue_is_planned (move->kind);
  bool must_leave = move->reason == REBALANCE_EMPTY;

  if (volume == NULL)
    return QUEUE_OBSOLETE;
  if (move->has_failed)
    return QUEUE_FAILED;
  if (is_volume_taken (view, queue, move))
    return QUEUE_TURN;
  bool has_left = (move->from == NO_HOST && !move->gives_up) ||
    !place_has_copy (volume, move->from) || move->has_reached_pool;
  bool has_arrived = move->to != NO_HOST && place_has_copy (volume, move->to);

  if (has_left)
    return has_arrived || move->chooses ? judge_arrival (view, move)
                                        : QUEUE_OBSOLETE;
  if (!move->chooses && (has_arrived || move->to == NO_HOST))
    return must_leave ? QUEUE_NO_PLACE : QUEUE_OBSOLETE;
  if (move->kind == QUEUE_FOR_SEPARATION)
    return still_separates (view, move) ? QUEUE_READY : QUEUE_OBSOLETE;
  if (is_planned && !must_leave &&
      rooms_joins (view, volume, move->from, move->to))
    return QUEUE_OBSOLETE;
  if (is_planned && !must_leave && move->reason != REBALANCE_REBUILD &&
      move->reason != REBALANCE_APART &&
      rebalance_takes_local_copy (volume, move->from, move->to))
    return QUEUE_HAS_GUEST;
  return move->attempts >= QUEUE_ATTEMPTS ? QUEUE_FAILED : QUEUE_READY;
}

/* ----------------------------------------------------- "move", and removals */

/* Each move of a removal chooses its host after the previous one. */
static bool
is_job_busy (const struct place_view *view, const struct queue *queue,
             const struct queue_move *move)
{
  queue_foreach (other, queue)
    if (other->job == move->job &&
        (runs (view, other) || (other < move && other->verdict == QUEUE_READY)))
      return true;
  return false;
}

/* The administrator waits for such a move.  So it waits only for what it needs
 * itself, and fails at once if its copy has no room.
 */
static enum queue_verdict
judge_command (const struct place_view *view, const struct queue *queue,
               struct queue_move *move)
{
  const struct place_volume *volume = move->volume;
  unsigned needed = hosts_of (volume) | bit_of (move->to);
  enum gate_answer answer = place_ask_gate (view, volume, move->from);

  if (move->gives_up)
    needed = bit_of (place_peer (volume, move->from)) | bit_of (move->to);
  move->awaited_host = find_absent (view, needed);
  if (move->awaited_host != NO_HOST)
    return QUEUE_HOST_AWAY;
  move->awaited_host = answer == GATE_OTHER_IN_MAINTENANCE
    ? place_peer (volume, move->from)
    : move->to;
  if (move->awaited_host != NO_HOST &&
      view->hosts[move->awaited_host].is_in_maintenance)
    return QUEUE_MAINTENANCE;
  if (answer != GATE_OPEN || (!volume->has_two_members && !move->gives_up))
    return volume->is_paused ? QUEUE_VOLUME_PAUSED : QUEUE_NOT_IN_SYNC;
  if (volume->has_two_members && volume->target != NO_HOST)
    return QUEUE_TURN;
  return is_job_busy (view, queue, move) ? QUEUE_TURN : QUEUE_READY;
}

/* ----------------------------------------------------------------- rebuilds */

/* Does a volume in use wait for a rebuild by SOURCE? */
static bool
has_urgent_rebuild (const struct queue *queue, int source)
{
  queue_foreach (one, queue)
    if (one->kind == QUEUE_FOR_REBUILD && !one->is_cancelled &&
        one->volume != NULL && one->volume->is_in_use &&
        place_has_copy (one->volume, one->from) &&
        place_is_lost (one->volume, source, queue->rebuild_after_ms))
      return true;
  return false;
}

/* The timer queues a rebuild again if it is still due, or says why not. */
static enum queue_verdict
judge_rebuild (const struct place_view *view, const struct queue *queue,
               const struct queue_move *move, const struct load *load)
{
  const struct place_volume *volume = move->volume;
  int source = volume->source;

  if (source == NO_HOST || source == move->from ||
      !place_is_lost (volume, source, 1))
    return QUEUE_OBSOLETE;
  if (move->is_cancelled)
    return QUEUE_CANCELLED;
  int target = place_choose (view, volume, move->from);

  if (target == NO_HOST)
    return QUEUE_OBSOLETE;
  /* Hosts can differ in this setting, and only that of the source counts. */
  if (!place_is_lost (volume, source, queue->rebuild_after_ms))
    return QUEUE_NOT_IN_SYNC;
  if ((load->runners[move->kind] & bit_of (source)) != 0 ||
      (!volume->is_in_use && has_urgent_rebuild (queue, source)) ||
      has_enough_rebuilds (view, source) || has_enough_rebuilds (view, target))
    return QUEUE_TURN;
  return QUEUE_READY;
}

/* ---------------------------------------------------------------- rebalance */

static enum queue_verdict
judge_copies (const struct place_view *view, struct queue_move *move)
{
  const struct place_volume *volume = move->volume;
  enum place_refusal refusal = place_check_host (view, volume, move->to);

  move->awaited_host = find_absent (view,
                                    hosts_of (volume) | bit_of (move->to));
  if (move->awaited_host != NO_HOST)
    return QUEUE_HOST_AWAY;
  move->awaited_host = move->to;
  if (refusal == PLACE_READ_ONLY || refusal == PLACE_NO_POOL)
    return QUEUE_POOL_DOWN;
  if (volume->is_paused)
    return QUEUE_VOLUME_PAUSED;
  if (volume->has_direct_client)
    return QUEUE_DIRECT_CLIENT;
  if (volume->target != NO_HOST)
    return QUEUE_TURN;
  return rebalance_can_move (view, volume) ? QUEUE_READY : QUEUE_NOT_IN_SYNC;
}

/* The plan has counted on the room that the earlier moves take and free. */
static enum queue_verdict
judge_room (const struct place_view *view, const struct queue *queue,
            const struct queue_move *move)
{
  struct place_volume with_earlier = *move->volume;
  bool has_earlier = false;

  earlier_foreach (other, queue, move)
    if (other->volume->pool == with_earlier.pool &&
        (other->from == move->to || other->to == move->to)) {
      has_earlier = true;
      if (other->to == move->to && !place_has_copy (other->volume, move->to))
        with_earlier.incoming_bytes += place_size (other->volume);
    }
  if (place_check (view, &with_earlier, move->to) == PLACE_OK)
    return QUEUE_READY;
  return has_earlier ? QUEUE_TURN : QUEUE_NO_PLACE;
}

static enum queue_verdict
judge_planned (const struct place_view *view, const struct queue *queue,
               struct queue_move *move, const struct load *load)
{
  enum queue_verdict verdict = judge_cluster (view, move);

  if (verdict != QUEUE_READY)
    return verdict;
  if ((move->awaited_volume = find_repair (view, queue, move)) != NULL)
    return QUEUE_REBUILD;
  if ((verdict = judge_copies (view, move)) != QUEUE_READY)
    return verdict;
  return is_within_limits (load, move) ? judge_room (view, queue, move)
                                       : QUEUE_TURN;
}

/* If a host has died, its report expires during the first pause.  The move then
 * waits for that host, and keeps its other attempts.  A separation is never
 * given up, so its pauses grow to 17 hours.
 */
uint64_t
queue_retry_s (enum queue_kind kind, uint64_t attempts)
{
  enum { FIRST_S = 60, DOUBLINGS = 10 };

  if (kind != QUEUE_FOR_SEPARATION || attempts == 0)
    return FIRST_S;
  return (uint64_t) FIRST_S << MIN (attempts - 1, (uint64_t) DOUBLINGS);
}

/* ---------------------------------------------------------------- all moves */

static enum queue_verdict
judge_move (const struct place_view *view, const struct queue *queue,
            struct queue_move *move, const struct load *load)
{
  enum queue_verdict verdict = judge_purpose (view, queue, move);

  if (verdict != QUEUE_READY)
    return verdict;
  move->runner = place_runner (move->volume, move->from);
  if (move->kind == QUEUE_FOR_REBUILD)
    return judge_rebuild (view, queue, move, load);
  return queue_is_planned (move->kind) ? judge_planned (view, queue, move, load)
                                       : judge_command (view, queue, move);
}

void
queue_judge (const struct place_view *view, struct queue *queue)
{
  struct load load = {};

  /* The move of a host that is away makes no progress, and causes no load. */
  view_foreach (volume, view)
    if (volume->target != NO_HOST &&
        find_absent (view, hosts_of (volume)) == NO_HOST)
      add_job (&load, volume->pool, hosts_of (volume));
  queue_foreach (move, queue) {
    move->runner = runs (view, move) ? move->claimant : NO_HOST;
    if (move->runner != NO_HOST)
      add_move (&load, move);
  }
  queue_foreach (move, queue) {
    move->verdict = runs (view, move) ? QUEUE_RUNS
                                      : judge_move (view, queue, move, &load);
    if (move->verdict == QUEUE_READY)
      add_move (&load, move);
  }
}
