/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * liveness.c: sends the heartbeats (pings).  Drops the link if the peer is
 * silent, does not acknowledge frames, or does not answer in time.
 *
 * Each ping and pong says whether its sender is idle.  If both nodes are, the
 * link sleeps: pings are rare, the lease lapses, and silence is no failure.
 * Work, a client that connects, or the end of the sleep wakes the link with a
 * ping.  So a request waits no longer for a dead peer than on a busy link.
 * Releases up to 0.8 never report that they are idle.
 */
#include "core/internal.h"
#include "core/state/heartbeat.h"
#include "core/state/holder.h"
#include "core/state/lease.h"
#include "core/state/link.h"
#include "core/state/role.h"
#include "liveness.h"

/* -------------------------------------------------------------------- idle */

static bool
has_waiting_client (const struct core *core)
{
  for (uint32_t i = 0; i < CORE_CONNS_MAX; i++)
    if (core->conns.list[i].state == CONN_OPENING)
      return true;
  return false;
}

/* Does anything need the peer or the lease, now or at a later deadline? */
static bool
has_work (const struct core *core)
{
  if (core->peering.relation != REL_SYNC || core->resync.phase != SYNC_OFF ||
      role_is_changing (core) || core->stopping)
    return true;
  if (core->requests.writes > 0 || core->flush.asked != core->flush.done ||
      (core_is_primary (core) && core->flush.oldest_ms != 0))
    return true;
  if (core->target.issued_seq > core->target.applied_seq ||
      core->snapshot_link.busy)
    return true;
  return core->reply.due || core->verify.view.active ||
    has_waiting_client (core);
}

static bool
is_idle (const struct core *core)
{
  return core->now_ms >= core->heartbeat.work_ms + core->config.dead_ms &&
    !has_work (core);
}

static bool
needs_lease (const struct core *core)
{
  return core_is_primary (core) && !lease_holds (core);
}

/* Follows the peer's report in the ping or pong FRAME.  A primary falls asleep
 * only with a lease, because a sleep would hide that pongs come too late.
 */
static void
note_peer (struct core *core, const struct wire_frame *frame)
{
  if (frame->offset == 0)
    heartbeat_wake (core);
  else if (is_idle (core) && !needs_lease (core))
    heartbeat_sleep (core);
}

/* ------------------------------------------------------------------- pings */

static void
send_heartbeat (struct core *core, enum wire_type type, uint64_t token)
{
  struct wire_frame *frame = &link_send (core, type)->frame;

  heartbeat_note_report (core, is_idle (core));
  frame->arg = token;
  frame->offset = core->heartbeat.has_reported_idle;
}

/* Sends a ping, and returns its number. */
uint64_t
liveness_ping (struct core *core)
{
  uint64_t token = heartbeat_next_ping (core);

  send_heartbeat (core, WIRE_PING, token);
  lease_pinged (core);
  return token;
}

void
liveness_on_ping (struct core *core, const struct wire_frame *frame)
{
  lease_grant (core);
  send_heartbeat (core, WIRE_PONG, frame->arg);
  note_peer (core, frame);
}

void
liveness_on_pong (struct core *core, const struct wire_frame *frame)
{
  if (frame->arg > core->heartbeat.ping_token) {
    link_error (core, REASON_BAD_PONG);
    return;
  }
  heartbeat_answered (core, frame->arg);
  lease_answered (core, frame->arg);
  note_peer (core, frame);
}

void
liveness_on_status (struct core *core)
{
  if (core->now_ms >= core->heartbeat.received_ms + core->config.heartbeat_ms)
    heartbeat_wake (core);
}

/* Wakes the link if it is needed.  Called before any rule that sends data. */
void
liveness_advance (struct core *core)
{
  const struct heartbeat *heartbeat = &core->heartbeat;

  if (core->phase != LINK_DECIDED)
    return;
  if ((heartbeat->is_asleep || heartbeat->has_reported_idle) && has_work (core))
    heartbeat_note_work (core);
  if (heartbeat->is_asleep &&
      (core->now_ms >= heartbeat_sleep_ends_ms (core) ||
       (core->requests.used > 0 && needs_lease (core))))
    heartbeat_wake (core);
  if (heartbeat->is_ping_urgent)
    liveness_ping (core);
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
      core->snapshot_link.busy || core->heartbeat.is_asleep)
    return UINT64_MAX;
  return core_add_time (heartbeat_alive_ms (core), core->config.dead_ms);
}

/* Returns when the next ping is due. With arbiter=etcd, pings are sent
 * regularly to renew the lease. Otherwise any frame serves as a heartbeat, so a
 * ping is sent only if no other frame was.
 */
static uint64_t
ping_due_ms (const struct core *core)
{
  if (core->heartbeat.is_ping_urgent)
    return core->now_ms;
  if (core->heartbeat.is_asleep)
    return heartbeat_sleep_ends_ms (core);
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
  if (core->now_ms >= heartbeat_sleep_ends_ms (core))
    heartbeat_wake (core);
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
