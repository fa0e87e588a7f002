/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-metrics.c: see world-metrics.h.
 */
#include "world-metrics.h"

#include <string.h>

#define pool_foreach(host, pool, world)                     \
  for (const struct world_host *host = (world)->hosts;      \
       host < (world)->hosts + (world)->host_count; host++) \
    vector_foreach (pool, host->pools)

static void
put_verdict (struct metrics *m, const struct world *world,
             const struct verdict *verdict)
{
  metrics_gauge (m, "duet_cluster_problems",
                 "Problems that duetctl health shows.", verdict->cause_count);
  metrics_gauge (m, "duet_cluster_health", "The exit status of duetctl health.",
                 verdict->status);
  metrics_family (m, METRICS_GAUGE, "duet_cluster_problem",
                  "1 for each problem that duetctl health shows.");
  for (size_t i = 0; i < verdict->cause_count; i++) {
    const struct problem *cause = verdict->causes[i];

    metrics_number (m, 1, "severity", verdict_severity_name (cause->severity),
                    "kind", cause->finding->kind, "subject",
                    cause->finding->subject, NULL);
  }
  metrics_family (m, METRICS_GAUGE, "duet_cluster_volume_stopped",
                  "1 if no node serves the volume.");
  for (size_t i = 0; i < world->volume_count; i++)
    metrics_number (m, strcmp (verdict->states[i].name, PROBLEM_STOPPED) == 0,
                    "name", world->volumes[i].name, NULL);
}

static void
put_hosts (struct metrics *m, const struct world *world,
           const struct verdict *verdict)
{
  metrics_family (m, METRICS_GAUGE, "duet_cluster_host_up",
                  "1 if the host reports and answers.");
  for (size_t i = 0; i < world->host_count; i++)
    if (world->hosts[i].is_up != FACT_UNKNOWN)
      metrics_number (m, world->hosts[i].is_up == FACT_YES, "host",
                      world->hosts[i].name, NULL);
  metrics_family (m, METRICS_GAUGE, "duet_cluster_rebuild_fits",
                  "1 if the other hosts have space for the copies of a host.");
  for (size_t i = 0; i < world->host_count; i++)
    if (verdict->rebuild_fits[i] != FACT_UNKNOWN)
      metrics_number (m, verdict->rebuild_fits[i] == FACT_YES, "host",
                      world->hosts[i].name, NULL);
}

static void
put_pools (struct metrics *m, const struct world *world,
           const struct verdict *verdict)
{
  metrics_family (m, METRICS_GAUGE, "duet_cluster_pool_free_bytes",
                  "Free space of a pool on a host.");
  pool_foreach (host, pool, world)
    if (pool->has_total)
      metrics_number (m, pool->free_bytes, "host", host->name, "pool",
                      pool->name, NULL);
  metrics_family (m, METRICS_GAUGE, "duet_cluster_pool_size_bytes",
                  "Size of a pool on a host.");
  pool_foreach (host, pool, world)
    if (pool->has_total)
      metrics_number (m, pool->total_bytes, "host", host->name, "pool",
                      pool->name, NULL);
  metrics_family (m, METRICS_GAUGE, "duet_cluster_pool_state",
                  "1 for the result of the last check of a pool on a host.");
  pool_foreach (host, pool, world)
    if (pool->state_name != NULL)
      metrics_number (m, 1, "host", host->name, "pool", pool->name, "state",
                      pool->state_name, NULL);
  metrics_family (m, METRICS_GAUGE, "duet_cluster_pool_room_bytes",
                  "What guests can still write to a pool.");
  for (size_t i = 0; i < verdict->pool_count; i++)
    if (verdict->pools[i].has_room)
      metrics_number (m, verdict->pools[i].room_bytes, "pool",
                      verdict->pools[i].name, NULL);
}

static void
put_etcd (struct metrics *m, const struct world_etcd *etcd)
{
  if (etcd->is_writable == FACT_UNKNOWN)
    return;
  metrics_gauge (m, "duet_cluster_etcd_writable",
                 "1 if etcd has accepted the last report of this host.",
                 etcd->is_writable == FACT_YES);
  metrics_family (m, METRICS_GAUGE, "duet_cluster_etcd_member_up",
                  "1 if this host reaches the member, and it has a quorum.");
  for (size_t i = 0; i < etcd->member_count; i++)
    metrics_number (m, etcd->members[i].is_up, "host", etcd->members[i].host,
                    NULL);
}

/* A restart or a deletion copies nothing. */
static void
put_job (struct metrics *m, const struct world_job *job, uint64_t bytes)
{
  if (job->kind != JOB_RESTART && job->kind != JOB_DELETE)
    metrics_number (m, bytes, "name", job->volume, "kind",
                    world_job_name (job->kind), NULL);
}

static void
put_jobs (struct metrics *m, const struct world *world)
{
  metrics_family (m, METRICS_GAUGE, "duet_cluster_job_done_bytes",
                  "Data that a move, rebuild or resync has copied.");
  for (size_t i = 0; i < world->job_count; i++)
    put_job (m, &world->jobs[i], world->jobs[i].done_bytes);
  metrics_family (m, METRICS_GAUGE, "duet_cluster_job_size_bytes",
                  "Data that it has to copy in all; 0 while it waits.");
  for (size_t i = 0; i < world->job_count; i++)
    put_job (m, &world->jobs[i], world->jobs[i].total_bytes);
}

void
world_metrics_write (struct metrics *m, const struct world *world,
                     const struct verdict *verdict)
{
  put_verdict (m, world, verdict);
  put_hosts (m, world, verdict);
  put_pools (m, world, verdict);
  put_etcd (m, &world->etcd);
  put_jobs (m, world);
}
