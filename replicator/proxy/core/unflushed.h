/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * unflushed.h: the unflushed writes.  With durability=flush, a node
 * acknowledges a write before it is durable.  The proxy has a copy of each
 * write until a flush is acknowledged.  Each node reports a boot id, which
 * changes at a restart and when a resync overwrites the node's copy.  If a
 * session begins with another boot id, the proxy sends all copies again, in
 * order and before any other request (as NFS clients do when a server's write
 * verifier has changed).
 *
 * The proxy keeps no copy of a failed write.  So when an older write to the
 * same range is resent, it can overwrite data that the failed write left there.
 * This is possible until the range is written again or a flush is acknowledged.
 *
 * This module makes no system calls, and never sees the data.  It stores the
 * caller's pointer for each write, and returns that pointer unchanged.  Only
 * one thread at a time may use the list of writes.
 */
#ifndef DUET_UNFLUSHED_H
#define DUET_UNFLUSHED_H

#include <stdint.h>

struct unflushed;

/* A write, trim or zeroing. */
struct unflushed_write {
  uint64_t offset, length;
  void *data; /* belongs to the caller */
};

/* Creates a ring for at most CAPACITY writes with BYTES of data in total (see
 * unflushed_reserve).  Both must be above 0.  Returns NULL if there is no
 * memory.
 */
struct unflushed *unflushed_new (uint32_t capacity, uint64_t bytes);
void unflushed_free (struct unflushed *unflushed);

/* Reserves room for a write with BYTES of data, before it is sent for the first
 * time.  Returns false if a flush must be answered first.  If there are no
 * other writes, there is room for one of any size.
 */
bool unflushed_reserve (struct unflushed *unflushed, uint64_t bytes);
/* Reserves BYTES more for a write that has grown.  Returns false if they do not
 * fit.
 */
bool unflushed_reserve_more (struct unflushed *unflushed, uint64_t bytes);
/* Releases the room of a write that has failed. */
void unflushed_release (struct unflushed *unflushed, uint64_t bytes);
/* Adds a write that was answered, and whose room was reserved.  Returns its
 * number; each number is one higher than the last.
 */
uint64_t unflushed_add (struct unflushed *unflushed,
                        const struct unflushed_write *write, uint64_t bytes);

/* Call this before unflushed_session.  A switchover has flushed the writes of
 * the node process FLUSHED_BOOT; 0: of none.  Returns the number for
 * unflushed_flushed, which is 0 if that process may lack one of the writes.
 */
uint64_t unflushed_switched (const struct unflushed *unflushed,
                             uint64_t flushed_boot);
/* Records that a session has begun at the node process with the boot id BOOT.
 */
void unflushed_session (struct unflushed *unflushed, uint64_t boot);
/* Records that the session is lost.  Writes that were sent again and not
 * answered must be sent once more.
 */
void unflushed_lost (struct unflushed *unflushed);

/* Does the node of this session have all unflushed writes?  Other requests must
 * wait until it has.
 */
bool unflushed_all_sent (const struct unflushed *unflushed);
/* Sets *NUMBER to the next write to send again.  Returns false if there is
 * none, or if it overlaps an older write that is in flight.  Call
 * unflushed_sent when the write is sent, and unflushed_answered after the
 * answer.
 */
bool unflushed_next (const struct unflushed *unflushed, uint64_t *number);
struct unflushed_write unflushed_write (const struct unflushed *unflushed,
                                        uint64_t number);
void unflushed_sent (struct unflushed *unflushed, uint64_t number);
void unflushed_answered (struct unflushed *unflushed, uint64_t number);
/* Call this instead of unflushed_answered to send the write once more. */
void unflushed_failed (struct unflushed *unflushed, uint64_t number);

/* Returns the number of the newest write; 0: none.  A flush that is sent now
 * covers all writes up to this one.  unflushed_all_sent must be true.
 */
uint64_t unflushed_newest (const struct unflushed *unflushed);
/* Removes the oldest write if a flush up to NUMBER covers it.  The flush must
 * have been answered in the session in which it was sent.  Call this until it
 * returns false.
 */
bool unflushed_flushed (struct unflushed *unflushed, uint64_t number,
                        struct unflushed_write *write);
/* Removes the oldest write, although it may not be durable.  No write may be on
 * its way again (unflushed_lost).  Call this until it returns false.
 */
bool unflushed_give_up (struct unflushed *unflushed,
                        struct unflushed_write *write);

/* Is more than half of the room used, so that a flush is needed? */
bool unflushed_wants_flush (const struct unflushed *unflushed);
uint32_t unflushed_count (const struct unflushed *unflushed);

/* Checks all invariants, and aborts if one is broken. */
void unflushed_check (const struct unflushed *unflushed);

#endif /* DUET_UNFLUSHED_H */
