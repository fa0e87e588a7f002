/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * throttle.c: how many chunks of a resync clients of a primary that
 * serves alone can bear; the rule is at the head of throttle.h.
 */
#include "throttle.h"

static void
restart (struct throttle *throttle)
{
  throttle->window = THROTTLE_LEAST;
  throttle->done = 0;
  throttle->settled = false;
  throttle->beside.count = 0;
}

void
throttle_new (struct throttle *throttle, uint64_t now_ms)
{
  *throttle = (struct throttle){ .window = THROTTLE_LEAST };
  pace_least_start (&throttle->calm_us, now_ms);
}

void
throttle_start (struct throttle *throttle)
{
  restart (throttle);
  throttle->held_ms = 0;
}

static bool
clients_write (const struct throttle *throttle, uint64_t now_ms)
{
  return throttle->client_ms != 0 &&
    now_ms - throttle->client_ms < THROTTLE_CLIENT_MS;
}

/* The median when there are enough of them, which begins anew, else 0. */
static uint32_t
take_median (struct throttle_samples *samples)
{
  uint32_t sorted[THROTTLE_SAMPLES] = { 0 }, i, at;

  if (samples->count < THROTTLE_SAMPLES)
    return 0;
  for (i = 0; i < THROTTLE_SAMPLES; i++) {
    for (at = i; at > 0 && sorted[at - 1] > samples->us[i]; at--)
      sorted[at] = sorted[at - 1];
    sorted[at] = samples->us[i];
  }
  samples->count = 0;
  return sorted[THROTTLE_SAMPLES / 2];
}

void
throttle_wrote (struct throttle *throttle, uint64_t now_ms, uint64_t took_us,
                bool beside)
{
  struct throttle_samples *samples = beside ? &throttle->beside
                                            : &throttle->calm;
  uint32_t calm_us;

  if (took_us == 0)
    return;
  if (!clients_write (throttle, now_ms))
    restart (throttle);
  throttle->client_ms = now_ms;
  if (throttle->sample_ms == now_ms)
    return;
  throttle->sample_ms = now_ms;
  samples->us[samples->count++ % THROTTLE_SAMPLES] = took_us < UINT32_MAX
    ? (uint32_t) took_us
    : UINT32_MAX;
  if (beside)
    return;
  calm_us = take_median (&throttle->calm);
  if (calm_us == 0)
    return;
  pace_least (&throttle->calm_us, now_ms, calm_us);
  throttle->look_ms = now_ms + THROTTLE_PERIOD_MS;
  throttle->held_ms = 0;
}

static bool
is_slow (struct throttle *throttle, uint64_t now_ms, uint64_t took_us)
{
  uint64_t calm_us = pace_least (&throttle->calm_us, now_ms, UINT64_MAX);

  return took_us > THROTTLE_UNFELT_US && took_us / THROTTLE_TIMES > calm_us;
}

static uint32_t
least_window (uint64_t base_rtt_ms)
{
  uint64_t least = THROTTLE_LEAST + base_rtt_ms / THROTTLE_WAY_MS;

  return least < PACE_MAX ? (uint32_t) least : PACE_MAX;
}

void
throttle_moved (struct throttle *throttle, uint64_t now_ms,
                uint64_t base_rtt_ms)
{
  uint32_t took_us, least = least_window (base_rtt_ms);

  if (throttle->window < least)
    throttle->window = least;
  if (!clients_write (throttle, now_ms) || now_ms < throttle->held_ms)
    return;
  if (now_ms >= throttle->look_ms) {
    throttle->look_ms = now_ms + THROTTLE_PERIOD_MS;
    throttle->held_ms = now_ms + THROTTLE_HOLD_MS;
    return;
  }
  if (++throttle->done < throttle->window ||
      (took_us = take_median (&throttle->beside)) == 0)
    return;
  throttle->done = 0;
  if (is_slow (throttle, now_ms, took_us)) {
    throttle->window /= 2;
    if (throttle->window < least)
      throttle->window = least;
    throttle->settled = true;
  }
  else {
    throttle->window += throttle->settled ? 1 : throttle->window;
    if (throttle->window > PACE_MAX)
      throttle->window = PACE_MAX;
  }
}

uint32_t
throttle_window (const struct throttle *throttle, uint64_t now_ms)
{
  if (!clients_write (throttle, now_ms))
    return PACE_MAX;
  return now_ms < throttle->held_ms ? 0 : throttle->window;
}
