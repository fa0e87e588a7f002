/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * view.c: the tables of view.h.
 */
#include "view.h"

#define ALWAYS .always = true

#define SELF view_copy
static SCHEMA_STRUCT (view_copy, OBJECT, FIELD_KEY (key),
                      FIELD_INLINE (copy_facts, facts), FIELD (bytes, "bytes"),
                      FIELD (seen_ms, "seen_ms", KNOWN_IF (has_age)));
#undef SELF
static SCHEMA_VECTOR (view_copies, MAP, view_copy);

#define SELF view_nodes
static SCHEMA_STRUCT (view_nodes, TUPLE, FIELD (volume, NULL),
                      FIELD_OF (view_copies, hosts, NULL));
#undef SELF
static SCHEMA_VECTOR (view_node_map, MAP, view_nodes);

#define SELF world_host
SCHEMA_STRUCT (world_host, OBJECT, FIELD (name, "host", ALWAYS),
               FIELD (id, "id"), FIELD (room, "room"), FIELD (state, "state"),
               FIELD (copies, "copies", KNOWN_IF (has_copies)),
               FIELD_RAW (maintenance, "maintenance"),
               FIELD (is_returning, "returning"),
               FIELD (is_member, "etcd", KNOWN_IF (knows_member)),
               FIELD (version, "version", .keeps_null = true),
               FIELD (clock_offset_s, "clock_offset_s", KNOWN_IF (has_clock)),
               FIELD (stamp, "stamp"),
               FIELD (seen_ms, "seen_ms", KNOWN_IF (has_age)),
               FIELD_OF (pool_map, pools, "pools"),
               FIELD_OF (guest_load, load, "load"));
#undef SELF
SCHEMA_VECTOR (view_hosts, LIST, world_host);

#define SELF view_job
static SCHEMA_STRUCT (view_job, OBJECT, FIELD_KEY (key),
                      FIELD (volume, "volume"), FIELD (kind, "kind"),
                      FIELD (from, "from"), FIELD (to, "to"),
                      FIELD (done_bytes, "done_bytes"),
                      FIELD (total_bytes, "total_bytes"),
                      FIELD (bytes_per_second, "bytes_per_second"),
                      FIELD (is_stuck, "stuck"), FIELD (host, "host"),
                      FIELD (until_ms, "until_ms"),
                      FIELD (ended_ms, "ended_ms"));
#undef SELF
SCHEMA_VECTOR (view_jobs, LIST, view_job);
SCHEMA_VECTOR (view_notices, MAP, view_job);

#define SELF view_queue
SCHEMA_STRUCT (view_queue, OBJECT, FIELD_EXISTS (exists), FIELD_SOURCE (source),
               FIELD (text, "text"));
#undef SELF

#define SELF saved_view
SCHEMA_STRUCT (
  saved_view, OBJECT, FIELD_EXISTS (exists),
  FIELD_OF (view_copies, volumes, "volumes", KNOWN_IF (has_volumes)),
  FIELD_OF (view_node_map, nodes, "nodes"),
  FIELD_OF (view_hosts, hosts, "hosts"),
  FIELD_OF (view_jobs, jobs, "jobs", ALWAYS),
  FIELD_OF (counts, progress, "progress"),
  FIELD_OF (view_queue, queue, "queue"),
  FIELD_OF (strings, hints, "hints", ALWAYS), FIELD_RAW (spares, "spares"),
  FIELD_OF (findings, findings, "problems", ALWAYS),
  FIELD_OF (findings, monitor, "monitor", ALWAYS), FIELD (sender, "sender"));
#undef SELF

#define SELF view_member
static SCHEMA_STRUCT (view_member, OBJECT, FIELD (host, "host", ALWAYS),
                      FIELD (state, "state"));
#undef SELF
SCHEMA_VECTOR (view_members, LIST, view_member);

#define SELF saved_etcd
SCHEMA_STRUCT (saved_etcd, OBJECT, FIELD_EXISTS (exists),
               FIELD (is_writable, "writable", ALWAYS),
               FIELD_OF (view_members, members, "members", ALWAYS));
#undef SELF

#define SELF saved_timer
SCHEMA_STRUCT (saved_timer, OBJECT, FIELD_EXISTS (exists),
               FIELD_OF (findings, findings, "problems", ALWAYS),
               FIELD (checked, "checked", ALWAYS));
#undef SELF

#define SELF saved_monitor
SCHEMA_STRUCT (saved_monitor, OBJECT, FIELD_EXISTS (exists),
               FIELD_OF (findings, findings, "findings", ALWAYS),
               FIELD (causes, "causes", ALWAYS),
               FIELD (is_silent, "is_silent", ALWAYS));
#undef SELF

#define SELF pair_answer
SCHEMA_STRUCT (pair_answer, OBJECT, FIELD_EXISTS (exists),
               FIELD (time_s, "time_s", KNOWN_IF (has_time)),
               FIELD (version, "version"),
               FIELD_OF (pool_map, pools, "pools", ALWAYS),
               FIELD_OF (findings, findings, "problems", ALWAYS),
               FIELD_OF (volume_rows, volumes, "volumes", ALWAYS),
               FIELD_OF (guest_load, load, "load"));
#undef SELF

#define SELF schedule_failure
static SCHEMA_STRUCT (schedule_failure, OBJECT, FIELD (volume, "volume"),
                      FIELD (text, "text"), FIELD (time_s, "time"),
                      FIELD (pause_s, "pause_s"));
#undef SELF
SCHEMA_VECTOR (schedule_failures, LIST, schedule_failure);
