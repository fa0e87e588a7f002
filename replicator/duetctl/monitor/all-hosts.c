/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * all-hosts.c: adds the other hosts to what this one has found.
 */
#include "all-hosts.h"

#include "health/cluster-view.h"
#include "health/overview.h"
#include "pair-view.h"

void
all_hosts_free (struct findings *findings)
{
  conf_free (findings->pair);
  json_decref (findings->silent);
  json_decref (findings->problems);
  json_decref (findings->volumes);
  json_decref (findings->answer);
  json_decref (findings->view);
  json_decref (findings->overview);
}

void
all_hosts_judge (struct findings *findings)
{
  const struct volume_conf *pair = findings->pair != NULL
    ? findings->pair
    : &(struct volume_conf){ .node_count = 0 };
  json_auto_t *silent = findings->silent != NULL
    ? json_incref (findings->silent)
    : overview_find_silent (pair);

  if (!conf_is_cluster (findings->pair))
    pair_view_ask (findings, silent);
  else if (findings->view == NULL)
    findings->view = cluster_view_load ();
  findings->overview = overview_build (
    &(struct overview_sources){ .pair = pair,
                                .view = findings->view,
                                .monitor = findings->problems,
                                .silent = silent,
                                .volumes = findings->volumes });
}
