/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * all-hosts.c: adds the other hosts to what this one has found.
 */
#include "all-hosts.h"

#include "duetctl/cluster/cluster.h"
#include "health/cluster-view.h"
#include "pair-view.h"

void
all_hosts_test (struct world_sources *sources)
{
  if (!sources->silent.is_tested)
    sources->silent = silent_hosts_find (sources->pair);
}

/* A job that ends while the nodes are asked still explains their answers, so
 * the view comes first.
 */
void
all_hosts_check (struct world_sources *sources, const struct volumes *volumes)
{
  struct settings settings;

  settings_read (&settings);
  world_parse_load (sources);
  /* If a host is down, etcd can take many seconds.  The timer has asked it. */
  if (sources->silent.count == 0)
    report_refresh (&sources->view);
  host_check (sources, &settings, volumes, NULL);
}

void
all_hosts_judge (struct overview *overview, const struct volumes *volumes,
                 const char *via)
{
  struct world_sources *sources = &overview->sources;

  cluster_view_complete (&sources->volumes, volumes, &sources->view,
                         &sources->silent);
  if (!conf_is_cluster (sources->pair))
    pair_view_ask (sources, via);
  overview_judge (overview);
  if (sources->silent.is_tested)
    monitor_save_absences (&overview->world);
}
