/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * plan.c: see plan.h.  tests/unit/check-plan.c has its rules.
 */
#include "plan.h"

#include <assert.h>

/* One node can be in sync a moment before the other one. */
enum { WAITS_MAX = 5 };

#define peer_of(node) (PLAN_NODES - 1 - (node))

#define ADD(plan, ...) add (plan, (struct plan_step){ .action = __VA_ARGS__ })

static void
add (struct plan *plan, struct plan_step step)
{
  assert (plan->count < PLAN_STEPS);
  plan->steps[plan->count++] = step;
}

static struct plan
refuse (enum plan_refusal refusal, int node, enum gate_answer gate)
{
  return (struct plan){ refusal, node, gate, .is_last = true };
}

/* -------------------------------------------------------------------- facts */

bool
plan_needs_operator (const struct node_state *node)
{
  return node->state == STATE_DIVERGED || node->state == STATE_FAILED ||
    node->has_diverged;
}

bool
plan_stops_both (const struct plan_world *world)
{
  return world->nodes[0].breaks_link || world->nodes[1].breaks_link;
}

bool
plan_is_reached (const struct plan_world *world)
{
  for (int i = 0; i < PLAN_NODES; i++) {
    const struct plan_node *node = &world->nodes[i];

    if (node->needs_conf || node->is_stopped || node->is_outdated ||
        !node->state.is_in_sync)
      return false;
  }
  return !world->is_confirmed;
}

/* A restart of such a node disturbs no client. */
static bool
is_out_of_service (const struct node_state *node)
{
  return node->state == STATE_FAILED || node->state == STATE_WAITING ||
    node->state == STATE_CANDIDATE;
}

/* Returns the node that serves the volume, or the first one if none does. */
static int
find_server (const struct plan_world *world)
{
  return world->nodes[1].state.is_in_charge;
}

/* A new copy must have the snapshots too. */
static bool
has_two_copies (const struct plan_world *world)
{
  for (int i = 0; i < PLAN_NODES; i++) {
    const struct plan_node *node = &world->nodes[i];

    if (node->is_stopped || !node->state.is_in_sync ||
        (world->is_confirmed && node->state.single_snapshots > 0))
      return false;
  }
  return true;
}

/* Can a resync finish only after the change of the arbiter?  A resync needs
 * etcd, but the previous one may be lost.  A node that has already moved finds
 * its key reserved.  So do both nodes if an earlier move was interrupted.
 */
static bool
resync_needs_change (const struct plan_world *world,
                     const struct plan_past *past)
{
  const struct plan_node *a = &world->nodes[0], *b = &world->nodes[1];

  return a->has_old_etcd != b->has_old_etcd ||
    (past->has_left_etcd && a->has_old_etcd) || a->has_lost_etcd ||
    b->has_lost_etcd;
}

/* Does a cluster fill a new copy, while both nodes match?  That can take hours.
 * A command that waited would hold back all further rebuilds, and the repair of
 * etcd.
 */
static bool
is_only_rebuilding (const struct plan_world *world)
{
  bool has_new_copy = false;

  for (int i = 0; i < PLAN_NODES; i++) {
    const struct plan_node *node = &world->nodes[i];

    if (node->is_stopped || node->is_outdated || !node->state.is_resyncing ||
        node->state.lacks_etcd)
      return false;
    has_new_copy |= node->state.epoch == 0;
  }
  return has_new_copy && world->is_cluster && !world->is_confirmed;
}

/* --------------------------------------------------------------------- gate */

static struct gate_question
describe_restart (const struct plan_world *world, int node)
{
  const struct node_state *state = &world->nodes[node].state;
  struct gate_question question = gate_facts_of_node (GATE_RESTART, state);

  question.is_broken = world->aim == PLAN_RESTART && is_out_of_service (state);
  /* A resync needs a new generation, and no node serves until etcd has it. */
  question.lacks_etcd &= state->resyncs_after_restart;
  if (!world->is_repair) {
    question.is_moving = world->is_moving;
    question.other_is_in_maintenance = world->nodes[peer_of (node)]
                                         .is_in_maintenance;
  }
  return question;
}

/* A maintenance or a move counts before anything is changed.  But a node that
 * is out of sync, or that lacks etcd, protects no volume from the shutdown of
 * its peer, and may need this restart to do so again.
 */
static enum gate_answer
ask_about_jobs (const struct plan_world *world, int node)
{
  const struct plan_node *own = &world->nodes[node];
  struct gate_question question = describe_restart (world, node);

  question.lacks_etcd = false;
  return own->is_outdated && own->state.is_in_sync && !own->state.lacks_etcd
    ? gate_ask (&question)
    : GATE_OPEN;
}

/* -------------------------------------------------------------------- plans */

static struct plan
restart_behind_peer (const struct plan_world *world, int node, bool is_last)
{
  struct gate_question question = describe_restart (world, node);
  enum gate_answer answer = gate_ask (&question);
  bool is_member = world->nodes[node].state.is_in_sync;
  struct plan plan = { .is_last = is_last };

  if (answer != GATE_OPEN)
    return refuse (PLAN_GATE_CLOSED, node, answer);
  if (is_member)
    ADD (&plan, PLAN_SWITCH_AWAY, node, .stops_job = true);
  ADD (&plan, PLAN_RESTART_NODE, node, .stops_job = true);
  if (is_member)
    ADD (&plan, PLAN_AWAIT_SYNC, .stops_job = true);
  return plan;
}

static struct plan
prepare (const struct plan_world *world)
{
  struct plan plan = {};

  for (int node = PLAN_NODES - 1 - world->is_single; node >= 0; node--)
    if (world->nodes[node].needs_conf)
      ADD (&plan, PLAN_STORE_CONF, node, .stops_job = true);
  ADD (&plan, PLAN_LEAVE_ETCD, .stops_job = true);
  /* After an interruption, both nodes may have moved already. */
  if (!world->is_single && !world->nodes[0].has_old_etcd &&
      !world->nodes[1].has_old_etcd)
    ADD (&plan, PLAN_RELEASE_KEY, .stops_job = true);
  return plan;
}

static struct plan
match_only_node (const struct plan_world *world)
{
  struct plan plan = { .is_last = true };

  if (world->nodes[0].is_outdated)
    ADD (&plan, PLAN_RESTART_NODE, 0, .stops_job = true);
  /* The key may be reserved for a superseded copy whose node still runs. */
  ADD (&plan, PLAN_RELEASE_KEY, .stops_job = true);
  ADD (&plan, PLAN_RELOAD_PROXIES, .stops_job = true);
  return plan;
}

static struct plan
start_and_wait (const struct plan_world *world)
{
  struct plan plan = {};

  for (int node = 0; node < PLAN_NODES; node++)
    if (world->nodes[node].is_stopped)
      ADD (&plan, PLAN_START, node);
  ADD (&plan, PLAN_AWAIT_SYNC);
  return plan;
}

static struct plan
restart_together (const struct plan_world *world, const struct plan_past *past)
{
  int server = find_server (world), standby = peer_of (server);
  const struct plan_node *first = &world->nodes[standby];
  bool is_connected = world->nodes[0].state.is_connected;
  struct plan plan = {};

  /* A resync finishes first, because its source has the only current copy. */
  if (is_connected && !has_two_copies (world) && past->waits < WAITS_MAX &&
      !resync_needs_change (world, past)) {
    ADD (&plan, PLAN_AWAIT_SYNC);
    return plan;
  }
  if (first->is_outdated)
    ADD (&plan, PLAN_STOP, standby, .stops_job = true);
  if (world->nodes[server].is_outdated)
    ADD (&plan, PLAN_RESTART_NODE, server, .stops_job = true);
  if (world->nodes[server].is_stopped)
    ADD (&plan, PLAN_START, server, .stops_job = true);
  ADD (&plan, PLAN_RELEASE_KEY, .stops_job = true);
  /* The standby starts also after an error, so that clients can use it. */
  if (first->is_outdated || first->is_stopped)
    ADD (&plan, PLAN_START, standby, .stops_job = true, .is_cleanup = true);
  ADD (&plan, PLAN_RELOAD_PROXIES, .stops_job = true, .is_cleanup = true);
  /* If the fault is older than this change, the other volumes can follow. */
  ADD (&plan, PLAN_AWAIT_SYNC, .stops_job = is_connected || !world->is_cluster);
  plan.is_last = true;
  return plan;
}

static struct plan
restart_in_turn (const struct plan_world *world, const struct plan_past *past)
{
  int server = find_server (world), standby = peer_of (server);
  int node = world->nodes[standby].is_outdated ? standby : server;
  struct plan plan;

  if (!world->nodes[node].is_outdated) {
    plan = start_and_wait (world);
    plan.is_last = true;
  }
  else if (!has_two_copies (world) && past->waits < WAITS_MAX)
    return start_and_wait (world);
  else
    plan = restart_behind_peer (world, node,
                                !world->nodes[peer_of (node)].is_outdated);
  if (!plan.is_last || plan.refusal != PLAN_ACCEPTED)
    return plan;
  /* With primary=holder, a switchover would keep the nodes from choosing. */
  if (node == server && world->nodes[node].is_outdated &&
      !world->follows_holder)
    ADD (&plan, PLAN_SWITCH_BACK, server);
  ADD (&plan, PLAN_RELOAD_PROXIES, .stops_job = true);
  return plan;
}

static struct plan
match (const struct plan_world *world, const struct plan_past *past)
{
  for (int node = 0; node < PLAN_NODES; node++) {
    enum gate_answer answer = ask_about_jobs (world, node);

    if (plan_needs_operator (&world->nodes[node].state))
      return refuse (PLAN_NEEDS_OPERATOR, node, GATE_OPEN);
    if (answer != GATE_OPEN)
      return refuse (PLAN_GATE_CLOSED, node, answer);
  }
  if (!world->nodes[0].has_copy && !world->nodes[1].has_copy)
    return refuse (PLAN_NO_COPY, 0, GATE_OPEN);
  if (!past->is_prepared)
    return prepare (world);
  if (world->is_single)
    return match_only_node (world);
  if (is_only_rebuilding (world)) {
    struct plan plan = { .is_last = true };

    ADD (&plan, PLAN_SKIP_REBUILD);
    ADD (&plan, PLAN_RELOAD_PROXIES, .stops_job = true);
    return plan;
  }
  return plan_stops_both (world) ? restart_together (world, past)
                                 : restart_in_turn (world, past);
}

struct plan
plan_next_steps (const struct plan_world *seen, const struct plan_past *past)
{
  struct plan_world world = *seen;

  /* A node can look outdated for ever, such as with a key from the future. */
  for (int node = 0; node < PLAN_NODES; node++)
    if (past->has_restarted[node])
      world.nodes[node].is_outdated = world.nodes[node].breaks_link = false;
  if (world.aim == PLAN_MATCH)
    return match (&world, past);
  return world.nodes[0].is_outdated ? restart_behind_peer (&world, 0, true)
                                    : (struct plan){ .is_last = true };
}

void
plan_note (struct plan_past *past, const struct plan_step *step)
{
  past->is_prepared |= step->action == PLAN_LEAVE_ETCD;
  past->waits += step->action == PLAN_AWAIT_SYNC;
  if (step->action == PLAN_RESTART_NODE) {
    past->has_restarted[step->node] = true;
    past->waits = 0;
  }
}
