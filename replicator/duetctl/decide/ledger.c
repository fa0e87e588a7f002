/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ledger.c: sums up a pool, and tests whether each host could be rebuilt.
 */
#include "ledger.h"

#include <sys/param.h>

/* A host with so many copies weighs half as much as one without a copy. */
enum { HALF_WEIGHT_COPIES = 10 };

static double
growth_of (const struct place_volume *volume)
{
  return MAX ((double) volume->size_bytes - (double) ledger_size (volume), 0);
}

/* ----------------------------------------------------------------- the sums */

static void
add_small (struct ledger *ledger, const int hosts[2], int64_t bytes)
{
  ledger->small_bytes[hosts[0]][hosts[1]] += bytes;
  if (hosts[0] != hosts[1])
    ledger->small_bytes[hosts[1]][hosts[0]] += bytes;
}

/* FIRST or SECOND may be NO_HOST. */
static void
add_pair (struct ledger *ledger, const struct place_volume *volume, int first,
          int second, int64_t bytes)
{
  struct ledger_volume one = { volume,
                               bytes,
                               { first != NO_HOST ? first : second,
                                 second != NO_HOST ? second : first } };

  if (one.hosts[0] == NO_HOST)
    return;
  for (size_t i = 0; i < ledger->large_count; i++)
    if (one.bytes > ledger->large[i].bytes) {
      struct ledger_volume smaller = ledger->large[i];

      ledger->large[i] = one;
      one = smaller;
    }
  if (ledger->large_count < LEDGER_LARGE)
    ledger->large[ledger->large_count++] = one;
  else
    add_small (ledger, one.hosts, one.bytes);
}

/* Returns the host that most likely keeps its copy if VOLUME gets a new one. */
static int
keeper_of (const struct place_view *view, const struct place_volume *volume)
{
  if (volume->hosts[1] == NO_HOST)
    return volume->hosts[0];
  const struct world_host *first = &view->hosts[volume->hosts[0]];

  if (first->is_up != FACT_YES || first->is_leaving ||
      view->pools[volume->hosts[0]][volume->pool].is_draining)
    return volume->hosts[1];
  return volume->source == volume->hosts[1] ? volume->source : volume->hosts[0];
}

static void
add_volume (struct ledger *ledger, const struct place_view *view,
            const struct place_volume *volume)
{
  int64_t size = ledger_size (volume);
  int64_t incoming = (int64_t) volume->incoming_bytes;
  double growth = growth_of (volume);

  for (int i = 0; i < view->host_count; i++) {
    struct ledger_sums *host = &ledger->hosts[i];
    bool has_copy = place_has_copy (volume, i) && !volume->is_in_other_pool[i];
    uint64_t stored = volume->is_in_other_pool[i] ? 0 : volume->bytes[i];

    if (volume->target == i || (has_copy && !volume->is_in_sync))
      host->free_bytes -= size - (int64_t) stored;
    if (has_copy)
      host->free_bytes -= incoming;
    else if (volume->target != i && volume->is_queued_for[i])
      host->planned_bytes += size;
    else if (volume->target != i)
      continue;
    host->growth += growth;
    host->copies++;
  }
  if (volume->target != NO_HOST)
    add_pair (ledger, volume, keeper_of (view, volume), volume->target, size);
  else
    add_pair (ledger, volume, volume->hosts[0], volume->hosts[1],
              size + incoming);
}

void
ledger_open (struct ledger *ledger, const struct place_view *view,
             unsigned pool, const struct place_volume *except)
{
  *ledger = (struct ledger){ .host_count = view->host_count };
  for (int i = 0; i < view->host_count; i++) {
    const struct world_host *host = &view->hosts[i];
    const struct place_pool *own = &view->pools[i][pool];

    ledger->hosts[i] = (struct ledger_sums){
      .free_bytes = (int64_t) own->free_bytes,
      .total_bytes = (int64_t) own->total_bytes,
      .takes_copies = host->is_up == FACT_YES && !host->is_leaving &&
        !world_is_witness (host) && !own->is_read_only && own->total_bytes > 0,
    };
  }
  for (size_t i = 0; i < view->count; i++)
    if (&view->volumes[i] != except && view->volumes[i].pool == pool)
      add_volume (ledger, view, &view->volumes[i]);
}

void
ledger_add (struct ledger *ledger, const struct place_view *view,
            const struct place_volume *volume, int host, int64_t bytes)
{
  int keeper = keeper_of (view, volume);

  ledger->hosts[host].free_bytes -= bytes;
  if (keeper != NO_HOST)
    ledger->hosts[keeper].free_bytes -= bytes - (int64_t) volume->bytes[keeper];
  add_pair (ledger, volume, keeper, host, bytes);
}

void
ledger_move (struct ledger *ledger, struct place_volume *volume, int copy,
             int to, uint64_t bytes)
{
  int from = volume->hosts[copy];
  struct ledger_sums *old = &ledger->hosts[from], *new = &ledger->hosts[to];
  int64_t size = ledger_size (volume);
  double growth = growth_of (volume);
  size_t rank = 0;

  old->free_bytes += (int64_t) volume->bytes[from];
  old->growth -= growth;
  old->copies--;
  new->free_bytes -= (int64_t) bytes;
  new->growth += growth;
  new->copies++;
  while (rank < ledger->large_count && ledger->large[rank].volume != volume)
    rank++;
  if (rank < ledger->large_count)
    ledger->large[rank].hosts[copy] = to;
  else {
    add_small (ledger, volume->hosts, -size);
    add_small (ledger, (int[]){ volume->hosts[!copy], to }, size);
  }
  volume->hosts[copy] = to;
  volume->bytes[from] = 0;
  volume->bytes[to] = bytes;
}

/* ----------------------------------------------------------------- one host */

static int64_t
reserve_of (const struct ledger_sums *host)
{
  return host->total_bytes / 100 * PLACE_RESERVE_PERCENT;
}

int64_t
ledger_room (const struct ledger *ledger, int host)
{
  return MAX (ledger->hosts[host].free_bytes, 0);
}

int64_t
ledger_lack (const struct ledger *ledger, const struct place_volume *volume,
             int host)
{
  int64_t needed = ledger_size (volume);

  /* As in a pair, a new and empty volume needs no reserve. */
  if (needed > 0)
    needed += reserve_of (&ledger->hosts[host]);
  needed += (int64_t) volume->incoming_bytes + 1;
  return MAX (needed - ledger->hosts[host].free_bytes, 0);
}

/* Thin volumes rarely fill up, and can promise many times the pool.  So growth
 * lowers the weight, but never to zero.  Each copy costs a process, and time in
 * a rebuild, even if it is empty.
 */
double
ledger_weigh (const struct ledger *ledger, int host)
{
  const struct ledger_sums *own = &ledger->hosts[host];
  double room = (double) MAX (own->free_bytes - own->planned_bytes, 0);

  return room * room / (room + own->growth + 1) /
    (own->copies + HALF_WEIGHT_COPIES);
}

double
ledger_fill (const struct ledger *ledger, int host)
{
  const struct ledger_sums *own = &ledger->hosts[host];

  return 1 - (double) own->free_bytes / (double) MAX (own->total_bytes, 1);
}

/* ----------------------------------------------------------------- rebuilds */

/* Sets ROOMS to what the large volumes of LOST leave on each host.  Returns the
 * bytes for which no host has room.
 */
static int64_t
rebuild_large (const struct ledger *ledger, int lost, int64_t rooms[HOSTS_MAX])
{
  int64_t shortage = 0;

  for (int i = 0; i < HOSTS_MAX; i++)
    rooms[i] = i != lost && ledger->hosts[i].takes_copies
      ? MAX (ledger->hosts[i].free_bytes - reserve_of (&ledger->hosts[i]), 0)
      : 0;
  for (size_t i = 0; i < ledger->large_count; i++) {
    const struct ledger_volume *one = &ledger->large[i];
    int best = lost;

    if (!place_has_copy (one, lost))
      continue;
    for (int host = 0; host < ledger->host_count; host++)
      if (!place_has_copy (one, host) && rooms[host] > rooms[best])
        best = host;
    int64_t taken = MIN (one->bytes, rooms[best]);

    shortage += one->bytes - taken;
    rooms[best] -= taken;
  }
  return shortage;
}

/* A copy can go to each host but that of its peer.  So the small volumes fit if
 * their sum does, and if those of each peer fit on the remaining hosts.
 */
int64_t
ledger_shortage (const struct ledger *ledger, int host)
{
  int64_t rooms[HOSTS_MAX], room = 0, sum = 0, worst = 0;
  int64_t shortage = rebuild_large (ledger, host, rooms);

  for (int i = 0; i < ledger->host_count; i++) {
    room += rooms[i];
    sum += ledger->small_bytes[host][i];
    worst = MAX (worst, ledger->small_bytes[host][i] + rooms[i]);
  }
  return shortage + MAX (MAX (sum, worst) - room, 0);
}

static bool
share_volume (const struct ledger *ledger, int host, int peer)
{
  for (size_t i = 0; i < ledger->large_count; i++)
    if (place_has_copy (&ledger->large[i], host) &&
        place_has_copy (&ledger->large[i], peer))
      return true;
  return ledger->small_bytes[host][peer] > 0;
}

/* All small volumes count as if they needed the same host. */
int64_t
ledger_margin (const struct ledger *ledger, int host)
{
  int64_t shortage = ledger_shortage (ledger, host);
  int64_t rooms[HOSTS_MAX], margin = INT64_MAX, small = 0;

  if (shortage > 0)
    return -shortage;
  rebuild_large (ledger, host, rooms);
  for (int i = 0; i < ledger->host_count; i++)
    small += ledger->small_bytes[host][i];
  for (int peer = 0; peer < ledger->host_count; peer++) {
    int64_t most = 0;

    for (int i = 0; i < ledger->host_count; i++)
      most = i != peer ? MAX (most, rooms[i]) : most;
    if (peer != host && share_volume (ledger, host, peer))
      margin = MIN (margin, MAX (most - small, 0));
  }
  return margin;
}

unsigned
ledger_find_shortages (const struct ledger *ledger)
{
  unsigned hosts = 0;

  for (int i = 0; i < ledger->host_count; i++)
    if (ledger->hosts[i].takes_copies && ledger_shortage (ledger, i) > 0)
      hosts |= 1u << i;
  return hosts;
}
