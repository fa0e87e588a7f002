/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * all-hosts.c: adds the other hosts to what this one has found.
 */
#include "all-hosts.h"

#include "base/clock.h"
#include "duetctl/host/world-store.h"
#include "duetctl/record/record.h"
#include "health/cluster-view.h"
#include "pair-view.h"

void
all_hosts_test (struct world_sources *sources)
{
  if (!sources->silent.is_tested)
    sources->silent = silent_hosts_find (sources->pair);
}

static json_t *
add_absences (json_t *before, json_t *absences)
{
  json_object_update_missing (absences, before);
  return json_incref (absences);
}

/* In a pair, all facts are new, so none outlasts an absence. */
static void
note_absences (const struct world *world)
{
  json_auto_t *absences = json_object ();

  for (size_t i = 0; i < world->host_count && world->is_cluster; i++)
    if (world->hosts[i].is_up == FACT_NO)
      set_number (absences, world->hosts[i].name, clock_ms ());
  if (json_object_size (absences) == 0)
    return;
  complain_silence (true);
  world_store_edit (WORLD_ABSENCES, add_absences, absences);
  complain_silence (false);
}

void
all_hosts_judge (struct overview *overview, const struct volumes *volumes)
{
  struct world_sources *sources = &overview->sources;

  all_hosts_test (sources);
  cluster_view_complete (&sources->volumes, volumes, sources->view,
                         &sources->silent);
  if (!conf_is_cluster (sources->pair))
    pair_view_ask (sources);
  overview_judge (overview);
  note_absences (&overview->world);
}

struct findings
all_hosts_list_findings (const struct world_sources *sources)
{
  struct findings findings = { NULL };

  findings_add_all (&findings, &sources->findings, "");
  if (conf_is_cluster (sources->pair) && !record_retires_this_host ())
    cluster_view_add_findings (&findings, sources->view);
  return findings;
}
