/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * expected.c: no mail reports that a host in maintenance is down, or that its
 * volumes have one copy.  Each host judges the problems of its own nodes before
 * it passes them on to the host that sends the mails.
 *
 * Likewise, a mail names a failed pool once, and not each volume that its peer
 * now serves alone.
 */
#include "duetctl/host/maintenance.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/run/reach.h"
#include "monitor.h"

static bool
lacks_node (const json_t *problem)
{
  return listed_problem_is (problem, PROBLEM_DOWN) ||
    listed_problem_is (problem, PROBLEM_DEGRADED);
}

static bool
lacks_data (const json_t *problem)
{
  return listed_problem_is (problem, PROBLEM_ONE_COPY) ||
    listed_problem_is (problem, PROBLEM_UNREADABLE) ||
    listed_problem_is (problem, PROBLEM_LOST);
}

/* ENTRY is from volumes_json, or NULL. */
static bool
explains_volume (const json_t *state, const json_t *entry)
{
  CLEANUP_CONF struct volume_conf *conf = entry != NULL
    ? volume_read_conf (listed_volume (entry).name)
    : NULL;
  const struct conf_node *peer = volume_other_node (conf);
  struct node_state node = node_state_of (entry);

  if (peer == NULL || volume_find_node (conf, maintenance_host (state)) == NULL)
    return false;
  return downtime_explains (&node, !maintenance_has_host (state, peer->name));
}

static bool
is_in_maintenance (const json_t *state, const json_t *list,
                   const json_t *problem)
{
  const char *subject = listed_problem (problem).subject;
  const json_t *entry = listed_find_volume (list, subject);

  /* A volume may have the name of a host. */
  if (entry == NULL && maintenance_has_host (state, subject))
    return listed_problem_is (problem, PROBLEM_DOWN) ||
      listed_problem_is (problem, PROBLEM_ETCD);
  return lacks_node (problem) && explains_volume (state, entry);
}

/* Does the node of ENTRY serve without its peer, or when a client comes? */
static bool
can_serve (const json_t *entry)
{
  return node_state_of (entry).state == STATE_SOLO ||
    node_state_of (entry).state == STATE_CANDIDATE;
}

/* A node that has failed has no link, so only the host of its peer can tell.
 * LISTS keeps the answer of each host.
 */
static bool
is_served_by (const struct volume_conf *conf, const struct conf_node *peer,
              const char *name, json_t *lists)
{
  if (!has_key (lists, peer->name)) {
    json_t *list = reach_has_ssh (peer)
      ? remote_ask_quietly (volume_via (conf), peer, WORDS ("list", "--json"))
      : NULL;

    json_object_set_new (lists, peer->name, list != NULL ? list : json_null ());
  }
  return can_serve (
    listed_find_volume (json_object_get (lists, peer->name), name));
}

/* Is a pool among the PROBLEMS of the host the cause of PROBLEM? */
static bool
is_in_failed_pool (const json_t *problems, const json_t *list,
                   const json_t *problem, json_t *lists)
{
  const char *name = listed_problem (problem).subject;
  const json_t *entry = listed_find_volume (list, name);
  CLEANUP_CONF struct volume_conf *conf = entry != NULL &&
      (lacks_node (problem) || lacks_data (problem))
    ? volume_read_conf (name)
    : NULL;
  const struct conf_node *peer = volume_other_node (conf);

  if (peer == NULL)
    return false;
  const struct conf_node *me = &conf->nodes[peer == &conf->nodes[0]];
  const char *pool = pools_of_volume (conf);

  if (problems_find (problems, PROBLEM_POOL, POOL_SUBJECT (pool, me->name)))
    return is_served_by (conf, peer, name, lists);
  return lacks_node (problem) && can_serve (entry) &&
    problems_find (problems, PROBLEM_POOL, POOL_SUBJECT (pool, peer->name));
}

void
expected_remove (json_t *problems, const json_t *list, json_t *alerts)
{
  json_auto_t *state = maintenance_load (), *lists = json_object ();

  for (size_t i = json_array_size (problems); i-- > 0;) {
    const json_t *problem = json_array_get (problems, i);
    bool is_explained = is_in_failed_pool (problems, list, problem, lists) ||
      (maintenance_is_active (state) &&
       is_in_maintenance (state, list, problem));

    /* The next mail would call a listed problem resolved. */
    if (is_explained && !alerts_have_listed (alerts, problem))
      json_array_remove (problems, i);
  }
}
