/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * range-locks.h: byte-range locks, shared for reads and exclusive for writes.
 *
 * Entries are kept in order of arrival.  Two entries conflict if they overlap
 * and at least one is exclusive.  A new entry waits for all older entries that
 * conflict with it, even those that are still waiting.  So no entry starves,
 * and overlapping writes take effect in order of arrival.  Each entry counts
 * the older entries that block it; at zero it holds its range.
 *
 * No I/O, no threads: the caller serialises.
 */
#ifndef DUET_CORE_RANGE_LOCKS_H
#define DUET_CORE_RANGE_LOCKS_H

#include <stdint.h>

struct ranges;

/* A set of locks with room for CAPACITY entries, tagged 0..CAPACITY-1 by
 * the caller.  NULL when out of memory.
 */
struct ranges *ranges_new (uint32_t capacity);
void ranges_free (struct ranges *ranges);

/* Requests a lock with TAG for [offset, offset+length).  Returns true if the
 * lock is granted at once, and false if the request must wait.  TAG must not be
 * in use.  A length of 0 conflicts with nothing.
 */
bool ranges_enter (struct ranges *ranges, uint32_t tag, uint64_t offset,
                   uint64_t length, bool exclusive);

/* Removes TAG, whether it holds its range or waits.  Then call ranges_next
 * until it returns false.
 */
void ranges_leave (struct ranges *ranges, uint32_t tag);

/* Sets *TAG to the next waiting entry that was granted its lock as a result of
 * ranges_leave. Returns false if there is none.
 */
bool ranges_next (struct ranges *ranges, uint32_t *tag);

bool ranges_entered (const struct ranges *ranges, uint32_t tag);
bool ranges_held (const struct ranges *ranges, uint32_t tag);

/* Checks all invariants, and aborts if one is broken. */
void ranges_check (const struct ranges *ranges);

#endif /* DUET_CORE_RANGE_LOCKS_H */
