/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tables.c: the formats of load.h.
 */
#include "load.h"

#define ALWAYS   .always = true
#define NULLABLE .keeps_null = true, .or_null = true

/* ------------------------------------------------------------------ samples */

static_assert (sizeof (struct load_figures) ==
               LOAD_FIGURES * sizeof (uint64_t));

#define SELF load_figures
#define REQUESTS(kind, name)                     \
  FIELD (requests[kind].count, name),            \
    FIELD (requests[kind].bytes, name "_bytes"), \
    FIELD (requests[kind].us, name "_us")
static SCHEMA_STRUCT (load_figures, OBJECT, REQUESTS (PROXY_READ, "read"),
                      REQUESTS (PROXY_WRITE, "write"),
                      REQUESTS (PROXY_FLUSH, "flush"),
                      FIELD (disk_us, "disk_us"),
                      FIELD (replica_bytes, "replica_bytes"),
                      FIELD (sent_bytes, "sent_bytes"),
                      FIELD (work_read_bytes, "work_read_bytes"),
                      FIELD (work_written_bytes, "work_written_bytes"),
                      FIELD (work_sent_bytes, "work_sent_bytes"));
#undef SELF
#define SELF load_part
SCHEMA_STRUCT (load_part, OBJECT, FIELD_EXISTS (exists),
               FIELD (state, "state", .keeps_null = true),
               FIELD (verifies, "verifies"),
               FIELD (holder, "holder", .keeps_null = true),
               FIELD (waiting_us, "waiting_us"),
               FIELD_OF (load_figures, rates, "rates"));
#undef SELF
#define SELF load_answer
SCHEMA_STRUCT (load_answer, OBJECT, FIELD_INLINE (load_part, node),
               FIELD_OF (load_figures, node.totals, "totals",
                         KNOWN_IF (node.has_totals)),
               FIELD_ID (node.boot, "boot"), FIELD_RAW (error, "error"));
#undef SELF
#define SELF load_entry
static SCHEMA_STRUCT (load_entry, OBJECT, FIELD_KEY (volume),
                      FIELD (pool, "pool", ALWAYS),
                      FIELD_OF (load_part, node, "node"),
                      FIELD_OF (load_part, proxy, "proxy"),
                      FIELD (control, NULL, .is_hidden = true));
#undef SELF
#define SELF load_arrival
static SCHEMA_STRUCT (load_arrival, TUPLE, FIELD (pool, NULL),
                      FIELD (rate, NULL),
                      FIELD (folder, NULL, .is_hidden = true));
#undef SELF
static SCHEMA_VECTOR (load_entries, MAP, load_entry);
static SCHEMA_VECTOR (load_arrivals, MAP, load_arrival);
#define SELF load_sample
SCHEMA_STRUCT (load_sample, OBJECT,
               FIELD_OF (load_entries, entries, "volumes", KNOWN_IF (exists)),
               FIELD_OF (load_arrivals, arrivals, "arriving", ALWAYS),
               FIELD (is_older, "is_older", ALWAYS));
#undef SELF

/* ------------------------------------------------------------------ figures */

#define SELF load_slowness
static SCHEMA_STRUCT (load_slowness, OBJECT, FIELD_EXISTS (exists),
                      FIELD (where, "where"), FIELD (host, "host", NULLABLE),
                      FIELD (percent, "percent", ALWAYS));
#undef SELF
#define SELF load_user
static SCHEMA_STRUCT (load_user, OBJECT, FIELD_EXISTS (exists),
                      FIELD (id, "id", ALWAYS), FIELD (name, "name", ALWAYS));
#undef SELF
#define SELF proxy_requests
static SCHEMA_STRUCT (proxy_requests, OBJECT,
                      FIELD (count, "requests_per_second", ALWAYS),
                      FIELD (bytes, "bytes_per_second", ALWAYS),
                      FIELD (us, "latency_us", ALWAYS));
#undef SELF
#define SELF load_volume
static SCHEMA_STRUCT (load_volume, OBJECT, FIELD (name, "volume"),
                      FIELD (host, "host", NULLABLE),
                      FIELD (server, "served_by", NULLABLE),
                      FIELD (reads_locally, "reads_locally",
                             KNOWN_IF (has_both), .or_null = true),
                      FIELD (waiting_us, "waiting_us", ALWAYS),
                      FIELD_OF (load_slowness, slow, "slow", .or_null = true),
                      FIELD_OF (proxy_requests, requests[PROXY_READ], "read"),
                      FIELD_OF (proxy_requests, requests[PROXY_WRITE], "write"),
                      FIELD_OF (proxy_requests, requests[PROXY_FLUSH], "flush"),
                      FIELD_OF (load_user, guest, "guest", .or_null = true));
#undef SELF
#define SELF load_place
#define POOL KNOWN_IF (is_pool)
#define LINK KNOWN_IF (is_link)
static SCHEMA_STRUCT (load_place, OBJECT, FIELD (host, "host", POOL),
                      FIELD (name, "pool", POOL),
                      FIELD (read_bytes, "read_bytes_per_second", POOL),
                      FIELD (write_bytes, "write_bytes_per_second", POOL),
                      FIELD (host, "from", LINK), FIELD (name, "to", LINK),
                      FIELD (write_bytes, "bytes_per_second", LINK),
                      FIELD (percent[SHARE_RESYNC], "resync_percent", ALWAYS),
                      FIELD (percent[SHARE_MOVE], "move_percent", ALWAYS),
                      FIELD (percent[SHARE_VERIFY], "verify_percent", ALWAYS));
#undef SELF
static SCHEMA_VECTOR (load_volumes, LIST, load_volume);
static SCHEMA_VECTOR (load_places, LIST, load_place);
#define SELF load
SCHEMA_STRUCT (load, OBJECT,
               FIELD_OF (load_volumes, volumes, "volumes", ALWAYS),
               FIELD_OF (load_places, pools, "pools", ALWAYS),
               FIELD_OF (load_places, links, "links", ALWAYS),
               FIELD_OF (strings, missing_hosts, "missing_hosts", ALWAYS));
#undef SELF
