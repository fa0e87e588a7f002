/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * stalls.h: decides whether the requests of a node or proxy wait too long.  A
 * stall is a period in which a request waits for STALLS_SLOW_MS or longer.
 * Two cases are a problem:
 *
 *   - A request is still waiting after STALLS_LONG_FACTOR times that limit.
 *   - STALLS_REPEATS stalls have ended within STALLS_WINDOW_MS.  This problem
 *     lasts for STALLS_HOLD_MS, so that a monitor sees it once a minute.
 *
 * The caller provides the time and the lock.
 */
#ifndef DUET_STALLS_H
#define DUET_STALLS_H

#include <stdint.h>

enum {
  STALLS_SLOW_MS = 3000,
  STALLS_LONG_FACTOR = 5,
  STALLS_REPEATS = 3,
  STALLS_WINDOW_MS = 5 * 60 * 1000,
  STALLS_HOLD_MS = 90 * 1000,
  STALLS_TEXT = 128,
};

struct stalls {
  uint64_t slow_ms;
  uint64_t count; /* since the start */
  struct stall {
    uint64_t ended_ms;
    uint64_t longest_ms;  /* the longest wait of one of its requests */
  } last[STALLS_REPEATS]; /* newest first */
};

/* TIMEOUT_MS is dead= or timeout=.  It replaces STALLS_SLOW_MS if it is longer,
 * because the administrator expects such waits.
 */
void stalls_init (struct stalls *stalls, uint64_t timeout_ms);

/* Records that a request has ended.  Leave out requests that are expected to
 * be slow, such as those that a failover has delayed.
 */
void stalls_add (struct stalls *stalls, uint64_t began_ms, uint64_t now_ms);

/* Returns true if there is a problem, and describes it in TEXT.  OLDEST_MS is
 * the time at which the oldest waiting request began, or NOW_MS if none waits.
 */
bool stalls_describe (const struct stalls *stalls, uint64_t oldest_ms,
                      uint64_t now_ms, char text[STALLS_TEXT]);

#endif /* DUET_STALLS_H */
