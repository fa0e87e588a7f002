/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * inflight.h: the requests in flight.
 *
 * A request stays in the table from its arrival until its answer is passed to
 * the client.  This period can span several sessions.  The table decides which
 * requests may be sent.  If two requests overlap and one is a write, the newer
 * one waits until the older one has ended.  Otherwise, a write that is sent
 * again could replace a newer one.  When a session is lost, its in-flight
 * requests are resent ahead of all others.
 *
 * A promised write is one whose client has its answer already (backlog.h).  A
 * client's flush must cover all older ones.  It waits until they have ended,
 * or in an ordered session only until they are sent.
 *
 * Each time a request is sent, it gets a new tag.  So an answer from an earlier
 * session is recognized.
 *
 * This module makes no system calls.  One thread at a time may use the table.
 * The simulator runs the same code.
 */
#ifndef DUET_INFLIGHT_H
#define DUET_INFLIGHT_H

#include <stdint.h>

enum { INFLIGHT_MAX = 4096 }; /* largest capacity */

enum inflight_kind {
  INFLIGHT_READ,   /* reads, extents, cache */
  INFLIGHT_WRITE,  /* writes, trims, zeroes */
  INFLIGHT_FLUSH,  /* never conflicts with another request's range lock */
  INFLIGHT_COMMIT, /* a flush that also covers the promised writes */
};

/* What a node's answer to an INFLIGHT_COMMIT means. */
enum inflight_cover {
  INFLIGHT_COVERED, /* all older promised writes are durable */
  INFLIGHT_UNSURE,  /* one of them has not ended yet: ask again later */
  INFLIGHT_MISSED,  /* one of them was sent later: send the flush again */
};

struct inflight;

/* Creates a table.  CAPACITY is 1 .. INFLIGHT_MAX.  Returns NULL if there is no
 * memory.
 */
struct inflight *inflight_new (uint32_t capacity);
void inflight_free (struct inflight *table);

/* Adds a request.  Returns false if the table is full. */
bool inflight_begin (struct inflight *table, enum inflight_kind kind,
                     uint64_t offset, uint64_t length, uint32_t *slot);

/* Marks the write as promised, directly after inflight_begin. */
void inflight_promise (struct inflight *table, uint32_t slot, uint64_t now_ms);
/* Lengthens the newest request, which has not been sent. */
void inflight_grow (struct inflight *table, uint32_t slot, uint64_t bytes);
/* Returns when the oldest promised write was promised, or UINT64_MAX. */
uint64_t inflight_promised_ms (const struct inflight *table);
/* Records whether a flush in the live session covers all writes that were sent
 * before it and succeed, even if they are not answered yet.
 */
void inflight_set_ordered (struct inflight *table, bool is_ordered);
enum inflight_cover inflight_cover (const struct inflight *table,
                                    uint32_t slot);
/* Sets *SLOT to the next newer flush that is in flight, and covers all older
 * promised writes if they succeed.  Returns false at the end.
 */
bool inflight_next_covering (const struct inflight *table, uint32_t *slot);

/* May the request be sent now?  A request of a lost session may always be sent
 * again.  Any other request needs its range lock, and waits until all requests
 * of the lost session have been resent.
 */
bool inflight_may_send (const struct inflight *table, uint32_t slot);

/* Records that the request is being sent.  Returns its new tag, which is never
 * 0.
 */
uint64_t inflight_sent (struct inflight *table, uint32_t slot, uint64_t now_ms);

/* Records an answer.  Returns false if the tag is from an earlier session.  In
 * either case, the request stays in the table.  After a valid answer, the
 * caller either sends the next part of the request or ends the request.
 */
bool inflight_answered (struct inflight *table, uint64_t tag, uint32_t *slot);

/* Records that the session is lost.  Its in-flight requests must be sent again.
 */
void inflight_lost (struct inflight *table);

/* Returns how many requests must be sent again before new ones are sent. */
uint32_t inflight_replays (const struct inflight *table);

/* Sets *SLOT to the next request that may be sent, in the order of arrival.
 * Begin with UINT32_MAX.  Returns false at the end.
 */
bool inflight_next (const struct inflight *table, uint32_t *slot);

/* Removes a request whose answer was passed on, or that was given up. */
void inflight_end (struct inflight *table, uint32_t slot);

/* Returns the time at which the oldest request in flight was sent, or
 * UINT64_MAX.
 */
uint64_t inflight_sent_ms (const struct inflight *table);

uint32_t inflight_count (const struct inflight *table);

/* Checks all invariants, and aborts if one is broken. */
void inflight_check (const struct inflight *table);

#endif /* DUET_INFLIGHT_H */
