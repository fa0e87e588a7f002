/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * peer-bits.c: lets both nodes save a new dirty bit at the same time.  Only
 * this file changes core->peer_bits.
 *
 * When the primary begins to save the bits for a write, it sends WIRE_PREPARE.
 * The backup saves its own bits, and answers WIRE_PREPARED.  These frames only
 * save time: each node still checks its own bits before it writes (invariant I5
 * in docs/dev/architecture.md).
 *
 * The backup stores data frames in order.  So if its disk is the slower one, a
 * frame that waits there for a bit delays all later frames.  If clients write
 * to dirty regions while a bit is being saved, the primary therefore holds the
 * write back until WIRE_PREPARED.  Otherwise, it saves that round trip.
 */
#include "core/internal.h"
#include "core/state/action.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/structures/bitmaps.h"
#include "active-regions.h"
#include "peer-bits.h"

enum {
  CAREFUL_MS = 60000,
  /* After this time, the write is sent anyway.  The time limits for data frames
   * then detect a backup that hangs.
   */
  HOLD_MS = 1000,
};

static struct peer_bits *
own (struct core *core)
{
  return (struct peer_bits *) &core->peer_bits;
}

/* Returns false if QUEUE is full. */
static bool
push (struct prepare_queue *queue, struct prepare prepare)
{
  if (queue->added - queue->done == WIRE_PREPARES_MAX)
    return false;
  queue->ring[queue->added++ % WIRE_PREPARES_MAX] = prepare;
  return true;
}

static const struct prepare *
entry (const struct prepare_queue *queue, uint64_t number)
{
  return &queue->ring[number % WIRE_PREPARES_MAX];
}

/* ---------------------------------------------------------------- primary */

/* Is the backup still saving the bit of the region with the byte at OFFSET? */
static bool
is_pending (const struct core *core, uint64_t offset)
{
  const struct prepare_queue *out = &core->peer_bits.out;
  uint64_t size = core->record.region_size;

  for (uint64_t i = out->done; i < out->added; i++) {
    const struct prepare *prepare = entry (out, i);

    if (prepare->offset / size <= offset / size &&
        offset / size <= (prepare->offset + prepare->length - 1) / size &&
        core->now_ms < prepare->ms + HOLD_MS)
      return true;
  }
  return false;
}

/* Called when a client's write has set its bits on this node.  IS_DURABLE is
 * true if they need not be saved.
 */
void
peer_bits_note_write (struct core *core, uint64_t offset, uint64_t length,
                      bool is_durable)
{
  struct peer_bits *bits = own (core);

  if (core->peering.relation != REL_SYNC ||
      (is_pending (core, offset) && is_pending (core, offset + length - 1)))
    return;
  if (!is_durable)
    push (&bits->out, (struct prepare){ offset, length, core->now_ms });
  else if (bits->out.done < bits->out.added)
    bits->careful_until_ms = core->now_ms + CAREFUL_MS;
}

/* Must this write wait for WIRE_PREPARED before it is sent? */
bool
peer_bits_hold_back (const struct core *core, uint64_t offset, uint64_t length)
{
  return core->now_ms < core->peer_bits.careful_until_ms &&
    (is_pending (core, offset) || is_pending (core, offset + length - 1));
}

void
peer_bits_on_prepared (struct core *core, uint64_t count)
{
  if (count <= core->peer_bits.out.done || count > core->peer_bits.sent)
    link_error (core, REASON_BAD_FRAME);
  else
    own (core)->out.done = count;
}

static void
send_prepares (struct core *core)
{
  struct peer_bits *bits = own (core);

  while (bits->sent < bits->out.added && action_has_room (core)) {
    const struct prepare *prepare = entry (&bits->out, bits->sent++);
    struct wire_frame *frame = &link_send (core, WIRE_PREPARE)->frame;

    frame->offset = prepare->offset;
    frame->length = (uint32_t) prepare->length;
  }
}

/* ----------------------------------------------------------------- backup */

void
peer_bits_on_prepare (struct core *core, const struct wire_frame *frame)
{
  const struct prepare prepare = { frame->offset, frame->length, core->now_ms };

  if (core->disk.failed)
    return;
  if (frame->offset + frame->length > core->record.size ||
      !push (&own (core)->in, prepare)) {
    link_error (core, REASON_BAD_FRAME);
    return;
  }
  bitmaps_note_write (core->bitmaps, frame->offset, frame->length,
                      core->now_ms);
  active_regions_set (core, frame->offset, frame->length);
}

/* If a client has given up its write, the bits may be clear again. */
static bool
is_saving (const struct core *core, const struct prepare *prepare)
{
  return !bitmaps_durable (core->bitmaps, prepare->offset, prepare->length) &&
    (bitmaps_pages_urgent (core->bitmaps) ||
     bitmaps_pages_taken (core->bitmaps));
}

static void
confirm_prepares (struct core *core)
{
  struct prepare_queue *in = &own (core)->in;
  uint64_t confirmed = in->done;

  while (in->done < in->added && !is_saving (core, entry (in, in->done)))
    in->done++;
  if (in->done > confirmed)
    link_send (core, WIRE_PREPARED)->frame.arg = in->done;
}

/* ------------------------------------------------------------- both nodes */

void
peer_bits_link_lost (struct core *core)
{
  struct peer_bits *bits = own (core);

  bits->out.added = bits->out.done = bits->sent = 0;
  bits->in.added = bits->in.done = 0;
}

void
peer_bits_advance (struct core *core)
{
  send_prepares (core);
  confirm_prepares (core);
}
