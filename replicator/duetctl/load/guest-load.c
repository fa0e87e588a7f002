/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * guest-load.c: see guest-load.h.  The totals of the last call are in a file.
 */
#include "guest-load.h"

#include "base/clock.h"
#include "duetctl/host/files.h"
#include "health/proxy-ask.h"

#define TOTALS_FILE "/run/duet-load.json"

enum {
  INTERVAL_MIN_MS = 3000,
  BUSY_BYTES = 16 << 10, /* in a second; slower volumes are not listed */
};

static const char *const totals[] = { "read_bytes", "write_bytes" };
static const char *const rates[] = { "read_bytes_per_second",
                                     "write_bytes_per_second" };

/* Does the node of ENTRY have clients that no proxy of PAIR counts? */
static bool
has_other_clients (const struct volume_conf *pair, const json_t *entry)
{
  const char *holder = text_at (json_object_get (entry, "holder"), "host");

  if (number_at (entry, "direct_connections") > 0)
    return true;
  for (int i = 0; i < pair->node_count; i++)
    if (names_is_host (holder, pair->nodes[i].name))
      return false;
  return holder[0] != '\0';
}

static json_t *
pick_totals (const json_t *from, const char *source)
{
  return json_pack ("{s:s, s:o, s:o}", "source", source, totals[0],
                    number_json (number_at (from, totals[0])), totals[1],
                    number_json (number_at (from, totals[1])));
}

/* Returns the totals by volume. */
static json_t *
read_totals (const struct volume_conf *pair, const struct volumes *volumes,
             const json_t *list)
{
  CLEANUP_FREE struct proxy_query *queries = proxy_ask_new (volumes->count);
  json_t *all = json_object ();

  for (size_t i = 0; i < volumes->count; i++)
    queries[i].volume = volumes->list[i].name;
  proxy_ask_all (queries, volumes->count, EXPORTNAME_LOAD);
  list_foreach (entry, list)
    if (has_other_clients (pair, entry))
      json_object_set_new (all, text_at (entry, "volume"),
                           pick_totals (entry, "node"));
  for (size_t i = 0; i < volumes->count; i++) {
    struct proxy_load own = proxy_ask_parse_load (&queries[i]);

    if (!has_key (all, queries[i].volume) && own.is_known)
      json_object_set_new (
        all, queries[i].volume,
        json_pack ("{s:s, s:o, s:o}", "source", "proxy", totals[0],
                   number_json (own.requests[PROXY_READ].bytes), totals[1],
                   number_json (own.requests[PROXY_WRITE].bytes)));
  }
  return all;
}

/* A total falls if its process restarts. */
static void
add_volume (json_t *load, const char *name, const json_t *now,
            const json_t *before, uint64_t passed_ms)
{
  json_auto_t *own = json_object ();

  if (!text_is (before, "source", text_at (now, "source")))
    return;
  for (size_t i = 0; i < 2; i++) {
    uint64_t bytes = number_at (now, totals[i]);
    uint64_t old = number_at (before, totals[i]);
    uint64_t rate = bytes > old ? (bytes - old) * 1000 / passed_ms : 0;

    set_number (own, rates[i], rate);
    set_number (load, rates[i], number_at (load, rates[i]) + rate);
  }
  if (number_at (own, rates[0]) + number_at (own, rates[1]) >= BUSY_BYTES)
    json_object_set (json_object_get (load, "volumes"), name, own);
}

json_t *
guest_load_measure (const struct volume_conf *pair,
                    const struct volumes *volumes, const json_t *list)
{
  json_auto_t *last = files_load (TOTALS_FILE);
  uint64_t now_ms = clock_ms ();
  uint64_t passed_ms = now_ms - number_at (last, "clock_ms");

  if (last != NULL && passed_ms < INTERVAL_MIN_MS)
    return json_incref (json_object_get (last, "load"));
  json_t *load = json_pack ("{s:i, s:i, s:{}}", rates[0], 0, rates[1], 0,
                            "volumes");
  json_auto_t *next = json_pack ("{s:o, s:O, s:o}", "clock_ms",
                                 number_json (now_ms), "load", load, "totals",
                                 read_totals (pair, volumes, list));

  object_foreach (name, now, json_object_get (next, "totals"))
    add_volume (load, name, now,
                json_object_get (json_object_get (last, "totals"), name),
                passed_ms);
  files_save (TOTALS_FILE, next);
  return load;
}
