/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * list-metrics.c: converts the list of volumes to metrics.
 */
#include "list-metrics.h"

#include "base/json-lists.h"

void
list_metrics_of_volumes (struct metrics *m, const json_t *list)
{
  metrics_family (m, METRICS_GAUGE, "duet_volume_problems",
                  "Problems of each volume that duetctl list shows.");
  list_foreach (one, list)
    metrics_number (m, json_array_size (json_object_get (one, "problems")),
                    "name", text_at (one, "volume"), NULL);
  metrics_family (m, METRICS_GAUGE, "duet_volume_report_age_seconds",
                  "Age of the report about a volume of other hosts.");
  list_foreach (one, list)
    if (has_key (one, "report_age_s"))
      metrics_number (m, number_at (one, "report_age_s"), "name",
                      text_at (one, "volume"), NULL);
  metrics_family (m, METRICS_GAUGE, "duet_volume_host",
                  "1 for each host of a cluster that has a copy.");
  list_foreach (one, list)
    list_foreach (host, json_object_get (one, "placement"))
      metrics_number (m, 1, "name", text_at (one, "volume"), "host",
                      json_string_value (host), NULL);
}
