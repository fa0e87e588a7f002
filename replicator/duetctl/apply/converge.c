/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * converge.c: makes one volume match pair.conf on both hosts.
 *
 * If a node with the new settings can connect to a node with the old ones, the
 * nodes restart one after the other, and clients see a switchover.  Otherwise
 * the node that does not serve stops first, and starts last.  The proxies hold
 * the requests of clients while the other node restarts.
 */
#include "apply.h"
#include "base/clock.h"
#include "duetctl/host/host.h"
#include "duetctl/host/await.h"
#include "duetctl/host/claim.h"

enum {
  POLL_MS = 100,
  /* A promotion fails if a client has started the resync just before. */
  PROMOTIONS = 3,
  CONNECT_MS = 60000,     /* limit for a wait without a resync */
  SNAPSHOT_MS = 21600000, /* limit for the copy of one snapshot */
};

/* A node is its index in struct apply_volume. */
enum { OWN_NODE, PEER_NODE };
#define peer_of(node) (PEER_NODE - (node))

struct work {
  struct apply *apply;
  const char *name;
  struct apply_volume volume;
  char *control;       /* of OWN_NODE */
  bool follows_holder; /* primary=holder */
  bool has_left_etcd;  /* the previous etcd approves no more generations */
};

static bool
run_step (const struct work *work, int node, enum request_id step)
{
  return step_run (work->apply, work->volume.hosts[node],
                   (struct step_request){ .step = step, .volume = work->name });
}

static const struct node_status *
status_of (const struct work *work, int node)
{
  return &work->volume.entries[node]->status;
}

/* Returns a copy of APPLY for the survey of one volume.  The surveys of all
 * volumes stay as they are.
 */
static struct apply
copy_without_surveys (const struct apply *apply)
{
  struct apply copy = *apply;

  for (size_t i = 0; i < copy.host_count; i++)
    copy.hosts[i].survey = (struct surveyed_host){};
  return copy;
}

static void
free_surveys (struct apply *copy)
{
  for (size_t i = 0; i < copy->host_count; i++)
    surveyed_host_clear (&copy->hosts[i].survey);
}

/* ---------------------------------------------------------------- waiting */

/* Does only an operator get NODE back in sync? */
static bool
needs_operator (const struct node_state *node)
{
  return node->state == STATE_DIVERGED || node->state == STATE_FAILED ||
    node->has_diverged;
}

/* A volume without a client does not resync a blank node, because the lost copy
 * may have been newer.  If the user has confirmed the remaining copy, this
 * function starts the resync.  A node refuses to promote a blank or incomplete
 * copy.  Returns false after printing an error.
 */
static bool
confirm_copy (const struct work *work, const struct node_status *status)
{
  if (!flags_is_set (work->apply->confirmed, work->name))
    return true;
  if (status->reason == REASON_BLANK_THERE_NOT_CHOSEN)
    return run_step (work, OWN_NODE, REQ_PROMOTE);
  if (status->reason == REASON_BLANK_HERE_NOT_CHOSEN)
    return run_step (work, PEER_NODE, REQ_PROMOTE);
  return true;
}

static uint64_t
missing_snapshots (const struct work *work, const struct node_status *status)
{
  return flags_is_set (work->apply->confirmed, work->name)
    ? status->state.single_snapshots
    : 0;
}

static void
report_state (const struct work *work, const char *what,
              const struct node_status *status)
{
  complain ("%s: %s: %s: %s.", work->name, what,
            format_or_dash (status->state_name),
            status->exists ? REASON_OF (status) : "the node does not answer");
}

static bool
uses_two_etcds (const struct apply_volume *volume)
{
  return new_etcd_is_pending (volume->entries[OWN_NODE]) !=
    new_etcd_is_pending (volume->entries[PEER_NODE]);
}

/* While a pair changes its witness, a crash or a rename may restart a node.
 * Its key is reserved in the new etcd, so a resync never ends.
 */
static bool
has_moved_meanwhile (const struct work *work)
{
  if (work->has_left_etcd || !new_etcd_any_is_pending (&work->volume))
    return false;
  struct apply copy = copy_without_surveys (work->apply);
  bool has_moved = false;

  if (step_survey (&copy, work->name)) {
    struct apply_volume now = survey_find_nodes (&copy, work->name);

    has_moved = uses_two_etcds (&now);
  }
  free_surveys (&copy);
  return has_moved;
}

/* Waits until the copies are in sync.  A new copy must have the snapshots too.
 * Returns false after printing an error.
 */
static bool
wait_in_sync (const struct work *work)
{
  uint64_t until_ms = clock_ms () + CONNECT_MS, snapshots = 0;
  uint64_t survey_ms = until_ms;
  const struct change *change = work->apply->change;
  struct progress progress = { .since_ms = 0 };
  unsigned refusals = 0;
  AUTO (node_status, status) = {};
  bool in_sync;

  for (;;) {
    uint64_t before = snapshots;

    node_status_clear (&status);
    status = ask_status_quietly (work->control);
    in_sync = status.state.is_in_sync;
    snapshots = in_sync ? missing_snapshots (work, &status) : 0;
    if (snapshots != before)
      until_ms = clock_ms () + (in_sync ? SNAPSHOT_MS : CONNECT_MS);
    if (await_resync_runs (&status.state))
      until_ms = clock_ms () + CONNECT_MS;
    if ((in_sync && snapshots == 0) || needs_operator (&status.state) ||
        clock_ms () > until_ms || refusals == PROMOTIONS)
      break;
    if (clock_ms () > survey_ms) {
      if (has_moved_meanwhile (work))
        break;
      survey_ms = clock_ms () + CONNECT_MS;
    }
    refusals += !confirm_copy (work, &status);
    progress_show_waiting (&progress, &status);
    run_sleep_ms (POLL_MS);
  }
  terminal_clear_line ();
  if (!in_sync) {
    report_state (work, "not in sync", &status);
    lock_check (&change->pair_lock);
  }
  else if (snapshots > 0)
    complain ("%s: some snapshots have one copy: duetctl snapshot list %s.",
              work->name, work->name);
  return in_sync && snapshots == 0;
}

/* --------------------------------------------------------------- restarts */

bool
converge_needs_both (const char *setting)
{
  static const char *const keys[] = {
    "listen=", "peer=",       "nbd-listen=", "nbd-port=", "tls-",
    "--tls",   "insecure=",   "arbiter=",    "etcd",      "lease=",
    "grace=",  "durability=", "clients=",
  };

  for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
    if (strncmp (setting, keys[i], strlen (keys[i])) == 0)
      return true;
  return false;
}

bool
converge_stops_both (const struct apply *apply,
                     const struct apply_volume *volume)
{
  for (int node = 0; node < CONF_NODES; node++) {
    if (volume->entries[node]->has_old_keys && apply->key_name == NULL)
      return true;
    vector_foreach (setting, volume->entries[node]->node)
      if (converge_needs_both (setting->key))
        return true;
  }
  return false;
}

static bool
start_missing (const struct work *work, int node)
{
  return work->volume.entries[node]->runs || run_step (work, node, REQ_START);
}

/* Must the proxy of VOLUME on HOST read its settings or its key again? */
static bool
needs_reload (const struct apply *apply, const struct apply_volume *volume,
              const struct apply_host *host)
{
  struct flags proxies = host->survey.proxies;

  for (int node = 0; node < CONF_NODES; node++) {
    const struct surveyed_volume *entry = volume->entries[node];

    if (volume->hosts[node] == host &&
        (entry->proxy.count > 0 ||
         (entry->has_old_keys && apply->key_name == NULL)))
      return true;
  }
  return flags_is_set (proxies, volume->name) ||
    (vector_find (proxies, key, volume->name) != NULL &&
     apply->key_name == NULL && volume->entries[OWN_NODE]->has_old_keys);
}

static bool
reload_proxies (const struct work *work)
{
  apply_foreach (host, work->apply)
    if (needs_reload (work->apply, &work->volume, host) &&
        !step_run (
          work->apply, host,
          (struct step_request){ .step = REQ_RELOAD, .volume = work->name }))
      return false;
  return true;
}

/* Returns the node that serves the volume, or the own one if none does. */
static int
serving_node (const struct work *work)
{
  return status_of (work, PEER_NODE)->state.is_in_charge ? PEER_NODE : OWN_NODE;
}

static bool
restart_together (const struct work *work)
{
  int server = serving_node (work), standby = peer_of (server);
  bool stops = survey_needs_restart (work->volume.entries[standby]);
  bool done;

  if (stops && !run_step (work, standby, REQ_STOP))
    return false;
  done = (!survey_needs_restart (work->volume.entries[server]) ||
          run_step (work, server, REQ_RESTART)) &&
    start_missing (work, server) &&
    new_etcd_release (work->apply, &work->volume);
  /* The standby starts also after an error, so that clients can use it. */
  return (stops ? run_step (work, standby, REQ_START)
                : start_missing (work, standby)) &&
    reload_proxies (work) && done;
}

/* Returns false after printing an error. */
static bool
switch_to (const struct work *work, int node)
{
  return switchover_insist (work->control, node == OWN_NODE) == EXIT_OK;
}

/* Restarts NODE if it needs that, while the other node serves. */
static bool
restart_one (const struct work *work, int node)
{
  return !survey_needs_restart (work->volume.entries[node]) ||
    (switch_to (work, peer_of (node)) && run_step (work, node, REQ_RESTART) &&
     wait_in_sync (work));
}

static bool
restart_in_turn (const struct work *work)
{
  int server = serving_node (work);

  if (!restart_one (work, peer_of (server)) || !restart_one (work, server))
    return false;
  /* The volume works on either host, so a refusal here is only reported.  With
   * primary=holder, a switchover would keep the nodes from choosing.
   */
  if (survey_needs_restart (work->volume.entries[server]) &&
      !work->follows_holder)
    switch_to (work, server);
  return reload_proxies (work);
}

/* ------------------------------------------------------------- the volume */

/* Converts or edits a VOLUME.conf, and copies a missing one. */
static bool
store_conf (const struct work *work, int node)
{
  const struct surveyed_volume *volume = work->volume.entries[node];

  if (volume->exists && !volume->converts && !volume->edits)
    return true;
  if (!volume->exists)
    volume = work->volume.entries[peer_of (node)];
  return step_run (work->apply, work->volume.hosts[node],
                   (struct step_request){ .step = REQ_STORE_CONF,
                                          .volume = work->name,
                                          .text = volume->text });
}

/* Checks that the volume can be changed now.  Returns false after printing an
 * error.
 */
static bool
check_volume (const struct work *work)
{
  for (int node = 0; node < CONF_NODES; node++) {
    const struct surveyed_volume *volume = work->volume.entries[node];

    if (volume->exists ? !volume->is_examined
                       : conf_is_cluster (work->apply->pair))
      return fail_with (false, "%s: its configuration has changed meanwhile.",
                        work->name);
    if (needs_operator (&status_of (work, node)->state)) {
      report_state (work, "not changed", status_of (work, node));
      return false;
    }
  }
  if (work->volume.entries[OWN_NODE]->has_copy ||
      work->volume.entries[PEER_NODE]->has_copy)
    return true;
  /* Two blank nodes would create an empty volume under this name. */
  complain ("%s: not started, because neither host has its metadata.  Check "
            "that its disks are mounted.",
            work->name);
  return false;
}

/* Can a resync finish only after the change of the arbiter?  A resync needs
 * etcd, but the previous one may be lost.  A node that has already moved finds
 * its key reserved.  So do both nodes if an earlier move was interrupted.
 */
static bool
resync_needs_change (const struct work *work)
{
  if (uses_two_etcds (&work->volume) ||
      (work->has_left_etcd && new_etcd_any_is_pending (&work->volume)))
    return true;
  for (int node = 0; node < CONF_NODES; node++) {
    const struct node_arbiter *arbiter = &status_of (work, node)->arbiter;

    if (survey_changes_arbiter (work->volume.entries[node]) &&
        arbiter->is_etcd && !arbiter->is_reached)
      return true;
  }
  return false;
}

/* Does a cluster fill a new copy, while both nodes match pair.conf?  That can
 * take hours.  A command that waited would hold back all further rebuilds, and
 * the repair of etcd.
 */
static bool
is_only_rebuilding (const struct work *work)
{
  bool has_new_copy = false;

  if (!conf_is_cluster (work->apply->pair) ||
      flags_is_set (work->apply->confirmed, work->name))
    return false;
  for (int node = 0; node < CONF_NODES; node++) {
    const struct surveyed_volume *volume = work->volume.entries[node];
    const struct node_status *status = status_of (work, node);

    if (!volume->runs || survey_needs_restart (volume) ||
        !await_resync_runs (&status->state))
      return false;
    if (status->state.epoch == 0)
      has_new_copy = true;
  }
  return has_new_copy;
}

static bool
converge_only_node (const struct work *work)
{
  if (survey_needs_restart (work->volume.entries[OWN_NODE]) &&
      !run_step (work, OWN_NODE, REQ_RESTART))
    return false;
  /* The key may be reserved for a superseded copy whose node still runs. */
  if (!new_etcd_release (work->apply, &work->volume))
    return false;
  return reload_proxies (work);
}

static enum converge_result
converge (struct work *work)
{
  CLEANUP_CONF struct volume_conf *conf = NULL;
  const char *primary;
  bool done;

  if (!check_volume (work) ||
      !plan_check_maintenance (work->apply, &work->volume))
    return CONVERGE_DEGRADED;
  if (!store_conf (work, PEER_NODE) || !store_conf (work, OWN_NODE))
    return CONVERGE_FAILED;
  conf = volume_read_conf (work->name);
  work->control = work->volume.hosts[OWN_NODE] == work->apply->hosts
    ? volume_control (work->name, conf)
    : find_node_on (work->name, conf, work->volume.hosts[OWN_NODE]->node);
  primary = conf_value (conf, "primary");
  work->follows_holder = primary != NULL && strcmp (primary, "holder") == 0;
  if (work->control == NULL ||
      !new_etcd_leave_previous (work->apply, &work->volume,
                                &work->has_left_etcd))
    return CONVERGE_FAILED;
  if (work->volume.hosts[OWN_NODE] == work->volume.hosts[PEER_NODE])
    return converge_only_node (work) ? CONVERGE_DONE : CONVERGE_FAILED;
  /* After an interruption, both nodes may have moved already. */
  if (!new_etcd_any_is_pending (&work->volume) &&
      !new_etcd_release (work->apply, &work->volume))
    return CONVERGE_FAILED;
  if (is_only_rebuilding (work)) {
    printf ("%s: its rebuild continues\n", work->name);
    done = reload_proxies (work);
  }
  else if (converge_stops_both (work->apply, &work->volume)) {
    bool was_connected = status_of (work, OWN_NODE)->state.is_connected;

    /* Let a resync finish first: its source has the only current copy. */
    if (was_connected && !resync_needs_change (work) && !wait_in_sync (work))
      return CONVERGE_DEGRADED;
    if (!restart_together (work))
      return CONVERGE_FAILED;
    done = wait_in_sync (work);
    /* The fault is older than this change, so the other volumes can follow. */
    if (!done && !was_connected && conf_is_cluster (work->apply->pair))
      return CONVERGE_DEGRADED;
  }
  else if (!start_missing (work, OWN_NODE) ||
           !start_missing (work, PEER_NODE) || !wait_in_sync (work))
    return work->apply->peer_is_lost ? CONVERGE_FAILED : CONVERGE_DEGRADED;
  else
    done = restart_in_turn (work);
  return done ? CONVERGE_DONE : CONVERGE_FAILED;
}

static bool
node_matches (const struct surveyed_volume *volume)
{
  return volume->is_examined && volume->runs && !volume->converts &&
    !volume->edits && !survey_needs_restart (volume) &&
    volume->status.state.is_in_sync;
}

/* The survey does not show the next stage of new keys, or what is left of a
 * previous etcd.
 */
bool
converge_is_needed (const struct apply *apply, const char *name)
{
  struct apply_volume volume = survey_find_nodes (apply, name);

  if (apply->key_name != NULL || apply->has_fresh_keys ||
      apply->changes_witness || flags_is_set (apply->confirmed, name))
    return true;
  apply_foreach (host, apply)
    if (needs_reload (apply, &volume, host))
      return true;
  return !node_matches (volume.entries[OWN_NODE]) ||
    !node_matches (volume.entries[PEER_NODE]);
}

enum converge_result
converge_volume (struct apply *apply, const char *name)
{
  struct apply own = copy_without_surveys (apply);
  struct work work = { .apply = &own, .name = name };
  enum converge_result result = CONVERGE_FAILED;
  CLEANUP_CLOSE int lock = claim_take (
    &(struct claim){ name, apply->pair, apply->peer_via });

  if (lock == -1)
    return CONVERGE_DEGRADED;
  if (step_survey (&own, name)) {
    work.volume = survey_find_nodes (&own, name);
    /* The volume may have been deleted since the plan was shown. */
    result = !work.volume.entries[OWN_NODE]->exists &&
        !work.volume.entries[PEER_NODE]->exists
      ? CONVERGE_DONE
      : converge (&work);
  }
  free_surveys (&own);
  apply->peer_is_lost = own.peer_is_lost;
  apply->has_stopped_etcd = own.has_stopped_etcd;
  free (work.control);
  return result;
}
