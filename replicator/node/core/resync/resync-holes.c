/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-holes.c: regions that are holes on both nodes are not compared.
 *
 * Before a long resync, the source finds out which regions are holes on each
 * node.  It handles one page of the region map at a time.  If a region is a
 * hole on both nodes, the copies are equal.  If only the peer's region is a
 * hole, the data is sent without a comparison.
 *
 * If a client writes to a region during the search, that region does not count
 * as a hole on the source.
 *
 * The source looks for its own holes first, and then asks for the peer's.  If a
 * trim created one of the source's holes, the peer therefore receives the trim
 * before the request.  The peer's answer stays reliable, because only frames
 * from the source can change the peer's copy afterwards.
 *
 * A verify uses the same frames, and may ignore clients' writes.  A block that
 * is written during the search gets the same content on both nodes.  Any other
 * block of a region that both nodes report as a hole is zero on both.
 */
#include <string.h>

#include "core/internal.h"
#include "core/state/action.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/resync-progress.h"
#include "core/structures/bitmaps.h"
#include "resync-holes.h"

/* For a resync below this size, searching for holes costs more than it saves.
 */
enum { RESYNC_MIN_BYTES = 4 * BITMAPS_CHUNK };

static struct holes *
own (struct core *core)
{
  return (struct holes *) &core->holes;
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
  holes->page = 0;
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
  own (core)->asked = false;
}

static void
find_holes (struct core *core, uint32_t page)
{
  struct core_action *action = action_emit (core, ACT_HOLES);

  action->first = page;
  action->version = ++own (core)->ticket;
}

/* For a verify: finds the regions of PAGE that are holes on both nodes.  The
 * search has ended when resync_holes_wanted returns false.
 */
void
resync_holes_search_page (struct core *core, uint32_t page)
{
  struct holes *holes = own (core);

  assert (holes->phase == HOLES_OFF);
  holes->asked = false; /* a primary answers no request */
  holes->phase = HOLES_HERE;
  holes->for_verify = true;
  holes->page = page;
  find_holes (core, page);
}

/* Returns the result of resync_holes_search_page for a region of that page. */
bool
resync_holes_on_both (const struct core *core, uint64_t region)
{
  const struct holes *holes = &core->holes;
  uint64_t bit = region % HOLES_PAGE_REGIONS;

  assert (holes->phase == HOLES_OFF && holes->for_verify &&
          region / HOLES_PAGE_REGIONS == holes->page);
  return (holes->bits[bit / 8] >> bit % 8 & 1) != 0;
}

/* On the source: starts the search for holes in the next page of the region map
 * that has regions to compare.
 */
void
resync_holes_advance (struct core *core)
{
  struct holes *holes = own (core);

  if (holes->phase != HOLES_NEXT || core->resync.phase != SYNC_COPY)
    return;
  while (holes->page < bitmaps_pages (core->bitmaps) &&
         !bitmaps_page_to_compare (core->bitmaps, holes->page))
    holes->page++;
  if (holes->page == bitmaps_pages (core->bitmaps)) {
    holes->phase = HOLES_OFF;
    resync_progress_measure (core);
    return;
  }
  holes->phase = HOLES_HERE;
  holes->since_ms = core->now_ms;
  find_holes (core, holes->page);
}

/* Handles the peer's request to report which regions of a map page are holes.
 */
void
resync_holes_on_request (struct core *core, const struct wire_frame *frame)
{
  if (core->peering.relation != REL_TARGET &&
      (core->peering.relation != REL_SYNC || core_is_primary (core))) {
    link_error (core, REASON_BAD_HOLES_REQUEST);
    return;
  }
  if (frame->offset >= bitmaps_pages (core->bitmaps) || core->holes.asked) {
    link_error (core, REASON_BAD_HOLES_RANGE);
    return;
  }
  own (core)->asked = true;
  own (core)->page = (uint32_t) frame->offset;
  find_holes (core, core->holes.page);
}

/* Receives this node's holes (EV_HOLES).  A target sends them to the source.  A
 * source asks for the target's holes next.
 */
void
resync_holes_on_found (struct core *core, const struct core_event *event)
{
  struct holes *holes = own (core);
  struct core_action *action;

  if (event->version != holes->ticket || core->phase != LINK_DECIDED)
    return;
  if (holes->asked) {
    holes->asked = false;
    memcpy (holes->bits, event->payload, sizeof holes->bits);
    action = link_send (core, WIRE_HOLES);
    action->frame.offset = holes->page;
    action->frame.payload_length = BITMAPS_PAGE_BYTES;
  }
  else if (holes->phase == HOLES_HERE) {
    memcpy (holes->bits, event->payload, sizeof holes->bits);
    holes->phase = HOLES_THERE;
    link_send (core, WIRE_HOLES_REQUEST)->frame.offset = holes->page;
  }
}

void
resync_holes_on_reply (struct core *core, const struct wire_frame *frame,
                       const uint8_t *payload)
{
  struct holes *holes = own (core);

  if (holes->phase != HOLES_THERE || frame->offset != holes->page) {
    link_error (core, REASON_BAD_HOLES);
    return;
  }
  if (holes->for_verify) {
    for (size_t i = 0; i < sizeof holes->bits; i++)
      holes->bits[i] &= payload[i];
    holes->phase = HOLES_OFF;
    return;
  }
  bitmaps_holes (core->bitmaps, holes->page, holes->bits, payload,
                 holes->since_ms);
  holes->page++;
  holes->phase = HOLES_NEXT;
}

const uint8_t *
core_holes (const struct core *core)
{
  return core->holes.bits;
}
