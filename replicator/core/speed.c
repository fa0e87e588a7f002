/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * speed.c: how fast a resync goes.  Only this file changes core->speed.
 *
 * The number of chunks that are on their way is the window of pace.h or of
 * throttle.h.  resync-rate= is the user's limit.
 */
#include "ahead.h"
#include "internal.h"
#include "source.h"

enum {
  RATE_MS = 1000, /* what was not sent for longer is not made up */
  RATE_TICK_MS = 10,
};

_Static_assert((int) PACE_MAX == (int) CORE_CHUNKS_MAX,
               "a place for each chunk");

/* Constant for the others only, as the record (record.c). */
static struct speed *
own (struct core *core)
{
  return (struct speed *) &core->speed;
}

void
speed_new (struct core *core)
{
  throttle_new (&own (core)->throttle, core->now_ms);
}

void
speed_begin (struct core *core)
{
  struct speed *speed = own (core);

  pace_start (&speed->pace, core->now_ms);
  throttle_start (&speed->throttle);
  speed->tokens = 0;
  speed->refilled_ms = core->now_ms;
}

/* Where nobody waits for what stands behind the chunks, as many as clients can
 * bear beside their own writes.
 */
uint32_t
speed_window (const struct core *core)
{
  return ahead_may (core) && core->config.resync_rate == 0
    ? throttle_window (&core->speed.throttle, core->now_ms)
    : core->speed.pace.window;
}

void
speed_refill (struct core *core)
{
  struct speed *speed = own (core);
  uint64_t rate = core->config.resync_rate;
  uint64_t passed = core->now_ms - speed->refilled_ms;

  speed->refilled_ms = core->now_ms;
  if (passed > RATE_MS)
    passed = RATE_MS;
  speed->tokens += (int64_t) (rate * passed / 1000);
  /* At most a tenth of a second in store. */
  if (speed->tokens > (int64_t) (rate / 10 + 1))
    speed->tokens = (int64_t) (rate / 10 + 1);
}

bool
speed_is_capped (const struct core *core)
{
  return core->config.resync_rate != 0 && core->speed.tokens <= 0;
}

uint64_t
speed_deadline (const struct core *core)
{
  if (core->resync.phase != SYNC_COPY)
    return UINT64_MAX;
  if (speed_is_capped (core))
    return core->now_ms + RATE_TICK_MS;
  return core->speed.throttle.held_ms > core->now_ms
    ? core->speed.throttle.held_ms
    : UINT64_MAX;
}

void
speed_sent (struct core *core, uint64_t bytes)
{
  own (core)->tokens -= (int64_t) bytes;
}

void
speed_chunk_equal (struct core *core)
{
  throttle_moved (&own (core)->throttle, core->now_ms,
                  core->heartbeat.base_rtt_ms);
}

void
speed_chunk_acked (struct core *core, const struct chunk *chunk)
{
  pace_acked (&own (core)->pace, core->now_ms, core->now_ms - chunk->since_ms,
              chunk->ahead_bytes);
  speed_chunk_equal (core);
}

void
speed_client_sent (struct core *core)
{
  pace_client (&own (core)->pace, core->now_ms);
}

void
speed_client_wrote (struct core *core, uint64_t took_us)
{
  throttle_wrote (&own (core)->throttle, core->now_ms, took_us,
                  sync_moves_chunks (core));
}

void
speed_flow_begin (struct core *core)
{
  own (core)->flow_since_ms = core->now_ms;
  own (core)->flow_bytes = 0;
}

void
speed_flow_acked (struct core *core, uint64_t bytes)
{
  enum { SAMPLE_MS = 200 };
  struct speed *speed = own (core);
  uint64_t took_ms = core->now_ms - speed->flow_since_ms;

  speed->flow_bytes += bytes;
  if (took_ms < SAMPLE_MS)
    return;
  speed->flow_rate = speed->flow_bytes / took_ms + 1;
  speed_flow_begin (core);
}
