/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volume-metrics.c: see volume-metrics.h.
 */
#include "volume-metrics.h"

#include "base/json-lists.h"
#include "health/listed.h"
#include "health/node-details.h"
#include "health/proxy-ask.h"

/* Writes the total whose key is a kind of request with SUFFIX. */
static void
put_totals (struct metrics *m, json_t *loads, const char *suffix,
            void (*put) (struct metrics *, uint64_t, ...))
{
  static const char *const kinds[] = { "read", "write", "flush" };
  char key[32];

  object_foreach (name, load, loads)
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
      const json_t *totals = json_object_get (load, "totals");

      snprintf (key, sizeof key, "%s%s", kinds[i], suffix);
      if (has_key (totals, key))
        put (m, number_at (totals, key), "name", name, "kind", kinds[i], NULL);
    }
}

static void
put_requests (struct metrics *m, const json_t *list)
{
  json_auto_t *loads = proxy_ask_load (list);

  metrics_family (m, METRICS_COUNTER, "duet_volume_requests_total",
                  "Successful requests of the guests of this host.");
  put_totals (m, loads, "", metrics_number);
  metrics_family (m, METRICS_COUNTER, "duet_volume_request_bytes_total",
                  "Bytes of these requests.");
  put_totals (m, loads, "_bytes", metrics_number);
  metrics_family (m, METRICS_COUNTER, "duet_volume_request_seconds_total",
                  "Time from these requests to their answers.");
  put_totals (m, loads, "_us", metrics_seconds);
  metrics_family (m, METRICS_GAUGE, "duet_volume_pause_seconds",
                  "How long requests have been waiting without an answer.");
  object_foreach (name, load, loads)
    if (json_object_size (json_object_get (load, "totals")) > 0)
      metrics_seconds (m, number_at (load, "waiting_us"), "name", name, NULL);
}

static void
put_known (struct metrics *m, const json_t *list, const char *key)
{
  list_foreach (entry, list)
    if (json_is_integer (json_object_get (entry, key)))
      metrics_number (m, number_at (entry, key), "name",
                      listed_volume (entry).name, NULL);
}

static void
put_space (struct metrics *m, const json_t *list)
{
  metrics_family (m, METRICS_GAUGE, "duet_volume_size_bytes",
                  "Size of the volume.");
  put_known (m, list, "size_bytes");
  metrics_family (m, METRICS_GAUGE, "duet_volume_used_bytes",
                  "Disk space that the data of one copy uses.");
  put_known (m, list, "used_bytes");
  metrics_family (m, METRICS_GAUGE, "duet_volume_snapshot_bytes",
                  "Disk space that the snapshots of this host's copy use.");
  list_foreach (entry, list)
    if (json_is_object (json_object_get (entry, "snapshots")))
      metrics_number (m, node_details_snapshots (entry).disk_bytes, "name",
                      listed_volume (entry).name, NULL);
}

static void
put_checksums (struct metrics *m, const json_t *list)
{
  metrics_family (
    m, METRICS_COUNTER, "duet_volume_checksum_errors_total",
    "How often the disk of this host's copy has returned wrong bytes.");
  list_foreach (entry, list)
    if (node_details_checksums (entry).is_known)
      metrics_number (m, node_details_checksums (entry).errors, "name",
                      listed_volume (entry).name, "pool",
                      text_at (entry, "pool"), NULL);
}

static void
put_mirrors (struct metrics *m, const json_t *list)
{
  metrics_family (m, METRICS_GAUGE, "duet_volume_mirror_age_seconds",
                  "Age of the newest state at the mirror.");
  list_foreach (entry, list)
    list_foreach (mirror, json_object_get (entry, "mirrors"))
      if (json_is_integer (json_object_get (mirror, "age_s")))
        metrics_number (m, number_at (mirror, "age_s"), "name",
                        listed_volume (entry).name, "mirror",
                        text_at (mirror, "mirror"), NULL);
}

void
volume_metrics_write (struct metrics *m, const json_t *list)
{
  put_requests (m, list);
  put_space (m, list);
  put_checksums (m, list);
  put_mirrors (m, list);
}
