/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict-room.c: says for each pool what guests can still write, and whether a
 * rebuild would fit.
 */
#include "verdict.h"

#include <string.h>
#include <sys/param.h>

#include "base/json-lists.h"
#include "base/values.h"

/* One pool on all hosts that are not down. */
struct room {
  size_t hosts;
  uint64_t free_bytes, most_bytes; /* of all hosts, and of the emptiest one */
  const struct health_host
    *worst; /* has the least margin; NULL: none has one */
  int64_t margin_bytes;
};

/* The margins count on each host that has reported. */
static bool
knows_margins (const struct health_view *view)
{
  for (size_t i = 0; i < view->host_count; i++)
    if (view->hosts[i].is_up != FACT_YES)
      return false;
  return view->is_cluster;
}

static struct room
measure (const struct health_view *view, const char *name)
{
  struct room room = { .margin_bytes = INT64_MAX };

  for (size_t i = 0; i < view->host_count; i++)
    for (size_t j = 0; j < view->hosts[i].pool_count; j++) {
      const struct health_pool *pool = &view->hosts[i].pools[j];

      if (view->hosts[i].is_up == FACT_NO || pool->total_bytes == 0 ||
          strcmp (pool->name, name) != 0)
        continue;
      room.hosts++;
      room.free_bytes += pool->free_bytes;
      room.most_bytes = MAX (room.most_bytes, pool->free_bytes);
      if (pool->has_margin && pool->margin_bytes < room.margin_bytes &&
          knows_margins (view)) {
        room.margin_bytes = pool->margin_bytes;
        room.worst = &view->hosts[i];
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

/* Returns a new list with each name of a pool. */
static json_t *
list_names (const struct health_view *view)
{
  json_t *names = json_array ();

  for (size_t i = 0; i < view->host_count; i++)
    for (size_t j = 0; j < view->hosts[i].pool_count; j++)
      if (!list_has_text (names, view->hosts[i].pools[j].name))
        json_array_append_new (names,
                               json_string (view->hosts[i].pools[j].name));
  return names;
}

static json_t *
describe (const struct health_view *view, const char *name)
{
  struct room room = measure (view, name);
  uint64_t promised = 0, snapshots = 0;

  for (size_t i = 0; i < view->volume_count; i++)
    if (strcmp (view->volumes[i].pool, name) == 0) {
      promised += view->volumes[i].size_bytes;
      snapshots += view->volumes[i].snapshot_bytes;
    }
  return json_pack ("{s:s, s:o?, s:o, s:o, s:o?}", "pool", name, "room_bytes",
                    room.hosts > 0 ? number_json (writable_bytes (room)) : NULL,
                    "promised_bytes", number_json (promised), "snapshot_bytes",
                    number_json (snapshots), "rebuild_margin_bytes",
                    room.worst != NULL ? json_integer (room.margin_bytes)
                                       : NULL);
}

json_t *
verdict_list_pools (const struct health_view *view)
{
  json_auto_t *names = list_names (view);
  json_t *pools = json_array ();

  list_foreach (name, names)
    json_array_append_new (pools, describe (view, json_string_value (name)));
  return pools;
}

void
verdict_note_shortages (const struct health_view *view, json_t *notes)
{
  json_auto_t *names = list_names (view);
  char size[VALUES_TEXT];

  list_foreach (one, names) {
    const char *name = json_string_value (one);
    struct room room = measure (view, name);

    if (room.worst == NULL || room.margin_bytes >= 0)
      continue;
    json_array_append_new (
      notes,
      room.hosts <= CONF_NODES
        ? json_sprintf (
            "no third host has the pool %s, so its copies cannot be rebuilt",
            name)
        : json_sprintf (
            "if %s is lost, the pool %s lacks %s for the rebuilds",
            room.worst->name, name,
            values_human_size ((uint64_t) -room.margin_bytes, false, size)));
  }
}

enum fact
verdict_can_rebuild (const struct health_view *view, size_t host)
{
  if (!knows_margins (view))
    return FACT_UNKNOWN;
  for (size_t i = 0; i < view->hosts[host].pool_count; i++)
    if (view->hosts[host].pools[i].margin_bytes < 0)
      return FACT_NO;
  return FACT_YES;
}
