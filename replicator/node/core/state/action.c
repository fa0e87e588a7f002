/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * action.c: collects the actions that the present step returns (core->out).
 */
#include "core/internal.h"
#include "action.h"

/* Appends an action, and returns it so that the caller can fill it in. */
struct core_action *
action_emit (struct core *core, enum core_action_type type)
{
  struct core_action *action;

  assert (core->out.count < CORE_ACTIONS_MAX);
  action = &core->out.list[core->out.count++];
  *action = (struct core_action){ .type = type, .link = core->link };
  return action;
}

/* Is there room for the actions of one more request or chunk? */
bool
action_has_room (const struct core *core)
{
  enum { MOST_PER_REQUEST = 80, END_OF_STEP = 1200 };

  return core->out.count + MOST_PER_REQUEST + END_OF_STEP < CORE_ACTIONS_MAX;
}
