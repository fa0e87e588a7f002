/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue.c: judges the moves of the queue.  A move that must wait does not hold
 * back the later ones, but it keeps its room.
 */
#include "queue.h"

#include "ledger.h"

/* The jobs that run, or are about to. */
struct load {
  unsigned jobs[HOSTS_MAX];
  unsigned busy_disks[PLACE_POOLS]; /* a bit for each host */
  unsigned senders;                 /* the same; a host runs one queued move */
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
  load->senders |= bit_of (move->from);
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
    (load->senders & bit_of (move->from)) == 0;
}

static bool
runs (const struct place_view *view, const struct queue_move *move)
{
  return move->is_claimed && move->volume != NULL && move->from != NO_HOST &&
    view->hosts[move->from].is_up == FACT_YES;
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
  return (queue->has_rebuilds || volume->hosts[1] == NO_HOST) &&
    place_choose (view, volume) != NO_HOST;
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

/* Returns what holds back all moves, as the result of a move. */
static struct queue_move
judge_cluster (const struct place_view *view, const struct queue *queue)
{
  if (queue->is_paused)
    return (struct queue_move){ .verdict = QUEUE_PAUSED };
  for (int i = 0; i < view->host_count; i++)
    if (view->hosts[i].is_in_maintenance || view->hosts[i].is_leaving)
      return (struct queue_move){
        .verdict = view->hosts[i].is_leaving ? QUEUE_REMOVAL
                                             : QUEUE_MAINTENANCE,
        .awaited_host = i,
      };
  return (struct queue_move){ .verdict = QUEUE_READY };
}

/* ----------------------------------------------------------------- one move */

#define earlier_foreach(one, queue, move)                                  \
  for (const struct queue_move *one = (queue)->moves; one < (move); one++) \
    if (!queue_has_ended (one->verdict))

/* The plan may be old.  Returns QUEUE_READY if MOVE still has its purpose. */
static enum queue_verdict
judge_purpose (const struct queue *queue, const struct queue_move *move)
{
  const struct place_volume *volume = move->volume;
  bool must_leave = move->reason == REBALANCE_EMPTY;

  if (volume == NULL)
    return QUEUE_OBSOLETE;
  earlier_foreach (other, queue, move)
    if (other->volume == volume)
      return QUEUE_TURN;
  bool has_left = move->from == NO_HOST || !place_has_copy (volume, move->from);
  bool has_arrived = move->to != NO_HOST && place_has_copy (volume, move->to);

  if (has_left && has_arrived)
    return volume->has_two_members ? QUEUE_DONE : QUEUE_NOT_IN_SYNC;
  if (has_left)
    return QUEUE_OBSOLETE;
  if (has_arrived || move->to == NO_HOST)
    return must_leave ? QUEUE_NO_PLACE : QUEUE_OBSOLETE;
  if (!must_leave && move->reason != REBALANCE_REBUILD &&
      rebalance_takes_local_copy (volume, move->from, move->to))
    return QUEUE_HAS_GUEST;
  return move->attempts >= QUEUE_ATTEMPTS ? QUEUE_FAILED : QUEUE_READY;
}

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
judge_move (const struct place_view *view, const struct queue *queue,
            struct queue_move *move, const struct queue_move *all,
            const struct load *load)
{
  enum queue_verdict verdict = judge_purpose (queue, move);

  if (verdict != QUEUE_READY)
    return verdict;
  if (all->verdict != QUEUE_READY) {
    move->awaited_host = all->awaited_host;
    return all->verdict;
  }
  if ((move->awaited_volume = find_repair (view, queue, move)) != NULL)
    return QUEUE_REBUILD;
  if ((verdict = judge_copies (view, move)) != QUEUE_READY)
    return verdict;
  return is_within_limits (load, move) ? judge_room (view, queue, move)
                                       : QUEUE_TURN;
}

void
queue_judge (const struct place_view *view, struct queue *queue)
{
  const struct queue_move all = judge_cluster (view, queue);
  struct load load = { .senders = 0 };

  /* The move of a host that is away makes no progress, and causes no load. */
  view_foreach (volume, view)
    if (volume->target != NO_HOST &&
        find_absent (view, hosts_of (volume)) == NO_HOST)
      add_job (&load, volume->pool, hosts_of (volume));
  for (size_t i = 0; i < queue->count; i++)
    if (runs (view, &queue->moves[i]))
      add_move (&load, &queue->moves[i]);
  for (size_t i = 0; i < queue->count; i++) {
    struct queue_move *move = &queue->moves[i];

    move->verdict = runs (view, move)
      ? QUEUE_RUNS
      : judge_move (view, queue, move, &all, &load);
    if (move->verdict == QUEUE_READY)
      add_move (&load, move);
  }
}
