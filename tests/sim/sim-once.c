/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-once.c: a switchover applies no write twice (invariant I3).
 *
 * A failover may repeat a write.  So the rule has runs of its own, which have
 * only switchovers and late packets between clients and nodes.  In half of
 * these runs, client 0 is also cut off for so long that it causes automatic
 * switchovers.  Its answers are lost, so only its own writes may be repeated.
 */
#include "sim.h"

enum {
  /* Long enough for a probe, but too short for a ping. */
  LATE_MS = ONCE_TIMEOUT_MS / 2,
  CUT_OFF_MS = 2000,
  CALM_MS = 500, /* keeps two delays from adding up */
};

/* With durability=flush, a proxy repeats its unflushed writes at each new node.
 * With clients=one, the hosts have faults of their own.
 */
bool
once_applies (const struct sim *sim)
{
  return sim->options.script == NULL && sim->options.seed % 32 == 9 &&
    !flush_mode (sim) && !sim->model->hosts;
}

static bool
is_cut_off (const struct sim *sim, int client)
{
  return client == 0 && sim->options.seed % 64 == 9;
}

/* Turns the planned faults into pairs: a client's packets are held back from
 * the moment of a request, and a switchover follows.
 */
void
once_plan (struct sim *sim)
{
  sim->fault_kinds = 0;
  sim->cut_for_good = -1;
  for (uint32_t i = 0; i + 1 < sim->fault_count; i += 2) {
    struct fault *delay = &sim->faults[i], *switchover = delay + 1;

    delay->kind = delay->dice % 2 ? FAULT_CLIENT_PARTITION : FAULT_SWITCH;
    delay->client = delay->dice % 3 ? delay->client % 2 : 0;
    delay->wait_us = CALM_MS * SIM_MS;
    delay->busy = true;
    delay->length_us = SIM_MS *
      (is_cut_off (sim, delay->client) ? CUT_OFF_MS : LATE_MS);
    delay->action = ACT_LOCAL;
    delay->at = delay->node;
    delay->frame = 0;
    switchover->kind = FAULT_SWITCH;
    switchover->wait_us %= 20 * SIM_MS;
    switchover->action = -1;
  }
  sim->fault_count -= sim->fault_count % 2;
  sim->busy_until = sim->fault_count * CALM_MS * SIM_MS;
}

/* Called when NODE carries out the write OP for a client. */
void
once_check_write (struct sim *sim, const struct node *node, struct op *op)
{
  if (op->applied++ > 0 && once_applies (sim) && sim->phase == PHASE_RUN &&
      !is_cut_off (sim, op->client))
    sim_fail (sim, "I3: after a switchover, %c applies op %u a second time",
              'A' + node->index, (uint32_t) (op - sim->ops) + 1);
}
