/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * adoption.h: a new generation becomes that of both nodes.
 */
#ifndef DUET_CORE_ADOPTION_H
#define DUET_CORE_ADOPTION_H

#include "core.h"

void adoption_send (struct core *core, enum gen_kind kind);
void adoption_on_adopt (struct core *core, const struct core_event *event);
void adoption_on_adopted (struct core *core);
bool adoption_advance (struct core *core);

#endif /* DUET_CORE_ADOPTION_H */
