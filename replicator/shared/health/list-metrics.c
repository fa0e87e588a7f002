/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * list-metrics.c: converts the list of volumes to metrics.
 */
#include "list-metrics.h"

static size_t
count_findings (const struct volume_row *row)
{
  size_t count = 0;

  findings_foreach (one, &row->facts.findings)
    count++;
  return count;
}

void
list_metrics_of_volumes (struct metrics *m, const struct volume_rows *rows)
{
  metrics_family (m, METRICS_GAUGE, "duet_volume_problems",
                  "Problems of each volume that duetctl list shows.");
  rows_foreach (row, rows)
    metrics_number (m, count_findings (row), "name", row->name, NULL);
  metrics_family (m, METRICS_GAUGE, "duet_volume_report_age_seconds",
                  "Age of the report about a volume of other hosts.");
  rows_foreach (row, rows)
    if (row->is_reported)
      metrics_number (m, row->report_age_s, "name", row->name, NULL);
  metrics_family (m, METRICS_GAUGE, "duet_volume_host",
                  "1 for each host of a cluster that has a copy.");
  rows_foreach (row, rows)
    vector_foreach (host, row->placement.hosts)
      metrics_number (m, 1, "name", row->name, "host", *host, NULL);
}
