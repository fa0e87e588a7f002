/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ahead.h: a primary that serves alone runs ahead of its target.
 */
#ifndef DUET_CORE_AHEAD_H
#define DUET_CORE_AHEAD_H

#include "core.h"

struct sent;

uint64_t ahead_queue_max (const struct core *core);
uint64_t ahead_queue_ms (const struct core *core);
bool ahead_may (const struct core *core);
bool ahead_runs (const struct core *core);
void ahead_mark (struct core *core, uint64_t offset, uint64_t length);
bool ahead_is_acked (const struct core *core, uint64_t offset);
void ahead_clean (struct core *core, const struct sent *sent);

#endif /* DUET_CORE_AHEAD_H */
