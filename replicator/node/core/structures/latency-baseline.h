/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * latency-baseline.h: the lowest latency of the last 10 to 20 s.
 *
 * This period is long enough for an oversized resync window to shrink, so that
 * an undisturbed latency is measured.  The period is short enough to forget an
 * earlier, faster state of the machine.
 */
#ifndef DUET_CORE_LATENCY_BASELINE_H
#define DUET_CORE_LATENCY_BASELINE_H

#include <stdint.h>

enum { BASELINE_PERIOD_MS = 10000 };

#define BASELINE_NONE UINT64_MAX

struct baseline {
  uint64_t current, previous; /* the minimum of each period */
  uint64_t since_ms;          /* when the current period began */
};

static inline void
baseline_start (struct baseline *baseline, uint64_t now_ms)
{
  *baseline = (struct baseline){ BASELINE_NONE, BASELINE_NONE, now_ms };
}

/* Adds SAMPLE, which may be BASELINE_NONE, and returns the baseline. */
static inline uint64_t
baseline_update (struct baseline *baseline, uint64_t now_ms, uint64_t sample)
{
  if (now_ms - baseline->since_ms >= BASELINE_PERIOD_MS)
    *baseline = (struct baseline){ BASELINE_NONE, baseline->current, now_ms };
  if (sample < baseline->current)
    baseline->current = sample;
  return baseline->current < baseline->previous ? baseline->current
                                                : baseline->previous;
}

#endif /* DUET_CORE_LATENCY_BASELINE_H */
