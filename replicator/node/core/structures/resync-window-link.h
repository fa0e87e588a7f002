/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-window-link.h: limits the number of resync chunks in flight (the
 * window).  This limit is used while clients' writes queue behind the chunks on
 * their way to the peer's disk.  The baseline is the shortest time in which the
 * peer recently acknowledged a chunk (latency-baseline.h).
 *
 *   - A chunk is slow if its acknowledgement takes longer than the baseline
 *     plus an allowance.
 *   - The allowance is LINK_WINDOW_SLOW_MS.  While clients write, it is at most
 *     the baseline, so that the queue at most doubles their latency.
 *   - The resync is entitled to a share of the queue: half as much data as
 *     clients have queued, rounded down to whole chunks, but at least one
 *     chunk.  Without a share, busy clients could keep the resync from ending.
 *   - A slow chunk halves the window, but not below the share.  Otherwise the
 *     window grows by one chunk each time a full window of chunks is
 *     acknowledged (Chiu and Jain 1989).
 *
 * At least one chunk is always in flight.  If clients keep the queue full, the
 * resync gets at least a fifth of the bytes.  The exact share would be a third,
 * but rounding can leave one chunk against almost four chunks of clients' data.
 *
 * Once the window is stable, the latency of a client's write is the longest of
 * these times:
 *
 *   - the time to transfer one chunk;
 *   - the baseline;
 *   - 1.5 times the write's latency without a resync.
 *
 * The first write after an idle period waits for at most the allowance.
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
  /* Clients count as idle once this time has passed since their last write. */
  LINK_WINDOW_IDLE_MS = 1000,
};

struct link_window {
  uint32_t chunks; /* window size: 1 to CORE_CHUNKS_MAX */
  /* Number of chunks acknowledged since the window size was last adjusted. */
  uint32_t acks;
  struct baseline baseline_ms; /* from sending a chunk to its acknowledgement */
  uint64_t idle_from_ms;       /* when clients begin to count as idle */
};

/* Resets the window for a new resync. */
void resync_window_link_start (struct link_window *window, uint64_t now_ms);

/* Called when a client's write is sent. */
void resync_window_link_client (struct link_window *window, uint64_t now_ms);

/* Adjusts the window for a chunk whose acknowledgement took TOOK_MS.
 * CLIENT_BYTES is how much client data was queued when the chunk was sent.
 */
void resync_window_link_acked (struct link_window *window, uint64_t now_ms,
                               uint64_t took_ms, uint64_t client_bytes);

#endif /* DUET_CORE_RESYNC_WINDOW_LINK_H */
