/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * data-receive.c: handles the data frames that a backup or the target of a
 * resync receives from its peer.  Only this file changes core->target.
 *
 * Frames are applied in order and acknowledged once they are durable.  With
 * durability=flush, a backup also sends WIRE_RECEIVED as soon as it has written
 * them.
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/internal.h"
#include "core/state/action.h"
#include "core/state/disk.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/record.h"
#include "core/state/write-counter.h"
#include "core/structures/bitmaps.h"
#include "active-regions.h"
#include "data-receive.h"
#include "data-send.h"
#include "disk-failure.h"

static struct target *
own (struct core *core)
{
  return (struct target *) &core->target;
}

/* Resets the sequence numbers for a new link.  If a frame from the previous
 * link completes later, data_receive_on_applied ignores it.
 */
void
data_receive_link_up (struct core *core)
{
  struct target *target = own (core);

  target->rx_seq = target->issued_seq = target->applied_seq = 0;
  target->reply_seq = target->durable_seq = target->ack_seq = 0;
}

void
data_receive_link_lost (struct core *core)
{
  own (core)->map_sent = own (core)->map_due = false;
}

/* Frames of this generation are accepted from now on. */
void
data_receive_follow (struct core *core, struct gen_id gen)
{
  own (core)->gen = gen;
}

static bool
accepts_data (const struct core *core)
{
  if (core->disk.failed)
    return false;
  if (core->peering.relation == REL_TARGET)
    return core->target.map_sent;
  return core->peering.relation == REL_SYNC && core->record.primary != 0 &&
    !core_is_primary (core);
}

static void
send_region_map (struct core *core)
{
  uint32_t page, pages = bitmaps_pages (core->bitmaps);

  for (page = 0; page < pages; page++) {
    struct core_action *action = link_send (core, WIRE_MARKS);

    action->frame.offset = page;
    action->frame.arg = pages;
    action->frame.payload_length = BITMAPS_PAGE_BYTES;
    if (page == 0) {
      action->frame.seq = core->counters.durable;
      action->frame.length = core->counters.count.peer;
    }
  }
}

void
data_receive_send_map (struct core *core)
{
  own (core)->map_sent = true;
  send_region_map (core);
}

/* Sends the region map later, when the store is synced. */
void
data_receive_defer_map (struct core *core)
{
  own (core)->map_due = true;
}

/* Called when this node is in sync again.  Forgets that the region map was
 * sent, so that the next switchover does not assume that the peer has it.
 */
void
data_receive_ended (struct core *core)
{
  own (core)->map_sent = false;
}

/* Called if this copy was restored to an older state.  The node ends its
 * clients, and becomes the target of a resync that compares all data.  If its
 * disk has failed meanwhile, the copy stays failed, and is no longer intact.
 */
void
data_receive_demote (struct core *core)
{
  client_requests_end_conns (core, true, ESHUTDOWN);
  bitmaps_compare_all (core->bitmaps);
  if (core->disk.failed)
    record_damage (core);
  else
    record_overwrite (core);
  write_counter_set_behind (core);
}

void
data_receive_on_frame (struct core *core, const struct wire_frame *frame)
{
  struct target *target = own (core);
  uint32_t at;

  if (core->disk.failed)
    return;
  if (core->peering.relation == REL_TARGET &&
      frame->gen.epoch > target->gen.epoch)
    target->gen = frame->gen;
  if (!accepts_data (core) || frame->seq != target->rx_seq + 1 ||
      !gen_id_equal (frame->gen, target->gen) ||
      frame->offset + frame->length > core->record.size ||
      target->rx_seq - target->applied_seq >= CORE_SENT_MAX) {
    link_error (core, REASON_BAD_DATA);
    return;
  }
  target->rx_seq = frame->seq;
  if ((frame->flags & WIRE_RESYNC) != 0)
    link_note_missing (core, frame->arg);
  const struct core_range changes = data_send_changed_part (frame);

  bitmaps_note_write (core->bitmaps, changes.offset, changes.length,
                      core->now_ms);
  /* The bits of all waiting frames share one write of the region map. */
  if (target->issued_seq + 1 < target->rx_seq)
    active_regions_set (core, changes.offset, changes.length);
  at = (uint32_t) (frame->seq % CORE_SENT_MAX);
  target->frames[at].offset = changes.offset;
  target->frames[at].length = changes.length;
  target->frames[at].durable = !core_uses_flush (core) ||
    core->peering.relation == REL_TARGET || (frame->flags & WIRE_RESYNC) != 0;
}

void
data_receive_on_applied (struct core *core, const struct core_event *event)
{
  struct target *target = own (core);

  if (event->error != 0) {
    disk_failure_begin (core, event->error, REASON_DATA_ERROR);
    return;
  }
  if (event->link != core->link || core->phase != LINK_DECIDED)
    return;
  assert (event->seq <= target->issued_seq);
  write_counter_wrote (core);
  while (event->seq > target->applied_seq) {
    target->applied_seq++;
    if (target->frames[target->applied_seq % CORE_SENT_MAX].durable)
      target->durable_seq = target->applied_seq;
    target->since_ms = core->now_ms;
  }
}

/* Records that a resync is overwriting this copy, then sends the region map.
 * From then on, the source trusts this node's hashes, so any data that a
 * previous process left in the page cache must be made durable first.
 */
static void
advance_target_state (struct core *core)
{
  if (core->record.data != DATA_SYNCING && core->change.kind == GEN_NONE &&
      !core->target.map_sent) {
    if (bitmaps_pages_urgent (core->bitmaps) || core->disk.map_writing)
      return;
    record_overwrite (core);
  }
  if (!core->target.map_sent && record_is_saved (core) && disk_is_synced (core))
    data_receive_send_map (core);
}

/* Reports to the source which frames are durable, and which are only written.
 */
static void
reply (struct core *core)
{
  struct target *target = own (core);

  if (!record_is_saved (core))
    return;
  if (target->durable_seq > target->ack_seq) {
    target->ack_seq = target->durable_seq;
    link_send (core, WIRE_ACK)->frame.seq = target->durable_seq;
    if (target->reply_seq < target->ack_seq)
      target->reply_seq = target->ack_seq;
  }
  if (target->applied_seq > target->reply_seq) {
    target->reply_seq = target->applied_seq;
    link_send (core, WIRE_RECEIVED)->frame.seq = target->applied_seq;
  }
}

/* Issues the writes of the next frames whose region bits are durable (invariant
 * I5 in docs/dev/architecture.md).
 */
static void
apply_frames (struct core *core)
{
  struct target *target = own (core);
  struct core_action *action;

  while (target->issued_seq < target->rx_seq && action_has_room (core)) {
    uint32_t at = (uint32_t) ((target->issued_seq + 1) % CORE_SENT_MAX);

    if (!active_regions_set (core, target->frames[at].offset,
                             target->frames[at].length))
      break;
    if (target->issued_seq == target->applied_seq)
      target->since_ms = core->now_ms;
    action = action_emit (core, ACT_APPLY);
    action->seq = ++target->issued_seq;
    action->durable = target->frames[at].durable &&
      target->frames[at].length > 0;
  }
}

void
data_receive_advance (struct core *core)
{
  if (core->phase != LINK_DECIDED || core->disk.failed)
    return;
  if (core->peering.relation == REL_TARGET)
    advance_target_state (core);
  if (core->target.map_due && disk_is_synced (core)) {
    own (core)->map_due = false;
    send_region_map (core);
  }
  apply_frames (core);
  reply (core);
}
