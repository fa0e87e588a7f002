/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-client-writes.h: clients' writes that are deferred during a resync.
 */
#ifndef DUET_CORE_RESYNC_CLIENT_WRITES_H
#define DUET_CORE_RESYNC_CLIENT_WRITES_H

#include "core.h"

struct sent;

void ahead_mark (struct core *core, uint64_t offset, uint64_t length);
bool ahead_is_acked (const struct core *core, uint64_t offset);
void ahead_clean (struct core *core, const struct sent *sent);

#endif /* DUET_CORE_RESYNC_CLIENT_WRITES_H */
