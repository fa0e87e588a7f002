/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * data-send.c: data frames to the peer, for clients' writes and for a resync.
 * Only this file changes core->stream and core->unacked.  data-ack.c handles
 * the acknowledgements.
 *
 * A dirty bit is cleared only by an acknowledgement (invariant I6 in
 * docs/dev/architecture.md).  When the link is lost, data_send_link_lost sets
 * the bits of all frames that were not acknowledged.
 */
#include "core/clients/flush.h"
#include "core/internal.h"
#include "core/resync/resync-speed.h"
#include "core/state/heartbeat.h"
#include "core/state/link.h"
#include "core/state/write-counter.h"
#include "core/structures/bitmaps.h"
#include "data-send.h"

static struct unacked *
own (struct core *core)
{
  return (struct unacked *) &core->unacked;
}

static struct stream *
stream_of (struct core *core)
{
  return (struct stream *) &core->stream;
}

void
data_send_link_up (struct core *core)
{
  *stream_of (core) = (struct stream){ 0 };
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
data_send_oldest_ms (const struct core *core)
{
  return core->unacked.count > 0
    ? core->now_ms - core->unacked.frames[core->unacked.head].sent_ms
    : 0;
}

/* Returns the part of a data frame that can change the peer's content. */
struct core_range
data_send_changed_part (const struct wire_frame *frame)
{
  uint64_t head = frame->arg >> 32, tail = frame->arg & UINT32_MAX;

  if (frame->type != WIRE_ZERO || frame->flags != WIRE_PUNCH ||
      head + tail > frame->length)
    head = tail = 0;
  return (struct core_range){ frame->offset + head,
                              frame->length - head - tail };
}

uint64_t
data_send_frame (struct core *core, const struct wire_frame *frame,
                 uint32_t slot, bool resync)
{
  struct core_action *action = link_send (core, (enum wire_type) frame->type);
  const struct core_range changes = data_send_changed_part (frame);
  struct sent *sent;

  assert (core->unacked.count < CORE_SENT_MAX);
  if (core->unacked.count == 0) {
    heartbeat_progress (core);
    resync_speed_flow_begin (core);
  }
  flush_sends (core);
  action->slot = slot;
  action->frame.flags = frame->flags;
  action->frame.offset = frame->offset;
  action->frame.length = frame->length;
  action->frame.payload_length = frame->type == WIRE_WRITE ? frame->length : 0;
  action->frame.seq = ++stream_of (core)->tx_seq;
  action->frame.arg = resync ? bitmaps_dirty_bytes (core->bitmaps) : frame->arg;
  sent = &own (core)->frames[(core->unacked.head + own (core)->count++) %
                             CORE_SENT_MAX];
  *sent = (struct sent){
    .seq = core->stream.tx_seq,
    .sent_ms = core->now_ms,
    .offset = changes.offset,
    .length = changes.length,
    .cost = action->frame.payload_length,
    .request = resync ? NO_SLOT : slot,
    .chunk = resync ? slot : NO_SLOT,
  };
  own (core)->bytes += sent->cost;
  if (resync)
    own (core)->chunk_bytes += sent->cost;
  else
    resync_speed_client_sent (core);
  return core->stream.tx_seq;
}

/* Send a write, in frames of at most WIRE_PAYLOAD_MAX bytes. */
uint64_t
data_send_request (struct core *core, uint32_t slot, struct core_range changes)
{
  const struct request *r = &core->requests.list[slot];
  struct wire_frame frame = { .type = WIRE_ZERO };
  uint64_t done, seq = 0;

  if (r->kind != REQ_WRITE) {
    assert (r->length <= UINT32_MAX);
    frame.flags = r->punch ? WIRE_PUNCH : 0;
    frame.offset = r->offset;
    frame.length = (uint32_t) r->length;
    frame.arg = (changes.offset - r->offset) << 32 |
      (r->offset + r->length - changes.offset - changes.length);
    return data_send_frame (core, &frame, slot, false);
  }
  frame.type = WIRE_WRITE;
  for (done = 0; done < r->length; done += frame.length) {
    uint64_t left = r->length - done;

    frame.offset = r->offset + done;
    frame.length = left < WIRE_PAYLOAD_MAX ? (uint32_t) left : WIRE_PAYLOAD_MAX;
    seq = data_send_frame (core, &frame, slot, false);
  }
  return seq;
}

/* Records that a client's write was not sent, but recorded as dirty. */
void
data_send_note_deferred (struct core *core)
{
  stream_of (core)->deferred_seq = core->stream.tx_seq;
}

/* Called when the link is lost.  Sets the dirty bits for all unacknowledged
 * frames, because the peer may not have received them.
 */
void
data_send_link_lost (struct core *core)
{
  struct unacked *unacked = own (core);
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

  write_counter_acked (core, sent->seq, sent->offset, sent->length);
  own (core)->bytes -= sent->cost;
  if (sent->chunk != NO_SLOT)
    own (core)->chunk_bytes -= sent->cost;
  own (core)->head = (core->unacked.head + 1) % CORE_SENT_MAX;
  own (core)->count--;
  if (core->unacked.seen > 0)
    own (core)->seen--;
}

/* The peer has written all frames up to SEQ, but has not flushed them.  Copies
 * the next of these frames to *SENT.  Returns false if none is left.
 */
bool
data_send_next_received (struct core *core, uint64_t seq, struct sent *sent)
{
  struct unacked *unacked = own (core);

  if (unacked->seen == unacked->count)
    return false;
  *sent = unacked->frames[(unacked->head + unacked->seen) % CORE_SENT_MAX];
  if (sent->seq > seq)
    return false;
  unacked->seen++;
  return true;
}

/* Removes the clients' writes that the peer has written.  The frames of chunks
 * stay until they are durable.
 */
void
data_send_remove_received (struct core *core)
{
  while (core->unacked.seen > 0 &&
         core->unacked.frames[core->unacked.head].chunk == NO_SLOT)
    pop_sent (core);
}

/* The peer has made all frames up to SEQ durable.  Moves the next of these
 * frames to *SENT.  *SEEN is set if data_send_next_received has returned that
 * frame.  If no frame is left, records SEQ and returns false.
 */
bool
data_send_next_acked (struct core *core, uint64_t seq, struct sent *sent,
                      bool *seen)
{
  const struct sent *oldest = &core->unacked.frames[core->unacked.head];

  if (core->unacked.count == 0 || oldest->seq > seq) {
    stream_of (core)->acked_seq = seq;
    return false;
  }
  *sent = *oldest;
  *seen = core->unacked.seen > 0;
  pop_sent (core);
  return true;
}
