/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-replace.c: a cluster moves or rebuilds a copy, beside all other faults.
 *
 * The steps are those of duetctl/cluster/replace.c, with the real
 * place_may_commit.  Its inputs are read at different times.  The superseded
 * node keeps running for a while, and reaches etcd and the clients.  It is not
 * simulated once its successor has started.
 */
#include "duetctl/decide/place.h"
#include "sim.h"

enum { CHANGES = 3, STEP_MS = 4000 };

static void
enter (struct sim *sim, enum replace_step step, uint64_t longest_ms)
{
  static const char *const names[] = {
    "none", "pause", "first check", "second check", "committed",
  };

  sim->repairs += sim->replace.step == REPLACE_NONE;
  sim->repairs -= step == REPLACE_NONE;
  sim->replace.step = step;
  sim->replace.of_node = 0;
  sim->replace.until_us = sim->now_us + sim_below (sim, longest_ms * SIM_MS);
  sim_trace (sim, "change of %c's host: %s", 'A' + sim->replace.node,
             names[step]);
}

static void
restart (struct sim *sim, struct node *node)
{
  if (node->alive) {
    node_crash (sim, node, false);
    node_start (sim, node);
  }
}

/* Returns 0 unless NODE serves. */
static uint64_t
served_generation (const struct node *node)
{
  struct core_view view;

  if (!node->alive)
    return 0;
  core_view (node->core, &view);
  return view.state == STATE_SOLO || view.state == STATE_PRIMARY
    ? gen_current (&view.record).id
    : 0;
}

static bool
may_commit (struct sim *sim, const struct node *keeper)
{
  struct place_generation now = {
    .of_node = sim->replace.of_node,
    .of_key = sim->etcd.value.gen.id,
    .members = sim->etcd.value.members[1] != 0 ? 2 : 1,
    .is_undecided = sim->replace.is_undecided,
  };

  sim->replace.of_node = served_generation (keeper);
  sim->replace.is_undecided = keeper->alive &&
    core_record (keeper->core)->attempt.kind != GEN_NONE;
  return sim->etcd.revision != 0 &&
    place_may_commit (&now, sim->replace.paused);
}

/* A rebuild may start at any time, because the reports of hosts can be old. */
static void
begin (struct sim *sim)
{
  const struct core_command leave = { .kind = ADMIN_SWITCH,
                                      .to = ADMIN_TO_PEER };
  const char *why;
  bool moves = check_converged (sim, &why) && !sim_chance (sim, 8);

  if (!moves && !sim_chance (sim, 4))
    return;
  sim->replace.count++;
  sim->replace.node = (int) sim_below (sim, SIM_NODES);
  sim->replace.paused = 0;
  enter (sim, moves ? REPLACE_PAUSE : REPLACE_FIRST, STEP_MS);
  if (moves)
    admin_ask (sim, &sim->nodes[sim->replace.node], &leave);
}

/* The files of a move are those of this moment, whatever the node does later.
 */
static void
send_files (struct sim *sim, struct node *old, const struct node *keeper)
{
  const struct core_command pause = { .kind = ADMIN_PAUSE };
  struct core_view view;

  if (!old->alive || served_generation (keeper) == 0)
    return;
  core_view (old->core, &view);
  if (!view.paused)
    admin_ask (sim, old, &pause);
  if (!view.paused || core_record (keeper->core)->both)
    return;
  sim->replace.paused = served_generation (keeper);
  fault_reboot (sim, old->index);
  disk_power_cut (sim, old->index);
  restore_take (sim, old->index);
  enter (sim, REPLACE_FIRST, STEP_MS);
}

static void
start_successor (struct sim *sim, struct node *node)
{
  bool spoilt = sim->spoilt;

  node_crash (sim, node, true);
  if (sim->replace.paused != 0)
    restore_put (sim, node->index);
  else
    past_replace (sim, node);
  /* Unlike a restore, a move excuses no difference between the copies. */
  sim->spoilt = spoilt;
  node->old = false;
  check_map (sim);
  enter (sim, REPLACE_NONE, STEP_MS);
  node_start (sim, node);
}

static void
check_superseded (struct sim *sim, const struct node *old)
{
  for (int i = 0; i < SIM_NODES; i++)
    if (sim->etcd.value.members[i] == old->disk.record.node)
      sim_fail (sim, "%c is superseded, and a member", 'A' + old->index);
}

bool
replace_refuses_link (const struct sim *sim)
{
  return sim->replace.step >=
    (sim->replace.paused != 0 ? REPLACE_FIRST : REPLACE_SECOND);
}

static void
advance (struct sim *sim, struct node *old, struct node *keeper)
{
  if (sim->replace.step == REPLACE_PAUSE && !old->wanting)
    send_files (sim, old, keeper);
  else if (sim->replace.step == REPLACE_FIRST && may_commit (sim, keeper)) {
    enter (sim, REPLACE_SECOND, STEP_MS);
    restart (sim, keeper);
  }
  else if (sim->replace.step == REPLACE_SECOND && may_commit (sim, keeper))
    enter (sim, REPLACE_COMMITTED, sim_chance (sim, 2) ? 20 : STEP_MS);
}

/* Runs with an even seed have restores and clones instead. */
void
replace_poll (struct sim *sim)
{
  struct node *old = &sim->nodes[sim->replace.node];
  struct node *keeper = &sim->nodes[1 - sim->replace.node];
  bool is_over = sim->now_us >= sim->replace.until_us ||
    sim->phase != PHASE_RUN;

  if (sim->model->arbiter != ARBITER_ETCD || sim->options.seed % 8 != 3 ||
      sim->both_fail)
    return;
  if (sim->replace.step == REPLACE_NONE) {
    if (sim->phase == PHASE_RUN && sim->replace.count < CHANGES &&
        sim_chance (sim, 8))
      begin (sim);
  }
  else if (sim->replace.step == REPLACE_COMMITTED) {
    check_superseded (sim, old);
    if (is_over)
      start_successor (sim, old);
  }
  else if (is_over) {
    restart (sim, sim->replace.step == REPLACE_SECOND ? keeper : old);
    enter (sim, REPLACE_NONE, STEP_MS);
  }
  else if (sim_chance (sim, 2))
    advance (sim, old, keeper);
}
