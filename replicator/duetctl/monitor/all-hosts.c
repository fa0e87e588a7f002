/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * all-hosts.c: adds the other hosts to what this one has found.
 */
#include "all-hosts.h"

#include <time.h>

#include "duetctl/host/maintenance.h"
#include "duetctl/host/pool.h"
#include "duetctl/record/typed.h"
#include "health/cluster-view.h"
#include "health/overview.h"
#include "version.h"

void
all_hosts_free (struct findings *findings)
{
  conf_free (findings->pair);
  json_decref (findings->silent);
  json_decref (findings->problems);
  json_decref (findings->volumes);
  json_decref (findings->view);
  json_decref (findings->overview);
}

json_t *
all_hosts_describe_this (const struct findings *findings)
{
  json_auto_t *names = pool_list (findings->pair);
  json_t *pools = json_object ();

  list_foreach (name, names)
    json_object_set_new (
      pools, json_string_value (name),
      pool_measure (findings->pair, json_string_value (name), ""));
  return json_pack ("{s:I, s:s, s:o, s:O, s:O}", "time_s",
                    (json_int_t) time (NULL), "version", duet_version, "pools",
                    pools, "problems", findings->problems, "volumes",
                    findings->volumes);
}

/* Adds the ANSWER of HOST to VIEW, as if it were a report in a cluster. */
static void
add_host (json_t *view, const char *host, const json_t *answer,
          const json_t *maintenance)
{
  json_array_append_new (
    child_at (view, "hosts", json_array ()),
    json_pack ("{s:s, s:s, s:O*}", "host", host, "state",
               answer != NULL ? "up" : "unknown", "maintenance",
               maintenance_has_host (maintenance, host) ? maintenance : NULL));
  json_object_set (child_at (view, "pools", json_object ()), host,
                   typed_report (answer).pools);
  cluster_view_add_system (view, host, answer);
  list_foreach (entry, typed_report (answer).volumes)
    cluster_view_add_node (view, listed_volume (entry).name, host, entry);
}

static json_t *
ask_peer (const struct volume_conf *pair, const struct conf_node *peer,
          json_t *problems)
{
  const char *via = conf_value (pair, "peer-via");

  if (via == NULL || strcmp (via, "none") == 0)
    return NULL;
  complain_silence (true);
  json_t *answer = remote_ask_quietly (via, peer, WORDS ("health", "--second"));

  complain_silence (false);
  if (answer == NULL)
    problems_add (problems, PROBLEM_UNKNOWN, peer->name,
                  "this host cannot be asked.  Check the login, and that it "
                  "has the same release: duetctl list --hosts --peer-via=ssh");
  return answer;
}

/* If this host's node is stopped or has no link, only the other host's ANSWER
 * can name the node that serves.
 */
static void
add_servers (json_t *volumes, const char *peer, const json_t *answer)
{
  list_foreach (entry, volumes)
    if (listed_volume (entry).served_by == NULL &&
        !listed_volume (entry).is_healthy &&
        node_state_of (listed_find_volume (typed_report (answer).volumes,
                                           listed_volume (entry).name))
          .is_ready)
      json_object_set_new (entry, "served_by", json_string (peer));
}

static json_t *
view_of_pair (const struct findings *findings, const json_t *silent)
{
  const struct volume_conf *pair = findings->pair;
  const struct conf_node *peer = volume_other_node (pair);
  json_auto_t *maintenance = maintenance_load ();
  json_t *view = json_pack ("{s:[], s:[]}", "problems", "monitor");

  for (int i = 0; pair != NULL && i < pair->node_count; i++) {
    const struct conf_node *node = &pair->nodes[i];
    json_auto_t *answer = NULL;

    if (node != peer)
      answer = all_hosts_describe_this (findings);
    else if (!list_has_text (silent, node->name))
      answer = ask_peer (pair, node, cluster_view_of (view).problems);
    add_host (view, node->name, answer, maintenance);
    if (node != peer)
      continue;
    cluster_view_merge (cluster_view_of (view).monitor,
                        typed_report (answer).problems, node->name);
    add_servers (findings->volumes, node->name, answer);
  }
  return view;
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

  if (findings->view == NULL)
    findings->view = conf_is_cluster (findings->pair)
      ? cluster_view_load ()
      : view_of_pair (findings, silent);
  findings->overview = overview_build (
    &(struct overview_sources){ .pair = pair,
                                .view = findings->view,
                                .monitor = findings->problems,
                                .silent = silent,
                                .volumes = findings->volumes });
}
