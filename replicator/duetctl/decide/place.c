/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * place.c: chooses hosts for copies, and the steps of a host.
 */
#include "place.h"

#define view_foreach(one, view)                    \
  for (struct place_volume *one = (view)->volumes; \
       one < (view)->volumes + (view)->count; one++)

static uint64_t
size_of (const struct place_volume *volume)
{
  uint64_t most = 0;

  for (int i = 0; i < HOSTS_MAX; i++)
    most = volume->bytes[i] > most ? volume->bytes[i] : most;
  return most;
}

/* Returns what stays free on HOST when all its other copies are complete. */
static uint64_t
room_for (const struct place_view *view, const struct place_volume *volume,
          int host, uint64_t freed)
{
  uint64_t left = view->hosts[host].free_bytes[volume->pool] + freed;
  uint64_t promised = 0;

  view_foreach (one, view)
    if (one != volume && one->pool == volume->pool &&
        (one->target == host ||
         (place_has_copy (one, host) && !one->is_in_sync)))
      promised += size_of (one) - one->bytes[host];
  view_foreach (one, view)
    if (one != volume && one->pool == volume->pool &&
        place_has_copy (one, host))
      promised += one->incoming_bytes;
  return left > promised ? left - promised : 0;
}

/* Is there room on HOST if FREED bytes are deleted? */
static bool
fits (const struct place_view *view, const struct place_volume *volume,
      int host, uint64_t freed)
{
  uint64_t total = view->hosts[host].total_bytes[volume->pool];
  uint64_t needed = size_of (volume);

  /* As in a pair, a new and empty volume needs no reserve. */
  if (needed > 0)
    needed += total / 100 * PLACE_RESERVE_PERCENT;
  return room_for (view, volume, host, freed) > needed + volume->incoming_bytes;
}

bool
place_needs_eviction (const struct place_view *view,
                      const struct place_volume *volume, int host)
{
  return !fits (view, volume, host, 0);
}

enum place_refusal
place_check (const struct place_view *view, const struct place_volume *volume,
             int host)
{
  /* With two copies, a comparison frees the room of a spare. */
  uint64_t freed = volume->source != NO_HOST ? volume->spare_bytes[host] : 0;

  if (place_has_copy (volume, host))
    return PLACE_HAS_COPY;
  if (!view->hosts[host].is_up)
    return PLACE_AWAY;
  if (view->hosts[host].is_leaving)
    return PLACE_LEAVING;
  if (view->hosts[host].is_in_maintenance)
    return PLACE_MAINTENANCE;
  if (view->hosts[host].is_read_only[volume->pool])
    return PLACE_READ_ONLY;
  if (view->hosts[host].total_bytes[volume->pool] == 0)
    return PLACE_NO_POOL;
  if (volume->is_blocked[host])
    return PLACE_BLOCKED;
  return fits (view, volume, host, freed) ? PLACE_OK : PLACE_FULL;
}

/* A guest stops if it loses any disk, so its disks should share their hosts. */
static bool
has_sibling (const struct place_view *view, const struct place_volume *volume,
             int host)
{
  view_foreach (one, view)
    if (one != volume && one->guest != 0 &&
        (one->guest == volume->guest || one->guest == volume->base) &&
        (place_has_copy (one, host) || one->target == host))
      return true;
  return false;
}

/* Returns what the guests of the other volumes can still add to the pool. */
static uint64_t
growth_on (const struct place_view *view, const struct place_volume *volume,
           int host)
{
  uint64_t growth = 0;

  view_foreach (one, view)
    if (one != volume && one->pool == volume->pool &&
        (one->target == host || place_has_copy (one, host)) &&
        one->size_bytes > size_of (one))
      growth += one->size_bytes - size_of (one);
  return growth;
}

/* Thin volumes rarely fill up, and can promise many times the pool.  So the
 * result is near the room less a small growth, but never falls below zero.
 */
static double
weigh_room (const struct place_view *view, const struct place_volume *volume,
            int host)
{
  double room = (double) room_for (view, volume, host, 0);

  return room * room / (room + (double) growth_on (view, volume, host) + 1);
}

/* Among the hosts with the highest rank, weigh_room decides. */
static unsigned
rank_of (const struct place_view *view, const struct place_volume *volume,
         int host)
{
  enum { NEAR = 1, WANTED = 2, CAN_GROW = 4, ALL_CAN_GROW = 8 };
  uint64_t total = view->hosts[host].total_bytes[volume->pool];
  uint64_t room = room_for (view, volume, host, 0);
  unsigned rank = room >= volume->full_bytes ? CAN_GROW : 0;

  if (volume->full_bytes > 0 &&
      room >= volume->full_bytes + growth_on (view, volume, host))
    rank += ALL_CAN_GROW;
  if (!fits (view, volume, host, 0) ||
      room - volume->incoming_bytes <= total / 100 * PLACE_RESERVE_PERCENT)
    return rank;
  return rank + (volume->is_wanted[host] ? WANTED : 0) +
    (has_sibling (view, volume, host) ? NEAR : 0);
}

int
place_choose (const struct place_view *view, const struct place_volume *volume)
{
  double best_room = 0;
  unsigned best_rank = 0;
  int best = NO_HOST;

  for (int i = 0; i < view->host_count; i++) {
    if (place_check (view, volume, i) != PLACE_OK)
      continue;
    double room = weigh_room (view, volume, i);
    unsigned rank = rank_of (view, volume, i);

    if (best == NO_HOST ||
        (rank != best_rank ? rank > best_rank : room > best_room)) {
      best = i;
      best_room = room;
      best_rank = rank;
    }
  }
  return best;
}

/* The largest volume is first, because the small ones can fill the gaps. */
static const struct place_volume *
pack_volumes (struct place_view *view, size_t first)
{
  for (;;) {
    struct place_volume *next = NULL;

    for (size_t i = first; i < view->count; i++)
      if (view->volumes[i].hosts[0] == NO_HOST &&
          (next == NULL ||
           view->volumes[i].incoming_bytes > next->incoming_bytes))
        next = &view->volumes[i];
    if (next == NULL)
      return NULL;
    next->hosts[0] = place_choose (view, next);
    next->hosts[1] = place_choose (view, next);
    if (next->hosts[1] == NO_HOST)
      return next;
  }
}

const struct place_volume *
place_new_volumes (struct place_view *view, size_t first)
{
  if (pack_volumes (view, first) == NULL)
    return NULL;
  /* The volumes may fit if the disks of a guest need not share their hosts. */
  for (size_t i = first; i < view->count; i++) {
    struct place_volume *one = &view->volumes[i];

    one->hosts[0] = one->hosts[1] = NO_HOST;
    one->guest = one->base = 0;
  }
  return pack_volumes (view, first);
}

bool
place_is_lost (const struct place_volume *volume, int host, uint64_t after_ms)
{
  return volume->source == host && !volume->is_paused &&
    (volume->hosts[1] == NO_HOST ||
     (after_ms != 0 && volume->alone_ms >= after_ms));
}

static bool
is_busy (const struct place_view *view, int host)
{
  unsigned count = 0;

  view_foreach (one, view)
    count += one->is_filling && place_has_copy (one, host);
  return count >= PLACE_REBUILDS;
}

const struct place_volume *
place_next_rebuild (const struct place_view *view, int host, uint64_t after_ms,
                    int *target)
{
  for (int in_use = 1; in_use >= 0 && !is_busy (view, host); in_use--)
    view_foreach (one, view)
      if (one->is_in_use == in_use && place_is_lost (one, host, after_ms) &&
          (*target = place_choose (view, one)) != NO_HOST)
        return is_busy (view, *target) ? NULL : one;
  return NULL;
}

enum gate_answer
place_ask_gate (const struct place_view *view,
                const struct place_volume *volume, int host)
{
  int keeper = place_peer (volume, host);
  struct gate_question question = {
    .step = GATE_MOVE,
    .own = GATE_UNKNOWN,
    .other = GATE_UNKNOWN,
    .other_is_in_maintenance = keeper != NO_HOST &&
      view->hosts[keeper].is_in_maintenance,
  };

  if (volume->is_in_sync || volume->has_two_members)
    question.own = question.other = GATE_CURRENT;
  else if (volume->source != NO_HOST)
    question.other = volume->source == host ? GATE_OUTDATED : GATE_CURRENT;
  return gate_ask (&question);
}

const struct place_volume *
place_empty (struct place_view *view, int host)
{
  view_foreach (one, view)
    if (place_has_copy (one, host)) {
      one->target = place_choose (view, one);
      if (one->target == NO_HOST ||
          place_ask_gate (view, one, host) != GATE_OPEN)
        return one;
    }
  return NULL;
}

/* ---------------------------------------------------------------- one host */

static unsigned
follow_placement (const struct place_local *local)
{
  /* A late transaction must fail once the node has its former peer again. */
  if (local->owns_next ||
      (local->next_serial != 0 && local->conf_serial == local->next_serial))
    return local->is_moving ? 0 : PLACE_CANCEL;
  /* A host that has sent its copy away has the new serial already. */
  if (local->has_conf && local->conf_serial == local->serial &&
      local->is_node == local->is_host)
    return 0;
  if (!local->is_node)
    return PLACE_CONFIGURE;
  /* The volume may have left this host, and come back, while it was away. */
  if (!local->is_host || local->conf_serial < local->since)
    return PLACE_STOP | PLACE_SET_ASIDE | PLACE_CONFIGURE;
  return PLACE_STOP | PLACE_CONFIGURE;
}

/* A disk that has failed, or is missing, must not keep the proxy from the new
 * hosts.  If its files return later, they are set aside then.
 */
unsigned
place_steps (const struct place_local *local)
{
  unsigned steps = follow_placement (local);

  return steps != PLACE_CANCEL && local->has_stray_files
    ? steps | PLACE_SET_ASIDE
    : steps;
}

bool
place_needs_promotion (bool is_ready, bool is_complete)
{
  return !is_ready && is_complete;
}

enum place_fate
place_after_removal (size_t copies, size_t leaving, bool gives_up)
{
  if (leaving == 0)
    return PLACE_UNTOUCHED;
  if (!gives_up)
    return PLACE_MUST_MOVE;
  return leaving < copies ? PLACE_LOSES_COPY : PLACE_FORGOTTEN;
}

bool
place_may_commit (const struct place_generation *now, uint64_t paused)
{
  return now->members == 1 && now->of_node == now->of_key &&
    (paused == 0 || paused == now->of_node);
}

bool
place_has_two_copies (const struct place_volume *volume, unsigned members)
{
  return volume->is_in_sync && members == 2;
}
