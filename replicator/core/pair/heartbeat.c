/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * heartbeat.c: sends pings.  Drops the link if the peer is silent, does not
 * acknowledge frames, or does not answer in time.  Only this file changes
 * core->heartbeat.
 */
#include "core/internal.h"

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

uint64_t
heartbeat_ping (struct core *core)
{
  struct heartbeat *heartbeat = own (core);

  heartbeat->ping_ms = core->now_ms;
  link_send (core, WIRE_PING)->frame.arg = ++heartbeat->ping_token;
  lease_pinged (core);
  return heartbeat->ping_token;
}

void
on_ping (struct core *core, uint64_t token)
{
  lease_grant (core);
  link_send (core, WIRE_PONG)->frame.arg = token;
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

void
on_pong (struct core *core, uint64_t token)
{
  struct heartbeat *heartbeat = own (core);

  if (token > heartbeat->ping_token) {
    link_error (core, REASON_BAD_PONG);
    return;
  }
  if (token == heartbeat->ping_token && heartbeat->ping_ms != 0) {
    heartbeat->rtt_ms = core->now_ms - heartbeat->ping_ms;
    note_base_rtt (heartbeat, heartbeat->rtt_ms);
  }
  if (token > heartbeat->pong_token)
    heartbeat->pong_token = token;
  lease_answered (core, token);
}

/* ------------------------------------------------------------- deadlines */

void
heartbeat_await_answer (struct core *core)
{
  own (core)->answer_ms = core->now_ms + core->config.dead_ms;
}

static bool
awaits_answer (const struct core *core)
{
  if (core->phase == LINK_DRAINING || core->phase == LINK_HELLO)
    return true;
  if (core->phase != LINK_DECIDED)
    return false;
  return core->peering.relation == REL_CREATE ||
    core->resync.phase == SYNC_MARKS ||
    (core->peering.relation == REL_SYNC && !core->peering.peer_joined) ||
    core->disk.failed || core->this_link.resigning == RESIGN_REPORTED ||
    holder_awaits (core);
}

bool
heartbeat_misses_answer (const struct core *core)
{
  return awaits_answer (core) && core->now_ms >= core->heartbeat.answer_ms;
}

/* Returns the time at which a silent peer counts as dead.  While this node's
 * disk is busy with the peer's frames, the node receives nothing, so the
 * timeout is suspended.
 *
 * If the network recovers from an outage shorter than dead_ms, the timeout
 * starts again, because TCP needs time to retransmit the lost packets.
 */
static uint64_t
silent_at (const struct core *core)
{
  if (core->target.issued_seq > core->target.applied_seq ||
      core->this_link.snapshot_busy)
    return UINT64_MAX;
  return core_add_time (
    latest (core->heartbeat.received_ms, core->heartbeat.back_ms),
    core->config.dead_ms);
}

/* Returns the time at which acknowledgements will have been missing for FACTOR
 * times dead_ms, or UINT64_MAX if none is expected.
 */
static uint64_t
stalled_at (const struct core *core, uint64_t factor)
{
  if (core->unacked.count == 0 && core->flush.asked == core->flush.done)
    return UINT64_MAX;
  return core_add_time (core->heartbeat.progress_ms,
                        core->config.dead_ms * factor);
}

/* Returns when the next ping is due. With arbiter=etcd, pings are sent
 * regularly to renew the lease. Otherwise any frame serves as a heartbeat, so a
 * ping is sent only if the link is idle.
 */
static uint64_t
ping_due_ms (const struct core *core)
{
  return core_add_time (core_uses_etcd (core) ? core->heartbeat.ping_ms
                                              : core->heartbeat.sent_ms,
                        core->config.heartbeat_ms);
}

void
heartbeat_tick (struct core *core)
{
  if (core->phase != LINK_DECIDED)
    return;
  if (core->now_ms >= silent_at (core))
    link_drop_now (core, REASON_PEER_SILENT);
  else if (core->now_ms >= stalled_at (core, CORE_STALL_FACTOR))
    link_drop_now (core, REASON_PEER_STALLS);
  else if (core->now_ms >= ping_due_ms (core))
    heartbeat_ping (core);
}

void
heartbeat_advance (struct core *core)
{
  own (core)->late = core->phase == LINK_DECIDED &&
    core->now_ms >= stalled_at (core, 1);
}

uint64_t
heartbeat_deadline (const struct core *core)
{
  uint64_t deadline = awaits_answer (core) ? core->heartbeat.answer_ms
                                           : UINT64_MAX;
  const uint64_t others[] = {
    ping_due_ms (core),
    silent_at (core),
    stalled_at (core, core->heartbeat.late ? CORE_STALL_FACTOR : 1),
  };
  unsigned i;

  if (core->phase != LINK_DECIDED)
    return deadline;
  for (i = 0; i < sizeof others / sizeof others[0]; i++)
    if (others[i] < deadline)
      deadline = others[i];
  return deadline;
}
