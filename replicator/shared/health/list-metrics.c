/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * list-metrics.c: converts the list of volumes and the overview to metrics.
 */
#include "list-metrics.h"

#include "base/json-lists.h"
#include "problems.h"
#include "verdict.h"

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

static void
put_pools (struct metrics *m, const json_t *hosts, const char *key)
{
  list_foreach (host, hosts)
    object_foreach (name, pool, json_object_get (host, "pools"))
      if (json_is_integer (json_object_get (pool, key)))
        metrics_number (m, number_at (pool, key), "host",
                        text_at (host, "host"), "pool", name, NULL);
}

static void
put_pool_states (struct metrics *m, const json_t *hosts)
{
  metrics_family (m, METRICS_GAUGE, "duet_cluster_pool_state",
                  "1 for the result of the last check of a pool on a host.");
  list_foreach (host, hosts)
    object_foreach (name, pool, json_object_get (host, "pools"))
      if (string_at (pool, "state") != NULL)
        metrics_number (m, 1, "host", text_at (host, "host"), "pool", name,
                        "state", text_at (pool, "state"), NULL);
}

static void
put_hosts (struct metrics *m, const json_t *hosts)
{
  metrics_family (m, METRICS_GAUGE, "duet_cluster_host_up",
                  "1 if the host reports and answers.");
  list_foreach (host, hosts)
    if (!text_is (host, "state", "unknown"))
      metrics_number (m, !text_is (host, "state", "away"), "host",
                      text_at (host, "host"), NULL);
  metrics_family (m, METRICS_GAUGE, "duet_cluster_pool_free_bytes",
                  "Free space of a pool on a host.");
  put_pools (m, hosts, "free_bytes");
  metrics_family (m, METRICS_GAUGE, "duet_cluster_pool_size_bytes",
                  "Size of a pool on a host.");
  put_pools (m, hosts, "total_bytes");
  put_pool_states (m, hosts);
  metrics_family (m, METRICS_GAUGE, "duet_cluster_rebuild_fits",
                  "1 if the other hosts have room for the copies of a host.");
  list_foreach (host, hosts)
    if (json_is_boolean (json_object_get (host, "rebuild_fits")))
      metrics_number (m, is_true (host, "rebuild_fits"), "host",
                      text_at (host, "host"), NULL);
}

static void
put_room (struct metrics *m, const json_t *pools)
{
  metrics_family (m, METRICS_GAUGE, "duet_cluster_pool_room_bytes",
                  "What guests can still write to a pool.");
  list_foreach (pool, pools)
    if (json_is_integer (json_object_get (pool, "room_bytes")))
      metrics_number (m, number_at (pool, "room_bytes"), "pool",
                      text_at (pool, "pool"), NULL);
}

static void
put_etcd (struct metrics *m, const json_t *etcd)
{
  if (!json_is_object (etcd))
    return;
  metrics_gauge (m, "duet_cluster_etcd_writable",
                 "1 if etcd has accepted the last report of this host.",
                 is_true (etcd, "writable"));
  metrics_family (m, METRICS_GAUGE, "duet_cluster_etcd_member_up",
                  "1 if this host reaches the member, and it has a quorum.");
  list_foreach (member, json_object_get (etcd, "members"))
    metrics_number (m, text_is (member, "state", "up"), "host",
                    text_at (member, "host"), NULL);
}

static void
put_jobs (struct metrics *m, const json_t *jobs, const char *key)
{
  list_foreach (job, jobs)
    metrics_number (m, number_at (job, key), "name", text_at (job, "volume"),
                    "kind", text_at (job, "kind"), NULL);
}

static void
put_verdict (struct metrics *m, const json_t *overview)
{
  const json_t *causes = json_object_get (overview, "causes");

  metrics_gauge (m, "duet_cluster_health", "The exit status of duetctl health.",
                 verdict_status (causes));
  metrics_family (m, METRICS_GAUGE, "duet_cluster_problem",
                  "1 for each problem that duetctl health shows.");
  list_foreach (one, causes)
    metrics_number (m, 1, "severity", text_at (one, "severity"), "kind",
                    text_at (one, "kind"), "subject", text_at (one, "subject"),
                    NULL);
  metrics_family (m, METRICS_GAUGE, "duet_cluster_volume_stopped",
                  "1 if no node serves the volume.");
  list_foreach (one, json_object_get (overview, "volumes"))
    metrics_number (
      m,
      problems_find (causes, PROBLEM_STOPPED, text_at (one, "volume")) != NULL,
      "name", text_at (one, "volume"), NULL);
}

void
list_metrics_of_cluster (struct metrics *m, const json_t *overview)
{
  const json_t *jobs = json_object_get (overview, "jobs");

  metrics_gauge (m, "duet_cluster_problems",
                 "Problems of all hosts and volumes.",
                 json_array_size (json_object_get (overview, "problems")));
  put_verdict (m, overview);
  put_hosts (m, json_object_get (overview, "hosts"));
  put_room (m, json_object_get (overview, "pools"));
  put_etcd (m, json_object_get (overview, "etcd"));
  metrics_family (m, METRICS_GAUGE, "duet_cluster_job_done_bytes",
                  "Data that a move, rebuild or resync has copied.");
  put_jobs (m, jobs, "done_bytes");
  metrics_family (m, METRICS_GAUGE, "duet_cluster_job_size_bytes",
                  "Data that it has to copy in all; 0 while it waits.");
  put_jobs (m, jobs, "total_bytes");
  list_metrics_of_volumes (m, json_object_get (overview, "volumes"));
}
