/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-speed.c: decides how a resync and clients share the link and the
 * disks.  Only this file changes core->speed.
 *
 * A source that serves alone acknowledges a write when it is durable here.  The
 * resync then has two stages:
 *
 *   1. Clients are independent of the link.  While much is left to send, or the
 *      queue is long, a write only sets dirty bits (resync-client-writes.c).  Its blocks are
 *      sent later, once, however often they were written.  The window, the
 *      number of chunks in flight, follows the clients' latency (resync-window-disk.h).
 *   2. Clients that write faster than the link would keep the resync from
 *      ending.  So after 1.5 times the initial bytes, writes wait for room in
 *      the queue.  The window follows the delay of that queue (resync-window-link.h).
 *
 * A reconcile, and a resync with durability=flush, have only stage 2.
 * resync-rate= limits both stages.  "Limits of a resync" in docs/performance.md
 * shows what happens without each of these rules.
 */
#include "flush.h"
#include "data-send.h"
#include "internal.h"
#include "lease.h"
#include "resync-source.h"

enum {
  QUEUE_MS = 50,  /* a queue is long above this delay plus two round trips */
  MUCH_PART = 8,  /* much is left above an eighth of the initial bytes */
  RATE_MS = 1000, /* a refill counts at most so much time */
  RATE_TICK_MS = 10,
};

/* core->speed is constant for all other files. */
static struct speed *
own (struct core *core)
{
  return (struct speed *) &core->speed;
}

void
speed_new (struct core *core)
{
  disk_window_new (&own (core)->disk, core->now_ms);
}

void
speed_begin (struct core *core)
{
  struct speed *speed = own (core);

  link_window_start (&speed->link, core->now_ms);
  disk_window_start (&speed->disk);
  speed->tokens = 0;
  speed->refilled_ms = core->now_ms;
}

/* ----------------------------------------------------------- decisions */

static bool
serves_alone (const struct core *core)
{
  return core->peering.relation == REL_SOURCE &&
    core->resync.phase == SYNC_COPY && !core->record.both &&
    !core_by_flush (core);
}

static bool
is_first_stage (const struct core *core)
{
  return serves_alone (core) &&
    core->resync.done_bytes / 3 <= core->resync.total_bytes / 2;
}

static uint64_t
long_queue_ms (const struct core *core)
{
  return QUEUE_MS + 2 * core->heartbeat.base_rtt_ms;
}

uint32_t
speed_window (const struct core *core)
{
  return is_first_stage (core) && core->config.resync_rate == 0
    ? disk_window_chunks (&core->speed.disk, core->now_ms)
    : core->speed.link.chunks;
}

bool
speed_defers_writes (const struct core *core)
{
  if (!is_first_stage (core))
    return false;
  if (core->resync.done_bytes < core->resync.total_bytes &&
      marks_dirty_bytes (core->marks) > core->resync.total_bytes / MUCH_PART)
    return true;
  return frames_oldest_ms (core) > long_queue_ms (core);
}

/* The queue is kept short in two cases.  A target can join only after it has
 * received the whole queue.  And a lease ends if heartbeats wait in the queue
 * for too long.
 */
uint64_t
speed_queue_max (const struct core *core)
{
  enum { MIN_BYTES = 256 * 1024, LEASE_PART = 4 };
  uint64_t max_ms = UINT64_MAX, bytes;

  if (core_by_etcd (core))
    max_ms = core->config.lease_ms / LEASE_PART;
  if (serves_alone (core) && long_queue_ms (core) < max_ms)
    max_ms = long_queue_ms (core);
  if (max_ms == UINT64_MAX || core->speed.flow_rate == 0)
    return CORE_SENT_BYTES_MAX;
  bytes = core->speed.flow_rate * max_ms;
  if (bytes > CORE_SENT_BYTES_MAX)
    return CORE_SENT_BYTES_MAX;
  return bytes > MIN_BYTES ? bytes : MIN_BYTES;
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
  /* The bucket holds the bytes of a tenth of a second. */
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
  return core->speed.disk.paused_until_ms > core->now_ms
    ? core->speed.disk.paused_until_ms
    : UINT64_MAX;
}

/* -------------------------------------------------------- measurements */

void
speed_sent (struct core *core, uint64_t bytes)
{
  own (core)->tokens -= (int64_t) bytes;
}

void
speed_chunk_equal (struct core *core)
{
  disk_window_chunk_done (&own (core)->disk, core->now_ms,
                          core->heartbeat.base_rtt_ms);
}

void
speed_chunk_acked (struct core *core, const struct chunk *chunk)
{
  link_window_acked (&own (core)->link, core->now_ms,
                     core->now_ms - chunk->since_ms, chunk->ahead_bytes);
  speed_chunk_equal (core);
}

void
speed_client_sent (struct core *core)
{
  link_window_client (&own (core)->link, core->now_ms);
}

void
speed_client_wrote (struct core *core, uint64_t took_us)
{
  disk_window_wrote (&own (core)->disk, core->now_ms, took_us,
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
