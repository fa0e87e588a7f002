/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * stalls.c: counts the periods in which requests wait for seconds.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "stalls.h"

void
stalls_init (struct stalls *stalls, uint64_t timeout_ms)
{
  *stalls = (struct stalls){
    .slow_ms = timeout_ms > STALLS_SLOW_MS ? timeout_ms : STALLS_SLOW_MS,
  };
}

void
stalls_add (struct stalls *stalls, uint64_t began_ms, uint64_t now_ms)
{
  struct stall *newest = &stalls->last[0];

  if (now_ms < began_ms + stalls->slow_ms)
    return;
  /* Requests that have waited at the same time belong to one stall. */
  if (stalls->count == 0 || now_ms >= newest->ended_ms + stalls->slow_ms) {
    memmove (newest + 1, newest, (STALLS_REPEATS - 1) * sizeof *newest);
    *newest = (struct stall){ .ended_ms = now_ms };
    stalls->count++;
  }
  if (now_ms - began_ms > newest->longest_ms)
    newest->longest_ms = now_ms - began_ms;
}

static bool
are_repeated (const struct stalls *stalls, uint64_t now_ms)
{
  uint64_t newest_ms = stalls->last[0].ended_ms;

  return stalls->count >= STALLS_REPEATS &&
    newest_ms - stalls->last[STALLS_REPEATS - 1].ended_ms <= STALLS_WINDOW_MS &&
    now_ms < newest_ms + STALLS_HOLD_MS;
}

bool
stalls_describe (const struct stalls *stalls, uint64_t oldest_ms,
                 uint64_t now_ms, char text[STALLS_TEXT])
{
  text[0] = '\0';
  if (now_ms >= oldest_ms + STALLS_LONG_FACTOR * stalls->slow_ms)
    snprintf (text, STALLS_TEXT, "a request has been waiting for %" PRIu64 " s",
              (now_ms - oldest_ms) / 1000);
  else if (are_repeated (stalls, now_ms))
    snprintf (text, STALLS_TEXT,
              "requests have stalled repeatedly, the last time for %" PRIu64
              " s",
              stalls->last[0].longest_ms / 1000);
  return text[0] != '\0';
}
