/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * items.c: the tables of items.h.
 */
#include "items.h"

#define NULLABLE .keeps_null = true, .or_null = true

#define SELF copy_facts
SCHEMA_STRUCT (copy_facts, OBJECT, FIELD_EXISTS (exists),
               FIELD (state_name, "state", NULLABLE),
               FIELD (size_bytes, "size_bytes", KNOWN_IF (has_size),
                      .or_null = true),
               FIELD (used_bytes, "used_bytes", KNOWN_IF (has_used),
                      .or_null = true),
               FIELD (served_by, "served_by", NULLABLE),
               FIELD_OF (node_holder, holder, "holder", .or_null = true),
               FIELD (is_healthy, "healthy", .always = true),
               FIELD (problem, "problem", NULLABLE),
               FIELD_OF (findings, findings, "problems", .always = true),
               FIELD (is_serving, "serving", .always = true),
               FIELD (is_ready, "ready", .always = true),
               FIELD (is_available, "available", KNOWN_IF (knows_available)),
               FIELD (lacks_link, "lacks_link"));
#undef SELF

struct node_state
items_state (const struct copy_facts *copy)
{
  if (copy == NULL)
    return (struct node_state){ .answers = false };
  return node_status_state (
    &(struct node_status){ .state_name = copy->state_name,
                           .is_serving = copy->is_serving,
                           .is_ready = copy->is_ready });
}

#define SELF snapshot_item
static SCHEMA_STRUCT (
  snapshot_item, OBJECT, FIELD_SOURCE (source), FIELD (name, "name"),
  FIELD (id, "id"), FIELD (state, "state"), FIELD (peer_state, "peer"),
  FIELD_OF (byte_ranges, damaged, "damaged"), FIELD (time_ms, "time_ms"),
  FIELD (size_bytes, "size_bytes"), FIELD (changed_bytes, "changed_bytes"),
  FIELD (disk_bytes, "disk_bytes"), FIELD (copies, "copies"),
  FIELD (is_here, "here"), FIELD (is_void, "void"));
#undef SELF
SCHEMA_VECTOR (snapshot_items, LIST, snapshot_item);

#define SELF snapshot_list
SCHEMA_STRUCT (snapshot_list, OBJECT,
               FIELD_OF (snapshot_items, items, "snapshots",
                         KNOWN_IF (exists)));
#undef SELF

#define SELF pool_facts
SCHEMA_STRUCT (
  pool_facts, OBJECT, FIELD_KEY (name), FIELD (host, "host", .always = true),
  FIELD (folder, "folder", NULLABLE),
  FIELD (is_mounted, "mounted", KNOWN_IF (is_known), .or_null = true),
  FIELD (state_name, "state", .keeps_null = true),
  FIELD (free_bytes, "free_bytes", KNOWN_IF (has_free), .or_null = true),
  FIELD (total_bytes, "total_bytes", KNOWN_IF (has_total), .or_null = true),
  FIELD (is_read_only, "read_only"),
  FIELD (margin_bytes, "rebuild_margin_bytes", KNOWN_IF (has_margin)));
#undef SELF
SCHEMA_VECTOR (pool_map, MAP, pool_facts);
SCHEMA_VECTOR (pool_hosts, LIST, pool_facts);

#define SELF pool_row
static SCHEMA_STRUCT (pool_row, OBJECT, FIELD (name, "pool"),
                      FIELD (is_of_cluster, "cluster"),
                      FIELD_OF (pool_hosts, hosts, "hosts", .always = true));
#undef SELF
SCHEMA_VECTOR (pool_rows, LIST, pool_row);

enum pool_state
items_pool_state (const struct pool_facts *pool)
{
  return pool != NULL && pool->state_name != NULL
    ? pool_state_parse (pool->state_name)
    : POOL_IS_UNKNOWN;
}

#define SELF guest_rates
static SCHEMA_STRUCT (guest_rates, OBJECT, FIELD_KEY (volume),
                      FIELD (read, "read_bytes_per_second", .always = true),
                      FIELD (write, "write_bytes_per_second", .always = true));
#undef SELF
static SCHEMA_VECTOR (volume_rates, MAP, guest_rates);

#define SELF guest_load
SCHEMA_STRUCT (guest_load, OBJECT, FIELD_EXISTS (exists),
               FIELD_INLINE (guest_rates, all),
               FIELD_OF (volume_rates, volumes, "volumes", .always = true));
#undef SELF
