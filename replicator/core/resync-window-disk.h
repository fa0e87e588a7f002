/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-window-disk.h: the window of a resync (its chunks in flight) while
 * clients' writes wait only for this node's disk.
 *
 * A slow link or a slow target is no reason for fewer chunks then.  But chunks
 * use this node's processors and disk.  So the node measures how long clients'
 * writes take, as medians of DISK_WINDOW_SAMPLES:
 *
 *   - The baseline is measured while no chunk is in flight.  For this, the
 *     resync pauses for a moment, at most for a twenty-fifth of the time.
 *   - Writes are slow if they take DISK_WINDOW_FACTOR times the baseline.  That
 *     is about twice what clients wait when both nodes are in sync.
 *   - Slow writes halve the window.  Otherwise the window doubles, until it was
 *     too wide for the first time, and then grows by one.
 *   - Each change waits for the effect of the last one: for as many chunks as
 *     the window is wide, and for a new median.
 *   - While clients are idle, the window has its full size.
 *
 * With the smallest window, one chunk is read and sent while a second one is
 * made durable.  With only one chunk, a resync beside a client took 1.4 times
 * as long, and the p99 latency of the client's writes was a quarter lower.
 */
#ifndef DUET_CORE_RESYNC_WINDOW_DISK_H
#define DUET_CORE_RESYNC_WINDOW_DISK_H

#include "core.h"
#include "latency-baseline.h"

enum {
  DISK_WINDOW_SAMPLES = 8, /* at most one write is sampled per millisecond */
  DISK_WINDOW_MIN = 2,
  /* The minimum grows by one chunk per this many ms of round trip time. */
  DISK_WINDOW_RTT_MS = 4,
  DISK_WINDOW_FACTOR = 3,
  DISK_WINDOW_FAST_US = 200, /* a write that is this fast is never slow */
  /* Clients count as idle this long after their last write. */
  DISK_WINDOW_IDLE_MS = 100,
  DISK_WINDOW_PERIOD_MS = 5000, /* between measurements of the baseline */
  DISK_WINDOW_PAUSE_MS = 200,   /* the longest pause for such a measurement */
};

struct disk_window_samples {
  uint32_t us[DISK_WINDOW_SAMPLES], count;
};

struct disk_window {
  uint32_t chunks; /* DISK_WINDOW_MIN to CORE_CHUNKS_MAX */
  uint32_t done;   /* chunks finished since the last change */
  bool was_too_wide;
  struct disk_window_samples without_chunks, with_chunks;
  struct baseline baseline_us;
  uint64_t client_ms;       /* time of the last write; 0: none yet */
  uint64_t sample_ms;       /* time of the last sample */
  uint64_t next_pause_ms;   /* when the baseline is measured again */
  uint64_t paused_until_ms; /* no chunk begins before this time */
};

/* Called once, when the node starts. */
void disk_window_new (struct disk_window *window, uint64_t now_ms);

/* Resets the window for a new resync. */
void disk_window_start (struct disk_window *window);

/* Records that a client's write took TOOK_US (0: unknown) to become durable on
 * this node. WITH_CHUNKS is true if resync chunks were in flight.
 */
void disk_window_wrote (struct disk_window *window, uint64_t now_ms,
                        uint64_t took_us, bool with_chunks);

/* Adjusts the window after a chunk has finished. */
void disk_window_chunk_done (struct disk_window *window, uint64_t now_ms,
                             uint64_t base_rtt_ms);

/* Returns how many chunks may be in flight: 0 during a pause. */
uint32_t disk_window_chunks (const struct disk_window *window, uint64_t now_ms);

#endif /* DUET_CORE_RESYNC_WINDOW_DISK_H */
