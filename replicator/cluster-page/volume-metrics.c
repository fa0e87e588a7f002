/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volume-metrics.c: see volume-metrics.h.
 */
#include "volume-metrics.h"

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
put_requests (struct metrics *m, const struct volume_rows *rows)
{
  size_t count = rows->count;
  struct proxy_query *queries = proxy_ask_new (count);

  rows_foreach (row, rows)
    queries[row - rows->at].volume = row->name;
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
put_known (struct metrics *m, const struct volume_row *row, bool is_known,
           uint64_t bytes)
{
  if (is_known)
    metrics_number (m, bytes, "name", row->name, NULL);
}

static void
put_space (struct metrics *m, const struct volume_rows *rows)
{
  metrics_family (m, METRICS_GAUGE, "duet_volume_size_bytes",
                  "Size of the volume.");
  rows_foreach (row, rows)
    put_known (m, row, row->facts.has_size, row->facts.size_bytes);
  metrics_family (m, METRICS_GAUGE, "duet_volume_used_bytes",
                  "Disk space that the data of one copy uses.");
  rows_foreach (row, rows)
    put_known (m, row, row->facts.has_used, row->facts.used_bytes);
  metrics_family (m, METRICS_GAUGE, "duet_volume_snapshot_bytes",
                  "Disk space that the snapshots of this host's copy use.");
  rows_foreach (row, rows)
    if (row->status.snapshots.is_known)
      metrics_number (m, row->status.snapshots.disk_bytes, "name", row->name,
                      NULL);
}

static void
put_checksums (struct metrics *m, const struct volume_rows *rows)
{
  metrics_family (
    m, METRICS_COUNTER, "duet_volume_checksum_errors_total",
    "How often the disk of this host's copy has returned wrong bytes.");
  rows_foreach (row, rows)
    if (row->status.checksums.is_known)
      metrics_number (m, row->status.checksums.errors, "name", row->name,
                      "pool", row->pool, NULL);
}

static void
put_mirrors (struct metrics *m, const struct volume_rows *rows)
{
  metrics_family (m, METRICS_GAUGE, "duet_volume_mirror_age_seconds",
                  "Age of the newest restore point at the mirror.");
  rows_foreach (row, rows)
    vector_foreach (mirror, row->status.mirrors)
      metrics_number (m, mirror->age_s, "name", row->name, "mirror",
                      mirror->mirror, NULL);
}

void
volume_metrics_write (struct metrics *m, const struct volume_rows *rows)
{
  put_requests (m, rows);
  put_space (m, rows);
  put_checksums (m, rows);
  put_mirrors (m, rows);
}
