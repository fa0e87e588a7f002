/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * upgrade.c: restarts the nodes of this machine with the installed version and
 * the present configuration, if decide/plan.h allows that.
 * "duetctl upgrade" continues with the proxies, and with a member of etcd.
 * "duetctl restart" also restarts a node that needs it and serves no client.
 */
#include "duetctl/apply/executor.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/cluster/etcd-upgrade.h"
#include "duetctl/commands.h"
#include "duetctl/host/files.h"
#include "duetctl/host/gate-facts.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/running-nodes.h"
#include "duetctl/host/task.h"
#include "duetctl/host/unit-state.h"
#include "duetctl/output/waiting.h"
#include "version.h"

struct restarts {
  bool is_done;       /* a node was restarted, and is in sync again */
  bool has_lost_node; /* a node was stopped, and has not started again */
};

/* One node of this host.  Its peer is known only from its status. */
struct own_node {
  struct executor executor; /* is first, for observe */
  struct surveyed_volume entry;
};

/* The hosts of a pair that was set up by hand may have no login. */
static const char *
find_via (const struct volume_conf *conf)
{
  return cluster_exists () ? volume_via (conf)
                           : conf_value (conf->pair, "peer-via");
}

/* Returns false after printing an error. */
static bool
can_start (const char *volume, const struct volume_conf *conf)
{
  if (conf == NULL)
    return fail_with (
      false, "%s: not restarted, because its node would not start.", volume);
  return pool_check_mounted (conf, pools_of_volume (conf)) ||
    fail_with (false,
               "%s: not restarted, because its node runs without its pool.  "
               "Before you mount the pool, see \"Volumes on the system disk\" "
               "in docs/NEWS.md.",
               volume);
}

static int
observe (struct executor *executor)
{
  struct node_status *node = &((struct own_node *) executor)->entry.status;
  struct plan_world *world = &executor->world;
  const char *volume = executor->volume.name;
  int status = EXIT_OK;

  /* The wait for the claim may have been long. */
  if (!executor->skips_claim) {
    node_status_clear (node);
    *node = present_status (executor->control, &status);
  }
  if (status != EXIT_OK)
    return status;
  CLEANUP_CONF struct volume_conf *conf = conf_files_read (volume);

  world->nodes[0].state = node->state;
  world->nodes[0].is_outdated = world->aim == PLAN_RESTART || node->is_replaced;
  if (!can_start (volume, conf))
    return EXIT_REFUSED;
  if (!world->nodes[0].is_outdated)
    return EXIT_OK;
  AUTO (cluster_record, record) = report_newest_record ();
  struct gate_question jobs = {};

  outcome_note (true);
  gate_facts_add_jobs (&jobs, conf, &record);
  world->is_moving = jobs.is_moving;
  world->nodes[1].is_in_maintenance = jobs.other_is_in_maintenance;
  return units_may_stop_node (volume) ? EXIT_OK : EXIT_REFUSED;
}

static void
show_result (const struct executor *executor, const struct node_status *now)
{
  const char *volume = executor->volume.name;

  if (!executor->past.has_restarted[0])
    printf ("%s: runs the installed version, %s\n", volume,
            format_or_dash (now->version));
  else if (executor->world.nodes[0].state.is_in_sync)
    printf ("%s: runs %s, in sync\n", volume, format_or_dash (now->version));
  else
    printf ("%s: served no client; restarted (see duetctl status %s)\n", volume,
            volume);
}

static int
upgrade_node (const char *path, const char *volume, bool always,
              struct restarts *restarts)
{
  int status;
  struct own_node own = { .entry.status = ask_for_status (path, &status) };
  const struct node_status *node = &own.entry.status;

  if (!node->exists)
    return status;
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);
  CLEANUP_FREE char *control = format_text ("%s", path);
  struct apply here = { .host_count = 1,
                        .peer_via = conf != NULL ? find_via (conf) : NULL };

  own.executor = (struct executor){
    .apply = &here,
    .volume = { volume, { here.hosts }, { &own.entry } },
    .claimed_from = conf != NULL ? conf->pair : NULL,
    /* A node also waits for a moment while another host restarts its peer. */
    .skips_claim = conf == NULL || node->state.state == STATE_FAILED ||
      !(always || node->is_replaced),
    .observe = observe,
    .world = { always ? PLAN_RESTART : PLAN_UPGRADE,
               .is_cluster = cluster_exists () },
    .control = control,
  };
  waiting_set_step ("restarting the node of %s", volume);
  status = executor_run (&own.executor);
  AUTO (node_status, now) = ask_status_quietly (path);

  if (status == EXIT_OK)
    show_result (&own.executor, &now);
  restarts->is_done |= status == EXIT_OK && own.executor.past.waits > 0;
  restarts->has_lost_node = own.executor.stops_job && !now.exists;
  node_status_clear (&own.entry.status);
  return status;
}

/* Is this a host of a pair or cluster that has no copy of any volume? */
static bool
is_without_copies (void)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (!is_volume (PAIR_NAME) || !volumes_list (&volumes))
    return false;
  for (size_t i = 0; i < volumes.count; i++)
    if (!conf_is_elsewhere (volumes.list[i].conf))
      return false;
  return true;
}

/* Restarts the nodes whose control sockets match PATTERN, or all nodes if
 * PATTERN is NULL.  Returns the exit status of the first node that has failed.
 */
static int
restart_running (const char *pattern, bool always, struct restarts *restarts)
{
  char error[CONF_ERROR];
  AUTO (running_nodes, nodes) = running_nodes_list (pattern, error);
  bool complete = error[0] == '\0', found = false;
  int first = EXIT_OK;

  for (size_t i = 0; i < nodes.count && !restarts->has_lost_node; i++) {
    const struct running_node *node = &nodes.at[i];
    int status = EXIT_USAGE;

    if (node->is_alias)
      continue;
    if (node->volume != NULL)
      status = upgrade_node (node->socket, node->volume, always, restarts);
    else
      complain ("%s: no unit duet@VOLUME has started this node: restart it "
                "yourself, when its peer serves.",
                node->socket);
    first = first != EXIT_OK ? first : status;
    found = true;
  }
  if (restarts->has_lost_node && nodes.count > 1)
    complain (
      "no further node is restarted, because it might not start either.");
  if (!complete)
    first = fail_with (EXIT_REFUSED, "%s", error);
  if (!found && complete && pattern == NULL && is_without_copies ()) {
    printf ("This host has no node to restart.\n");
    return EXIT_OK;
  }
  if (!found)
    return fail_with (EXIT_UNREACHABLE, "%s: no node runs here.",
                      pattern != NULL ? pattern : RUN_FOLDER);
  return first;
}

/* A reload keeps the clients connected.  Returns the exit status. */
static int
upgrade_proxies (void)
{
  CLEANUP_VOLUMES struct volumes volumes = {};
  bool is_done = volumes_list (&volumes);

  for (size_t i = 0; i < volumes.count; i++) {
    const char *name = volumes.list[i].name;

    if (!unit_state_is_replaced (PROXY_UNIT (name)))
      continue;
    outcome_note (true);
    waiting_set_step ("reloading the proxy of %s", name);
    if (units_reload_proxy_patiently (name))
      printf ("%s: its proxy runs %s\n", name, duet_version);
    else
      is_done = false;
  }
  return is_done ? EXIT_OK : EXIT_REFUSED;
}

/* Restarts the node that VOLUME or -s selects.  If neither is given, restarts
 * all nodes on this machine.  "upgrade" skips those with the installed version.
 */
int
run_restart (const struct command_line *line)
{
  bool always = strcmp (line->command->name, "restart") == 0;
  struct restarts restarts = { .is_done = false };
  int status = EXIT_REFUSED;

  outcome_note (false);
  if (line->volume != NULL) {
    char name[CONF_VOLUME];

    if (!volume_check_copy (line->volume))
      return EXIT_USAGE;

    CLEANUP_FREE char *path = find_node (line->volume, name);
    if (path == NULL)
      return EXIT_UNREACHABLE;
    status = upgrade_node (path, name, always, &restarts);
  }
  else if (line->socket != NULL || volumes_check_access ())
    status = restart_running (line->socket, always, &restarts);
  if (!always && line->volume == NULL && line->socket == NULL) {
    status = status == EXIT_OK ? upgrade_proxies () : status;
    status = status == EXIT_OK ? etcd_upgrade_member () : status;
  }
  /* The other host may have refused a task while this one had 0.8. */
  if (!always && line->socket == NULL && is_volume (PAIR_NAME))
    task_finish_later ();
  if (restarts.is_done && !remote_is_called () &&
      !is_given (line, OPTION_HOSTS))
    printf ("Now run the same command on the %s.\n",
            cluster_exists () ? "next host" : "other node");
  return status;
}
