/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * liveness.h: detects a peer that is dead or too slow.
 */
#ifndef DUET_CORE_LIVENESS_H
#define DUET_CORE_LIVENESS_H

#include "core.h"

uint64_t liveness_ping (struct core *core);
void liveness_on_ping (struct core *core, const struct wire_frame *frame);
void liveness_on_pong (struct core *core, const struct wire_frame *frame);
void liveness_on_progress (struct core *core);
void liveness_on_status (struct core *core);
void liveness_advance (struct core *core);
void liveness_check_answer (struct core *core);
void liveness_tick (struct core *core);
uint64_t liveness_deadline (const struct core *core);

#endif /* DUET_CORE_LIVENESS_H */
