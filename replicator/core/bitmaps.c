/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * bitmaps.c: the block map, with a dirty bit for each block, and the compare
 * map, with a bit for each chunk that must be compared.  The region map is in
 * bitmaps-regions.c.
 *
 * The arrays depend on the size of the volume (8 MiB of block map for 256 GiB).
 * They come from calloc, so that unused parts take no memory.  Therefore never
 * write a value that is there already.
 *
 * One more bit per chunk ("marked": a compare bit or a dirty bit) makes
 * searches short.
 *
 * Invariant (marks_check): a marked chunk lies in a region whose bit is set
 * (I5).
 *
 * Pure: no I/O, no threads, no allocation after marks_new.  For marks_grow, the
 * caller allocates larger arrays.
 */
#include <assert.h>
#include <stdlib.h>

#include "bitmaps-internal.h"

enum {
  WORD = 64,                                /* bits */
  CHUNK_BLOCKS = MARKS_CHUNK / MARKS_BLOCK, /* one word */
};

struct marks *
marks_new (uint64_t size, uint32_t region_size)
{
  struct marks *marks;
  uint64_t words, pages;

  assert (size > 0);
  assert (region_size >= MARKS_CHUNK);
  assert ((region_size & (region_size - 1)) == 0);
  marks = calloc (1, sizeof *marks);
  if (marks == NULL)
    return NULL;

  marks->size = size;
  marks->region_size = region_size;
  marks->blocks = divide_up (size, MARKS_BLOCK);
  marks->chunks = divide_up (size, MARKS_CHUNK);
  marks->regions = divide_up (size, region_size);
  pages = divide_up (marks->regions, PAGE_REGIONS);
  assert (pages < UINT32_MAX);
  marks->pages = (uint32_t) pages;

  words = divide_up (marks->chunks, WORD);
  marks->block_map = calloc (marks->chunks, sizeof *marks->block_map);
  marks->compare_map = calloc (words, sizeof *marks->compare_map);
  marks->marked_map = calloc (words, sizeof *marks->marked_map);
  marks->map = calloc (pages, MARKS_PAGE_BYTES);
  marks->durable = calloc (pages, MARKS_PAGE_BYTES);
  marks->taken = calloc (pages, MARKS_PAGE_BYTES);
  marks->users = calloc (marks->regions, sizeof *marks->users);
  marks->last_use_ms = calloc (marks->regions, sizeof *marks->last_use_ms);
  if (marks->block_map == NULL || marks->compare_map == NULL ||
      marks->marked_map == NULL || marks->map == NULL ||
      marks->durable == NULL || marks->taken == NULL || marks->users == NULL ||
      marks->last_use_ms == NULL) {
    marks_free (marks);
    return NULL;
  }
  return marks;
}

void
marks_free (struct marks *marks)
{
  if (marks == NULL)
    return;
  free (marks->block_map);
  free (marks->compare_map);
  free (marks->marked_map);
  free (marks->map);
  free (marks->durable);
  free (marks->taken);
  free (marks->users);
  free (marks->last_use_ms);
  free (marks);
}

uint64_t
marks_size (const struct marks *marks)
{
  return marks->size;
}

uint8_t *
marks_map (struct marks *marks)
{
  return marks->map;
}

uint64_t
marks_map_bytes (const struct marks *marks)
{
  return (uint64_t) marks->pages * MARKS_PAGE_BYTES;
}

uint64_t
marks_regions (const struct marks *marks)
{
  return marks->regions;
}

uint64_t
marks_chunks (const struct marks *marks)
{
  return marks->chunks;
}

uint32_t
marks_pages (const struct marks *marks)
{
  return marks->pages;
}

struct span
marks_touched (const struct marks *marks, uint64_t offset, uint64_t length,
               uint64_t unit)
{
  struct span span = { 0, 0 };

  assert (offset <= marks->size);
  assert (length <= marks->size - offset);
  if (length > 0) {
    span.first = offset / unit;
    span.end = (offset + length - 1) / unit + 1;
  }
  return span;
}

/* The chunks of a region. */
static struct span
region_chunks (const struct marks *marks, uint64_t region)
{
  uint64_t per_region = marks->region_size / MARKS_CHUNK;
  struct span span;

  assert (region < marks->regions);
  span.first = region * per_region;
  span.end = span.first + per_region;
  if (span.end > marks->chunks)
    span.end = marks->chunks;
  return span;
}

/* Returns the mask of the blocks of CHUNK that lie in BLOCKS. */
static uint64_t
chunk_bits (uint64_t chunk, struct span blocks)
{
  uint64_t first = chunk * CHUNK_BLOCKS, end = first + CHUNK_BLOCKS;
  uint64_t bits = UINT64_MAX;

  assert (blocks.first < end);
  assert (blocks.end > first);
  if (blocks.first > first)
    bits &= UINT64_MAX << (blocks.first - first);
  if (blocks.end < end)
    bits &= UINT64_MAX >> (end - blocks.end);
  return bits;
}

/* Returns the mask of all blocks of CHUNK.  The last chunk may be short. */
static uint64_t
whole_chunk (const struct marks *marks, uint64_t chunk)
{
  return chunk_bits (chunk, (struct span){ 0, marks->blocks });
}

static bool
get_bit (const uint64_t *words, uint64_t i)
{
  return words[i / WORD] >> (i % WORD) & 1;
}

static void
put_bit (uint64_t *words, uint64_t i, bool value)
{
  uint64_t bit = UINT64_C (1) << (i % WORD);

  if (value)
    words[i / WORD] |= bit;
  else
    words[i / WORD] &= ~bit;
}

static uint64_t
count_bits (uint64_t word)
{
  return (uint64_t) __builtin_popcountll (word);
}

/* Sets the dirty bits and the compare bit of CHUNK.  All changes go through
 * this function, which keeps the counters correct.
 */
static void
put_chunk (struct marks *marks, uint64_t chunk, uint64_t blocks, bool compare)
{
  uint64_t old_blocks = marks->block_map[chunk];
  bool old_compare = get_bit (marks->compare_map, chunk);
  bool marked = compare || blocks != 0;

  if (old_compare)
    marks->compare_chunks--;
  else
    marks->dirty_blocks -= count_bits (old_blocks);
  if (compare)
    marks->compare_chunks++;
  else
    marks->dirty_blocks += count_bits (blocks);

  if (blocks != old_blocks)
    marks->block_map[chunk] = blocks;
  if (compare != old_compare)
    put_bit (marks->compare_map, chunk, compare);
  if (marked != get_bit (marks->marked_map, chunk))
    put_bit (marks->marked_map, chunk, marked);
}

/* Returns the first marked chunk in CHUNKS, or chunks.end if there is none. */
static uint64_t
find_marked (const struct marks *marks, struct span chunks)
{
  uint64_t i = chunks.first, word;

  while (i < chunks.end) {
    word = marks->marked_map[i / WORD] >> (i % WORD);
    if (word != 0) {
      i += (uint64_t) __builtin_ctzll (word);
      return i < chunks.end ? i : chunks.end;
    }
    i += WORD - i % WORD;
  }
  return chunks.end;
}

bool
marks_region_marked (const struct marks *marks, uint64_t region)
{
  struct span chunks = region_chunks (marks, region);

  return find_marked (marks, chunks) != chunks.end;
}

static void
mark_for_compare (struct marks *marks, uint64_t region)
{
  struct span chunks = region_chunks (marks, region);
  uint64_t i;

  for (i = chunks.first; i < chunks.end; ++i)
    if (!get_bit (marks->compare_map, i))
      put_chunk (marks, i, marks->block_map[i], true);
}

void
marks_compare_active (struct marks *marks)
{
  uint64_t region;

  for (region = 0; region < marks->regions; ++region)
    if (get_region (marks->map, region))
      mark_for_compare (marks, region);
}

void
marks_dirty (struct marks *marks, uint64_t offset, uint64_t length)
{
  struct span blocks = marks_touched (marks, offset, length, MARKS_BLOCK);
  struct span chunks = marks_touched (marks, offset, length, MARKS_CHUNK);
  uint64_t i, old, new;

  marks_set_regions (marks, offset, length);
  for (i = chunks.first; i < chunks.end; ++i) {
    old = marks->block_map[i];
    new = old | chunk_bits (i, blocks);
    if (new != old)
      put_chunk (marks, i, new, get_bit (marks->compare_map, i));
  }
}

void
marks_compare_range (struct marks *marks, uint64_t offset, uint64_t length)
{
  struct span chunks = marks_touched (marks, offset, length, MARKS_CHUNK);
  uint64_t i;

  marks_set_regions (marks, offset, length);
  for (i = chunks.first; i < chunks.end; ++i)
    if (!get_bit (marks->compare_map, i) &&
        marks->block_map[i] != whole_chunk (marks, i))
      put_chunk (marks, i, marks->block_map[i], true);
}

void
marks_clean (struct marks *marks, uint64_t offset, uint64_t length)
{
  struct span blocks, chunks;
  uint64_t i, bits;
  bool compare;

  assert (offset <= marks->size);
  assert (length <= marks->size - offset);
  blocks.first = divide_up (offset, MARKS_BLOCK);
  blocks.end = (offset + length) / MARKS_BLOCK;
  if (offset + length == marks->size)
    blocks.end = marks->blocks;
  if (blocks.first >= blocks.end)
    return;

  chunks.first = blocks.first / CHUNK_BLOCKS;
  chunks.end = divide_up (blocks.end, CHUNK_BLOCKS);
  while ((i = find_marked (marks, chunks)) < chunks.end) {
    bits = chunk_bits (i, blocks);
    compare = get_bit (marks->compare_map, i);
    if (bits == whole_chunk (marks, i))
      compare = false;
    put_chunk (marks, i, marks->block_map[i] & ~bits, compare);
    chunks.first = i + 1;
  }
}

static void
set_page (struct marks *marks, uint32_t page, const uint8_t *bits, bool compare)
{
  uint64_t first = (uint64_t) page * PAGE_REGIONS, i;

  assert (page < marks->pages);
  for (i = 0; i < PAGE_REGIONS && first + i < marks->regions; ++i) {
    if (!get_region (bits, i))
      continue;
    marks_set_region (marks, first + i);
    if (compare)
      mark_for_compare (marks, first + i);
  }
}

void
marks_merge_page (struct marks *marks, uint32_t page, const uint8_t *bits)
{
  set_page (marks, page, bits, true);
}

void
marks_join_page (struct marks *marks, uint32_t page, const uint8_t *bits)
{
  set_page (marks, page, bits, false);
}

/* The regions of PAGE. */
static struct span
page_regions (const struct marks *marks, uint32_t page)
{
  struct span span = { (uint64_t) page * PAGE_REGIONS,
                       ((uint64_t) page + 1) * PAGE_REGIONS };

  if (span.end > marks->regions)
    span.end = marks->regions;
  return span;
}

bool
marks_page_to_compare (const struct marks *marks, uint32_t page)
{
  struct span regions = page_regions (marks, page);
  struct span chunks = { region_chunks (marks, regions.first).first,
                         region_chunks (marks, regions.end - 1).end };
  uint64_t i;

  while ((i = find_marked (marks, chunks)) < chunks.end) {
    if (get_bit (marks->compare_map, i))
      return true;
    chunks.first = i + 1;
  }
  return false;
}

void
marks_holes (struct marks *marks, uint32_t page, const uint8_t *own,
             const uint8_t *peer, uint64_t since_ms)
{
  struct span regions = page_regions (marks, page), chunks;
  uint64_t region, i;
  bool equal;

  for (region = regions.first; region < regions.end; ++region) {
    if (!get_region (peer, region - regions.first))
      continue;
    equal = get_region (own, region - regions.first) &&
      marks->users[region] == 0 && marks->last_use_ms[region] < since_ms;
    chunks = region_chunks (marks, region);
    while ((i = find_marked (marks, chunks)) < chunks.end) {
      if (get_bit (marks->compare_map, i))
        put_chunk (marks, i, equal ? 0 : whole_chunk (marks, i), false);
      chunks.first = i + 1;
    }
  }
}

void
marks_compare_all (struct marks *marks)
{
  uint64_t i;

  for (i = 0; i < marks->regions; ++i) {
    marks_set_region (marks, i);
    mark_for_compare (marks, i);
  }
}

void
marks_forget (struct marks *marks)
{
  struct span chunks = { 0, marks->chunks };

  while ((chunks.first = find_marked (marks, chunks)) < chunks.end) {
    put_chunk (marks, chunks.first, 0, false);
    chunks.first++;
  }
}

void
marks_grow (struct marks *marks, struct marks *room)
{
  struct span chunks = { 0, marks->chunks };
  struct marks old = *marks;

  assert (room->size >= marks->size);
  assert (room->region_size == marks->region_size);
  /* Copy only marked chunks, so that the rest still takes no memory. */
  while ((chunks.first = find_marked (marks, chunks)) < chunks.end) {
    put_chunk (room, chunks.first, marks->block_map[chunks.first],
               get_bit (marks->compare_map, chunks.first));
    chunks.first++;
  }
  marks_grow_regions (marks, room);
  *marks = *room;
  *room = old;
  marks_free (room);
}

bool
marks_overlap (const struct marks *marks, uint64_t offset, uint64_t length)
{
  struct span blocks = marks_touched (marks, offset, length, MARKS_BLOCK);
  struct span chunks = marks_touched (marks, offset, length, MARKS_CHUNK);
  uint64_t i;

  while ((i = find_marked (marks, chunks)) < chunks.end) {
    if (get_bit (marks->compare_map, i))
      return true;
    if (marks->block_map[i] & chunk_bits (i, blocks))
      return true;
    chunks.first = i + 1;
  }
  return false;
}

bool
marks_next_chunk (const struct marks *marks, uint64_t chunk, uint64_t *found)
{
  uint64_t i;

  if (marks->compare_chunks == 0 && marks->dirty_blocks == 0)
    return false;
  if (chunk >= marks->chunks)
    chunk = 0;
  i = find_marked (marks, (struct span){ chunk, marks->chunks });
  if (i == marks->chunks)
    i = find_marked (marks, (struct span){ 0, chunk });
  assert (get_bit (marks->marked_map, i));
  *found = i;
  return true;
}

uint64_t
marks_chunk_blocks (const struct marks *marks, uint64_t chunk)
{
  assert (chunk < marks->chunks);
  return marks->block_map[chunk];
}

bool
marks_chunk_to_compare (const struct marks *marks, uint64_t chunk)
{
  assert (chunk < marks->chunks);
  return get_bit (marks->compare_map, chunk);
}

void
marks_chunk_compared (struct marks *marks, uint64_t chunk, uint64_t blocks)
{
  assert (chunk < marks->chunks);
  blocks &= whole_chunk (marks, chunk);
  if (blocks != 0)
    marks_set_region (marks, chunk / (marks->region_size / MARKS_CHUNK));
  put_chunk (marks, chunk, blocks, false);
}

uint64_t
marks_dirty_bytes (const struct marks *marks)
{
  uint64_t bytes = marks->compare_chunks * MARKS_CHUNK +
    marks->dirty_blocks * MARKS_BLOCK;

  return bytes < marks->size ? bytes : marks->size;
}

/* --- invariants ------------------------------------------------------- */

static void
check_chunks (const struct marks *marks)
{
  uint64_t compare_chunks = 0, dirty_blocks = 0, words, i;
  bool compare, marked;

  for (i = 0; i < marks->chunks; ++i) {
    compare = get_bit (marks->compare_map, i);
    marked = compare || marks->block_map[i] != 0;
    assert (get_bit (marks->marked_map, i) == marked);
    assert ((marks->block_map[i] & ~whole_chunk (marks, i)) == 0);
    if (compare)
      compare_chunks++;
    else
      dirty_blocks += count_bits (marks->block_map[i]);
    if (marked)
      assert (get_region (marks->map, i / (marks->region_size / MARKS_CHUNK)));
  }
  assert (compare_chunks == marks->compare_chunks);
  assert (dirty_blocks == marks->dirty_blocks);

  words = divide_up (marks->chunks, WORD);
  for (; i < words * WORD; ++i) {
    assert (!get_bit (marks->compare_map, i));
    assert (!get_bit (marks->marked_map, i));
  }
}

void
marks_check (const struct marks *marks)
{
  check_chunks (marks);
  marks_check_regions (marks);
}
