/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * upgrade.c: restarts the nodes of this machine with the installed version and
 * the present configuration.  A node is only restarted while its peer serves
 * and both copies are in sync, so that clients see no more than a switchover.
 * A claim keeps the same command on another host from taking that peer away.
 * "duetctl upgrade" continues with the proxies, and with a member of etcd.
 * "duetctl restart" also restarts a node that needs it and serves no client.
 */
#include "duetctl/cluster/cluster.h"
#include "duetctl/cluster/etcd-upgrade.h"
#include "duetctl/commands.h"
#include "duetctl/host/await.h"
#include "duetctl/host/claim.h"
#include "duetctl/host/files.h"
#include "duetctl/host/gate-facts.h"
#include "duetctl/host/notice.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/running-nodes.h"
#include "duetctl/host/task.h"
#include "duetctl/host/unit-state.h"
#include "duetctl/output/waiting.h"
#include "version.h"

/* How long to wait for a node to answer and to connect to its peer. */
enum { START_MS = 60000 };

struct restarts {
  bool is_done;       /* a node was restarted, and is in sync again */
  bool has_lost_node; /* a node was stopped, and has not started again */
};

/* Returns false after printing an error, which includes NOTE. */
static bool
restart_unit (const char *volume, const char *note)
{
  if (run_program (WORDS ("systemctl", "restart", NODE_UNIT (volume))) == 0)
    return true;
  complain ("%s: systemctl restart duet@%s has failed%s.\n"
            "journalctl -u duet@%s shows why.",
            volume, volume, note, volume);
  return false;
}

/* Waits until both copies are in sync.  Returns the exit status. */
static int
wait_insync (const char *path, const char *volume)
{
  AUTO (node_status, node) = AWAIT (.control = path, .is_over = await_in_sync,
                                    .limit_ms = START_MS,
                                    .has_progress = await_resync_runs);

  if (!node.state.is_in_sync)
    return fail_with (EXIT_TIMEOUT, "%s: restarted, but not in sync: %s: %s.",
                      volume, format_or_dash (node.state_name),
                      REASON_OF (&node));
  printf ("%s: runs %s, in sync\n", volume, format_or_dash (node.version));
  return EXIT_OK;
}

/* Is the node out of service, so that a restart disturbs no client? */
static bool
is_out_of_service (const struct node_state *node)
{
  return node->state == STATE_FAILED || node->state == STATE_WAITING ||
    node->state == STATE_CANDIDATE;
}

/* Only "duetctl restart" touches a node that is out of service. */
static bool
may_restart (const char *volume, const struct volume_conf *conf,
             const struct node_status *status, bool always)
{
  struct node_state node = status->state;
  struct gate_question question = gate_facts_of_node (GATE_RESTART, &node);
  AUTO (cluster_record, record) = report_newest_record ();

  gate_facts_add_jobs (&question, conf, &record);
  question.is_broken = always && is_out_of_service (&node);
  /* A resync needs a new generation, and no node serves until etcd has it. */
  question.lacks_etcd &= node.resyncs_after_restart;
  enum gate_answer answer = gate_ask (&question);

  if (answer == GATE_OPEN)
    return true;
  if (!node.is_in_sync)
    return fail_with (
      false,
      "%s: not restarted, because the pair is not in sync: %s: %s.\n"
      "When it is (duetctl wait insync %s), run this command again.",
      volume, format_or_dash (status->state_name), REASON_OF (status), volume);
  if (answer == GATE_NO_ETCD)
    return fail_with (false,
                      "%s: not restarted, because the volume would stop until "
                      "etcd works again.\n%s, and run this command again.",
                      volume,
                      cluster_exists ()
                        ? "Start the hosts that are down, or run duetctl host "
                          "repair"
                        : "Repair or replace the witness (duetctl witness)");
  return fail_with (false, "%s: not restarted, because %s.", volume,
                    ADVICE_FOR (gate_explain (answer), volume));
}

static int
restart_member (const char *path, const char *volume)
{
  int status = switchover_insist (path, false);

  if (status != EXIT_OK)
    return status;
  printf ("%s: the peer serves; restarting this node\n", volume);
  fflush (stdout);
  return restart_unit (volume, "; the peer serves") ? wait_insync (path, volume)
                                                    : EXIT_REFUSED;
}

/* The hosts of a pair that was set up by hand may have no login. */
static const char *
notice_via (const struct volume_conf *conf)
{
  return cluster_exists () ? volume_via (conf)
                           : conf_value (conf->pair, "peer-via");
}

/* A node also waits for a moment while another host restarts its peer.  So only
 * a failed one needs no claim.  Renews NODE.  Returns the exit status.
 */
static int
claim_node (const char *path, const char *volume, struct node_status *node,
            int *lock)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);
  int status = EXIT_OK;

  if (conf == NULL || node->state.state == STATE_FAILED)
    return status;
  *lock = claim_take (&(struct claim){ volume, conf->pair, notice_via (conf) });
  if (*lock == -1)
    return EXIT_REFUSED;
  node_status_clear (node);
  *node = present_status (path, &status);
  return status;
}

static int
upgrade_node (const char *path, const char *volume, bool always,
              struct restarts *restarts)
{
  int status;
  AUTO (node_status, node) = ask_for_status (path, &status);
  CLEANUP_CLOSE int lock = -1;

  waiting_set_step ("restarting the node of %s", volume);
  if (node.exists && (always || node.is_replaced))
    status = claim_node (path, volume, &node, &lock);
  if (!node.exists || status != EXIT_OK)
    return status;
  CLEANUP_CONF struct volume_conf *conf = conf_files_read (volume);

  if (conf == NULL)
    return fail_with (EXIT_REFUSED,
                      "%s: not restarted, because its node would not start.",
                      volume);
  if (!pool_check_mounted (conf, pools_of_volume (conf)))
    return fail_with (EXIT_REFUSED,
                      "%s: not restarted, because its node runs without its "
                      "pool.  Before you mount the pool, see "
                      "\"Volumes on the system disk\" in docs/pools.md.",
                      volume);
  outcome_note (always || node.is_replaced);
  if (!always && !node.is_replaced)
    printf ("%s: runs the installed version, %s\n", volume,
            format_or_dash (node.version));
  else if (!units_may_stop_node (volume) ||
           !may_restart (volume, conf, &node, always))
    status = EXIT_REFUSED;
  else if (node.state.is_in_sync) {
    struct notice notice = { JOB_RESTART, volume, notice_via (conf) };

    notice_begin (&notice);
    status = restart_member (path, volume);
    notice_end (&notice, status == EXIT_OK);
    restarts->is_done = status == EXIT_OK;
  }
  else if (restart_unit (volume, ""))
    printf ("%s: served no client; restarted (see duetctl status %s)\n", volume,
            volume);
  else
    status = EXIT_REFUSED;
  AUTO (node_status, after) = status != EXIT_OK ? ask_status_quietly (path)
                                                : node_status_none ();
  restarts->has_lost_node = status != EXIT_OK && !after.exists;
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
