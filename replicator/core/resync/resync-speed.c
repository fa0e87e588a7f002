/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-speed.c: decides how fast a resync sends its chunks.  Only this file
 * changes core->speed.  resync-writes.c decides when clients wait.
 *
 * The window is the number of chunks that may be in flight.
 *
 *   - In the first stage of a resync, clients' writes do not wait for the link.
 *     They compete with the resync only for this node's disk.  So the window
 *     follows the latency of these writes (resync-window-disk.h).
 *   - Otherwise, or if resync-rate= is set, the window follows the delay of the
 *     send queue (resync-window-link.h).
 *
 * resync-rate= also limits the bytes per second.
 *
 * Both windows trade some speed of the resync for a much lower latency of
 * clients.  To see what a rule gains, switch it off and run the model in
 * tests/unit/pair-model.h.
 */
#include "core/internal.h"
#include "core/state/chunk.h"
#include "core/structures/resync-window-disk.h"
#include "core/structures/resync-window-link.h"
#include "resync-speed.h"

enum {
  RATE_MS = 1000, /* longest interval that one token refill covers */
  RATE_TICK_MS = 10,
};

static struct speed *
own (struct core *core)
{
  return (struct speed *) &core->speed;
}

void
resync_speed_new (struct core *core)
{
  resync_window_disk_new (&own (core)->disk, core->now_ms);
}

void
resync_speed_begin (struct core *core)
{
  struct speed *speed = own (core);

  resync_window_link_start (&speed->link, core->now_ms);
  resync_window_disk_start (&speed->disk);
  speed->tokens = 0;
  speed->refilled_ms = core->now_ms;
}

/* ----------------------------------------------------------- decisions */

uint32_t
resync_speed_window (const struct core *core, bool first_stage)
{
  return first_stage && core->config.resync_rate == 0
    ? resync_window_disk_chunks (&core->speed.disk, core->now_ms)
    : core->speed.link.chunks;
}

void
resync_speed_refill (struct core *core)
{
  struct speed *speed = own (core);
  uint64_t rate = core->config.resync_rate;
  uint64_t passed = core->now_ms - speed->refilled_ms;

  speed->refilled_ms = core->now_ms;
  if (passed > RATE_MS)
    passed = RATE_MS;
  speed->tokens += (int64_t) (rate * passed / 1000);
  /* The token bucket holds at most 100 ms worth of data. */
  if (speed->tokens > (int64_t) (rate / 10 + 1))
    speed->tokens = (int64_t) (rate / 10 + 1);
}

bool
resync_speed_is_capped (const struct core *core)
{
  return core->config.resync_rate != 0 && core->speed.tokens <= 0;
}

uint64_t
resync_speed_deadline (const struct core *core)
{
  if (core->resync.phase != SYNC_COPY)
    return UINT64_MAX;
  if (resync_speed_is_capped (core))
    return core->now_ms + RATE_TICK_MS;
  return core->speed.disk.paused_until_ms > core->now_ms
    ? core->speed.disk.paused_until_ms
    : UINT64_MAX;
}

/* -------------------------------------------------------- measurements */

void
resync_speed_sent (struct core *core, uint64_t bytes)
{
  own (core)->tokens -= (int64_t) bytes;
}

void
resync_speed_chunk_equal (struct core *core)
{
  resync_window_disk_chunk_done (&own (core)->disk, core->now_ms,
                                 core->heartbeat.base_rtt_ms);
}

void
resync_speed_chunk_acked (struct core *core, const struct chunk *chunk)
{
  resync_window_link_acked (&own (core)->link, core->now_ms,
                            core->now_ms - chunk->since_ms,
                            chunk->client_bytes);
  resync_speed_chunk_equal (core);
}

void
resync_speed_client_sent (struct core *core)
{
  resync_window_link_client (&own (core)->link, core->now_ms);
}

void
resync_speed_client_wrote (struct core *core, uint64_t took_us)
{
  resync_window_disk_wrote (&own (core)->disk, core->now_ms, took_us,
                            chunk_any_busy (core));
}

void
resync_speed_flow_begin (struct core *core)
{
  own (core)->flow_since_ms = core->now_ms;
  own (core)->flow_bytes = 0;
}

void
resync_speed_flow_acked (struct core *core, uint64_t bytes)
{
  enum { SAMPLE_MS = 200 };
  struct speed *speed = own (core);
  uint64_t took_ms = core->now_ms - speed->flow_since_ms;

  speed->flow_bytes += bytes;
  if (took_ms < SAMPLE_MS)
    return;
  speed->flow_rate = speed->flow_bytes / took_ms + 1;
  resync_speed_flow_begin (core);
}
