/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * heartbeat.c: owns the timers of the link: when the peer was last heard, when
 * it must answer, and the round trip time.  liveness.c acts on these timers.
 */
#include "core/internal.h"
#include "heartbeat.h"

static struct heartbeat *
own (struct core *core)
{
  return (struct heartbeat *) &core->heartbeat;
}

static uint64_t
latest (uint64_t a, uint64_t b)
{
  return a > b ? a : b;
}

/* ---------------------------------------------------------- signs of life */

/* Resets the timers for a new link. */
void
heartbeat_start (struct core *core)
{
  struct heartbeat *heartbeat = own (core);

  heartbeat->received_ms = heartbeat->sent_ms = core->now_ms;
  heartbeat->back_ms = 0;
  heartbeat->ping_ms = 0;
  heartbeat->pong_token = heartbeat->ping_token;
  heartbeat_await_answer (core);
}

void
heartbeat_sent (struct core *core)
{
  own (core)->sent_ms = core->now_ms;
}

void
heartbeat_received (struct core *core)
{
  own (core)->received_ms = core->now_ms;
}

void
heartbeat_progress (struct core *core)
{
  own (core)->progress_ms = core->now_ms;
}

/* Counts partly transferred frames as signs of life, because a frame may need
 * longer than dead_ms on a slow link.
 */
void
heartbeat_note_path (struct core *core, const struct core_path *path)
{
  struct heartbeat *heartbeat = own (core);

  assert (path->received_ms <= core->now_ms && path->taken_ms <= core->now_ms &&
          path->back_ms <= core->now_ms);
  if (core->phase != LINK_DECIDED)
    return;
  heartbeat->received_ms = latest (heartbeat->received_ms, path->received_ms);
  heartbeat->progress_ms = latest (heartbeat->progress_ms, path->taken_ms);
  if (path->back_ms <
      core_add_time (heartbeat->received_ms, core->config.dead_ms))
    heartbeat->back_ms = latest (heartbeat->back_ms, path->back_ms);
}

/* ------------------------------------------------------------------ pings */

/* Returns the number for a ping that is sent now. */
uint64_t
heartbeat_next_ping (struct core *core)
{
  own (core)->ping_ms = core->now_ms;
  return ++own (core)->ping_token;
}

/* Tracks the minimum round trip time.  If later samples are longer, the value
 * rises slowly.
 */
static void
note_base_rtt (struct heartbeat *heartbeat, uint64_t took_ms)
{
  if (heartbeat->base_rtt_ms == 0 || took_ms < heartbeat->base_rtt_ms)
    heartbeat->base_rtt_ms = took_ms;
  else
    heartbeat->base_rtt_ms += (took_ms - heartbeat->base_rtt_ms) / 8;
}

/* Records that the peer has answered the ping numbered TOKEN. */
void
heartbeat_answered (struct core *core, uint64_t token)
{
  struct heartbeat *heartbeat = own (core);

  if (token == heartbeat->ping_token && heartbeat->ping_ms != 0) {
    heartbeat->rtt_ms = core->now_ms - heartbeat->ping_ms;
    note_base_rtt (heartbeat, heartbeat->rtt_ms);
  }
  if (token > heartbeat->pong_token)
    heartbeat->pong_token = token;
}

/* ------------------------------------------------------------- deadlines */

void
heartbeat_await_answer (struct core *core)
{
  own (core)->answer_ms = core->now_ms + core->config.dead_ms;
}

/* Returns when the peer was last heard, or when the network recovered. */
uint64_t
heartbeat_alive_ms (const struct core *core)
{
  return latest (core->heartbeat.received_ms, core->heartbeat.back_ms);
}

/* Returns the time at which acknowledgements will have been missing for FACTOR
 * times dead_ms, or UINT64_MAX if none is expected.
 */
uint64_t
heartbeat_stalled_at (const struct core *core, uint64_t factor)
{
  if (core->unacked.count == 0 && core->flush.asked == core->flush.done)
    return UINT64_MAX;
  return core_add_time (core->heartbeat.progress_ms,
                        core->config.dead_ms * factor);
}

void
heartbeat_advance (struct core *core)
{
  own (core)->late = core->phase == LINK_DECIDED &&
    core->now_ms >= heartbeat_stalled_at (core, 1);
}
