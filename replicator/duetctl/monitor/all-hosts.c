/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * all-hosts.c: adds the other hosts to what this one has found.
 */
#include "all-hosts.h"

#include "duetctl/record/record.h"
#include "health/cluster-view.h"
#include "pair-view.h"

void
all_hosts_test (struct world_sources *sources)
{
  if (!sources->silent.is_tested)
    sources->silent = silent_hosts_find (sources->pair);
}

void
all_hosts_judge (struct overview *overview, const struct volumes *volumes)
{
  struct world_sources *sources = &overview->sources;

  all_hosts_test (sources);
  cluster_view_complete (&sources->volumes, volumes, &sources->view,
                         &sources->silent);
  if (!conf_is_cluster (sources->pair))
    pair_view_ask (sources);
  overview_judge (overview);
  monitor_save_absences (&overview->world);
}

struct findings
all_hosts_list_findings (const struct world_sources *sources)
{
  struct findings findings = { NULL };

  findings_add_all (&findings, &sources->findings, "");
  if (conf_is_cluster (sources->pair) && !record_retires_this_host ())
    cluster_view_add_findings (&findings, &sources->view);
  return findings;
}
