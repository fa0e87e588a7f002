/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * action.h: the list of actions of the present step.
 */
#ifndef DUET_CORE_ACTION_H
#define DUET_CORE_ACTION_H

#include "core.h"

struct core_action *action_emit (struct core *core, enum core_action_type type);
bool action_has_room (const struct core *core);

#endif /* DUET_CORE_ACTION_H */
