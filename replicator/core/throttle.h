/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * throttle.h: how many chunks of a resync are in flight while the source
 * serves alone.
 *
 * Its clients do not wait for the target (ahead.c), so a slow link or a
 * slow disk there is no reason for fewer chunks.  But chunks use processor time
 * and this node's disk, also for the other copy if both are on one disk.  So
 * the node measures how long clients' writes take to become durable here, as
 * medians of THROTTLE_SAMPLES:
 *
 *   - Calm is the lowest median of the last 10 to 20 s while no chunk was in
 *     flight.  To measure it, chunks are held back for a moment now and then.
 *   - THROTTLE_TIMES calm is slow: about twice what clients wait when both
 *     nodes are in sync.  Slow writes halve the window, down to the minimum.
 *     Otherwise the window doubles until it was too wide for the first time,
 *     and then grows by one.  Each step waits until the effect of the last one
 *     is visible: as many chunks as the window is wide, and THROTTLE_SAMPLES
 *     writes beside them.
 *   - While no client writes, the window has its full size.
 *
 * Least progress: at least two chunks are in flight, one that is read and sent
 * while the other one is made durable, and one more for each THROTTLE_WAY_MS of
 * the round trip.  Exceptions are the moments for measuring calm, at most a
 * twenty-fifth of the time.  With only one chunk, a resync beside a client took
 * 1.4 times as long, and the p99 latency of the client's writes was a quarter
 * lower.
 */
#ifndef DUET_CORE_THROTTLE_H
#define DUET_CORE_THROTTLE_H

#include <stdbool.h>
#include <stdint.h>

#include "pace.h"

enum {
  THROTTLE_SAMPLES = 8,     /* one for each millisecond at most */
  THROTTLE_LEAST = 2,       /* chunks; also when a client begins to write */
  THROTTLE_WAY_MS = 4,      /* for each of the round trip one more */
  THROTTLE_TIMES = 3,       /* as long as calm */
  THROTTLE_UNFELT_US = 200, /* is never slow */
  THROTTLE_CLIENT_MS = 100, /* clients write: that long after one of them did */
  THROTTLE_PERIOD_MS = 5000, /* between looks at calm */
  THROTTLE_HOLD_MS = 200,    /* for such a look, at most */
};

struct throttle_samples {
  uint32_t us[THROTTLE_SAMPLES], count;
};

struct throttle {
  uint32_t window; /* chunks, THROTTLE_LEAST..PACE_MAX */
  uint32_t done;   /* chunks since the window was changed */
  bool settled;    /* it was too wide once */
  struct throttle_samples calm, beside;
  struct pace_least calm_us; /* medians */
  uint64_t client_ms;        /* the last write; 0: none yet */
  uint64_t sample_ms;        /* the last one that was counted */
  uint64_t look_ms;          /* when calm is to be looked at again */
  uint64_t held_ms;          /* until then no chunk begins */
};

/* Once, before all else. */
void throttle_new (struct throttle *throttle, uint64_t now_ms);

/* A resync begins. */
void throttle_start (struct throttle *throttle);

/* A client's write has become durable here TOOK_US after it began (0: not
 * known); BESIDE: chunks were on their way.
 */
void throttle_wrote (struct throttle *throttle, uint64_t now_ms,
                     uint64_t took_us, bool beside);

/* A chunk is done with; the round trip to the peer takes WAY_MS. */
void throttle_moved (struct throttle *throttle, uint64_t now_ms,
                     uint64_t base_rtt_ms);

/* Chunks that may be on their way; 0: none is to begin before held_ms. */
uint32_t throttle_window (const struct throttle *throttle, uint64_t now_ms);

#endif /* DUET_CORE_THROTTLE_H */
