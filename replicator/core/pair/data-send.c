/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * data-send.c: data frames to the peer, for clients' writes and for a resync,
 * and their acknowledgements.
 *
 * A dirty bit is cleared only by an acknowledgement (invariant I6 in
 * docs/architecture.md).  When the link is lost, frames_lost sets the bits of
 * all frames that were not acknowledged.
 */
#include "core/clients/client-requests.h"
#include "data-send.h"
#include "core/clients/flush.h"
#include "core/internal.h"
#include "core/state/link.h"
#include "core/resync/resync-client-writes.h"
#include "core/resync/resync-source.h"
#include "core/state/write-counter.h"

/* Is there room in the send window for a client's write of COST bytes?  A part
 * of the window is reserved for chunks.  Otherwise, clients could fill the
 * window and starve a resync.
 */
bool
frames_room_for_write (const struct core *core, uint64_t cost)
{
  enum {
    FRAMES_PER_STEP = 80,
    FOR_CHUNKS = CORE_CHUNKS_MAX * CORE_CHUNK_FRAMES
  };
  uint64_t bytes = core->unacked.bytes - core->unacked.chunk_bytes;

  return core->unacked.count + FRAMES_PER_STEP + FOR_CHUNKS <= CORE_SENT_MAX &&
    (bytes == 0 || bytes + cost <= writes_queue_max (core));
}

/* QUEUED is the number of unsent frames.  They may be delayed for batching
 * while at least 4 * QUEUED other frames are in flight.  The more frames are in
 * flight, the less the delay of a new one matters.
 */
bool
core_may_batch (const struct core *core, uint32_t queued)
{
  enum { PART = 4 };
  uint32_t in_flight = core->unacked.count - core->unacked.seen;

  return core_uses_flush (core) && core->peering.relation == REL_SYNC &&
    core->resync.phase == SYNC_OFF && in_flight > queued &&
    in_flight - queued >= PART * queued;
}

/* Returns the age of the oldest frame in flight, or 0 if there is none. */
uint64_t
frames_oldest_ms (const struct core *core)
{
  return core->unacked.count > 0
    ? core->now_ms - core->unacked.frames[core->unacked.head].sent_ms
    : 0;
}

uint64_t
frames_send (struct core *core, const struct wire_frame *frame, uint32_t slot,
             bool resync)
{
  struct core_action *action = link_send (core, (enum wire_type) frame->type);
  struct sent *sent;

  assert (core->unacked.count < CORE_SENT_MAX);
  if (core->unacked.count == 0) {
    heartbeat_progress (core);
    speed_flow_begin (core);
  }
  flush_sends (core);
  action->slot = slot;
  action->frame.flags = frame->flags;
  action->frame.offset = frame->offset;
  action->frame.length = frame->length;
  action->frame.payload_length = frame->type == WIRE_WRITE ? frame->length : 0;
  action->frame.seq = ++core->stream.tx_seq;
  if (resync)
    action->frame.arg = bitmaps_dirty_bytes (core->bitmaps);
  sent = &core->unacked.frames[(core->unacked.head + core->unacked.count++) %
                               CORE_SENT_MAX];
  *sent = (struct sent){
    .seq = core->stream.tx_seq,
    .sent_ms = core->now_ms,
    .offset = frame->offset,
    .length = frame->length,
    .cost = action->frame.payload_length,
    .request = resync ? NO_SLOT : slot,
    .chunk = resync ? slot : NO_SLOT,
  };
  core->unacked.bytes += sent->cost;
  if (resync)
    core->unacked.chunk_bytes += sent->cost;
  else
    speed_client_sent (core);
  return core->stream.tx_seq;
}

/* Send a write, in frames of at most WIRE_PAYLOAD_MAX bytes. */
uint64_t
frames_send_request (struct core *core, uint32_t slot)
{
  const struct request *r = &core->requests.list[slot];
  struct wire_frame frame = { .type = WIRE_ZERO };
  uint64_t done, seq = 0;

  if (r->kind != REQ_WRITE) {
    assert (r->length <= UINT32_MAX);
    frame.flags = r->punch ? WIRE_PUNCH : 0;
    frame.offset = r->offset;
    frame.length = (uint32_t) r->length;
    return frames_send (core, &frame, slot, false);
  }
  frame.type = WIRE_WRITE;
  for (done = 0; done < r->length; done += frame.length) {
    uint64_t left = r->length - done;

    frame.offset = r->offset + done;
    frame.length = left < WIRE_PAYLOAD_MAX ? (uint32_t) left : WIRE_PAYLOAD_MAX;
    seq = frames_send (core, &frame, slot, false);
  }
  return seq;
}

/* Called when the link is lost.  Sets the dirty bits for all unacknowledged
 * frames, because the peer may not have received them.
 */
void
frames_lost (struct core *core)
{
  struct unacked *unacked = &core->unacked;
  uint32_t i;

  for (i = 0; i < unacked->count; i++) {
    const struct sent *sent = &unacked
                                 ->frames[(unacked->head + i) % CORE_SENT_MAX];
    bitmaps_dirty (core->bitmaps, sent->offset, sent->length);
  }
  unacked->count = unacked->seen = 0;
  unacked->bytes = unacked->chunk_bytes = 0;
}

/* Removes the oldest frame from the ring. */
static void
pop_sent (struct core *core)
{
  const struct sent *sent = &core->unacked.frames[core->unacked.head];

  counter_acked (core, sent->seq, sent->offset, sent->length);
  core->unacked.bytes -= core->unacked.frames[core->unacked.head].cost;
  core->unacked.head = (core->unacked.head + 1) % CORE_SENT_MAX;
  core->unacked.count--;
  if (core->unacked.seen > 0)
    core->unacked.seen--;
}

/* Handles WIRE_RECEIVED: the peer has written all frames up to SEQ, but has not
 * flushed them.  That is enough to complete a client's write, because its
 * region bit stays set until a flush.  Resync chunks must still wait for
 * WIRE_ACK.
 */
void
on_received (struct core *core, uint64_t seq)
{
  const struct sent *sent;

  if (!core_is_source (core) || !core_uses_flush (core) ||
      seq > core->stream.tx_seq) {
    link_bye (core, WIRE_BYE_PROTOCOL, REASON_BAD_RECEIVED);
    return;
  }
  heartbeat_progress (core);
  while (core->unacked.seen < core->unacked.count) {
    sent = &core->unacked.frames[(core->unacked.head + core->unacked.seen) %
                                 CORE_SENT_MAX];
    if (sent->seq > seq)
      break;
    core->unacked.seen++;
    if (sent->chunk == NO_SLOT)
      client_acked (core, sent->request, sent->seq);
  }
  while (core->unacked.seen > 0 &&
         core->unacked.frames[core->unacked.head].chunk == NO_SLOT)
    pop_sent (core);
}

void
on_ack (struct core *core, uint64_t seq)
{
  if (!core_is_source (core) || seq > core->stream.tx_seq ||
      seq < core->stream.acked_seq) {
    link_bye (core, WIRE_BYE_PROTOCOL, REASON_BAD_ACK);
    return;
  }
  while (core->unacked.count > 0) {
    const struct sent sent = core->unacked.frames[core->unacked.head];
    bool seen = core->unacked.seen > 0;

    if (sent.seq > seq)
      break;
    pop_sent (core);
    speed_flow_acked (core, sent.cost);
    writes_clear_acked (core, &sent);
    if (sent.chunk != NO_SLOT) {
      core->unacked.chunk_bytes -= sent.cost;
      if (chunk_acked (core, sent.chunk))
        speed_chunk_acked (core, &core->chunks[sent.chunk]);
    }
    else if (!seen) {
      resync_client_acked (core, sent.cost);
      client_acked (core, sent.request, sent.seq);
    }
  }
  core->stream.acked_seq = seq;
  heartbeat_progress (core);
}
