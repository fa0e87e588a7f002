/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volume-metrics.c: see volume-metrics.h.
 */
#include "volume-metrics.h"

#include "base/json-lists.h"
#include "health/listed.h"
#include "health/node-details.h"
#include "health/proxy-ask.h"

enum total { TOTAL_COUNT, TOTAL_BYTES, TOTAL_TIME };

static void
put_totals (struct metrics *m, const struct proxy_query *queries, size_t count,
            enum total total)
{
  for (size_t i = 0; i < count; i++) {
    struct proxy_load load = proxy_ask_parse_load (&queries[i]);

    for (enum proxy_kind kind = 0; load.is_known && kind < PROXY_KINDS;
         kind++) {
      const struct proxy_requests *one = &load.requests[kind];
      const uint64_t values[] = { one->count, one->bytes, one->us };

      (total == TOTAL_TIME ? metrics_seconds : metrics_number) (
        m, values[total], "name", queries[i].volume, "kind",
        proxy_ask_kind_name (kind), NULL);
    }
  }
}

static void
put_requests (struct metrics *m, const json_t *list)
{
  size_t count = json_array_size (list);
  struct proxy_query *queries = proxy_ask_new (count);

  list_foreach (entry, list)
    queries[entry_i].volume = listed_volume (entry).name;
  proxy_ask_all (queries, count, EXPORTNAME_LOAD);
  metrics_family (m, METRICS_COUNTER, "duet_volume_requests_total",
                  "Successful requests of the guests of this host.");
  put_totals (m, queries, count, TOTAL_COUNT);
  metrics_family (m, METRICS_COUNTER, "duet_volume_request_bytes_total",
                  "Bytes of these requests.");
  put_totals (m, queries, count, TOTAL_BYTES);
  metrics_family (m, METRICS_COUNTER, "duet_volume_request_seconds_total",
                  "Time from these requests to their answers.");
  put_totals (m, queries, count, TOTAL_TIME);
  metrics_family (m, METRICS_GAUGE, "duet_volume_pause_seconds",
                  "How long requests have been waiting without an answer.");
  for (size_t i = 0; i < count; i++) {
    struct proxy_load load = proxy_ask_parse_load (&queries[i]);

    if (load.is_known)
      metrics_seconds (m, load.waiting_us, "name", queries[i].volume, NULL);
  }
  free (queries);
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
