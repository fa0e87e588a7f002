/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pace.c: how many chunks of a resync may be on their way; the rule
 * and its promises are at the head of pace.h.
 */
#include <assert.h>

#include "pace.h"
#include "marks.h"

void
pace_start (struct pace *pace, uint64_t now_ms)
{
  *pace = (struct pace){
    .window = 2,
  };
  pace_least_start (&pace->took_ms, now_ms);
}

void
pace_least_start (struct pace_least *least, uint64_t now_ms)
{
  *least = (struct pace_least){ UINT64_MAX, UINT64_MAX, now_ms };
}

uint64_t
pace_least (struct pace_least *least, uint64_t now_ms, uint64_t value)
{
  if (now_ms - least->period_ms >= PACE_PERIOD_MS) {
    least->before = least->now;
    least->now = UINT64_MAX;
    least->period_ms = now_ms;
  }
  if (value < least->now)
    least->now = value;
  return least->now < least->before ? least->now : least->before;
}

void
pace_client (struct pace *pace, uint64_t now_ms)
{
  pace->clients_until_ms = now_ms + PACE_CLIENT_MS;
}

void
pace_acked (struct pace *pace, uint64_t now_ms, uint64_t took_ms,
            uint64_t ahead_bytes)
{
  uint64_t least_ms = pace_least (&pace->took_ms, now_ms, took_ms);
  uint64_t share = ahead_bytes / 2 / MARKS_CHUNK, most = PACE_MAX;
  uint64_t allowed_ms = PACE_SLOW_MS;

  assert (pace->window >= 1 && pace->window <= PACE_MAX);
  if (now_ms < pace->clients_until_ms && allowed_ms > least_ms)
    allowed_ms = least_ms;
  if (took_ms - least_ms > allowed_ms) {
    if (share < 1)
      share = 1;
    if (share < most)
      most = share;
  }
  if (pace->window > most) {
    pace->acks = 0;
    pace->window /= 2;
    if (pace->window < most)
      pace->window = (uint32_t) most;
  }
  else if (++pace->acks >= pace->window) {
    pace->acks = 0;
    if (pace->window < most)
      pace->window++;
  }
}
