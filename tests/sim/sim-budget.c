/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-budget.c: the nodes share their hosts with other volumes.
 *
 * As engine/queue-file.c, each node regularly gets a budget.  Its resyncs and
 * comparisons wait or slow down at random, and its working set is limited.  The
 * rules are:
 *
 *   - No request waits for the budget.  So a reconcile gets no turn while its
 *     node has a request.
 *   - The working set keeps to its share.
 */
#include "sim.h"

enum { POLL_MS = 100, SLOW_RATE = 4 << 20 };

static bool
budget_applies (const struct sim *sim)
{
  return sim->options.script == NULL && sim->options.seed % 5 == 1;
}

uint32_t
budget_working_set (const struct sim *sim)
{
  return budget_applies (sim) && sim->working_set > 1 ? 1 : sim->working_set;
}

static void
grant (struct sim *sim, struct node *node)
{
  struct core_budget budget = { .working_set_bytes = cell_offset (
                                  sim->region_cells) };
  struct core_event event = { .type = EV_BUDGET, .budget = &budget };
  struct core_view view;

  core_view (node->core, &view);
  if (sim->phase == PHASE_RUN) {
    budget.waits = sim_chance (sim, 3);
    budget.yields = sim_chance (sim, 2);
    budget.rate = budget.yields ? SLOW_RATE : 0;
  }
  budget.waits |= view.state == STATE_PRIMARY && view.requests > 0;
  node_step (sim, node, &event);
}

static void
poll_budgets (struct sim *sim, const struct sim_event *event)
{
  for (int n = 0; n < SIM_NODES; n++)
    if (sim->nodes[n].alive && sim->nodes[n].pause_until <= sim->now_us)
      grant (sim, &sim->nodes[n]);
  sim_after (sim, POLL_MS * SIM_MS, *event);
}

void
budget_begin (struct sim *sim)
{
  if (budget_applies (sim))
    sim_after (sim, 0, (struct sim_event){ .run = poll_budgets, .node = -1 });
}
