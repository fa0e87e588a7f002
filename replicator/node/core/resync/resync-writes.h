/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-writes.h: when clients' writes wait during a resync.
 */
#ifndef DUET_CORE_RESYNC_WRITES_H
#define DUET_CORE_RESYNC_WRITES_H

#include "core.h"

struct request;
struct sent;

/* Does the peer accept clients' writes now? */
bool resync_writes_go_to_peer (const struct core *core);
/* Do replies to writes wait for the peer's acknowledgement? */
bool resync_writes_wait_for_ack (const struct core *core);
/* Must request R wait until its blocks are equal on both nodes?  R is a read or
 * a write.
 */
bool resync_writes_wait_for_reconcile (const struct core *core,
                                       const struct request *r);
/* Is the resync in its first stage, in which writes may be deferred? */
bool resync_writes_may_be_deferred (const struct core *core);
/* Should a client's write only set dirty bits now, instead of being sent? */
bool resync_writes_are_deferred (const struct core *core);
bool resync_writes_have_room (const struct core *core, uint64_t cost);

void resync_writes_defer (struct core *core, uint64_t offset, uint64_t length);
bool resync_writes_allow_compare (const struct core *core, uint64_t offset);
void resync_writes_clear_acked (struct core *core, const struct sent *sent);

#endif /* DUET_CORE_RESYNC_WRITES_H */
