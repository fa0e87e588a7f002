/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-holes.c: chunks that are holes on both nodes are not compared.
 *
 * Before a long resync, the source finds out which chunks are holes on each
 * node.  It handles up to 8 GiB at a time.  Each node also reports where its
 * next data begins, so an empty part of the volume needs few round trips.  If a
 * chunk is a hole on both nodes, the copies are equal.  If only the peer's
 * chunk is a hole, the data is sent without a comparison.  The engine skips the
 * holes within a chunk.
 *
 * If a client writes to a region during the search, no chunk of that region
 * counts as a hole on the source.
 *
 * The source looks for its own holes first, and then asks for the peer's.  If a
 * trim created one of the source's holes, the peer therefore receives the trim
 * before the request.  The peer's answer stays reliable, because only frames
 * from the source can change the peer's copy afterwards.
 *
 * A verify uses the same frames, and may ignore clients' writes.  A block that
 * is written during the search gets the same content on both nodes.  Any other
 * block of a chunk that both nodes report as a hole is zero on both.  A verify
 * of one copy uses only this node's holes.
 *
 * Release 0.8 asks and answers with a bit for each region in a page of the
 * region map.  After such an answer, the source repeats its search that way.
 */
#include <string.h>

#include "core/internal.h"
#include "core/state/action.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/resync-progress.h"
#include "core/structures/bitmaps.h"
#include "resync-holes.h"

enum {
  /* For a resync below this size, searching costs more than it saves. */
  RESYNC_MIN_BYTES = 4 * BITMAPS_CHUNK,
  BITS = BITMAPS_PAGE_BYTES * 8, /* in one answer */
};

static struct holes *
own (struct core *core)
{
  return (struct holes *) &core->holes;
}

static uint64_t
least (uint64_t a, uint64_t b)
{
  return a < b ? a : b;
}

static uint64_t
chunks_per_bit (const struct core *core)
{
  return core->holes.by_regions ? core->record.region_size / BITMAPS_CHUNK : 1;
}

/* Returns the number of chunks in one page of the region map. */
static uint64_t
page_chunks (const struct core *core)
{
  return BITS * (uint64_t) (core->record.region_size / BITMAPS_CHUNK);
}

static bool
is_hole (const struct core *core, const uint8_t *bits, uint64_t chunk)
{
  uint64_t bit = (chunk - core->holes.first) / chunks_per_bit (core);

  return (bits[bit / 8] >> bit % 8 & 1) != 0;
}

/* Returns the end of the hole or the data in which CHUNK is, at most END. */
static uint64_t
run_end (const struct core *core, const uint8_t *bits, uint64_t chunk,
         uint64_t end)
{
  const uint64_t first = core->holes.first, per_bit = chunks_per_bit (core);
  const uint8_t same = is_hole (core, bits, chunk) ? UINT8_MAX : 0;
  uint64_t bit = (chunk - first) / per_bit;

  while (first + bit * per_bit < end &&
         ((bits[bit / 8] ^ same) >> bit % 8 & 1) == 0)
    bit += bits[bit / 8] == same ? 8 - bit % 8 : 1;
  return least (first + bit * per_bit, end);
}

void
resync_holes_start (struct core *core)
{
  struct holes *holes = own (core);

  holes->phase = HOLES_OFF;
  if (bitmaps_dirty_bytes (core->bitmaps) < RESYNC_MIN_BYTES)
    return;
  holes->phase = HOLES_NEXT;
  holes->for_verify = false;
  holes->next_data = 0;
}

bool
resync_holes_wanted (const struct core *core)
{
  return core->holes.phase != HOLES_OFF;
}

void
resync_holes_reset (struct core *core)
{
  own (core)->phase = HOLES_OFF;
  own (core)->asked = own (core)->by_regions = own (core)->for_verify = false;
}

/* Looks for this node's holes in the chunks from FIRST to END.  With a peer of
 * 0.8, the range is the whole map page that has FIRST.
 */
static void
find_holes (struct core *core, uint64_t first, uint64_t end)
{
  struct core_action *action = action_emit (core, ACT_HOLES);
  struct holes *holes = own (core);

  if (holes->by_regions) {
    first -= first % page_chunks (core);
    end = first + page_chunks (core);
  }
  holes->first = first;
  holes->end = least (end, bitmaps_chunks (core->bitmaps));
  action->offset = first * BITMAPS_CHUNK;
  action->length = least (end * BITMAPS_CHUNK, core->record.size) -
    action->offset;
  action->blocks = chunks_per_bit (core) * (BITMAPS_CHUNK / BITMAPS_BLOCK);
  action->version = ++holes->ticket;
}

static void
begin_search (struct core *core, uint64_t first, uint64_t end)
{
  own (core)->phase = HOLES_HERE;
  own (core)->since_ms = core->now_ms;
  find_holes (core, first, end);
}

/* For a verify: finds the holes of both nodes from chunk FIRST on.  The search
 * has ended when resync_holes_wanted returns false.
 */
void
resync_holes_search (struct core *core, uint64_t first)
{
  struct holes *holes = own (core);

  assert (holes->phase == HOLES_OFF);
  holes->asked = false; /* a primary answers no request */
  holes->for_verify = true;
  begin_search (core, first, first + BITS);
}

/* Returns the first chunk that resync_holes_search has not covered. */
uint64_t
resync_holes_searched (const struct core *core)
{
  assert (core->holes.phase == HOLES_OFF && core->holes.for_verify);
  return core->holes.next_data;
}

/* Returns the first chunk from CHUNK on that may have data on either node, but
 * at most resync_holes_searched.
 */
uint64_t
resync_holes_skip (const struct core *core, uint64_t chunk)
{
  const struct holes *holes = &core->holes;

  assert (chunk >= holes->first && chunk <= resync_holes_searched (core));
  if (chunk < holes->end && is_hole (core, holes->bits, chunk))
    chunk = run_end (core, holes->bits, chunk, holes->end);
  return chunk < holes->end ? chunk : holes->next_data;
}

/* On the source: starts the search for holes in the next range that has much to
 * compare or to send.
 */
void
resync_holes_advance (struct core *core)
{
  uint64_t first = core->holes.next_data, end;

  if (core->holes.phase != HOLES_NEXT || core->resync.phase != SYNC_COPY)
    return;
  if (bitmaps_next_to_search (core->bitmaps, BITS, &first, &end))
    begin_search (core, first, end);
  else {
    own (core)->phase = HOLES_OFF;
    resync_progress_measure (core);
  }
}

/* Handles the peer's request to report which chunks of a range are holes. */
void
resync_holes_on_request (struct core *core, const struct wire_frame *frame)
{
  const bool by_regions = frame->length == 0;
  const uint64_t first = by_regions ? frame->offset * page_chunks (core)
                                    : frame->arg;

  if (core->peering.relation != REL_TARGET &&
      (core->peering.relation != REL_SYNC || core_is_primary (core))) {
    link_error (core, REASON_BAD_HOLES_REQUEST);
    return;
  }
  if (frame->offset >= bitmaps_pages (core->bitmaps) || frame->length > BITS ||
      first >= bitmaps_chunks (core->bitmaps) || core->holes.asked) {
    link_error (core, REASON_BAD_HOLES_RANGE);
    return;
  }
  own (core)->asked = true;
  own (core)->by_regions = by_regions;
  find_holes (core, first, first + frame->length);
}

/* Queues a frame of TYPE that names the range of the search. */
static struct wire_frame *
send_range (struct core *core, enum wire_type type)
{
  const struct holes *holes = &core->holes;
  struct wire_frame *frame = &link_send (core, type)->frame;

  frame->offset = holes->first / page_chunks (core);
  if (!holes->by_regions) {
    frame->arg = holes->first;
    frame->length = (uint32_t) (holes->end - holes->first);
  }
  return frame;
}

/* Limits CHUNK, the next one that may have data after the range.  One step of
 * the core skips at most a page of the region map, so that it stays short.
 */
static uint64_t
limit_next_data (const struct core *core, uint64_t chunk)
{
  const struct holes *holes = &core->holes;

  if (chunk < holes->end || holes->by_regions)
    return holes->end;
  return least (least (chunk, holes->first + page_chunks (core)),
                bitmaps_chunks (core->bitmaps));
}

/* Receives this node's holes (EV_HOLES).  A target sends them to the source.  A
 * source asks for the target's holes next.
 */
void
resync_holes_on_found (struct core *core, const struct core_event *event)
{
  struct holes *holes = own (core);
  const bool is_local = holes->for_verify && core->verify.view.active &&
    core->verify.view.one_copy;
  struct wire_frame *reply;

  if (event->version != holes->ticket ||
      (core->phase != LINK_DECIDED && !is_local) ||
      (!holes->asked && holes->phase != HOLES_HERE))
    return;
  memcpy (holes->bits, event->payload, sizeof holes->bits);
  holes->next_data = limit_next_data (core,
                                      event->bytes >= core->record.size
                                        ? UINT64_MAX
                                        : event->bytes / BITMAPS_CHUNK);
  if (holes->asked) {
    holes->asked = false;
    reply = send_range (core, WIRE_HOLES);
    reply->seq = holes->next_data;
    reply->payload_length = BITMAPS_PAGE_BYTES;
  }
  else if (is_local)
    holes->phase = HOLES_OFF;
  else {
    holes->phase = HOLES_THERE;
    send_range (core, WIRE_HOLES_REQUEST);
  }
}

/* The chunks from FIRST to END are holes on the peer.  The first and the last
 * chunk of this node's data may be partly holes.  They are still compared,
 * because otherwise their holes would be sent as zeros.
 */
static void
use_peer_hole (struct core *core, uint64_t first, uint64_t end)
{
  const struct holes *holes = &core->holes;

  for (uint64_t next; first < end; first = next) {
    next = run_end (core, holes->bits, first, end);
    if (is_hole (core, holes->bits, first))
      bitmaps_common_hole (core->bitmaps, first, next, holes->since_ms);
    else
      bitmaps_skip_compare (core->bitmaps, first + 1, next - 1);
  }
}

static void
use_peer_holes (struct core *core, const uint8_t *bits)
{
  const struct holes *holes = &core->holes;

  for (uint64_t chunk = holes->first, next; chunk < holes->end; chunk = next) {
    next = run_end (core, bits, chunk, holes->end);
    if (is_hole (core, bits, chunk))
      use_peer_hole (core, chunk, next);
  }
  bitmaps_common_hole (core->bitmaps, holes->end, holes->next_data,
                       holes->since_ms);
}

static bool
is_expected (const struct core *core, const struct wire_frame *reply)
{
  const struct holes *holes = &core->holes;

  return holes->phase == HOLES_THERE &&
    reply->offset == holes->first / page_chunks (core) &&
    (reply->length == 0 ||
     (!holes->by_regions && reply->arg == holes->first &&
      reply->length == holes->end - holes->first));
}

void
resync_holes_on_reply (struct core *core, const struct wire_frame *frame,
                       const uint8_t *payload)
{
  struct holes *holes = own (core);

  if (!is_expected (core, frame)) {
    link_error (core, REASON_BAD_HOLES);
    return;
  }
  if (frame->length == 0 && !holes->by_regions) {
    holes->by_regions = true;
    begin_search (core, holes->first, holes->end);
    return;
  }
  holes->next_data = least (holes->next_data,
                            limit_next_data (core, frame->seq));
  if (holes->for_verify)
    for (size_t i = 0; i < sizeof holes->bits; i++)
      holes->bits[i] &= payload[i];
  else
    use_peer_holes (core, payload);
  holes->phase = holes->for_verify ? HOLES_OFF : HOLES_NEXT;
}

const uint8_t *
core_holes (const struct core *core)
{
  return core->holes.bits;
}
