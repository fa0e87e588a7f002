/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-window-disk.h: limits the number of resync chunks in flight (the
 * window).  This limit is used while a client's write has to wait only for this
 * node's disk, and is acknowledged without waiting for the peer.
 *
 * In that case, a slow link or a slow target does not delay clients.  But
 * chunks use this node's processors and disk.  So the node measures how long
 * clients' writes take, as medians of DISK_WINDOW_SAMPLES:
 *
 *   - The baseline is the write latency while no chunk is in flight.  The
 *     resync pauses briefly to measure it, for at most 4 % of the time.
 *   - Writes are slow if they take DISK_WINDOW_FACTOR times the baseline.  That
 *     is about twice what clients wait when both nodes are in sync.
 *   - Slow writes halve the window.  Otherwise the window grows.  It doubles at
 *     each step until writes are slow for the first time.  After that, it grows
 *     by one chunk at each step.
 *   - The window changes again only after a full window of chunks has finished
 *     and a new median is available.
 *   - While clients are idle, the window has its full size.
 *
 * The window is at least two chunks, so that one chunk can be read and sent
 * while the other is made durable.  A minimum of one chunk would cost more than
 * it gains.  In a benchmark with a writing client, it lowered the p99 write
 * latency by a quarter, but the resync took 1.4 times as long as with two
 * chunks.
 */
#ifndef DUET_CORE_RESYNC_WINDOW_DISK_H
#define DUET_CORE_RESYNC_WINDOW_DISK_H

#include "core.h"
#include "latency-baseline.h"

enum {
  /* Number of write latencies from which a median is taken.  At most one write
   * is sampled per millisecond.
   */
  DISK_WINDOW_SAMPLES = 8,
  DISK_WINDOW_MIN = 2,
  /* The minimum grows by one chunk per this many ms of round trip time. */
  DISK_WINDOW_RTT_MS = 4,
  DISK_WINDOW_FACTOR = 3,
  DISK_WINDOW_FAST_US = 200, /* latencies up to this never count as slow */
  /* Clients count as idle once this time has passed since their last write. */
  DISK_WINDOW_IDLE_MS = 100,
  /* Interval at which the resync pauses to measure undisturbed write latency.
   */
  DISK_WINDOW_PERIOD_MS = 5000,
  DISK_WINDOW_PAUSE_MS = 200, /* the longest pause for such a measurement */
};

struct disk_window_samples {
  uint32_t us[DISK_WINDOW_SAMPLES], count;
};

struct disk_window {
  uint32_t chunks; /* window size: DISK_WINDOW_MIN to CORE_CHUNKS_MAX */
  uint32_t done;   /* chunks finished since the size was last adjusted */
  bool was_too_wide;
  struct disk_window_samples without_chunks, with_chunks;
  struct baseline baseline_us;
  uint64_t client_ms;       /* time of the last write; 0: none yet */
  uint64_t sample_ms;       /* time of the last sample */
  uint64_t next_pause_ms;   /* when the resync next pauses to measure latency */
  uint64_t paused_until_ms; /* no chunk begins before this time */
};

/* Called once, when the node starts. */
void resync_window_disk_new (struct disk_window *window, uint64_t now_ms);

/* Resets the window for a new resync. */
void resync_window_disk_start (struct disk_window *window);

/* Records that a client's write took TOOK_US (0: unknown) to become durable on
 * this node. WITH_CHUNKS is true if resync chunks were in flight.
 */
void resync_window_disk_wrote (struct disk_window *window, uint64_t now_ms,
                               uint64_t took_us, bool with_chunks);

/* Adjusts the window after a chunk has finished. */
void resync_window_disk_chunk_done (struct disk_window *window, uint64_t now_ms,
                                    uint64_t base_rtt_ms);

/* Returns how many chunks may be in flight: 0 during a pause. */
uint32_t resync_window_disk_chunks (const struct disk_window *window,
                                    uint64_t now_ms);

#endif /* DUET_CORE_RESYNC_WINDOW_DISK_H */
