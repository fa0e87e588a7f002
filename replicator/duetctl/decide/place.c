/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * place.c: chooses hosts for copies, and the steps of a host.
 */
#include "place.h"

#include <sys/param.h>

#include "ledger.h"
#include "rooms.h"

enum place_refusal
place_check_host (const struct place_view *view,
                  const struct place_volume *volume, int host)
{
  if (place_has_copy (volume, host))
    return PLACE_HAS_COPY;
  if (world_is_witness (&view->hosts[host]))
    return PLACE_WITNESS;
  if (view->hosts[host].is_up != FACT_YES)
    return PLACE_AWAY;
  if (view->hosts[host].is_leaving)
    return PLACE_LEAVING;
  if (view->hosts[host].is_in_maintenance)
    return PLACE_MAINTENANCE;
  if (view->pools[host][volume->pool].is_read_only)
    return PLACE_READ_ONLY;
  if (view->pools[host][volume->pool].total_bytes == 0)
    return PLACE_NO_POOL;
  return volume->is_blocked[host] ? PLACE_BLOCKED : PLACE_OK;
}

/* LEDGER is without VOLUME, here and in the following functions. */
static enum place_refusal
check (const struct place_view *view, const struct ledger *ledger,
       const struct place_volume *volume, int host)
{
  /* With two copies, a comparison frees the room of a spare. */
  uint64_t freed = volume->source != NO_HOST ? volume->spare_bytes[host] : 0;
  enum place_refusal refusal = place_check_host (view, volume, host);

  if (refusal == PLACE_OK &&
      (uint64_t) ledger_lack (ledger, volume, host) > freed)
    return PLACE_FULL;
  return refusal;
}

enum place_refusal
place_check (const struct place_view *view, const struct place_volume *volume,
             int host)
{
  struct ledger ledger;

  ledger_open (&ledger, view, volume->pool, volume);
  return check (view, &ledger, volume, host);
}

bool
place_needs_eviction (const struct place_view *view,
                      const struct place_volume *volume, int host)
{
  struct ledger ledger;

  ledger_open (&ledger, view, volume->pool, volume);
  return ledger_lack (&ledger, volume, host) > 0;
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

/* Returns how many hosts can still be rebuilt if HOST gets BYTES of VOLUME. */
static unsigned
count_safe_hosts (const struct place_view *view, const struct ledger *ledger,
                  const struct place_volume *volume, int host, uint64_t bytes)
{
  struct ledger next = *ledger;

  ledger_add (&next, view, volume, host, (int64_t) bytes);
  return HOSTS_MAX -
    (unsigned) __builtin_popcount (ledger_find_shortages (&next));
}

/* Among the hosts with the highest rank, ledger_weigh decides. */
static unsigned
rank_of (const struct place_view *view, const struct ledger *ledger,
         const struct place_volume *volume, int keeper, int host)
{
  enum {
    NEAR = 1,
    WANTED = 2,
    SAFE_HOST = 4, /* for each one */
    CAN_GROW = 2 * HOSTS_MAX * SAFE_HOST,
    ALL_CAN_GROW = 2 * CAN_GROW,
    APART = 2 * ALL_CAN_GROW,
    STAYS = 2 * APART,
    KEEPS_SPARES = 2 * STAYS,
  };
  const struct ledger_sums *own = &ledger->hosts[host];
  uint64_t room = (uint64_t) ledger_room (ledger, host);
  uint64_t bytes = place_size (volume) + volume->incoming_bytes;
  unsigned rank = view->pools[host][volume->pool].is_draining ? 0 : STAYS;
  unsigned apart = rooms_are_same (view->hosts, keeper, host) ? 0 : APART;

  if (ledger_lack (ledger, volume, host) > 0)
    return rank + apart;
  rank += KEEPS_SPARES;
  if (room >= volume->full_bytes) {
    rank += CAN_GROW;
    bytes = MAX (bytes, volume->full_bytes);
  }
  if (volume->full_bytes > 0 &&
      (double) room >= (double) volume->full_bytes + own->growth)
    rank += ALL_CAN_GROW;
  if (room - volume->incoming_bytes <=
      (uint64_t) own->total_bytes / 100 * PLACE_RESERVE_PERCENT)
    return rank;
  return rank + apart +
    SAFE_HOST * count_safe_hosts (view, ledger, volume, host, bytes) +
    (volume->is_wanted[host] ? WANTED : 0) +
    (has_sibling (view, volume, host) ? NEAR : 0);
}

int
place_choose (const struct place_view *view, const struct place_volume *volume,
              int from)
{
  struct ledger ledger;
  double best_weight = 0;
  unsigned best_rank = 0;
  int best = NO_HOST;

  ledger_open (&ledger, view, volume->pool, volume);
  for (int i = 0; i < view->host_count; i++) {
    if (check (view, &ledger, volume, i) != PLACE_OK)
      continue;
    double weight = ledger_weigh (&ledger, i);
    unsigned rank = rank_of (view, &ledger, volume, place_peer (volume, from),
                             i);

    if (best == NO_HOST ||
        (rank != best_rank ? rank > best_rank : weight > best_weight)) {
      best = i;
      best_weight = weight;
      best_rank = rank;
    }
  }
  return best;
}

/* The host of an outdated copy may have lost its disk, and gets no new one. */
enum place_refusal
place_check_move (const struct place_view *view,
                  const struct place_volume *volume, int from, int host)
{
  struct place_volume rest = *volume;
  struct ledger ledger;

  if (host == from && volume->changes_pool && volume->has_two_members &&
      volume->is_in_other_pool[host])
    rest.hosts[rest.hosts[1] == host] = NO_HOST;
  ledger_open (&ledger, view, volume->pool, volume);
  return check (view, &ledger, &rest, host);
}

int
place_choose_move (const struct place_view *view,
                   const struct place_volume *volume, int from)
{
  if (from != NO_HOST &&
      place_check_move (view, volume, from, from) == PLACE_OK)
    return from;
  return place_choose (view, volume, from);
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
    next->hosts[0] = place_choose (view, next, NO_HOST);
    next->hosts[1] = place_choose (view, next, NO_HOST);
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
      one->target = place_choose (view, one, host);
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
    !now->is_undecided && (paused == 0 || paused == now->of_node);
}

bool
place_has_two_copies (const struct place_volume *volume, unsigned members)
{
  return volume->is_in_sync && members == 2;
}
