/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ahead.h: clients' writes that are deferred during a resync.
 */
#ifndef DUET_CORE_AHEAD_H
#define DUET_CORE_AHEAD_H

#include "core.h"

struct sent;

void ahead_mark (struct core *core, uint64_t offset, uint64_t length);
bool ahead_is_acked (const struct core *core, uint64_t offset);
void ahead_clean (struct core *core, const struct sent *sent);

#endif /* DUET_CORE_AHEAD_H */
