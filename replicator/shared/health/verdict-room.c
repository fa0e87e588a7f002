/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict-room.c: says for each pool what guests can still write, and whether a
 * rebuild would fit.
 */
#include <sys/param.h>

#include "base/values.h"
#include "verdict-internal.h"

/* One pool on all hosts that are not down. */
struct room {
  size_t hosts;
  uint64_t free_bytes, most_bytes; /* of all hosts, and of the emptiest one */
  const struct world_host *worst;  /* has the least margin, or is NULL */
  int64_t margin_bytes;
};

/* The margins count on each host that has reported. */
static bool
knows_margins (const struct world *world)
{
  for (size_t i = 0; i < world->host_count; i++)
    if (world->hosts[i].is_up != FACT_YES)
      return false;
  return world->is_cluster;
}

static struct room
measure (const struct world *world, const char *name)
{
  struct room room = { .margin_bytes = INT64_MAX };

  for (size_t i = 0; i < world->host_count; i++)
    vector_foreach (pool, world->hosts[i].pools) {
      if (pool->total_bytes == 0 || strcmp (pool->name, name) != 0 ||
          world_is_witness (&world->hosts[i]))
        continue;
      room.hosts++;
      room.free_bytes += pool->free_bytes;
      room.most_bytes = MAX (room.most_bytes, pool->free_bytes);
      if (pool->has_margin && pool->margin_bytes < room.margin_bytes &&
          knows_margins (world)) {
        room.margin_bytes = pool->margin_bytes;
        room.worst = &world->hosts[i];
      }
    }
  return room;
}

/* Each byte needs room on two hosts, unless only one has the pool. */
static uint64_t
writable_bytes (struct room room)
{
  return room.hosts < CONF_NODES
    ? room.free_bytes
    : MIN (room.free_bytes / CONF_NODES, room.free_bytes - room.most_bytes);
}

static void
note_shortage (struct verdict *verdict, const char *name, struct room room)
{
  char size[VALUES_TEXT];

  if (room.worst == NULL || room.margin_bytes >= 0)
    return;
  if (room.hosts <= CONF_NODES)
    verdict_add_note (
      verdict, "no third host has the pool %s, so its copies cannot be rebuilt",
      name);
  else
    verdict_add_note (
      verdict, "if %s is lost, the pool %s lacks %s for the rebuilds",
      room.worst->name, name,
      values_human_size ((uint64_t) -room.margin_bytes, false, size));
}

static void
add_pool (struct verdict *verdict, const struct world *world, const char *name)
{
  for (size_t i = 0; i < verdict->pool_count; i++)
    if (strcmp (verdict->pools[i].name, name) == 0)
      return;
  struct room room = measure (world, name);
  struct verdict_pool pool = { .name = name,
                               .has_room = room.hosts > 0,
                               .has_margin = room.worst != NULL,
                               .room_bytes = writable_bytes (room),
                               .margin_bytes = room.margin_bytes };

  for (size_t i = 0; i < world->volume_count; i++)
    if (strcmp (world->volumes[i].pool, name) == 0) {
      pool.promised_bytes += world->volumes[i].size_bytes;
      pool.snapshot_bytes += world->volumes[i].snapshot_bytes;
    }
  verdict->pools = grow (verdict->pools, verdict->pool_count, sizeof pool);
  verdict->pools[verdict->pool_count++] = pool;
  note_shortage (verdict, name, room);
}

static enum fact
can_rebuild (const struct world *world, const struct world_host *host)
{
  if (!knows_margins (world))
    return FACT_UNKNOWN;
  vector_foreach (pool, host->pools)
    if (pool->margin_bytes < 0)
      return FACT_NO;
  return FACT_YES;
}

void
verdict_measure_room (struct verdict *verdict, const struct world *world)
{
  for (size_t i = 0; i < world->host_count; i++) {
    const struct world_host *host = &world->hosts[i];

    verdict->rebuild_fits[i] = can_rebuild (world, host);
    vector_foreach (pool, host->pools)
      add_pool (verdict, world, pool->name);
  }
}
