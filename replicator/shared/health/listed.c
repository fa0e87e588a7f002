/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * listed.c: parses the items of lists.
 */
#include "listed.h"

#include "base/json-lists.h"

struct listed_volume
listed_volume (const json_t *entry)
{
  const json_t *state = json_object_get (entry, "state");
  json_t *resync = json_object_get (entry, "resync");
  const char *problem = string_at (entry, "problem");

  return (struct listed_volume){
    .name = text_at (entry, "volume"),
    .problem = problem,
    .served_by = string_at (entry, "served_by"),
    .problems = json_object_get (entry, "problems"),
    .resync = json_is_object (resync) ? resync : NULL,
    .used_bytes = number_at (entry, "used_bytes"),
    .is_healthy = is_true (entry, "healthy"),
    .is_in_use = is_true (entry, "in_use"),
    .has_state = json_is_string (state),
    .is_down = json_is_null (state) && problem != NULL,
  };
}

struct listed_snapshot
listed_snapshot (const json_t *snapshot)
{
  return (struct listed_snapshot){
    .name = text_at (snapshot, "name"),
    .id = text_at (snapshot, "id"),
    .state = text_at (snapshot, "state"),
    .peer_state = text_at (snapshot, "peer"),
    .damaged = json_object_get (snapshot, "damaged"),
    .time_ms = number_at (snapshot, "time_ms"),
    .disk_bytes = number_at (snapshot, "disk_bytes"),
    .is_here = is_true (snapshot, "here"),
    .is_void = is_true (snapshot, "void"),
  };
}

struct listed_pool
listed_pool (const json_t *pool)
{
  return (struct listed_pool){
    .host = text_at (pool, "host"),
    .state = pool_state_parse (text_at (pool, "state")),
    .free_bytes = number_at (pool, "free_bytes"),
    .total_bytes = number_at (pool, "total_bytes"),
    .is_known = json_is_boolean (json_object_get (pool, "mounted")),
    .is_mounted = is_true (pool, "mounted"),
    .is_read_only = is_true (pool, "read_only"),
  };
}

struct listed_mirror
listed_mirror (const json_t *row)
{
  return (struct listed_mirror){ .mirror = text_at (row, "mirror"),
                                 .volume = text_at (row, "volume"),
                                 .text = text_at (row, "text"),
                                 .is_late = is_true (row, "late"),
                                 .is_at_risk = is_true (row, "warning") };
}

json_t *
listed_snapshots (const json_t *answer)
{
  return json_object_get (answer, "snapshots");
}

json_t *
listed_find_volume (const json_t *list, const char *name)
{
  return list_find (list, "volume", name);
}

json_t *
listed_find_snapshot (const json_t *list, const char *name)
{
  return list_find (list, "name", name);
}

json_t *
listed_find_pool (const json_t *list, const char *name)
{
  return json_object_get (list_find (list, "pool", name), "hosts");
}
