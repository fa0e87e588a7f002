/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-follow.c: primary=holder, in every fifth run with clients=one.  Node A
 * runs on the host of client 0, and node B on that of client 1.
 *
 * The rules that are checked: only the node on the holder's host asks for an
 * automatic switchover.  Such a switchover does not undo the operator's, and
 * does not make a command fail.  In the end, the primary is on the holder's
 * host.  After a network cut, the node on the holder's host asks etcd first.
 */
#include "sim.h"

enum {
  FOLLOW_OVERDUE_MS = 15000,
  FOLLOW_LIMIT_MS = 120000, /* longer than any back-off that a run can cause */
  COMMAND_US = 500,
};

/* In some runs, only A has primary=holder. */
static bool
has_option (const struct sim *sim, int node)
{
  uint64_t seed = sim->options.seed;

  return sim->model->hosts && sim->options.script == NULL && seed % 5 == 1 &&
    (node == 0 || seed % 16 != 2);
}

static bool
is_on_holders_host (const struct node *node)
{
  return core_record (node->core)->holder.host[0] == 'a' + node->index;
}

void
follow_configure (const struct sim *sim, const struct node *node,
                  struct core_config *config)
{
  if (!has_option (sim, node->index))
    return;
  config->primary = PRIMARY_HOLDER;
  config->primary_delay_ms = 10 + sim->options.seed / 5 % 40;
  config->host[0] = (char) ('a' + node->index);
}

/* Gives a command to the primary that has just granted a switchover. */
static void
give_command (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->node];
  const struct gen_record *record = core_record (node->core);
  struct core_command command = { .kind = ADMIN_VERIFY };

  if (node->wanting || !sim->follow.automatic || sim->phase != PHASE_RUN ||
      record->primary != record->node)
    return;
  if (sim_chance (sim, 2))
    command = (struct core_command){ .kind = ADMIN_SWITCH, .to = ADMIN_TO_ME };
  else
    sim->follow.command[node->index] = node->wanted_number + 1;
  admin_ask (sim, node, &command);
}

static void
check_request (struct sim *sim, const struct node *node)
{
  if (!has_option (sim, 1 - node->index))
    sim_fail (sim, "follow: %c asks a peer without the option",
              'A' + node->index);
  if (!is_on_holders_host (node))
    sim_fail (sim, "follow: %c asks, and the holder is elsewhere",
              'A' + node->index);
}

static void
check_grant (struct sim *sim, struct node *node)
{
  const struct gen_record *record = core_record (node->core);

  if (sim->follow.chosen && gen_current (record).epoch == sim->follow.epoch &&
      record->holder.client == sim->follow.holder)
    sim_fail (sim, "follow: %c undoes the operator's switchover",
              'A' + node->index);
  if (sim_chance (sim, 3))
    sim_after (sim, sim_delay (sim, COMMAND_US),
               node_event (node, give_command));
}

/* Notes the kind of the request that the primary accepts.  On a slow link,
 * several requests of different kinds may be in flight.
 */
void
follow_note_step (struct sim *sim, const struct core_event *event,
                  const struct core_actions *actions)
{
  if (event->type != EV_FRAME || event->frame->type != WIRE_SWITCH_REQUEST)
    return;
  for (uint32_t i = 0; i < actions->count; i++)
    if (actions->list[i].type == ACT_SEND &&
        actions->list[i].frame.type == WIRE_SWITCH_DENY)
      return;
  sim->follow.automatic = (event->frame->arg & WIRE_SWITCH_FOLLOW) != 0;
}

void
follow_check_action (struct sim *sim, struct node *node,
                     const struct core_action *action)
{
  if (action->type != ACT_SEND || !has_option (sim, 0))
    return;
  switch (action->frame.type) {
  case WIRE_HELLO_FRAME:
    sim->follow.automatic = sim->follow.commanded = sim->follow.chosen = false;
    break;
  case WIRE_PING:
    sim->follow.pinged_ms[node->index] = node_clock_ms (sim, node);
    break;
  case WIRE_HOLDER_FRAME: sim->follow.chosen = false; break;
  case WIRE_SWITCH_REQUEST:
    if (action->frame.arg & WIRE_SWITCH_FOLLOW)
      check_request (sim, node);
    else
      sim->follow.automatic = false;
    break;
  case WIRE_SWITCH_GRANT:
    if (sim->follow.automatic)
      check_grant (sim, node);
    break;
  default: break;
  }
}

/* Called when NODE decides to ask etcd whether it may continue alone. */
void
follow_check_alone (struct sim *sim, const struct node *node)
{
  struct core_view view;

  core_view (node->core, &view);
  if (has_option (sim, node->index) && !view.linked &&
      view.link_reason == REASON_PEER_SILENT &&
      core_record (node->core)->holder.host[0] != '\0' &&
      !is_on_holders_host (node) &&
      node_clock_ms (sim, node) <
        sim->follow.pinged_ms[node->index] + sim->grace_ms)
    sim_fail (sim, "follow: %c gives the holder's host no head start",
              'A' + node->index);
}

/* Called when NODE has answered a command. */
void
follow_check_command (struct sim *sim, const struct node *node,
                      const struct core_action *action)
{
  const struct gen_record *record = core_record (node->core);
  const struct node *peer = &sim->nodes[1 - node->index];

  if (action->reason == REASON_NOT_PRIMARY && sim->follow.automatic &&
      sim->follow.command[node->index] == action->slot &&
      sim->now_us < node->wanted_us + sim->dead_ms * SIM_MS)
    sim_fail (sim, "follow: the switchover makes a command of %c fail",
              'A' + node->index);
  if (node->wanted.kind != ADMIN_SWITCH)
    return;
  sim->follow.commanded = true;
  sim->follow.epoch = gen_current (record).epoch;
  sim->follow.holder = record->holder.client;
  sim->follow.chosen = action->error == 0 && peer->alive &&
    core_record (peer->core)->holder.client == record->holder.client;
}

/* Called when all has been quiet for ELAPSED_MS.  Returns true while the
 * primary still has to follow the holder.
 */
bool
follow_is_due (struct sim *sim, uint64_t elapsed_ms)
{
  if (!has_option (sim, 1) || sim->follow.commanded)
    return false;
  for (int n = 0; n < SIM_NODES; n++) {
    const struct node *node = &sim->nodes[n];

    if (!node->alive || !is_on_holders_host (node) ||
        core_may_serve (node->core))
      continue;
    sim->follow.due_ms = elapsed_ms;
    sim->follow.overdue = elapsed_ms > FOLLOW_OVERDUE_MS;
    if (elapsed_ms > FOLLOW_LIMIT_MS)
      sim_fail (sim, "liveness: the primary does not follow the holder");
    return true;
  }
  return false;
}
