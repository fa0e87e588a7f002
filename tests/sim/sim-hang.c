/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-hang.c: the volume is served while one disk hangs.
 *
 * The rule has runs of its own.  One disk of a pair in sync stops answering,
 * and stays so until its host is reset.  Meanwhile, the administrator gives
 * commands.  Each request of a proxy must be answered before that reset.
 */
#include "sim.h"

enum {
  /* The nodes wait CORE_STALL_FACTOR times dead= for a disk. */
  LIMIT_DEADS = 2 * CORE_STALL_FACTOR,
  LIMIT_MS = 15000, /* for the timeouts and pauses of proxies and of etcd */
  COMMANDS = 3,
  POLL_MS = 100,
};

bool
hang_applies (const struct sim *sim)
{
  const struct model *model = sim->model;

  return sim->options.script == NULL && sim->options.seed % 32 == 25 &&
    model->partition && model->proxied_min > 0 && !model->split &&
    !model->hosts;
}

/* Replaces the planned faults by the disk that hangs, and by commands. */
void
hang_plan (struct sim *sim)
{
  static const enum fault_kind commands[] = { FAULT_HOLD, FAULT_HOLD,
                                              FAULT_SWITCH, FAULT_VERIFY };

  sim->fault_kinds = 0;
  sim->cut_for_good = -1;
  sim->takeover = sim->model->takeover;
  if (sim->fault_count > 1 + COMMANDS)
    sim->fault_count = 1 + COMMANDS;
  for (uint32_t i = 0; i < sim->fault_count; i++) {
    struct fault *fault = &sim->faults[i];

    fault->kind = i == 0 ? FAULT_SLOW : commands[fault->dice / 16 % 4];
    fault->action = -1;
    fault->wait_us += i == 0 ? 500 * SIM_MS : 0;
  }
}

static uint64_t
limit_us (const struct sim *sim)
{
  return (LIMIT_DEADS * sim->dead_ms + LIMIT_MS) * SIM_MS;
}

/* EVENT->a is the node, and EVENT->c the time at which its host is reset. */
static void
watch (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->a];

  for (int c = 0; c < sim->client_count; c++)
    for (int i = 0; sim->clients[c].proxied && i < SIM_OUTSTANDING; i++) {
      uint32_t op = sim->clients[c].ops[i];

      if (op != NO_OP && sim->now_us > sim->ops[op].began_us + limit_us (sim))
        sim_fail (sim, "liveness: op %u waits for the disk of %c, which hangs",
                  op + 1, 'A' + node->index);
    }
  if (sim->now_us < event->c) {
    sim_after (sim, POLL_MS * SIM_MS, *event);
    return;
  }
  sim->repairs--;
  node->disk.slow_us = 0;
  fault_reboot (sim, node->index);
}

/* A proxy that was never answered cannot make a backup take over. */
bool
hang_may_strike (struct sim *sim)
{
  const char *why;

  for (int c = 0; c < sim->client_count; c++)
    if (sim->clients[c].proxied && sim->clients[c].saved.epoch == 0)
      return false;
  return check_converged (sim, &why);
}

void
hang_strike (struct sim *sim, int node)
{
  uint64_t length_us = limit_us (sim) + 10000 * SIM_MS;

  sim->disk_hung = true;
  /* The shortest operation takes an eighth of slow_us. */
  sim->nodes[node].disk.slow_us = 16 * length_us;
  sim->repairs++;
  sim_after (sim, 0,
             (struct sim_event){ .run = watch,
                                 .node = -1,
                                 .a = (uint32_t) node,
                                 .c = sim->now_us + length_us });
}
