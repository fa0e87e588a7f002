/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * bitmaps-regions.c: maintains the region map, and tracks which of its bits are
 * durable and which regions have writes in flight.
 *
 * There are four bitmaps of the same layout:
 *
 *   map       what is to be on disk;
 *   durable   set in map, and known to be on disk: a subset of map;
 *   taken     being written to disk: set in map when that write began, and not
 *             cleared since.  These bits become durable when the write ends;
 *   ahead     set in map only because a write is expected.  Such a bit protects
 *             nothing, so each node sets and clears it by itself.
 *
 * A bit is cleared in all bitmaps at once, without waiting for the change
 * to reach the disk.  If it is set again later, it must be saved again.
 *
 * Invariants (bitmaps_check_regions): the other three lie within map, and
 * durable and taken do not overlap.
 *
 * Pure: no I/O, no threads, no allocation.
 */
#include <assert.h>
#include <string.h>

#include "bitmaps-internal.h"

static void
put_region (uint8_t *map, uint64_t region, bool value)
{
  uint8_t bit = (uint8_t) (1 << (region % 8));

  if (value)
    map[region / 8] |= bit;
  else
    map[region / 8] = (uint8_t) (map[region / 8] & ~bit);
}

static void
want_page (struct bitmaps *bitmaps, uint32_t page)
{
  if (!bitmaps->wanted || page < bitmaps->wanted_first)
    bitmaps->wanted_first = page;
  if (!bitmaps->wanted || page > bitmaps->wanted_last)
    bitmaps->wanted_last = page;
  bitmaps->wanted = true;
}

void
bitmaps_want_first (struct bitmaps *bitmaps)
{
  want_page (bitmaps, 0);
}

bool
bitmaps_region_active (const struct bitmaps *bitmaps, uint64_t region)
{
  return get_region (bitmaps->map, region) &&
    !get_region (bitmaps->ahead, region);
}

uint64_t
bitmaps_marked_bytes (const struct bitmaps *bitmaps)
{
  return bitmaps->set_regions * bitmaps->region_size;
}

uint64_t
bitmaps_cleared_regions (const struct bitmaps *bitmaps)
{
  return bitmaps->cleared_regions;
}

bool
bitmaps_set_region (struct bitmaps *bitmaps, uint64_t region)
{
  put_region (bitmaps->ahead, region, false);
  if (!get_region (bitmaps->map, region)) {
    put_region (bitmaps->map, region, true);
    bitmaps->set_regions++;
    bitmaps->urgent_regions++;
    want_page (bitmaps, (uint32_t) (region / PAGE_REGIONS));
  }
  return get_region (bitmaps->durable, region);
}

static void
clear_region (struct bitmaps *bitmaps, uint64_t region)
{
  assert (get_region (bitmaps->map, region));
  if (get_region (bitmaps->durable, region))
    put_region (bitmaps->durable, region, false);
  else if (get_region (bitmaps->taken, region))
    put_region (bitmaps->taken, region, false);
  else
    bitmaps->urgent_regions--;
  put_region (bitmaps->map, region, false);
  bitmaps->set_regions--;
  bitmaps->cleared_regions++;
  if (bitmaps->last_use_ms[region] != 0)
    bitmaps->last_use_ms[region] = 0;
  put_region (bitmaps->ahead, region, false);
  want_page (bitmaps, (uint32_t) (region / PAGE_REGIONS));
}

static void
mark_ahead (struct bitmaps *bitmaps, uint64_t region)
{
  put_region (bitmaps->ahead, region, true);
  bitmaps->has_ahead = true;
}

static bool
in_working_set (const struct bitmaps *bitmaps, uint64_t region)
{
  return bitmaps->working_ms != 0 &&
    bitmaps->last_use_ms[region] >= bitmaps->working_ms;
}

/* Called when the bit of REGION no longer protects a write. */
static void
release_region (struct bitmaps *bitmaps, uint64_t region)
{
  if (in_working_set (bitmaps, region))
    mark_ahead (bitmaps, region);
  else
    clear_region (bitmaps, region);
}

static bool
is_word_clear (const uint8_t *bytes)
{
  uint64_t word;

  memcpy (&word, bytes, sizeof word);
  return word == 0;
}

/* Returns the first region from REGION on that is set in MAP, or the number of
 * regions.
 */
static uint64_t
next_set (const struct bitmaps *bitmaps, const uint8_t *map, uint64_t region)
{
  while (region < bitmaps->regions && !get_region (map, region))
    region += region % 64 == 0 && is_word_clear (map + region / 8) ? 64 : 1;
  return region < bitmaps->regions ? region : bitmaps->regions;
}

/* A region's bit may be cleared only if the region has no in-flight write, no
 * dirty block and no chunk to compare.
 */
static bool
may_clear (const struct bitmaps *bitmaps, uint64_t region)
{
  return bitmaps->users[region] == 0 &&
    !bitmaps_region_marked (bitmaps, region);
}

void
bitmaps_loaded (struct bitmaps *bitmaps)
{
  uint64_t bytes = bitmaps_map_bytes (bitmaps), region;

  /* Clear the padding after the last region.  It may have bits set, because a
   * damaged page is loaded as all ones.
   */
  for (region = bitmaps->regions; region < bytes * 8 && region % 8; ++region)
    put_region (bitmaps->map, region, false);
  memset (bitmaps->map + region / 8, 0, bytes - region / 8);

  memcpy (bitmaps->durable, bitmaps->map, bytes);
  memset (bitmaps->taken, 0, bytes);
  memset (bitmaps->ahead, 0, bytes);
  bitmaps->urgent_regions = 0;
  bitmaps->wanted = false;
  bitmaps->taking = false;
  bitmaps->set_regions = 0;
  for (region = 0; region < bitmaps->regions; ++region)
    if (get_region (bitmaps->map, region))
      bitmaps->set_regions++;
  bitmaps_compare_active (bitmaps);
}

void
bitmaps_use (struct bitmaps *bitmaps, uint64_t offset, uint64_t length,
             uint64_t now_ms)
{
  struct span span = bitmaps_touched (bitmaps, offset, length,
                                      bitmaps->region_size);
  uint64_t i;

  for (i = span.first; i < span.end; ++i) {
    assert (bitmaps->users[i] < UINT32_MAX);
    bitmaps->users[i]++;
    bitmaps->last_use_ms[i] = now_ms;
  }
}

void
bitmaps_unuse (struct bitmaps *bitmaps, uint64_t offset, uint64_t length,
               uint64_t now_ms)
{
  struct span span = bitmaps_touched (bitmaps, offset, length,
                                      bitmaps->region_size);
  uint64_t i;

  for (i = span.first; i < span.end; ++i) {
    assert (bitmaps->users[i] > 0);
    bitmaps->users[i]--;
    bitmaps->last_use_ms[i] = now_ms;
  }
}

uint64_t
bitmaps_last_use_ms (const struct bitmaps *bitmaps, uint64_t offset)
{
  return bitmaps->last_use_ms[offset / bitmaps->region_size];
}

void
bitmaps_note_write (struct bitmaps *bitmaps, uint64_t offset, uint64_t length,
                    uint64_t now_ms)
{
  struct span span = bitmaps_touched (bitmaps, offset, length,
                                      bitmaps->region_size);
  uint64_t i;

  for (i = span.first; i < span.end; ++i)
    bitmaps->last_use_ms[i] = now_ms;
}

bool
bitmaps_set_regions (struct bitmaps *bitmaps, uint64_t offset, uint64_t length)
{
  struct span span = bitmaps_touched (bitmaps, offset, length,
                                      bitmaps->region_size);
  bool durable = true;
  uint64_t i;

  for (i = span.first; i < span.end; ++i)
    if (!bitmaps_set_region (bitmaps, i))
      durable = false;
  return durable;
}

bool
bitmaps_durable (const struct bitmaps *bitmaps, uint64_t offset,
                 uint64_t length)
{
  struct span span = bitmaps_touched (bitmaps, offset, length,
                                      bitmaps->region_size);
  uint64_t i;

  for (i = span.first; i < span.end; ++i)
    if (!get_region (bitmaps->durable, i))
      return false;
  return true;
}

uint32_t
bitmaps_clear_idle (struct bitmaps *bitmaps, uint64_t idle_before_ms,
                    uint64_t *regions, uint32_t count)
{
  uint64_t seen = 0, i = bitmaps->cursor, step;
  uint32_t cleared = 0;

  while (seen < bitmaps->regions && cleared < count &&
         bitmaps->set_regions > 0) {
    step = 1;
    if (!get_region (bitmaps->map, i))
      step = next_set (bitmaps, bitmaps->map, i) - i;
    else if (bitmaps_region_active (bitmaps, i) &&
             bitmaps->last_use_ms[i] < idle_before_ms &&
             may_clear (bitmaps, i)) {
      release_region (bitmaps, i);
      regions[cleared++] = i;
    }
    seen += step;
    i += step;
    if (i == bitmaps->regions)
      i = 0;
  }
  bitmaps->cursor = i;
  return cleared;
}

void
bitmaps_clear_region (struct bitmaps *bitmaps, uint64_t region)
{
  assert (region < bitmaps->regions);
  if (get_region (bitmaps->map, region) && may_clear (bitmaps, region))
    release_region (bitmaps, region);
}

static bool
is_busy (const struct bitmaps *bitmaps, const struct bitmaps_group *group,
         uint64_t first, uint64_t since_ms)
{
  uint32_t written = 0;

  if (group->regions == 0 || first + group->regions > bitmaps->regions)
    return false;
  for (uint64_t i = first; i < first + group->regions; ++i)
    written += bitmaps->last_use_ms[i] > since_ms;
  return written >= group->busy;
}

void
bitmaps_set_ahead (struct bitmaps *bitmaps, const struct bitmaps_group *group,
                   uint64_t offset, uint64_t since_ms)
{
  uint64_t region = offset / bitmaps->region_size;
  uint64_t first = region - region % group->regions;

  if (!is_busy (bitmaps, group, first, since_ms))
    return;
  for (uint64_t i = first; i < first + group->regions; ++i)
    if (!get_region (bitmaps->map, i)) {
      bitmaps_set_region (bitmaps, i);
      mark_ahead (bitmaps, i);
    }
}

/* Replaces the smallest value of a min-heap with a larger VALUE. */
static void
replace_smallest (uint64_t *heap, uint32_t count, uint64_t value)
{
  uint32_t at = 0, child;

  while ((child = 2 * at + 1) < count) {
    if (child + 1 < count && heap[child + 1] < heap[child])
      child++;
    if (heap[child] >= value)
      break;
    heap[at] = heap[child];
    at = child;
  }
  heap[at] = value;
}

void
bitmaps_choose_working_set (struct bitmaps *bitmaps, uint32_t count,
                            uint64_t since_ms)
{
  /* The newest COUNT + 1 times.  The smallest one is outside of the set. */
  uint64_t heap[BITMAPS_WORKING_SET_MAX + 1];

  assert (count <= BITMAPS_WORKING_SET_MAX);
  bitmaps->working_ms = count > 0 ? since_ms + 1 : 0;
  if (count == 0 || bitmaps->set_regions <= count)
    return;
  for (uint32_t i = 0; i <= count; i++)
    heap[i] = since_ms;
  for (uint64_t i = next_set (bitmaps, bitmaps->map, 0); i < bitmaps->regions;
       i = next_set (bitmaps, bitmaps->map, i + 1))
    if (bitmaps->last_use_ms[i] > heap[0])
      replace_smallest (heap, count + 1, bitmaps->last_use_ms[i]);
  bitmaps->working_ms = heap[0] + 1;
}

uint64_t
bitmaps_newest_ahead (const struct bitmaps *bitmaps, uint64_t after_ms,
                      uint64_t until_ms)
{
  uint64_t newest = UINT64_MAX;

  for (uint64_t i = next_set (bitmaps, bitmaps->ahead, 0); i < bitmaps->regions;
       i = next_set (bitmaps, bitmaps->ahead, i + 1))
    if (bitmaps->last_use_ms[i] > after_ms &&
        bitmaps->last_use_ms[i] <= until_ms) {
      newest = i;
      after_ms = bitmaps->last_use_ms[i];
    }
  return newest;
}

void
bitmaps_evict (struct bitmaps *bitmaps, uint64_t region)
{
  if (get_region (bitmaps->ahead, region))
    clear_region (bitmaps, region);
}

void
bitmaps_clear_ahead (struct bitmaps *bitmaps, const struct bitmaps_group *group,
                     uint64_t since_ms)
{
  if (!bitmaps->has_ahead)
    return;
  bitmaps->has_ahead = false;
  for (uint64_t i = next_set (bitmaps, bitmaps->ahead, 0); i < bitmaps->regions;
       i = next_set (bitmaps, bitmaps->ahead, i + 1)) {
    uint64_t first = group->regions > 0 ? i - i % group->regions : i;

    if (in_working_set (bitmaps, i))
      bitmaps->has_ahead = true;
    else if (is_busy (bitmaps, group, first, since_ms)) {
      bitmaps->has_ahead = true;
      i = first + group->regions - 1;
    }
    else
      clear_region (bitmaps, i);
  }
}

bool
bitmaps_take_pages (struct bitmaps *bitmaps, uint32_t *first, uint32_t *last)
{
  uint64_t i, end;

  if (bitmaps->taking || !bitmaps->wanted)
    return false;
  *first = bitmaps->taken_first = bitmaps->wanted_first;
  *last = bitmaps->taken_last = bitmaps->wanted_last;
  bitmaps->taking = true;
  bitmaps->wanted = false;

  i = (uint64_t) bitmaps->taken_first * BITMAPS_PAGE_BYTES;
  end = ((uint64_t) bitmaps->taken_last + 1) * BITMAPS_PAGE_BYTES;
  for (; i < end; ++i)
    bitmaps->taken[i] = (uint8_t) (bitmaps->map[i] & ~bitmaps->durable[i]);
  /* This write covers every set bit that was waiting to be saved. */
  bitmaps->urgent_regions = 0;
  return true;
}

void
bitmaps_pages_durable (struct bitmaps *bitmaps)
{
  uint64_t i, end;

  assert (bitmaps->taking);
  bitmaps->taking = false;
  i = (uint64_t) bitmaps->taken_first * BITMAPS_PAGE_BYTES;
  end = ((uint64_t) bitmaps->taken_last + 1) * BITMAPS_PAGE_BYTES;
  for (; i < end; ++i) {
    bitmaps->durable[i] |= bitmaps->taken[i];
    bitmaps->taken[i] = 0;
  }
}

bool
bitmaps_pages_taken (const struct bitmaps *bitmaps)
{
  return bitmaps->taking;
}

bool
bitmaps_pages_wanted (const struct bitmaps *bitmaps)
{
  return bitmaps->wanted;
}

bool
bitmaps_pages_urgent (const struct bitmaps *bitmaps)
{
  return bitmaps->urgent_regions > 0;
}

void
bitmaps_grow_regions (const struct bitmaps *bitmaps, struct bitmaps *room)
{
  uint64_t bytes = bitmaps_map_bytes (bitmaps), i;

  memcpy (room->map, bitmaps->map, bytes);
  memcpy (room->durable, bitmaps->durable, bytes);
  memcpy (room->taken, bitmaps->taken, bytes);
  memcpy (room->ahead, bitmaps->ahead, bytes);
  room->has_ahead = bitmaps->has_ahead;
  room->working_ms = bitmaps->working_ms;
  for (i = 0; i < bitmaps->regions; ++i) {
    if (bitmaps->users[i] != 0)
      room->users[i] = bitmaps->users[i];
    if (bitmaps->last_use_ms[i] != 0)
      room->last_use_ms[i] = bitmaps->last_use_ms[i];
  }
  room->set_regions = bitmaps->set_regions;
  room->cleared_regions = bitmaps->cleared_regions;
  room->urgent_regions = bitmaps->urgent_regions;
  room->wanted = bitmaps->wanted;
  room->wanted_first = bitmaps->wanted_first;
  room->wanted_last = bitmaps->wanted_last;
  room->taking = bitmaps->taking;
  room->taken_first = bitmaps->taken_first;
  room->taken_last = bitmaps->taken_last;
  room->cursor = bitmaps->cursor;
}

void
bitmaps_check_regions (const struct bitmaps *bitmaps)
{
  uint64_t set_regions = 0, urgent_regions = 0, page, i;
  uint64_t end = bitmaps_map_bytes (bitmaps) * 8;
  bool set, durable, taken;

  for (i = 0; i < end; ++i) {
    if (i % 64 == 0 && is_word_clear (bitmaps->map + i / 8) &&
        is_word_clear (bitmaps->durable + i / 8) &&
        is_word_clear (bitmaps->taken + i / 8)) {
      i += 63;
      continue;
    }
    page = i / PAGE_REGIONS;
    set = get_region (bitmaps->map, i);
    durable = get_region (bitmaps->durable, i);
    taken = get_region (bitmaps->taken, i);
    set_regions += set;
    assert (!set || i < bitmaps->regions);
    assert (!durable || set);
    assert (!get_region (bitmaps->ahead, i) ||
            (set && bitmaps->has_ahead && may_clear (bitmaps, i)));
    assert (!taken || (set && !durable));
    assert (!taken || bitmaps->taking);
    assert (!taken || page >= bitmaps->taken_first);
    assert (!taken || page <= bitmaps->taken_last);
    if (set && !durable && !taken) {
      urgent_regions++;
      assert (bitmaps->wanted);
      assert (page >= bitmaps->wanted_first);
      assert (page <= bitmaps->wanted_last);
    }
  }
  assert (set_regions == bitmaps->set_regions);
  assert (urgent_regions == bitmaps->urgent_regions);
  assert (bitmaps->cursor < bitmaps->regions);
}
