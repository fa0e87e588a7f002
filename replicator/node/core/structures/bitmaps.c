/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * bitmaps.c: the block map, with a dirty bit for each block, and the compare
 * map, with a bit for each chunk that must be compared.  The region map is in
 * bitmaps-regions.c.
 *
 * The arrays grow with the volume (the block map takes 8 MiB for 256 GiB).
 * They come from calloc, so pages that are never written take no memory.  To
 * keep it that way, store a value only if it differs from the old one.
 *
 * A chunk is "marked" if it has a compare bit or a dirty bit set.  dirty_map
 * has one bit for each word of the block map that is not zero.  So searches and
 * changes of the whole volume handle 64 chunks at a time.  With the summary, a
 * search passes a clean GiB in one step.
 *
 * Invariant (bitmaps_check): a marked chunk lies in a region whose bit is set
 * (I5 in docs/dev/architecture.md).
 *
 * Pure: no I/O, no threads, no allocation after bitmaps_new.  For bitmaps_grow,
 * the caller allocates larger arrays.
 */
#include <assert.h>
#include <stdlib.h>

#include "bitmaps-internal.h"

enum {
  WORD = 64, /* bits */
  /* 64, so the dirty bits of one chunk fill exactly one word of block_map. */
  CHUNK_BLOCKS = BITMAPS_CHUNK / BITMAPS_BLOCK,
  /* So many dirty chunks of 64 may come from a discard, and are worth a search
   * for holes.
   */
  MANY_CHUNKS = 16,
  /* Searching so many chunks for holes costs as much as a new request. */
  SEARCH_GAP = 256,
};

struct bitmaps *
bitmaps_new (uint64_t size, uint32_t region_size)
{
  struct bitmaps *bitmaps;
  uint64_t words, pages;

  assert (size > 0);
  assert (region_size >= BITMAPS_CHUNK);
  assert ((region_size & (region_size - 1)) == 0);
  bitmaps = calloc (1, sizeof *bitmaps);
  if (bitmaps == NULL)
    return NULL;

  bitmaps->size = size;
  bitmaps->region_size = region_size;
  bitmaps->blocks = divide_up (size, BITMAPS_BLOCK);
  bitmaps->chunks = divide_up (size, BITMAPS_CHUNK);
  bitmaps->regions = divide_up (size, region_size);
  pages = divide_up (bitmaps->regions, PAGE_REGIONS);
  assert (pages < UINT32_MAX);
  bitmaps->pages = (uint32_t) pages;

  words = divide_up (bitmaps->chunks, WORD);
  bitmaps->block_map = calloc (bitmaps->chunks, sizeof *bitmaps->block_map);
  bitmaps->compare_map = calloc (words, sizeof *bitmaps->compare_map);
  bitmaps->dirty_map = calloc (words, sizeof *bitmaps->dirty_map);
  bitmaps->summary = calloc (divide_up (words, WORD), sizeof *bitmaps->summary);
  bitmaps->map = calloc (pages, BITMAPS_PAGE_BYTES);
  bitmaps->durable = calloc (pages, BITMAPS_PAGE_BYTES);
  bitmaps->taken = calloc (pages, BITMAPS_PAGE_BYTES);
  bitmaps->ahead = calloc (pages, BITMAPS_PAGE_BYTES);
  bitmaps->users = calloc (bitmaps->regions, sizeof *bitmaps->users);
  bitmaps->last_use_ms = calloc (bitmaps->regions,
                                 sizeof *bitmaps->last_use_ms);
  if (bitmaps->block_map == NULL || bitmaps->compare_map == NULL ||
      bitmaps->dirty_map == NULL || bitmaps->summary == NULL ||
      bitmaps->map == NULL || bitmaps->durable == NULL ||
      bitmaps->taken == NULL || bitmaps->ahead == NULL ||
      bitmaps->users == NULL || bitmaps->last_use_ms == NULL) {
    bitmaps_free (bitmaps);
    return NULL;
  }
  return bitmaps;
}

void
bitmaps_free (struct bitmaps *bitmaps)
{
  if (bitmaps == NULL)
    return;
  free (bitmaps->block_map);
  free (bitmaps->compare_map);
  free (bitmaps->dirty_map);
  free (bitmaps->summary);
  free (bitmaps->map);
  free (bitmaps->durable);
  free (bitmaps->taken);
  free (bitmaps->ahead);
  free (bitmaps->users);
  free (bitmaps->last_use_ms);
  free (bitmaps);
}

uint64_t
bitmaps_size (const struct bitmaps *bitmaps)
{
  return bitmaps->size;
}

uint8_t *
bitmaps_map (struct bitmaps *bitmaps)
{
  return bitmaps->map;
}

struct bitmaps_array
bitmaps_array (struct bitmaps *bitmaps, unsigned number)
{
  const size_t chunks = bitmaps_are_clean (bitmaps) ? bitmaps->chunks : 0;
  const size_t words = divide_up (chunks, WORD), regions = bitmaps->regions;
  const struct bitmaps_array arrays[BITMAPS_ARRAYS] = {
    { bitmaps->block_map, chunks * sizeof *bitmaps->block_map, true },
    { bitmaps->compare_map, words * sizeof *bitmaps->compare_map, true },
    { bitmaps->dirty_map, words * sizeof *bitmaps->dirty_map, true },
    { bitmaps->users, regions * sizeof *bitmaps->users, false },
    { bitmaps->last_use_ms, regions * sizeof *bitmaps->last_use_ms, false },
  };

  return arrays[number];
}

uint64_t
bitmaps_map_bytes (const struct bitmaps *bitmaps)
{
  return (uint64_t) bitmaps->pages * BITMAPS_PAGE_BYTES;
}

uint64_t
bitmaps_regions (const struct bitmaps *bitmaps)
{
  return bitmaps->regions;
}

uint64_t
bitmaps_chunks (const struct bitmaps *bitmaps)
{
  return bitmaps->chunks;
}

uint32_t
bitmaps_pages (const struct bitmaps *bitmaps)
{
  return bitmaps->pages;
}

struct span
bitmaps_touched (const struct bitmaps *bitmaps, uint64_t offset,
                 uint64_t length, uint64_t unit)
{
  struct span span = { 0, 0 };

  assert (offset <= bitmaps->size);
  assert (length <= bitmaps->size - offset);
  if (length > 0) {
    span.first = offset / unit;
    span.end = (offset + length - 1) / unit + 1;
  }
  return span;
}

/* The chunks of a region. */
static struct span
region_chunks (const struct bitmaps *bitmaps, uint64_t region)
{
  uint64_t per_region = bitmaps->region_size / BITMAPS_CHUNK;
  struct span span;

  assert (region < bitmaps->regions);
  span.first = region * per_region;
  span.end = span.first + per_region;
  if (span.end > bitmaps->chunks)
    span.end = bitmaps->chunks;
  return span;
}

/* Returns the mask of the bits in word INDEX of a bitmap that lie in SPAN.  In
 * the block map, INDEX is a chunk, and SPAN has blocks.
 */
static uint64_t
word_bits (uint64_t index, struct span span)
{
  uint64_t first = index * WORD, end = first + WORD;
  uint64_t bits = UINT64_MAX;

  assert (span.first < end);
  assert (span.end > first);
  if (span.first > first)
    bits &= UINT64_MAX << (span.first - first);
  if (span.end < end)
    bits &= UINT64_MAX >> (end - span.end);
  return bits;
}

/* Returns the mask of all blocks of CHUNK.  The last chunk may be short. */
static uint64_t
whole_chunk (const struct bitmaps *bitmaps, uint64_t chunk)
{
  return word_bits (chunk, (struct span){ 0, bitmaps->blocks });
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

/* Returns the bits of the marked chunks among the 64 of WORD. */
static uint64_t
marked_word (const struct bitmaps *bitmaps, uint64_t word)
{
  return bitmaps->dirty_map[word] | bitmaps->compare_map[word];
}

static void
summarize (struct bitmaps *bitmaps, uint64_t word)
{
  bool is_marked = marked_word (bitmaps, word) != 0;

  if (get_bit (bitmaps->summary, word) != is_marked)
    put_bit (bitmaps->summary, word, is_marked);
}

/* Sets the dirty bits and the compare bit of CHUNK.  All changes go through
 * this function or put_chunks, which keep the counters correct.
 */
static void
put_chunk (struct bitmaps *bitmaps, uint64_t chunk, uint64_t blocks,
           bool compare)
{
  uint64_t old_blocks = bitmaps->block_map[chunk];
  bool old_compare = get_bit (bitmaps->compare_map, chunk);

  if (old_compare)
    bitmaps->compare_chunks--;
  else
    bitmaps->dirty_blocks -= count_bits (old_blocks);
  if (compare)
    bitmaps->compare_chunks++;
  else
    bitmaps->dirty_blocks += count_bits (blocks);

  if (blocks != old_blocks)
    bitmaps->block_map[chunk] = blocks;
  if (compare != old_compare)
    put_bit (bitmaps->compare_map, chunk, compare);
  if ((blocks != 0) != (old_blocks != 0))
    put_bit (bitmaps->dirty_map, chunk, blocks != 0);
  summarize (bitmaps, chunk / WORD);
}

/* If COMPARE, sets the compare bits of CHUNKS.  Otherwise, clears their compare
 * bits and their dirty bits.
 */
static void
put_chunks (struct bitmaps *bitmaps, struct span chunks, bool compare)
{
  for (uint64_t word = chunks.first / WORD; word * WORD < chunks.end; word++) {
    uint64_t mask = word_bits (word, chunks), changed;

    for (uint64_t dirty = bitmaps->dirty_map[word] & mask; dirty != 0;
         dirty &= dirty - 1) {
      uint64_t i = word * WORD + (uint64_t) __builtin_ctzll (dirty);

      put_chunk (bitmaps, i, compare ? bitmaps->block_map[i] : 0, compare);
    }
    changed = mask & (bitmaps->compare_map[word] ^ (compare ? mask : 0));
    if (changed == 0)
      continue;
    bitmaps->compare_map[word] ^= changed;
    summarize (bitmaps, word);
    if (compare)
      bitmaps->compare_chunks += count_bits (changed);
    else
      bitmaps->compare_chunks -= count_bits (changed);
  }
}

/* Returns the first chunk in CHUNKS that is dirty or must be compared, or
 * chunks.end if there is none.
 */
static uint64_t
find_marked (const struct bitmaps *bitmaps, struct span chunks)
{
  uint64_t i = chunks.first, word;

  while (i < chunks.end) {
    if (bitmaps->summary[i / WORD / WORD] == 0) {
      i += WORD * WORD - i % (WORD * WORD);
      continue;
    }
    word = marked_word (bitmaps, i / WORD) >> (i % WORD);
    if (word != 0) {
      i += (uint64_t) __builtin_ctzll (word);
      return i < chunks.end ? i : chunks.end;
    }
    i += WORD - i % WORD;
  }
  return chunks.end;
}

bool
bitmaps_region_marked (const struct bitmaps *bitmaps, uint64_t region)
{
  struct span chunks = region_chunks (bitmaps, region);

  return find_marked (bitmaps, chunks) != chunks.end;
}

static void
mark_for_compare (struct bitmaps *bitmaps, uint64_t region)
{
  bitmaps->compares_only_active = false;
  put_chunks (bitmaps, region_chunks (bitmaps, region), true);
}

void
bitmaps_compare_active (struct bitmaps *bitmaps)
{
  bool is_first = bitmaps->compare_chunks == 0;

  for (uint64_t region = 0; region < bitmaps->regions; ++region)
    if (bitmaps_region_active (bitmaps, region))
      mark_for_compare (bitmaps, region);
  bitmaps->compares_only_active = is_first;
}

void
bitmaps_cancel_active (struct bitmaps *bitmaps)
{
  struct span chunks = { 0, bitmaps->chunks };

  while (bitmaps->compares_only_active &&
         (chunks.first = find_marked (bitmaps, chunks)) < chunks.end) {
    put_chunk (bitmaps, chunks.first, bitmaps->block_map[chunks.first], false);
    chunks.first++;
  }
}

bool
bitmaps_compares_nothing (const struct bitmaps *bitmaps, bool cancels)
{
  return bitmaps->compare_chunks == 0 ||
    (cancels && bitmaps->compares_only_active);
}

void
bitmaps_dirty (struct bitmaps *bitmaps, uint64_t offset, uint64_t length)
{
  struct span blocks = bitmaps_touched (bitmaps, offset, length, BITMAPS_BLOCK);
  struct span chunks = bitmaps_touched (bitmaps, offset, length, BITMAPS_CHUNK);
  uint64_t i, old, new;

  bitmaps_set_regions (bitmaps, offset, length);
  for (i = chunks.first; i < chunks.end; ++i) {
    old = bitmaps->block_map[i];
    new = old | word_bits (i, blocks);
    if (new != old)
      put_chunk (bitmaps, i, new, get_bit (bitmaps->compare_map, i));
  }
}

void
bitmaps_compare_range (struct bitmaps *bitmaps, uint64_t offset,
                       uint64_t length)
{
  struct span chunks = bitmaps_touched (bitmaps, offset, length, BITMAPS_CHUNK);
  uint64_t i;

  bitmaps_set_regions (bitmaps, offset, length);
  bitmaps->compares_only_active = false;
  for (i = chunks.first; i < chunks.end; ++i)
    if (!get_bit (bitmaps->compare_map, i) &&
        bitmaps->block_map[i] != whole_chunk (bitmaps, i))
      put_chunk (bitmaps, i, bitmaps->block_map[i], true);
}

void
bitmaps_clean (struct bitmaps *bitmaps, uint64_t offset, uint64_t length)
{
  struct span blocks, chunks;
  uint64_t i, bits;
  bool compare;

  assert (offset <= bitmaps->size);
  assert (length <= bitmaps->size - offset);
  blocks.first = divide_up (offset, BITMAPS_BLOCK);
  blocks.end = (offset + length) / BITMAPS_BLOCK;
  if (offset + length == bitmaps->size)
    blocks.end = bitmaps->blocks;
  if (blocks.first >= blocks.end)
    return;

  chunks.first = blocks.first / CHUNK_BLOCKS;
  chunks.end = divide_up (blocks.end, CHUNK_BLOCKS);
  while ((i = find_marked (bitmaps, chunks)) < chunks.end) {
    bits = word_bits (i, blocks);
    compare = get_bit (bitmaps->compare_map, i);
    if (bits == whole_chunk (bitmaps, i))
      compare = false;
    put_chunk (bitmaps, i, bitmaps->block_map[i] & ~bits, compare);
    chunks.first = i + 1;
  }
}

static void
set_page (struct bitmaps *bitmaps, uint32_t page, const uint8_t *bits,
          bool compare)
{
  uint64_t first = (uint64_t) page * PAGE_REGIONS, i;

  assert (page < bitmaps->pages);
  for (i = 0; i < PAGE_REGIONS && first + i < bitmaps->regions; ++i) {
    if (!get_region (bits, i))
      continue;
    bitmaps_set_region (bitmaps, first + i);
    if (compare)
      mark_for_compare (bitmaps, first + i);
  }
}

void
bitmaps_merge_page (struct bitmaps *bitmaps, uint32_t page, const uint8_t *bits)
{
  set_page (bitmaps, page, bits, true);
}

void
bitmaps_join_page (struct bitmaps *bitmaps, uint32_t page, const uint8_t *bits)
{
  set_page (bitmaps, page, bits, false);
}

static bool
is_worth_a_search (const struct bitmaps *bitmaps, uint64_t word)
{
  return bitmaps->compare_map[word] != 0 ||
    count_bits (bitmaps->dirty_map[word]) >= MANY_CHUNKS;
}

bool
bitmaps_next_to_search (const struct bitmaps *bitmaps, uint64_t count,
                        uint64_t *first, uint64_t *end)
{
  struct span chunks = { *first, bitmaps->chunks };

  while ((chunks.first = find_marked (bitmaps, chunks)) < chunks.end &&
         !is_worth_a_search (bitmaps, chunks.first / WORD))
    chunks.first += WORD - chunks.first % WORD;
  if (chunks.first == chunks.end)
    return false;
  if (chunks.end - chunks.first > count)
    chunks.end = chunks.first + count;
  *first = *end = chunks.first;
  for (uint64_t word = chunks.first / WORD;
       word * WORD < chunks.end && word * WORD < *end + SEARCH_GAP; word++)
    if (is_worth_a_search (bitmaps, word))
      *end = (word + 1) * WORD;
  if (*end > chunks.end)
    *end = chunks.end;
  return true;
}

void
bitmaps_common_hole (struct bitmaps *bitmaps, uint64_t first, uint64_t end,
                     uint64_t since_ms)
{
  const uint64_t per_region = bitmaps->region_size / BITMAPS_CHUNK;

  assert (end <= bitmaps->chunks);
  for (uint64_t region = first / per_region; region * per_region < end;
       region++) {
    if (bitmaps->users[region] == 0 && bitmaps->last_use_ms[region] < since_ms)
      continue;
    if (first < region * per_region)
      put_chunks (bitmaps, (struct span){ first, region * per_region }, false);
    first = (region + 1) * per_region;
  }
  if (first < end)
    put_chunks (bitmaps, (struct span){ first, end }, false);
}

void
bitmaps_skip_compare (struct bitmaps *bitmaps, uint64_t first, uint64_t end)
{
  struct span chunks = { first, end };
  uint64_t i;

  while ((i = find_marked (bitmaps, chunks)) < chunks.end) {
    if (get_bit (bitmaps->compare_map, i))
      put_chunk (bitmaps, i, whole_chunk (bitmaps, i), false);
    chunks.first = i + 1;
  }
}

void
bitmaps_compare_all (struct bitmaps *bitmaps)
{
  uint64_t i;

  for (i = 0; i < bitmaps->regions; ++i) {
    bitmaps_set_region (bitmaps, i);
    mark_for_compare (bitmaps, i);
  }
}

void
bitmaps_forget (struct bitmaps *bitmaps)
{
  put_chunks (bitmaps, (struct span){ 0, bitmaps->chunks }, false);
}

void
bitmaps_grow (struct bitmaps *bitmaps, struct bitmaps *room)
{
  struct span chunks = { 0, bitmaps->chunks };
  struct bitmaps old = *bitmaps;

  assert (room->size >= bitmaps->size);
  assert (room->region_size == bitmaps->region_size);
  /* Skip clean chunks, so that their part of the new arrays takes no memory. */
  while ((chunks.first = find_marked (bitmaps, chunks)) < chunks.end) {
    put_chunk (room, chunks.first, bitmaps->block_map[chunks.first],
               get_bit (bitmaps->compare_map, chunks.first));
    chunks.first++;
  }
  bitmaps_grow_regions (bitmaps, room);
  *bitmaps = *room;
  *room = old;
  bitmaps_free (room);
}

bool
bitmaps_overlap (const struct bitmaps *bitmaps, uint64_t offset,
                 uint64_t length)
{
  struct span blocks = bitmaps_touched (bitmaps, offset, length, BITMAPS_BLOCK);
  struct span chunks = bitmaps_touched (bitmaps, offset, length, BITMAPS_CHUNK);
  uint64_t i;

  while ((i = find_marked (bitmaps, chunks)) < chunks.end) {
    if (get_bit (bitmaps->compare_map, i))
      return true;
    if (bitmaps->block_map[i] & word_bits (i, blocks))
      return true;
    chunks.first = i + 1;
  }
  return false;
}

bool
bitmaps_are_clean (const struct bitmaps *bitmaps)
{
  return bitmaps->compare_chunks == 0 && bitmaps->dirty_blocks == 0;
}

bool
bitmaps_next_chunk (const struct bitmaps *bitmaps, uint64_t chunk,
                    uint64_t *found)
{
  uint64_t i;

  if (bitmaps_are_clean (bitmaps))
    return false;
  if (chunk >= bitmaps->chunks)
    chunk = 0;
  i = find_marked (bitmaps, (struct span){ chunk, bitmaps->chunks });
  if (i == bitmaps->chunks)
    i = find_marked (bitmaps, (struct span){ 0, chunk });
  assert (get_bit (bitmaps->dirty_map, i) || get_bit (bitmaps->compare_map, i));
  *found = i;
  return true;
}

uint64_t
bitmaps_next_dirty (const struct bitmaps *bitmaps, uint64_t *offset)
{
  struct span chunks = { *offset / BITMAPS_CHUNK, bitmaps->chunks };
  uint64_t first = *offset / BITMAPS_BLOCK;

  if (*offset >= bitmaps->size)
    return 0;
  for (; (chunks.first = find_marked (bitmaps, chunks)) < chunks.end;
       chunks.first++) {
    uint64_t start = chunks.first * WORD;
    uint64_t block = first > start ? first : start;
    uint64_t word = bitmaps->block_map[chunks.first] >> (block - start);

    if (word == 0)
      continue;
    block += (uint64_t) __builtin_ctzll (word);
    word >>= __builtin_ctzll (word);
    uint64_t blocks = word == UINT64_MAX ? WORD
                                         : (uint64_t) __builtin_ctzll (~word);
    uint64_t end = (block + blocks) * BITMAPS_BLOCK;

    *offset = block * BITMAPS_BLOCK;
    return (end < bitmaps->size ? end : bitmaps->size) - *offset;
  }
  return 0;
}

uint64_t
bitmaps_chunk_blocks (const struct bitmaps *bitmaps, uint64_t chunk)
{
  assert (chunk < bitmaps->chunks);
  return bitmaps->block_map[chunk];
}

bool
bitmaps_chunk_to_compare (const struct bitmaps *bitmaps, uint64_t chunk)
{
  assert (chunk < bitmaps->chunks);
  return get_bit (bitmaps->compare_map, chunk);
}

void
bitmaps_chunk_compared (struct bitmaps *bitmaps, uint64_t chunk,
                        uint64_t blocks)
{
  assert (chunk < bitmaps->chunks);
  blocks &= whole_chunk (bitmaps, chunk);
  if (blocks != 0)
    bitmaps_set_region (bitmaps,
                        chunk / (bitmaps->region_size / BITMAPS_CHUNK));
  put_chunk (bitmaps, chunk, blocks, false);
}

uint64_t
bitmaps_dirty_bytes (const struct bitmaps *bitmaps)
{
  uint64_t bytes = bitmaps->compare_chunks * BITMAPS_CHUNK +
    bitmaps->dirty_blocks * BITMAPS_BLOCK;

  return bytes < bitmaps->size ? bytes : bitmaps->size;
}

/* --- invariants ------------------------------------------------------- */

static void
check_chunks (const struct bitmaps *bitmaps)
{
  uint64_t compare_chunks = 0, dirty_blocks = 0, words, i;
  bool compare, marked;

  for (i = 0; i < bitmaps->chunks; ++i) {
    compare = get_bit (bitmaps->compare_map, i);
    marked = compare || bitmaps->block_map[i] != 0;
    assert (get_bit (bitmaps->dirty_map, i) == (bitmaps->block_map[i] != 0));
    assert ((bitmaps->block_map[i] & ~whole_chunk (bitmaps, i)) == 0);
    if (compare)
      compare_chunks++;
    else
      dirty_blocks += count_bits (bitmaps->block_map[i]);
    assert (get_bit (bitmaps->summary, i / WORD) ==
            (marked_word (bitmaps, i / WORD) != 0));
    if (marked)
      assert (
        get_region (bitmaps->map, i / (bitmaps->region_size / BITMAPS_CHUNK)));
  }
  assert (compare_chunks == bitmaps->compare_chunks);
  assert (dirty_blocks == bitmaps->dirty_blocks);

  words = divide_up (bitmaps->chunks, WORD);
  for (; i < words * WORD; ++i) {
    assert (!get_bit (bitmaps->compare_map, i));
    assert (!get_bit (bitmaps->dirty_map, i));
  }
}

void
bitmaps_check (const struct bitmaps *bitmaps)
{
  check_chunks (bitmaps);
  bitmaps_check_regions (bitmaps);
}
