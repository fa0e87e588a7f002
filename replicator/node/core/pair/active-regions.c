/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * active-regions.c: clears the bits of regions that have not been written for a
 * while and that are durable on both nodes (invariant I5 in
 * docs/dev/architecture.md).  The primary clears them first, then tells the
 * backup.  Only this file changes core->clearing.
 *
 * The first write to a region waits for a sync of the region map on each node.
 * So where a client writes to many regions, that sync also sets the bits of
 * their neighbours.  And each node leaves the bits of the most recently written
 * regions set, like DRBD's activity log.  The bits of this working set protect
 * nothing once the primary has cleared them.  So a node drops them by itself
 * when the link ends, and only a crash makes the nodes compare their regions.
 *
 * Idle bits are cleared at once, with a frame in each millisecond.  Only while
 * clients scatter their writes over many regions, there is one frame a second.
 * Such clients would soon wait for the same bits again.
 */
#include <sys/param.h>

#include "core/clients/flush.h"
#include "core/internal.h"
#include "core/state/link.h"
#include "core/state/role.h"
#include "core/state/write-counter.h"
#include "core/structures/bitmaps.h"
#include "active-regions.h"

enum { TICK_MS = 1000 };

static struct clearing *
own (struct core *core)
{
  return (struct clearing *) &core->clearing;
}

static uint64_t
recent_since_ms (const struct core *core)
{
  return core->now_ms > CORE_REGION_IDLE_MS ? core->now_ms - CORE_REGION_IDLE_MS
                                            : 0;
}

/* In a burst of scattered writes, most groups would soon be busy anyway.  So
 * one write is enough, until the usual rule has seen its whole interval.
 */
static struct bitmaps_group
current_group (const struct core *core)
{
  struct bitmaps_group group = core->config.group;

  if (core->clearing.burst_ms > recent_since_ms (core))
    group.busy = 1;
  return group;
}

static void
set_ahead (struct core *core, uint64_t offset)
{
  if (++own (core)->waited > core->config.burst_writes)
    own (core)->burst_ms = core->now_ms;
  const struct bitmaps_group group = current_group (core);

  bitmaps_set_ahead (core->bitmaps, &group, offset, recent_since_ms (core));
}

static bool
is_active_at (const struct core *core, uint64_t offset)
{
  return bitmaps_region_active (core->bitmaps,
                                offset / core->record.region_size);
}

/* Returns the part of a locked range that punching it can change.
 *
 * A region without an active bit is equal and durable on both nodes.  It has
 * not been written for CORE_REGION_IDLE_MS either, so a hole that was found
 * since is still there.
 */
struct core_range
active_regions_changed_part (const struct core *core, struct core_range range,
                             const struct core_hole_edges *holes)
{
  const uint64_t size = core->record.region_size;
  uint64_t first = range.offset, end = range.offset + range.length;

  if (core->now_ms - holes->found_ms >= CORE_REGION_IDLE_MS)
    return range;
  const uint64_t data_first = first + holes->head, data_end = end - holes->tail;

  while (first < data_first && !is_active_at (core, first))
    first = MIN (first - first % size + size, data_first);
  while (end > MAX (first, data_end) && !is_active_at (core, end - 1))
    end = MAX (end - 1 - (end - 1) % size, MAX (first, data_end));
  return (struct core_range){ first, end - first };
}

/* Called when a client's write to RANGE begins. */
void
active_regions_use (struct core *core, struct core_range range)
{
  own (core)->woken += range.length > 0 &&
    bitmaps_last_use_ms (core->bitmaps, range.offset) <= recent_since_ms (core);
  bitmaps_use (core->bitmaps, range.offset, range.length, core->now_ms);
}

/* Sets the bits for a write.  Returns true if they are already durable.  May be
 * called again while the write waits.
 */
bool
active_regions_set (struct core *core, uint64_t offset, uint64_t length)
{
  uint64_t last = offset + length - 1;
  bool is_new = length > 0 && !is_active_at (core, last);

  if (bitmaps_set_regions (core->bitmaps, offset, length))
    return true;
  if (is_new && core->config.group.regions > 0 &&
      core->peering.relation == REL_SYNC && core->resync.phase == SYNC_OFF)
    set_ahead (core, last);
  return false;
}

/* Called when this node has durably recorded a switchover to the peer.  Drops
 * the dirty bits.  Normally, both copies are equal and durable: this node
 * finished all requests before granting the switchover, and the peer has served
 * no client since.
 *
 * However, the copies may differ if the link or a node failed after this node
 * granted the switchover.  Dropping the bits is still safe: the peer received
 * this node's region map when the nodes reconnected, and compares the dirty
 * regions.
 */
void
active_regions_switched (struct core *core)
{
  bitmaps_forget (core->bitmaps);
  if (!core->target.map_sent)
    own (core)->demoted_ms = core->now_ms;
}

void
active_regions_link_lost (struct core *core)
{
  const struct bitmaps_group no_groups = { 0 };

  own (core)->demoted_ms = own (core)->in_sync_ms = 0;
  bitmaps_choose_working_set (core->bitmaps, 0, 0);
  bitmaps_clear_ahead (core->bitmaps, &no_groups, 0);
}

/* A new working set begins with each link, and after each switchover. */
void
active_regions_advance (struct core *core)
{
  if (core->peering.relation == REL_SYNC &&
      (core->clearing.in_sync_ms == 0 || core->change.kind == GEN_SWITCH))
    own (core)->in_sync_ms = core->now_ms;
}

void
active_regions_on_budget (struct core *core, const struct core_budget *budget)
{
  own (core)->share_bytes = budget->working_set_bytes;
}

static uint64_t
working_set_bytes (const struct core *core)
{
  uint64_t share = core->clearing.share_bytes;

  return share != 0 && share < core->config.working_set_bytes
    ? share
    : core->config.working_set_bytes;
}

/* The regions that a resync has written do not belong to the working set. */
static void
choose_working_set (struct core *core)
{
  uint64_t count = working_set_bytes (core) / core->record.region_size;

  if (count > BITMAPS_WORKING_SET_MAX)
    count = BITMAPS_WORKING_SET_MAX;
  if (core->clearing.in_sync_ms != 0)
    bitmaps_choose_working_set (core->bitmaps, (uint32_t) count,
                                core->clearing.in_sync_ms);
}

/* Clears the dirty bits of the regions that were last written while this node
 * was the primary.  The new primary may not have these bits, so it would never
 * send WIRE_CLEAR for them.
 */
static void
clear_after_demotion (struct core *core)
{
  struct clearing *clearing = own (core);

  if (clearing->demoted_ms == 0 ||
      write_counter_covered_ms (core) < clearing->demoted_ms)
    return;
  while (!core_is_primary (core) &&
         bitmaps_clear_idle (core->bitmaps, clearing->demoted_ms,
                             clearing->regions, WIRE_REGIONS_MAX) > 0)
    continue;
  clearing->demoted_ms = 0;
}

/* The store notices a restored data file by samples of recent writes, which it
 * can take only in regions with a clear bit (store/disk-identity.c).  So both
 * nodes regularly give up the newest region that has become idle.  Returns true
 * if a frame was sent.
 */
static bool
evict_for_sample (struct core *core)
{
  struct clearing *clearing = own (core);
  uint64_t until_ms = core->now_ms - core->config.evict_ms;

  if (core->now_ms < clearing->evicted_ms + 2 * core->config.evict_ms)
    return false;
  uint64_t region = bitmaps_newest_ahead (core->bitmaps, clearing->evicted_ms,
                                          until_ms);

  if (region == UINT64_MAX)
    return false;
  struct wire_frame *frame = &link_send (core, WIRE_CLEAR)->frame;

  frame->arg = 1;
  frame->payload_length = sizeof region;
  clearing->regions[0] = region;
  clearing->evicted_ms = until_ms;
  bitmaps_evict (core->bitmaps, region);
  return true;
}

static bool
may_clear (const struct core *core)
{
  return core->peering.relation == REL_SYNC && core_is_primary (core) &&
    core->resync.phase == SYNC_OFF && role_is_serving (core) &&
    core->now_ms >= CORE_REGION_IDLE_MS;
}

/* Clears the bits that fit into one frame.  Returns true if that is full. */
static bool
clear_idle (struct core *core)
{
  uint64_t idle_before = flush_clear_before (core, recent_since_ms (core));

  if (write_counter_covered_ms (core) < idle_before)
    idle_before = write_counter_covered_ms (core);
  uint32_t count = bitmaps_clear_idle (core->bitmaps, idle_before,
                                       own (core)->regions, WIRE_REGIONS_MAX);

  if (count > 0)
    link_send (core, WIRE_CLEAR)->frame.payload_length = count *
      (uint32_t) sizeof (uint64_t);
  return count == WIRE_REGIONS_MAX;
}

static void
scan (struct core *core)
{
  const struct bitmaps_group group = current_group (core);
  bool is_scattered = core->clearing.woken > WIRE_REGIONS_MAX;

  own (core)->waited = own (core)->woken = 0;
  write_counter_tick (core);
  choose_working_set (core);
  clear_after_demotion (core);
  bitmaps_clear_ahead (core->bitmaps, &group, recent_since_ms (core));
  own (core)->has_more = may_clear (core) && !evict_for_sample (core) &&
    clear_idle (core) && !is_scattered;
}

/* Returns true once a second.  Cleared bits and the peer's write counter wait
 * for that, so that they share a sync with this node's counter.
 */
bool
active_regions_tick (struct core *core)
{
  if (core->now_ms < core->clearing.next_ms) {
    own (core)->has_more = core->clearing.has_more && may_clear (core) &&
      clear_idle (core);
    return false;
  }
  own (core)->next_ms = core->now_ms + TICK_MS;
  scan (core);
  return true;
}

uint64_t
active_regions_deadline (const struct core *core)
{
  uint64_t next_ms = core->clearing.next_ms;

  if (core->phase != LINK_DECIDED)
    return UINT64_MAX;
  /* The tick for the next ping normally comes first.  But the write counters
   * must be saved in time, or a restore could go unnoticed.
   */
  if (core_is_asleep (core) && core->counters.wrote_ms == 0 &&
      !bitmaps_pages_wanted (core->bitmaps))
    next_ms += 2 * TICK_MS;
  return next_ms > core->now_ms && !core->clearing.has_more ? next_ms
                                                            : core->now_ms + 1;
}

void
active_regions_on_clear (struct core *core, const struct wire_frame *frame,
                         const uint8_t *payload)
{
  uint32_t i, j;

  if (core->peering.relation != REL_SYNC || core_is_primary (core)) {
    link_bye (core, WIRE_BYE_PROTOCOL, REASON_BAD_CLEAR);
    return;
  }
  for (i = 0; i + 8 <= frame->payload_length; i += 8) {
    uint64_t region = 0;

    for (j = 0; j < 8; j++)
      region |= (uint64_t) payload[i + j] << (8 * j);
    if (region >= bitmaps_regions (core->bitmaps))
      continue;
    bitmaps_clear_region (core->bitmaps, region);
    if (frame->arg == 1)
      bitmaps_evict (core->bitmaps, region);
  }
}
