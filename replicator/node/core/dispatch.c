/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * dispatch.c: passes each frame from the peer to the protocol that handles it.
 */
#include "core/clients/client-requests.h"
#include "core/clients/flush.h"
#include "core/commands/admin.h"
#include "core/commands/follow.h"
#include "core/commands/link-pause.h"
#include "core/commands/resize.h"
#include "core/commands/snapshot.h"
#include "core/commands/switchover.h"
#include "core/pair/active-regions.h"
#include "core/pair/adoption.h"
#include "core/pair/data-ack.h"
#include "core/pair/data-receive.h"
#include "core/pair/handshake.h"
#include "core/pair/liveness.h"
#include "core/pair/peer-bits.h"
#include "core/resync/resync-holes.h"
#include "core/resync/resync-source.h"
#include "core/state/action.h"
#include "core/state/alone.h"
#include "core/state/heartbeat.h"
#include "core/state/holder.h"
#include "core/state/lease.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/record.h"
#include "core/state/write-counter.h"
#include "dispatch.h"
#include "internal.h"
#include "link-events.h"

static void
on_bye (struct core *core, uint64_t why)
{
  enum reason reason = REASON_PEER_ENDED_LINK;

  if (why < GEN_VERDICT_COUNT && why >= GEN_REFUSE_VOLUME)
    reason = REASON_PEER_REFUSED;
  else if (why == WIRE_BYE_STOP)
    reason = REASON_PEER_STOPPED;
  else if (why == WIRE_BYE_STORE) {
    peering_peer_failed (core);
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
    data_receive_demote (core);
  }
  link_pause_set_peer (core, why == WIRE_BYE_PAUSE);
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
  peering_peer_failed (core);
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
    link_note_missing (core, frame->seq);
  action_emit (core, ACT_HASH)->frame = *frame;
}

static void
on_backup_resigned (struct core *core, uint64_t paused)
{
  if (!link_pause_on_resigned (core, paused))
    return;
  link_events_react (core);
  admin_backup_resigned (core);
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
  case WIRE_ZERO: data_receive_on_frame (core, frame); break;
  case WIRE_ACK: data_ack_on_durable (core, frame->seq); break;
  case WIRE_NACK:
  case WIRE_HANDOVER: on_peer_failed (core); break;
  case WIRE_PONG: liveness_on_pong (core, frame); break;
  case WIRE_MARKS: resync_source_on_marks (core, frame, event->payload); break;
  case WIRE_HASH_REPLY: resync_source_on_hash_reply (core, frame); break;
  case WIRE_CLEAR: active_regions_on_clear (core, frame, event->payload); break;
  case WIRE_ADOPT: adoption_on_adopt (core, event); break;
  case WIRE_ADOPTED: adoption_on_adopted (core); break;
  case WIRE_SWITCH_REQUEST:
    if (frame->arg & WIRE_SWITCH_FOLLOW)
      follow_on_request (core);
    else if (switchover_on_request (core, frame->arg))
      admin_postpone_switch (core);
    break;
  case WIRE_SWITCH_GRANT: switchover_on_grant (core, frame); break;
  case WIRE_SWITCH_DENY:
    admin_denied (core, frame->arg);
    switchover_on_deny (core);
    break;
  case WIRE_SWITCH_OFFER: switchover_on_offer (core, frame->arg); break;
  case WIRE_RESIGN: link_pause_on_resign (core); break;
  case WIRE_RESIGNED: on_backup_resigned (core, frame->arg); break;
  case WIRE_PING: liveness_on_ping (core, frame); break;
  case WIRE_RECEIVED: data_ack_on_received (core, frame->seq); break;
  case WIRE_FLUSH: flush_on_request (core, frame->arg); break;
  case WIRE_FLUSHED:
    if (flush_on_done (core, frame->arg))
      client_requests_flushed (core, frame->arg);
    break;
  case WIRE_PROGRESS:
    liveness_on_progress (core);
    switchover_note_progress (core);
    break;
  case WIRE_PREPARE: peer_bits_on_prepare (core, frame); break;
  case WIRE_PREPARED: peer_bits_on_prepared (core, frame->arg); break;
  case WIRE_COUNT: write_counter_on_frame (core, frame); break;
  case WIRE_HOLES_REQUEST: resync_holes_on_request (core, frame); break;
  case WIRE_HOLES: resync_holes_on_reply (core, frame, event->payload); break;
  case WIRE_RESIZE: resize_on_request (core, frame->arg); break;
  case WIRE_RESIZED: resize_on_result (core, frame->arg, frame->offset); break;
  case WIRE_SNAPSHOT: snapshot_on_request (core, frame); break;
  case WIRE_SNAPSHOT_DONE: snapshot_on_result (core, frame); break;
  case WIRE_SNAPSHOTS:
    link_note_rollback (core, frame->arg, frame->offset);
    break;
  case WIRE_HOLDER_FRAME: holder_on_frame (core, event); break;
  case WIRE_HELD: holder_on_held (core, frame->arg); break;
  case WIRE_HASH_REQUEST:
  case WIRE_READ_REQUEST: on_blocks_wanted (core, frame); break;
  case WIRE_DIFFERENCE_REQUEST:
  case WIRE_DIFFERENCE:
  case WIRE_READ_REPLY: break; /* handled by the engine */
  default: link_error (core, REASON_BAD_FRAME); break;
  }
}

void
dispatch_frame (struct core *core, const struct core_event *event)
{
  if (event->link != core->link || core->phase == LINK_NONE ||
      core->phase == LINK_DROPPING)
    return;
  heartbeat_received (core, (enum wire_type) event->frame->type);
  if (event->frame->type == WIRE_HELLO_FRAME)
    handshake_on_hello (core, event->hello, event->frame);
  else if (event->frame->type == WIRE_BYE)
    on_bye (core, event->frame->arg);
  else
    on_decided_frame (core, event);
}
