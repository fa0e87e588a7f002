/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * phase.c: finds the phase of a host, and its next step.
 */
#include "phase.h"

#define STEP(name) (1u << PHASE_STEP_##name)

/* A phase without a step waits for a task, for another host, or for a command.
 * docs/dev/architecture.md says which command finishes or cancels it.
 */
static const struct {
  const char *name;
  unsigned steps;
} table[PHASES] = {
  [PHASE_STABLE] = { "stable", 0 },
  [PHASE_EMPTYING] = { "emptying", 0 },
  [PHASE_LISTED] = { "listed", STEP (FETCH) },
  [PHASE_INSTALLING] = { "installing", 0 },
  [PHASE_FROZEN] = { "frozen", STEP (FREEZE) | STEP (FETCH) },
  [PHASE_NO_RECORD] = { "no-record", STEP (FETCH) },
  [PHASE_BEHIND] = { "behind", STEP (FETCH) },
  [PHASE_NODES] = { "nodes", STEP (STOP_PREVIOUS) | STEP (MOVE_VOLUMES) },
  [PHASE_KEYS] = { "keys", STEP (STOP_PREVIOUS) | STEP (MOVE_VOLUMES) },
  [PHASE_APPLYING] = { "applying", 0 },
  [PHASE_JOINING] = { "joining", STEP (ADMIT) },
  [PHASE_WAITING] = { "waiting", 0 },
  [PHASE_CLEANUP] = { "cleanup", STEP (DELETE_PREVIOUS) },
};

/* A change can begin before the previous one has ended.  Then the phases with a
 * step come first, so that a host never waits while it could act.
 */
enum phase
phase_of (const struct phase_view *view)
{
  if (!view->has_record)
    return view->is_copy_frozen ? PHASE_FROZEN : PHASE_NO_RECORD;
  if (view->is_frozen)
    return PHASE_FROZEN;
  if (view->conf_lacks_host)
    return PHASE_BEHIND;
  if (view->part != PHASE_PART_NONE)
    return view->part == PHASE_PART_NODES ? PHASE_NODES : PHASE_KEYS;
  if (view->has_previous && !view->others_have_parts)
    return PHASE_CLEANUP;
  if (view->has_apply_task)
    return PHASE_APPLYING;
  if (view->has_install_task)
    return PHASE_INSTALLING;
  if (view->list_differs)
    return PHASE_LISTED;
  if (view->record_lacks_host)
    return PHASE_JOINING;
  if (view->others_have_parts)
    return PHASE_WAITING;
  return view->has_leaving_host ? PHASE_EMPTYING : PHASE_STABLE;
}

const char *
phase_name (enum phase phase)
{
  return table[phase].name;
}

static unsigned
find_steps (const struct phase_view *view)
{
  unsigned steps = table[phase_of (view)].steps;

  /* Without a record, the command itself may need the present members. */
  if (view->is_locked)
    steps &= view->has_record ? 0 : STEP (FREEZE) | STEP (FETCH);
  else if (view->has_apply_task || view->has_install_task)
    steps |= STEP (RESUME);
  if (view->is_frozen)
    steps &= ~STEP (FREEZE);
  /* A previous etcd with valid keys is needed until they have moved. */
  if (view->previous_has_keys || !view->has_previous)
    steps &= ~STEP (STOP_PREVIOUS);
  return steps;
}

enum phase_step
phase_next_step (const struct phase_view *view, unsigned done)
{
  unsigned steps = find_steps (view) & ~done;

  for (enum phase_step step = PHASE_STEP_RESUME; step < PHASE_STEPS; step++)
    if ((steps & 1u << step) != 0)
      return step;
  return PHASE_STEP_NONE;
}
