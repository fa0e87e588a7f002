/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pace.h: how many chunks of a resync are in flight while clients' writes
 * wait for the peer.
 *
 * The path to the peer's disk is a queue.  A client's write waits behind the
 * chunks in this queue.  So the window of chunks becomes smaller when they make
 * the queue long.  But it never becomes zero, and it grows when the queue comes
 * from the clients' own writes.  Otherwise busy clients could keep the resync
 * from ending.
 *
 *   - A chunk is slow if its acknowledgement takes longer than the fastest one
 *     of the last 10 to 20 s, by more than an allowance.  The fastest one shows
 *     what the link and the disks need without a queue.
 *   - The allowance is PACE_SLOW_MS.  While clients write (within the last
 *     PACE_CLIENT_MS), it is at most the fastest time itself, so that the queue
 *     at most doubles the clients' latency.
 *   - The share is half of the bytes that clients have in the queue.  Up to
 *     this share, a slow chunk is not caused by the resync.
 *   - A slow chunk above the share halves the window, down to the share or 1.
 *     Otherwise the window grows by one after as many acknowledgements as it is
 *     wide (Chiu and Jain 1989), up to PACE_MAX, or up to the share if slow.
 *
 * Least progress: at least one chunk is always in flight.  If clients keep the
 * queue full, at least every fifth byte belongs to the resync.
 *
 * Largest delay, after the window has settled: a write waits for one chunk, or
 * as long as the path takes in any case, or half as long again as without a
 * resync, whichever is longest.  The first write after a pause waits for at
 * most PACE_SLOW_MS.
 *
 * The values: 20 ms are about two turns of a disk with 7200 rpm, which is what
 * an fdatasync with its journal costs there, and how much it varies.  10 s are
 * long enough for a window that is too wide to shrink to 1 and see the fastest
 * time, and short enough to forget an earlier, faster state of the machine.
 *
 * While the primary is alone, its clients do not wait for the peer, and
 * throttle.h applies instead.
 */
#ifndef DUET_CORE_PACE_H
#define DUET_CORE_PACE_H

#include <stdint.h>

enum {
  PACE_MAX = 16,          /* chunks */
  PACE_SLOW_MS = 20,      /* above the least */
  PACE_CLIENT_MS = 1000,  /* clients write: that long after one of them did */
  PACE_PERIOD_MS = 10000, /* the least of this one and the last counts */
};

/* The least of something lately. */
struct pace_least {
  uint64_t now, before; /* in this period and the last; UINT64_MAX: none */
  uint64_t period_ms;   /* when this one began */
};

struct pace {
  uint32_t window;           /* chunks that may be on their way, 1..PACE_MAX */
  uint32_t acks;             /* good ones since the window was changed */
  struct pace_least took_ms; /* of a chunk */
  uint64_t clients_until_ms; /* until then clients write */
};

void pace_least_start (struct pace_least *least, uint64_t now_ms);
/* The least with VALUE, too; UINT64_MAX: no new value. */
uint64_t pace_least (struct pace_least *least, uint64_t now_ms, uint64_t value);

/* A resync begins. */
void pace_start (struct pace *pace, uint64_t now_ms);

/* A client's write is sent. */
void pace_client (struct pace *pace, uint64_t now_ms);

/* The last ack of a chunk is here, TOOK_MS after the chunk was sent behind
 * AHEAD_BYTES of clients' writes that were not acked yet.
 */
void pace_acked (struct pace *pace, uint64_t now_ms, uint64_t took_ms,
                 uint64_t ahead_bytes);

#endif /* DUET_CORE_PACE_H */
