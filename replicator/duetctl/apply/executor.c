/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * executor.c: see executor.h.  It decides nothing.
 */
#include "executor.h"

#include "base/clock.h"
#include "duetctl/host/await.h"
#include "duetctl/host/claim.h"
#include "duetctl/host/notice.h"

enum {
  POLL_MS = 100,
  /* A promotion fails if a client has started the resync just before. */
  PROMOTIONS = 3,
  CONNECT_MS = 60000,     /* limit for a wait without a resync */
  SNAPSHOT_MS = 21600000, /* limit for the copy of one snapshot */
  /* A result of a step: the world has to be observed again. */
  STILL_WAITING = -2,
};

#define status_if(is_done) ((is_done) ? EXIT_OK : EXIT_REFUSED)

/* Returns the name of the host of NODE, or NULL for this host. */
static const char *
other_host (const struct executor *executor, int node)
{
  const struct apply_host *host = executor->volume.hosts[node];

  return host != executor->apply->hosts ? host->node->name : NULL;
}

static bool
ask_host (const struct executor *executor, int node, enum request_id step,
          const char *text)
{
  return step_run (executor->apply, executor->volume.hosts[node],
                   (struct step_request){ .step = step,
                                          .volume = executor->volume.name,
                                          .text = text });
}

static void
report_state (const char *name, const char *what,
              const struct node_status *status)
{
  complain ("%s: %s: %s: %s.", name, what, format_or_dash (status->state_name),
            status->exists ? REASON_OF (status) : "the node does not answer");
}

/* ------------------------------------------------------------------ waiting */

/* A volume without a client does not resync a blank node, because the lost copy
 * may have been newer.  If the user has confirmed the remaining copy, this
 * function starts the resync.  A node refuses to promote a blank or incomplete
 * copy.  Returns false after printing an error.
 */
static bool
confirm_copy (const struct executor *executor, const struct node_status *status)
{
  bool is_blank = status->reason == REASON_BLANK_HERE_NOT_CHOSEN;

  return !executor->world.is_confirmed ||
    (!is_blank && status->reason != REASON_BLANK_THERE_NOT_CHOSEN) ||
    ask_host (executor, is_blank, REQ_PROMOTE, NULL);
}

static int
report_wait (const struct executor *executor, const struct node_status *status)
{
  const char *name = executor->volume.name;
  const bool *has_restarted = executor->past.has_restarted;

  if (status->state.is_in_sync)
    return fail_with (
      EXIT_TIMEOUT,
      "%s: some snapshots have one copy: duetctl snapshot list %s.", name,
      name);
  report_state (name,
                has_restarted[0] || has_restarted[1]
                  ? "not in sync after the restart"
                  : "not in sync",
                status);
  if (executor->apply->change != NULL)
    lock_check (&executor->apply->change->pair_lock);
  return EXIT_TIMEOUT;
}

/* A resync can need a step that the last plan did not have.  For example, a
 * crash may have restarted one node with the next etcd.  So if another plan
 * follows, a long wait ends with STILL_WAITING.
 */
static int
await_sync (const struct executor *executor, bool is_last_plan)
{
  const uint64_t observe_ms = clock_ms () + CONNECT_MS;
  uint64_t until_ms = observe_ms, snapshots = 0;
  struct progress progress = {};

  for (unsigned refusals = 0;; run_sleep_ms (POLL_MS)) {
    AUTO (node_status, status) = ask_status_quietly (executor->control);
    const struct node_state *node = &status.state;
    uint64_t before = snapshots;

    snapshots = node->is_in_sync && executor->world.is_confirmed
      ? node->single_snapshots
      : 0;
    if (snapshots != before)
      until_ms = clock_ms () + (node->is_in_sync ? SNAPSHOT_MS : CONNECT_MS);
    if (await_resync_runs (node))
      until_ms = clock_ms () + CONNECT_MS;
    terminal_clear_line ();
    if (node->is_in_sync && snapshots == 0)
      return EXIT_OK;
    if (plan_needs_operator (node) || clock_ms () > until_ms ||
        refusals == PROMOTIONS)
      return report_wait (executor, &status);
    if (!is_last_plan && await_resync_runs (node) && clock_ms () > observe_ms)
      return STILL_WAITING;
    refusals += !confirm_copy (executor, &status);
    progress_show_waiting (&progress, &status);
  }
}

/* -------------------------------------------------------------------- steps */

/* A missing file is copied from the other host. */
static bool
store_conf (const struct executor *executor, int node)
{
  const struct surveyed_volume *const *entries = executor->volume.entries;

  return ask_host (executor, node, REQ_STORE_CONF,
                   entries[entries[node]->exists ? node : 1 - node]->text);
}

/* This host may have got its VOLUME.conf only in an earlier step. */
static bool
find_control (struct executor *executor)
{
  const struct apply_volume *volume = &executor->volume;

  if (executor->control != NULL)
    return true;
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume->name);

  executor->control = other_host (executor, 0) == NULL
    ? volume_control (volume->name, conf)
    : find_node_on (volume->name, conf, volume->hosts[0]->node);
  return executor->control != NULL;
}

static int
switch_away (const struct executor *executor, int node)
{
  int status = switchover_insist (executor->control, node != 0);
  const char *host = other_host (executor, node);

  if (status == EXIT_OK)
    printf ("%s: the peer serves; restarting %s%s\n", executor->volume.name,
            host != NULL ? "the node on " : "this node",
            host != NULL ? host : "");
  fflush (stdout);
  return status;
}

static bool
reload_proxies (const struct executor *executor)
{
  const struct step_request request = { .step = REQ_RELOAD,
                                        .volume = executor->volume.name };

  apply_foreach (host, executor->apply)
    if (survey_needs_reload (executor->apply, &executor->volume, host) &&
        !step_run (executor->apply, host, request))
      return false;
  return true;
}

static int
take_step (struct executor *executor, const struct plan_step *step,
           bool is_last_plan)
{
  const int node = step->node;

  if (step->action != PLAN_STORE_CONF && !find_control (executor))
    return EXIT_REFUSED;
  switch (step->action) {
  case PLAN_STORE_CONF: return status_if (store_conf (executor, node));
  case PLAN_LEAVE_ETCD:
    return status_if (new_etcd_leave_previous (
      executor->apply, &executor->volume, &executor->past.has_left_etcd));
  case PLAN_RELEASE_KEY:
    return status_if (new_etcd_release (executor->apply, &executor->volume));
  case PLAN_START:
    return status_if (ask_host (executor, node, REQ_START, NULL));
  case PLAN_STOP: return status_if (ask_host (executor, node, REQ_STOP, NULL));
  case PLAN_RESTART_NODE:
    return status_if (ask_host (executor, node, REQ_RESTART, NULL));
  case PLAN_SWITCH_AWAY: return switch_away (executor, node);
  case PLAN_SWITCH_BACK:
    /* The volume works on either host, so a refusal is only reported. */
    switchover_insist (executor->control, node == 0);
    return EXIT_OK;
  case PLAN_AWAIT_SYNC: return await_sync (executor, is_last_plan);
  case PLAN_SKIP_REBUILD:
    printf ("%s: its rebuild continues\n", executor->volume.name);
    return EXIT_OK;
  case PLAN_RELOAD_PROXIES: return status_if (reload_proxies (executor));
  }
  abort ();
}

/* -------------------------------------------------------------------- plans */

static int
report_gate (const struct executor *executor, const struct plan *plan)
{
  const char *name = executor->volume.name;
  const char *host = other_host (executor, plan->refused_node);
  const char *where = host != NULL ? files_text (" on %s", host) : "";
  const struct node_status
    *status = &executor->volume.entries[plan->refused_node]->status;

  if (!status->state.is_in_sync)
    return fail_with (
      EXIT_REFUSED,
      "%s: not restarted%s, because the copies are not in sync: %s: %s.\n"
      "When they are (duetctl wait insync %s), run this command again.",
      name, where, format_or_dash (status->state_name), REASON_OF (status),
      name);
  if (plan->gate == GATE_NO_ETCD)
    return fail_with (EXIT_REFUSED,
                      "%s: not restarted%s, because the volume would stop "
                      "until etcd works again.\n%s, and run this command "
                      "again.",
                      name, where,
                      executor->world.is_cluster
                        ? "Start the hosts that are down, or run duetctl host "
                          "repair"
                        : "Repair or replace the witness (duetctl witness)");
  return fail_with (EXIT_REFUSED, "%s: not restarted%s, because %s.", name,
                    where, ADVICE_FOR (gate_explain (plan->gate), name));
}

static int
report_refusal (const struct executor *executor, const struct plan *plan)
{
  const struct apply_volume *volume = &executor->volume;

  if (plan->refusal == PLAN_GATE_CLOSED)
    return report_gate (executor, plan);
  if (plan->refusal == PLAN_NO_COPY)
    return fail_with (EXIT_REFUSED,
                      "%s: not started, because neither host has its "
                      "metadata.  Check that its disks are mounted.",
                      volume->name);
  report_state (volume->name, "not changed",
                &volume->entries[plan->refused_node]->status);
  return EXIT_REFUSED;
}

/* Returns the status of the first step that has failed. */
static int
take_steps (struct executor *executor, const struct plan *plan)
{
  int first = EXIT_OK;

  for (size_t i = 0; i < plan->count; i++) {
    const struct plan_step *step = &plan->steps[i];

    if (first != EXIT_OK && !step->is_cleanup)
      continue;
    int status = take_step (executor, step, plan->is_last);

    if (status == STILL_WAITING)
      break;
    if (status == EXIT_OK)
      plan_note (&executor->past, step);
    else {
      executor->stops_job |= step->stops_job || executor->apply->peer_is_lost;
      first = first != EXIT_OK ? first : status;
    }
  }
  return first;
}

/* While its peer serves, a restarted node is no fault for any host. */
static int
carry_out (struct executor *executor, const struct plan *plan)
{
  if (plan->refusal != PLAN_ACCEPTED)
    return report_refusal (executor, plan);
  if (plan->count == 0 || plan->steps[0].action != PLAN_SWITCH_AWAY)
    return take_steps (executor, plan);
  const struct notice notice = { JOB_RESTART, executor->volume.name,
                                 executor->apply->peer_via,
                                 other_host (executor, plan->steps[0].node) };

  notice_begin (&notice);
  int status = take_steps (executor, plan);

  notice_end (&notice, status == EXIT_OK);
  return status;
}

int
executor_run (struct executor *executor)
{
  const struct claim claim = { executor->volume.name, executor->claimed_from,
                               executor->apply->peer_via };
  CLEANUP_CLOSE int lock = executor->skips_claim ? -1 : claim_take (&claim);

  if (lock == -1 && !executor->skips_claim)
    return EXIT_REFUSED;
  int status = executor->observe (executor);

  while (status == EXIT_OK) {
    struct plan plan = plan_next_steps (&executor->world, &executor->past);

    status = carry_out (executor, &plan);
    if (status != EXIT_OK || plan.is_last)
      break;
    if (plan.steps[plan.count - 1].action == PLAN_AWAIT_SYNC)
      status = executor->observe (executor);
  }
  return status;
}
