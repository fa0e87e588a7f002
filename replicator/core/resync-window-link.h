/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-window-link.h: limits the number of resync chunks in flight (the
 * window).  These rules apply while clients' writes queue behind the chunks on
 * their way to the peer's disk.  The baseline is the shortest time in which the
 * peer recently acknowledged a chunk (latency-baseline.h).
 *
 *   - A chunk is slow if its acknowledgement takes longer than the baseline by
 *     more than an allowance.
 *   - The allowance is LINK_WINDOW_SLOW_MS.  While clients write, it is at most
 *     the baseline, so that the queue at most doubles their latency.
 *   - The share of the resync is half of the bytes that clients have in the
 *     queue.  Without a share, busy clients could keep the resync from ending.
 *   - A slow chunk halves the window, down to the share or 1.  Otherwise the
 *     window grows by one after as many acknowledgements as it is wide (Chiu
 *     and Jain 1989).
 *
 * At least one chunk is always in flight.  If clients keep the queue
 * full, at least every fifth byte belongs to the resync.
 *
 * Once the window is stable, a write waits for one chunk, or for
 * the baseline, or 1.5 times as long as without a resync, whichever is
 * longest.  The first write after a pause waits for at most the allowance.
 */
#ifndef DUET_CORE_RESYNC_WINDOW_LINK_H
#define DUET_CORE_RESYNC_WINDOW_LINK_H

#include "core.h"
#include "latency-baseline.h"

enum {
  /* A chunk counts as slow if its latency exceeds the recent minimum by more
   * than this.  The value allows for the jitter of fdatasync on a 7200 rpm
   * disk, which is about two rotations.
   */
  LINK_WINDOW_SLOW_MS = 20,
  /* Clients count as idle this long after their last write. */
  LINK_WINDOW_IDLE_MS = 1000,
};

struct link_window {
  uint32_t chunks;             /* 1 to CORE_CHUNKS_MAX */
  uint32_t acks;               /* chunks acknowledged since the last change */
  struct baseline baseline_ms; /* from sending a chunk to its acknowledgement */
  uint64_t idle_from_ms;       /* when clients begin to count as idle */
};

/* Resets the window for a new resync. */
void link_window_start (struct link_window *window, uint64_t now_ms);

/* Called when a client's write is sent. */
void link_window_client (struct link_window *window, uint64_t now_ms);

/* Adjusts the window for a chunk whose acknowledgement took TOOK_MS.
 * CLIENT_BYTES is how much client data was queued when the chunk was sent.
 */
void link_window_acked (struct link_window *window, uint64_t now_ms,
                        uint64_t took_ms, uint64_t client_bytes);

#endif /* DUET_CORE_RESYNC_WINDOW_LINK_H */
