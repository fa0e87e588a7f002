/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * guest-load.c: reads the totals of this host's guests, and computes their
 * rates.  json.c keeps the totals between two calls.
 */
#include "guest-load.h"
#include "load.h"

enum { BUSY_BYTES = 16 << 10 }; /* in a second */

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

static const struct load_guest *
find_guest (const GArray *guests, const char *volume)
{
  load_foreach (load_guest, guest, guests)
    if (guest->volume == volume)
      return guest;
  return NULL;
}

GArray *
load_read_guests (const struct volume_conf *pair, const struct volumes *volumes,
                  const struct volume_rows *rows)
{
  CLEANUP_FREE struct proxy_query *queries = proxy_ask_new (volumes->count);
  GArray *guests = load_new_list (load_guest);

  for (size_t i = 0; i < volumes->count; i++)
    queries[i].volume = volumes->list[i].name;
  proxy_ask_all (queries, volumes->count, EXPORTNAME_LOAD);
  rows_foreach (row, rows) {
    struct load_guest guest = { .volume = g_intern_string (row->name),
                                .is_of_node = true,
                                .read_bytes = row->status.read_bytes,
                                .write_bytes = row->status.write_bytes };

    if (has_other_clients (pair, row))
      g_array_append_val (guests, guest);
  }
  for (size_t i = 0; i < volumes->count; i++) {
    struct proxy_load own = proxy_ask_parse_load (&queries[i]);
    struct load_guest guest = {
      .volume = g_intern_string (queries[i].volume),
      .read_bytes = own.requests[PROXY_READ].bytes,
      .write_bytes = own.requests[PROXY_WRITE].bytes
    };

    if (own.is_known && find_guest (guests, guest.volume) == NULL)
      g_array_append_val (guests, guest);
  }
  return guests;
}

/* A total falls if its process restarts. */
static uint64_t
rate_of (uint64_t before, uint64_t now, uint64_t passed_ms)
{
  return now > before ? (now - before) * 1000 / passed_ms : 0;
}

void
load_add_guest_rates (GArray *guests, const GArray *before, uint64_t passed_ms)
{
  load_foreach (load_guest, guest, guests) {
    const struct load_guest *old = find_guest (before, guest->volume);

    if (old == NULL || old->is_of_node != guest->is_of_node)
      continue;
    guest->read_rate = rate_of (old->read_bytes, guest->read_bytes, passed_ms);
    guest->write_rate = rate_of (old->write_bytes, guest->write_bytes,
                                 passed_ms);
    guest->is_busy = guest->read_rate + guest->write_rate >= BUSY_BYTES;
  }
}

struct guest_load
guest_load_measure_typed (const struct volume_conf *pair,
                          const struct volumes *volumes,
                          const struct volume_rows *rows)
{
  return guest_load_take (guest_load_measure (pair, volumes, rows));
}
