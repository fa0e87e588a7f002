/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * link.c: the phases of the link to the peer, the dispatch of received frames,
 * and the loss of the link.  The handshake is in handshake.c.
 */
#include <errno.h>

#include "core/clients/active-regions.h"
#include "core/commands/admin.h"
#include "core/clients/client-requests.h"
#include "core/pair/data-receive.h"
#include "core/pair/data-send.h"
#include "core/clients/disk.h"
#include "core/clients/flush.h"
#include "core/pair/handshake.h"
#include "core/clients/holder.h"
#include "core/internal.h"
#include "core/pair/lease.h"
#include "core/commands/link-pause.h"
#include "link.h"
#include "core/commands/resize.h"
#include "core/resync/resync-holes.h"
#include "core/resync/resync-source.h"
#include "core/commands/rollback.h"
#include "core/pair/serve-alone.h"
#include "core/commands/snapshot.h"
#include "core/resync/verify.h"
#include "write-counter.h"

/* Enter the next phase (link.h). */
void
link_enter (struct core *core, enum link_phase next)
{
  static const uint8_t after[] = {
    [LINK_NONE] = 1 << LINK_DRAINING,
    [LINK_DRAINING] = 1 << LINK_HELLO | 1 << LINK_DROPPING | 1 << LINK_NONE,
    [LINK_HELLO] = 1 << LINK_DECIDED | 1 << LINK_DROPPING | 1 << LINK_NONE,
    [LINK_DECIDED] = 1 << LINK_DROPPING | 1 << LINK_NONE,
    [LINK_DROPPING] = 1 << LINK_NONE,
  };

  assert ((after[core->phase] & 1 << next) != 0);
  *(enum link_phase *) &core->phase = next; /* see OWNED */
}

struct core_action *
link_send (struct core *core, enum wire_type type)
{
  struct core_action *action = core_emit (core, ACT_SEND);

  assert (core->phase == LINK_HELLO || core->phase == LINK_DECIDED ||
          type == WIRE_HELLO_FRAME || type == WIRE_BYE);
  action->slot = NO_SLOT;
  action->frame.type = (uint8_t) type;
  action->frame.gen = gen_current (&core->record);
  heartbeat_sent (core);
  return action;
}

void
link_fill_hello (struct core *core)
{
  core->hello = (struct wire_hello){
    .record = core->record,
    .boot = core->config.boot,
    .features = (core_uses_etcd (core) ? WIRE_ETCD : 0u) |
      (core->pause.here ? WIRE_PAUSED : 0u) |
      (core_uses_flush (core) ? WIRE_CACHED : 0u),
    .lease_ms = core->config.lease_ms,
    .grace_ms = core->config.grace_ms,
  };
}

/* ----------------------------------------------------- loss of the link */

/* Resets all state that depends on the lost link.  Operations on the data file
 * that were started for the link may still run until EV_LINK_DOWN (invariant I8
 * in docs/architecture.md).
 */
static void
link_lose (struct core *core, enum reason reason)
{
  frames_lost (core);
  peering_lost (core, reason);
  core->this_link = (struct this_link){ 0 };
  lease_reset (core);
  source_reset (core);
  flush_link_lost (core);
  resize_link_lost (core);
  snapshot_link_lost (core);
  holder_link_lost (core);
  if (core->record.both) {
    client_end (core, false, ESHUTDOWN);
    alone_link_lost (core);
  }
  client_link_lost (core);
}

void
link_drop_now (struct core *core, enum reason reason)
{
  if (core->phase == LINK_NONE || core->phase == LINK_DROPPING)
    return;
  core_emit (core, ACT_DROP_LINK)->reason = reason;
  link_lose (core, reason);
  link_enter (core, LINK_DROPPING);
}

void
link_bye (struct core *core, uint64_t why, enum reason reason)
{
  if (core->phase == LINK_NONE || core->phase == LINK_DROPPING)
    return;
  link_send (core, WIRE_BYE)->frame.arg = why;
  link_drop_now (core, reason);
}

/* Drops the link because the peer has violated the protocol. */
void
link_error (struct core *core, enum reason reason)
{
  link_bye (core, WIRE_BYE_PROTOCOL, reason);
}

/* Returns the delay before the next connection attempt.  The delay is long if
 * the peer refused the link, did not answer or failed.  An early attempt would
 * end in the same way, and each attempt makes clients wait.  The delay is short
 * if the link was LOST during the handshake, because the peer was running a
 * moment ago and may be serving.
 */
static uint64_t
delay_ms (const struct core *core, bool lost)
{
  if (core->pause.there)
    return CORE_PAUSED_MS;
  if (!core->peer.identified && lost)
    return CORE_ATTEMPT_MS;
  return !core->peer.identified || core->peer.refused != REASON_NONE ||
      core->alone.consent
    ? CORE_RETRY_MS
    : 0;
}

void
on_link_down (struct core *core, const struct core_event *event)
{
  bool lost = core->phase != LINK_DROPPING;

  if (core->phase == LINK_NONE || event->link != core->link)
    return;
  if (lost)
    link_lose (core, REASON_LINK_LOST);
  /* If the peer closed the connection, it holds no lease: either it gave up the
   * lease before closing, or its process has died.
   */
  if (event->peer_closed)
    lease_resigned (core);
  link_enter (core, LINK_NONE);
  reconnect_in (core, delay_ms (core, lost));
  if (!core->peer.identified && !lost)
    reconnect_failed (core);
  alone_link_down (core);
}

void
on_connect_failed (struct core *core, const struct core_event *event)
{
  if (!core->reconnect.running)
    return;
  if (event->replaced)
    counter_replaced (core);
  if (event->absent)
    alone_peer_absent (core);
  pause_set_peer (core, false);
  reconnect_later (core);
}

void
on_link_up (struct core *core, const struct core_event *event)
{
  assert (core->phase == LINK_NONE);
  *(uint32_t *) &core->link = event->link; /* see OWNED */
  link_enter (core, LINK_DRAINING);
  reconnect_succeeded (core);
  peer_connected (core);
  alone_link_up (core);
  heartbeat_start (core);
  lease_reset (core);
  core->stream = (struct stream){ 0 };
  target_link_up (core);
  flush_link_up (core);
  if (core->disk.failed || core->stopping)
    link_bye (core, core->disk.failed ? WIRE_BYE_STORE : WIRE_BYE_STOP,
              REASON_NOT_TAKING_PART);
  else if (resize_is_long (core))
    link_bye (core, WIRE_BYE_DEADLINE, REASON_GROWING_HERE);
}

/* ------------------------------------------------------------- frames */

static void
on_bye (struct core *core, uint64_t why)
{
  enum reason reason = REASON_PEER_ENDED_LINK;

  if (why < GEN_VERDICT_COUNT && why >= GEN_REFUSE_VOLUME)
    reason = REASON_PEER_REFUSED;
  else if (why == WIRE_BYE_STOP)
    reason = REASON_PEER_STOPPED;
  else if (why == WIRE_BYE_STORE) {
    peer_failed (core);
    reason = REASON_PEER_FAILED;
  }
  else if (why == WIRE_BYE_PAUSE)
    reason = REASON_PAUSED_THERE;
  else if (why == WIRE_BYE_AHEAD)
    reason = REASON_RESTORED_THERE;
  else if (why == WIRE_BYE_BEHIND && core->peering.relation == REL_SYNC &&
           !core_is_primary (core) && core->record.data == DATA_CURRENT &&
           core->change.kind == GEN_NONE) {
    reason = REASON_RESTORED_HERE;
    counter_demote (core);
  }
  pause_set_peer (core, why == WIRE_BYE_PAUSE);
  lease_resigned (core);
  link_drop_now (core, reason);
}

/* The peer's disk has failed, and the peer has recorded the failure durably.
 * So the peer cannot serve or be promoted before a resync.
 */
static void
on_peer_failed (struct core *core)
{
  if (core->peering.relation == REL_SYNC) {
    alone_peer_resigned (core);
    record_reinstate (core);
  }
  lease_resigned (core);
  peer_failed (core);
  link_drop_now (core, REASON_PEER_FAILED);
}

/* Handles the peer's request for the contents or hashes of local blocks. */
static void
on_blocks_wanted (struct core *core, const struct wire_frame *frame)
{
  bool content = frame->type == WIRE_READ_REQUEST;

  if ((content || core->peering.relation != REL_TARGET) &&
      (core->peering.relation != REL_SYNC || core_is_primary (core))) {
    link_error (core, REASON_BAD_HASH_REQUEST);
    return;
  }
  if (frame->length > (content ? BITMAPS_BLOCK : BITMAPS_CHUNK) ||
      frame->offset + frame->length > core->record.size) {
    link_error (core, REASON_BAD_HASH_RANGE);
    return;
  }
  if (!content)
    target_set_missing (core, frame->seq);
  core_emit (core, ACT_HASH)->frame = *frame;
}

static void
on_decided_frame (struct core *core, const struct core_event *event)
{
  const struct wire_frame *frame = event->frame;

  if (core->phase != LINK_DECIDED) {
    link_error (core, REASON_BAD_EARLY_FRAME);
    return;
  }
  switch ((enum wire_type) frame->type) {
  case WIRE_WRITE:
  case WIRE_ZERO: on_data (core, frame); break;
  case WIRE_ACK: on_ack (core, frame->seq); break;
  case WIRE_NACK:
  case WIRE_HANDOVER: on_peer_failed (core); break;
  case WIRE_PONG: on_pong (core, frame->arg); break;
  case WIRE_MARKS: on_marks (core, frame, event->payload); break;
  case WIRE_HASH_REPLY: on_hash_reply (core, frame); break;
  case WIRE_CLEAR: on_clear (core, frame, event->payload); break;
  case WIRE_ADOPT: on_adopt (core, event); break;
  case WIRE_ADOPTED: on_adopted (core); break;
  case WIRE_SWITCH_REQUEST: on_switch_request (core, frame->arg); break;
  case WIRE_SWITCH_GRANT: on_switch_grant (core, frame->arg); break;
  case WIRE_SWITCH_DENY: on_switch_deny (core, frame->arg); break;
  case WIRE_SWITCH_OFFER: on_switch_offer (core, frame->arg); break;
  case WIRE_RESIGN: on_resign (core); break;
  case WIRE_RESIGNED: on_resigned (core, frame->arg); break;
  case WIRE_PING: on_ping (core, frame->arg); break;
  case WIRE_RECEIVED: on_received (core, frame->seq); break;
  case WIRE_FLUSH: on_flush (core, frame->arg); break;
  case WIRE_FLUSHED: on_flushed (core, frame->arg); break;
  case WIRE_COUNT: on_count (core, frame); break;
  case WIRE_HOLES_REQUEST: on_holes_request (core, frame); break;
  case WIRE_HOLES: on_holes_reply (core, frame, event->payload); break;
  case WIRE_RESIZE: on_resize (core, frame->arg); break;
  case WIRE_RESIZED: on_resized (core, frame->arg, frame->offset); break;
  case WIRE_SNAPSHOT: on_snapshot (core, frame); break;
  case WIRE_SNAPSHOT_DONE: on_snapshot_done (core, frame); break;
  case WIRE_SNAPSHOTS:
    on_peers_rollback (core, frame->arg, frame->offset);
    break;
  case WIRE_HOLDER_FRAME: on_holder (core, event); break;
  case WIRE_HELD: on_held (core, frame->arg); break;
  case WIRE_HASH_REQUEST:
  case WIRE_READ_REQUEST: on_blocks_wanted (core, frame); break;
  case WIRE_READ_REPLY: break; /* handled by the engine */
  default: link_error (core, REASON_BAD_FRAME); break;
  }
}

void
on_frame (struct core *core, const struct core_event *event)
{
  if (event->link != core->link || core->phase == LINK_NONE ||
      core->phase == LINK_DROPPING)
    return;
  heartbeat_received (core);
  if (event->frame->type == WIRE_HELLO_FRAME)
    on_hello (core, event->hello, event->frame);
  else if (event->frame->type == WIRE_BYE)
    on_bye (core, event->frame->arg);
  else
    on_decided_frame (core, event);
}

/* -------------------------------------------------- time and conditions */

void
link_tick (struct core *core)
{
  if (heartbeat_misses_answer (core))
    link_bye (core, WIRE_BYE_DEADLINE, REASON_PEER_SLOW_TO_ANSWER);
  if (core->peering.switching != SWITCH_NONE &&
      core->now_ms >= core->peering.switch_deadline_ms) {
    if (core->peering.switching == SWITCH_ASKED)
      peering_switch (core, SWITCH_NONE, 0);
    else
      link_drop_now (core, REASON_SWITCH_NOT_COMPLETED);
  }
  heartbeat_tick (core);
  reconnect_tick (core);
}

void
link_advance (struct core *core)
{
  if (core->phase == LINK_DRAINING && core_drained (core) &&
      !resize_runs (core)) {
    link_fill_hello (core);
    link_enter (core, LINK_HELLO);

    struct core_action *hello = link_send (core, WIRE_HELLO_FRAME);
    hello->frame.arg = WIRE_ABILITIES & ~core->config.disabled;
    hello->frame.offset = core->config.version;
    hello->frame.seq = core->record.idle;
    hello->frame.length = discard_fencing (core);
  }
  if (core->phase == LINK_HELLO && core->peering.hello_received)
    handshake_decide (core);
  switchover_advance (core);
  disk_notify_peer (core);
  reconnect_advance (core);
  alone_try_solo (core);
  heartbeat_advance (core);
}

uint64_t
link_deadline (const struct core *core)
{
  return core->peering.switching != SWITCH_NONE
    ? core->peering.switch_deadline_ms
    : UINT64_MAX;
}
