/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * maintenance.c: "duetctl host maintenance".  The checks and the
 * switchovers run on the host that is to go.  --stop and --wait run anywhere.
 */
#include "base/clock.h"
#include "duetctl/cluster/move.h"
#include "duetctl/commands.h"
#include "duetctl/host/gate-facts.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/run/reach.h"
#include "duetctl/status/clients.h"
#include "duetctl/maintenance/service.h"

enum { POLL_MS = 2000 };

/* Lets the host in maintenance check whether it is back, unless it is off. */
static void
request_review (const struct service *service)
{
  const struct volume_conf *pair = service->cluster.pair;
  const struct conf_node *node = volume_find_node (pair, service->state.host);

  complain_silence (true);
  if (node == service->me)
    service_review ();
  else if (node != NULL && reach_has_ssh (node))
    remote_run_quietly (volume_via (pair), node,
                        WORDS ("host", "maintenance", "--scheduled"));
  complain_silence (false);
}

/* --------------------------------------------------------------- the checks */

static bool
has_copy_here (const struct volume *volume)
{
  return volume->conf != NULL &&
    conf_this_node (volume->conf, (char[CONF_HOST]){ "" }) != -1;
}

/* If the node of this host does not answer, only its peer can tell. */
static bool
is_served_elsewhere (const struct service *service, const struct volume *volume)
{
  const struct conf_node *peer = volume_other_node (volume->conf);
  AUTO (node_status, status) = {};

  return peer != NULL && reach_has_ssh (peer) &&
    remote_ask_quietly (volume_via (service->cluster.pair), peer,
                        WORDS ("status", "--json", volume->name),
                        AS (node_status, &status)) &&
    status.state.state == STATE_SOLO;
}

/* Without a link, the node does not know which snapshots its peer has. */
static bool
has_own_snapshots (const char *control, const struct node_state *node)
{
  if (!node->is_connected || node->single_snapshots == 0)
    return false;
  AUTO (snapshot_list, snapshots) = ask_snapshots_quietly (control);

  return !snapshots.exists ||
    move_check_missing (snapshots.items, false) != NULL;
}

static bool
check_volume (const struct service *service, const struct volume *volume)
{
  if (volume->conf == NULL)
    return fail_with (false, "%s.", volume->error);
  if (!has_copy_here (volume))
    return true;
  if (volume->conf->node_count == 1 && volume->conf->key == 0)
    return fail_with (
      true, "warning: %s has no peer, and stops with this host.", volume->name);
  CLEANUP_FREE char *control = volume_control (volume->name, volume->conf);
  AUTO (node_status, status) = volume_ask_status (volume->name, volume->conf);

  if (status.exists)
    present_confirm (control, &status, &(int){ 0 });
  struct node_state node = status.state;
  struct gate_question question = gate_facts_of_node (GATE_MAINTENANCE, &node);

  if (question.other == GATE_UNKNOWN && is_served_elsewhere (service, volume))
    question.other = GATE_CURRENT;
  question.has_own_snapshots = has_own_snapshots (control, &node);
  question.is_broken = pool_health_is_down (
    volume->conf, pools_of_volume (volume->conf), NULL);
  enum gate_answer answer = gate_ask (&question);

  return answer == GATE_OPEN ||
    fail_with (false, "%s: %s.", volume->name,
               ADVICE_FOR (gate_explain (answer), volume->name));
}

static bool
check_host (const struct service *service, const struct volumes *volumes)
{
  const struct cluster *cluster = &service->cluster;
  bool good = true;

  if (conf_is_cluster (cluster->pair)) {
    struct gate_members members = service_find_members (service);
    enum gate_answer answer = GATE_ASK (GATE_MAINTENANCE, .members = &members);

    if (answer != GATE_OPEN)
      good = fail_with (false, "%s.", gate_explain (answer));
    good &= service_check_moves (cluster);
  }
  for (size_t i = 0; i < volumes->count; i++)
    good &= check_volume (service, &volumes->list[i]);
  return good ||
    fail_with (false,
               "%s cannot go now, and nothing was changed.  Try again when "
               "duetctl health shows no problems.",
               service->me->name);
}

/* ------------------------------------------------------------ the beginning */

/* Is the node of this host in charge of VOLUME, and has a peer? */
static bool
has_role (const struct volume *volume)
{
  if (!has_copy_here (volume) || volume->conf->node_count == 1)
    return false;
  AUTO (node_status, node) = volume_ask_status (volume->name, volume->conf);

  return node.state.is_in_charge;
}

static bool
move_primary (const struct volume *volume, bool end_plain)
{
  if (!has_role (volume))
    return true;
  CLEANUP_FREE char *control = volume_control (volume->name, volume->conf);

  complain_about (volume->name);
  int status = ask_check_answer (
    switchover_ask (control, "peer", end_plain, NULL));
  complain_about (NULL);
  if (status == EXIT_OK)
    printf ("%s: %s serves it now\n", volume->name,
            volume_other_node (volume->conf)->name);
  return status == EXIT_OK;
}

/* A peer may have failed since the checks, or a node may have taken its role
 * back.
 */
static bool
has_given_up_role (const struct volume *volume)
{
  return !has_role (volume) ||
    fail_with (false, "%s: this host serves it again.", volume->name);
}

static void
show_clients (const struct volumes *volumes, const char *host)
{
  size_t count = 0;

  for (size_t i = 0; i < volumes->count; i++) {
    const char *name = volumes->list[i].name;

    if (!clients_exist_here (name))
      continue;
    if (count++ == 0)
      printf ("These volumes are still in use on %s.  Migrate or stop their "
              "guests:\n",
              host);
    AUTO (guest_disks, guests) = guests_read ();

    if (guests_user_of (guests, name) != 0)
      printf ("  %s (guest %u)\n", name, guests_user_of (guests, name));
    else
      printf ("  %s\n", name);
  }
  if (count == 0)
    printf ("No guest uses a volume on %s.\n", host);
}

static int
begin_here (struct service *service, const struct command_line *line)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  const char *me = service->me->name;
  bool is_renewed = maintenance_has_host (&service->state, me), good = true;

  /* The other host may be back, and its timer may not have run yet. */
  if (!is_renewed && maintenance_is_active (&service->state))
    request_review (service);
  service_ask_hosts (service);
  if (!volumes_list (&volumes) || !check_host (service, &volumes))
    return EXIT_REFUSED;
  if (!service_begin (service, line->timeout_ms / 1000))
    return EXIT_REFUSED;
  for (size_t i = 0; i < volumes.count; i++)
    good &= move_primary (&volumes.list[i], is_given (line, OPTION_END_PLAIN));
  for (size_t i = 0; good && i < volumes.count; i++)
    good = has_given_up_role (&volumes.list[i]);
  if (!good && !is_renewed)
    service_end (service);
  if (!good)
    return fail_with (EXIT_REFUSED,
                      "%s still serves a volume, and cannot go.  Fix the "
                      "cause, and run the command again.",
                      me);
  show_clients (&volumes, me);
  printf ("%s is in maintenance until it has restarted and is in sync, or "
          "until %s.\n",
          me, maintenance_end (&service->state));
  return EXIT_OK;
}

static int
begin_on (const struct service *service, const struct command_line *line,
          const struct conf_node *node)
{
  const char *words[5] = { "host", "maintenance" };
  const char *via = volume_via (service->cluster.pair);
  const char *timeout = files_text ("--timeout=%" PRIu64,
                                    line->timeout_ms / 1000);
  int count = 2;

  if (is_given (line, OPTION_TIMEOUT))
    words[count++] = timeout;
  if (is_given (line, OPTION_END_PLAIN))
    words[count] = "--end-plain";
  if (remote_reach (via, node) != PEER_READY)
    return fail_with (EXIT_UNREACHABLE,
                      "%s does not answer.  A maintenance begins while its "
                      "host is up.",
                      node->name);
  int status = remote_forward (via, node, words);

  return status == PEER_LOST ? EXIT_UNREACHABLE : status;
}

/* ------------------------------------------------------------------ the end */

/* NAMED is NULL for any host. */
static bool
is_about (const struct service *service, const struct conf_node *named)
{
  const struct conf_node *node = volume_find_node (service->cluster.pair,
                                                   service->state.host);

  return node != NULL && (named == NULL || node == named);
}

static int
stop (struct service *service, const struct conf_node *named)
{
  if (!is_about (service, named)) {
    printf ("There is no such maintenance.\n");
    outcome_note (false);
    return EXIT_OK;
  }
  if (!service_end (service))
    return EXIT_REFUSED;
  printf ("The maintenance of %s has ended.\n", service->state.host);
  return EXIT_OK;
}

/* Returns false if the state cannot be read now. */
static bool
reload (struct service *service)
{
  bool is_cluster = conf_is_cluster (service->cluster.pair);

  complain_silence (true);
  bool good = !is_cluster || cluster_read (&service->cluster);

  complain_silence (false);
  if (!good)
    return false;
  maintenance_clear (&service->state);
  if (is_cluster)
    maintenance_set (&service->state, &service->cluster.record.maintenance);
  else
    service->state = maintenance_load ();
  return true;
}

/* LIMIT_MS is 0 if only the time of the maintenance limits the wait. */
static int
await_end (struct service *service, const struct conf_node *named,
           uint64_t limit_ms)
{
  uint64_t began_ms = clock_ms ();

  outcome_note (is_about (service, named));
  if (is_about (service, named))
    printf ("Waiting until %s has restarted, and is in sync.\n",
            service->state.host);
  for (; is_about (service, named); run_sleep_ms (POLL_MS)) {
    request_review (service);
    if (reload (service) && !is_about (service, named))
      break;
    if (!maintenance_is_active (&service->state) ||
        (limit_ms != 0 && clock_ms () - began_ms >= limit_ms))
      return fail_with (EXIT_TIMEOUT,
                        "the time is over, and %s is not back and in sync.  "
                        "See: duetctl list",
                        service->state.host);
  }
  printf ("%s is in maintenance no longer.\n",
          named != NULL ? named->name : "The host");
  return EXIT_OK;
}

/* -------------------------------------------------------------- the command */

static bool
check_options (const struct command_line *line)
{
  if (is_given (line, OPTION_STOP) && is_given (line, OPTION_WAIT))
    return fail_with (false, "use either --stop or --wait.");
  if (is_given (line, OPTION_TIMEOUT) &&
      (line->timeout_ms < 1000 || line->timeout_ms / 1000 > DOWNTIME_MAX_S))
    return fail_with (false,
                      "--timeout=%s: give a time from a second to a week, such "
                      "as 8h.",
                      line->options[OPTION_TIMEOUT]);
  return true;
}

int
run_host_maintenance (const struct command_line *line)
{
  CLEANUP_SERVICE struct service service = { .me = NULL };
  const char *name = line->words[0];

  setlinebuf (stdout);
  if (is_given (line, OPTION_SCHEDULED)) {
    service_review ();
    return EXIT_OK;
  }
  if (!check_options (line))
    return EXIT_USAGE;
  int status = service_open (&service);

  if (status != EXIT_OK)
    return status;
  const struct conf_node *node = name != NULL
    ? volume_find_node (service.cluster.pair, name)
    : NULL;

  if (name != NULL && node == NULL)
    return fail_with (EXIT_REFUSED, "%s: %s has no such host.", name,
                      service.cluster.pair->path);
  if (is_given (line, OPTION_STOP))
    return stop (&service, node);
  if (is_given (line, OPTION_WAIT))
    return await_end (&service, node, line->timeout_ms);
  return node == NULL || node == service.me ? begin_here (&service, line)
                                            : begin_on (&service, line, node);
}
