/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * guest-load.c: reads the totals of this host's guests, and computes their
 * rates.  A file keeps the totals between two calls.
 */
#include "guest-load.h"
#include "base/clock.h"
#include "duetctl/host/world-store.h"
#include "load.h"

enum {
  BUSY_BYTES = 16 << 10, /* in a second */
  INTERVAL_MIN_MS = 3000,
};

struct guest_total {
  const char *volume;
  const char *source; /* "node" or "proxy" */
  uint64_t read_bytes, write_bytes;
};

VECTOR (guest_totals, struct guest_total);

/* The part WORLD_GUESTS. */
struct guest_file {
  uint64_t clock_ms;
  struct guest_load load;
  struct guest_totals totals;
};

SCHEMA_DECLARE (guest_file);
#define SELF guest_total
static SCHEMA_STRUCT (guest_total, OBJECT, FIELD_KEY (volume),
                      FIELD (source, "source"),
                      FIELD (read_bytes, "read_bytes", .always = true),
                      FIELD (write_bytes, "write_bytes", .always = true));
#undef SELF
static SCHEMA_VECTOR (guest_totals, MAP, guest_total);
#define SELF guest_file
SCHEMA_STRUCT (guest_file, OBJECT, FIELD (clock_ms, "clock_ms"),
               FIELD_OF (guest_load, load, "load"),
               FIELD_OF (guest_totals, totals, "totals", .always = true));
#undef SELF

/* Does the node of ROW have clients that no proxy of PAIR counts? */
static bool
has_other_clients (const struct volume_conf *pair, const struct volume_row *row)
{
  const char *holder = row->status.holder.host;

  if (row->placement.exists && row->status.state.direct_connections > 0)
    return true;
  for (int i = 0; i < pair->node_count; i++)
    if (names_is_host (holder, pair->nodes[i].name))
      return false;
  return holder[0] != '\0';
}

/* The result borrows the names of the volumes. */
static struct guest_totals
read_totals (const struct volume_conf *pair, const struct volumes *volumes,
             const struct volume_rows *rows)
{
  CLEANUP_FREE struct proxy_query *queries = proxy_ask_new (volumes->count);
  struct guest_totals totals = {};

  for (size_t i = 0; i < volumes->count; i++)
    queries[i].volume = volumes->list[i].name;
  proxy_ask_all (queries, volumes->count, EXPORTNAME_LOAD);
  rows_foreach (row, rows)
    if (has_other_clients (pair, row))
      vector_add (&totals,
                  (struct guest_total){ row->name, "node",
                                        row->status.read_bytes,
                                        row->status.write_bytes });
  for (size_t i = 0; i < volumes->count; i++) {
    struct proxy_load own = proxy_ask_parse_load (&queries[i]);
    const char *name = queries[i].volume;

    if (own.is_known && vector_find (totals, volume, name) == NULL)
      vector_add (&totals,
                  (struct guest_total){ name, "proxy",
                                        own.requests[PROXY_READ].bytes,
                                        own.requests[PROXY_WRITE].bytes });
  }
  return totals;
}

/* A total falls if its process restarts. */
static uint64_t
rate_of (uint64_t before, uint64_t now, uint64_t passed_ms)
{
  return now > before ? (now - before) * 1000 / passed_ms : 0;
}

static struct guest_load
compute_load (struct guest_totals before, struct guest_totals now,
              uint64_t passed_ms)
{
  struct guest_load load = { .exists = true };

  vector_foreach (total, now) {
    const struct guest_total *old = vector_find (before, volume, total->volume);

    if (old == NULL || strcmp (old->source, total->source) != 0)
      continue;
    uint64_t read = rate_of (old->read_bytes, total->read_bytes, passed_ms);
    uint64_t write = rate_of (old->write_bytes, total->write_bytes, passed_ms);

    load.all.read += read;
    load.all.write += write;
    if (read + write >= BUSY_BYTES)
      vector_add (
        &load.volumes,
        (struct guest_rates){ lists_copy_text (total->volume), read, write });
  }
  return load;
}

struct guest_load
guest_load_measure (const struct volume_conf *pair,
                    const struct volumes *volumes,
                    const struct volume_rows *rows)
{
  AUTO (guest_file, last) = {};
  bool has_last = world_file_load (WORLD_GUESTS, AS (guest_file, &last));
  struct guest_file next = { .clock_ms = clock_ms () };
  uint64_t passed_ms = next.clock_ms - last.clock_ms;

  if (has_last && passed_ms < INTERVAL_MIN_MS) {
    guest_load_set (&next.load, &last.load);
    return next.load;
  }
  next.totals = read_totals (pair, volumes, rows);
  next.load = compute_load (last.totals, next.totals, passed_ms);
  world_store (WORLD_GUESTS, AS (guest_file, &next));
  vector_free (&next.totals);
  return next.load;
}
