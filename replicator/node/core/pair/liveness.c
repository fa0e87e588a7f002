/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * liveness.c: sends the heartbeats (pings).  Drops the link if the peer is
 * silent, does not acknowledge frames, or does not answer in time.
 */
#include "core/internal.h"
#include "core/state/heartbeat.h"
#include "core/state/holder.h"
#include "core/state/lease.h"
#include "core/state/link.h"
#include "liveness.h"

/* ------------------------------------------------------------------- pings */

/* Sends a ping, and returns its number. */
uint64_t
liveness_ping (struct core *core)
{
  uint64_t token = heartbeat_next_ping (core);

  link_send (core, WIRE_PING)->frame.arg = token;
  lease_pinged (core);
  return token;
}

void
liveness_on_ping (struct core *core, uint64_t token)
{
  lease_grant (core);
  link_send (core, WIRE_PONG)->frame.arg = token;
}

void
liveness_on_pong (struct core *core, uint64_t token)
{
  if (token > core->heartbeat.ping_token) {
    link_error (core, REASON_BAD_PONG);
    return;
  }
  heartbeat_answered (core, token);
  lease_answered (core, token);
}

/* ---------------------------------------------------------------- timeouts */

/* Does this node wait until the peer has stored something in its metadata? */
static bool
awaits_peer_disk (const struct core *core)
{
  return core->peering.relation == REL_CREATE ||
    core->resync.phase == SYNC_MARKS ||
    (core->peering.relation == REL_SYNC && !core->peering.peer_joined) ||
    holder_awaits (core);
}

/* Returns when the peer's answer is late, or UINT64_MAX if none is expected.  A
 * busy disk gets as much time for the metadata as for a write.  Heartbeats show
 * meanwhile that the peer is running.
 */
static uint64_t
answer_due_ms (const struct core *core)
{
  if (core->phase == LINK_DRAINING || core->phase == LINK_HELLO)
    return core->heartbeat.answer_ms;
  if (core->phase != LINK_DECIDED)
    return UINT64_MAX;
  if (core->disk.failed || core->pause.resigning == RESIGN_REPORTED)
    return core->heartbeat.answer_ms;
  return awaits_peer_disk (core)
    ? core->heartbeat.answer_ms + (CORE_STALL_FACTOR - 1) * core->config.dead_ms
    : UINT64_MAX;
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
      core->snapshot_link.busy)
    return UINT64_MAX;
  return core_add_time (heartbeat_alive_ms (core), core->config.dead_ms);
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

/* The peer's disk is slow, but works.  The peer limits how long it says so. */
void
liveness_on_progress (struct core *core)
{
  heartbeat_progress (core);
  if (!core->disk.failed && core->pause.resigning != RESIGN_REPORTED)
    heartbeat_await_answer (core);
}

void
liveness_check_answer (struct core *core)
{
  if (core->now_ms >= answer_due_ms (core))
    link_bye (core, WIRE_BYE_DEADLINE, REASON_PEER_SLOW_TO_ANSWER);
}

void
liveness_tick (struct core *core)
{
  if (core->phase != LINK_DECIDED)
    return;
  if (core->now_ms >= silent_at (core))
    link_drop_now (core, REASON_PEER_SILENT);
  else if (core->now_ms >= heartbeat_stalled_at (core, CORE_STALL_FACTOR))
    link_drop_now (core, REASON_PEER_STALLS);
  else if (core->now_ms >= ping_due_ms (core))
    liveness_ping (core);
}

uint64_t
liveness_deadline (const struct core *core)
{
  uint64_t deadline = answer_due_ms (core);
  const uint64_t others[] = {
    ping_due_ms (core),
    silent_at (core),
    heartbeat_stalled_at (core, core->heartbeat.late ? CORE_STALL_FACTOR : 1),
  };
  unsigned i;

  if (core->phase != LINK_DECIDED)
    return deadline;
  for (i = 0; i < sizeof others / sizeof others[0]; i++)
    if (others[i] < deadline)
      deadline = others[i];
  return deadline;
}
