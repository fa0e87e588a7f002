/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * heartbeat.c: owns the timers of the link: when the peer was last heard, when
 * it must answer, how long the link sleeps, and the round trip time.
 * liveness.c acts on these timers.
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
  heartbeat->is_asleep = heartbeat->has_reported_idle = false;
  heartbeat->is_ping_urgent = false;
  heartbeat->waking_until_ms = 0;
  heartbeat_await_answer (core);
}

static void
note_frame (struct core *core, enum wire_type type)
{
  if (type != WIRE_PING && type != WIRE_PONG)
    heartbeat_note_work (core);
}

void
heartbeat_sent (struct core *core, enum wire_type type)
{
  own (core)->sent_ms = core->now_ms;
  note_frame (core, type);
}

void
heartbeat_received (struct core *core, enum wire_type type)
{
  own (core)->received_ms = core->now_ms;
  note_frame (core, type);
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
  own (core)->is_ping_urgent = false;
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

/* ------------------------------------------------------------------ sleep */

/* A peer that may be asleep gets a ping before any data.  On a slow link, it
 * must send heartbeats while a long frame arrives.
 */
void
heartbeat_note_work (struct core *core)
{
  own (core)->work_ms = core->now_ms;
  own (core)->is_ping_urgent |= core->heartbeat.has_reported_idle;
  heartbeat_wake (core);
}

void
heartbeat_note_request (struct core *core)
{
  if (core->now_ms < core->heartbeat.request_ms + CORE_LONE_READ_MS)
    heartbeat_note_work (core);
  own (core)->request_ms = core->now_ms;
}

void
heartbeat_note_report (struct core *core, bool is_idle)
{
  own (core)->has_reported_idle = is_idle;
}

void
heartbeat_sleep (struct core *core)
{
  own (core)->is_asleep = true;
  own (core)->is_ping_urgent = false;
}

/* The backup sleeps one beat longer, so that normally only one node pings. */
uint64_t
heartbeat_sleep_ends_ms (const struct core *core)
{
  uint64_t beats = CORE_SLEEP_BEATS + !core_is_primary (core);

  return core->heartbeat.received_ms + beats * core->config.heartbeat_ms;
}

/* Ends the sleep with a ping.  The peer counts as last heard a little earlier,
 * so that it has less than dead_ms for its answer.  On a link that is awake,
 * one beat has passed before a ping.  And a proxy's request has waited for a
 * quarter of its time limit before the proxy asks the backup.  A third of
 * dead_ms covers both.
 *
 * A node that has overslept gains no time: its process may have been frozen.
 */
void
heartbeat_wake (struct core *core)
{
  struct heartbeat *heartbeat = own (core);

  if (!heartbeat->is_asleep)
    return;
  uint64_t ends_ms = heartbeat_sleep_ends_ms (core);
  uint64_t woke_ms = core->now_ms < ends_ms ? core->now_ms : ends_ms;
  uint64_t passed_ms = latest (core->config.heartbeat_ms,
                               core->config.dead_ms / 3);

  if (woke_ms > heartbeat->received_ms + passed_ms)
    heartbeat->received_ms = woke_ms - passed_ms;
  heartbeat->waking_until_ms = heartbeat->received_ms + core->config.dead_ms;
  heartbeat->is_asleep = false;
  heartbeat->is_ping_urgent = true;
}

bool
heartbeat_is_resting (const struct core *core)
{
  return core->phase == LINK_DECIDED &&
    (core->heartbeat.is_asleep ||
     core->now_ms < core->heartbeat.waking_until_ms);
}

bool
core_is_asleep (const struct core *core)
{
  return core->phase == LINK_DECIDED && core->heartbeat.is_asleep;
}

uint64_t
core_peer_heard_ms (const struct core *core)
{
  return core->heartbeat.received_ms;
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
