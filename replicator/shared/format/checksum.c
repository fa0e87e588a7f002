/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * checksum.c: computes, encodes and looks up the checksums of blocks.
 */
#include "checksum.h"

#include <assert.h>
#include <string.h>

#include "little-endian.h"
#include "wire.h"

enum {
  AT_SAVES = 8 * CHECKSUM_MARK_WORDS,
  AT_SYNCS = AT_SAVES + 8,
  AT_MAGIC = AT_SYNCS + 8,
  AT_NUMBER = AT_MAGIC + 4,
  AT_ID = AT_NUMBER + 4,
  AT_CRC = AT_ID + 4,
};

static_assert (AT_CRC + 4 == CHECKSUM_PAGE, "the label ends the page");
static_assert (CHECKSUM_PAGE_CHUNKS * CHECKSUM_CHUNK_BYTES <= AT_SAVES,
               "the chunks end before the label");

/* Castagnoli's polynomial, and x^(8 * CHECKSUM_BLOCK) modulo it.  The highest
 * bit is x^0.
 */
#define POLYNOMIAL  UINT32_C (0x82f63b78)
#define BLOCK_SHIFT UINT32_C (0x35d73a62)

#define LOAD(at)         atomic_load_explicit (at, memory_order_acquire)
#define STORE(at, value) atomic_store_explicit (at, value, memory_order_release)

struct checksum_run
checksum_run_of (uint64_t first, uint64_t end)
{
  uint64_t room = CHECKSUM_CHUNK_BLOCKS - first % CHECKSUM_CHUNK_BLOCKS;

  return (struct checksum_run){
    first, (uint32_t) (end - first < room ? end - first : room)
  };
}

uint64_t
checksum_run_mask (struct checksum_run run)
{
  assert (run.count > 0);
  return UINT64_MAX >> (64 - run.count) << run.first % CHECKSUM_CHUNK_BLOCKS;
}

uint32_t
checksum_of (const void *block)
{
  return wire_crc32c (block, CHECKSUM_BLOCK);
}

uint32_t
checksum_append (uint32_t before, uint32_t sum)
{
  for (uint32_t shifted = BLOCK_SHIFT; before != 0; before <<= 1) {
    sum ^= shifted & -(before >> 31);
    shifted = shifted >> 1 ^ (POLYNOMIAL & -(shifted & 1));
  }
  return sum;
}

uint64_t
checksum_count (uint64_t offset, uint64_t length)
{
  return (offset | length) % CHECKSUM_BLOCK == 0 ? length / CHECKSUM_BLOCK : 0;
}

void
checksum_each (const uint8_t *blocks, uint64_t count, uint32_t *sums)
{
  enum { CACHE_LINE = 64 };

  for (uint64_t i = 0; i < count; i++) {
    const uint8_t *block = blocks + i * CHECKSUM_BLOCK;

    /* The CRC library reads a block in three short runs, which the processor
     * does not prefetch.
     */
    for (size_t at = 0; i + 1 < count && at < CHECKSUM_BLOCK; at += CACHE_LINE)
      __builtin_prefetch (block + CHECKSUM_BLOCK + at);
    sums[i] = checksum_of (block);
  }
}

uint32_t
checksum_join (const uint32_t *sums, uint64_t count)
{
  uint32_t crc = 0;

  for (uint64_t i = 0; i < count; i++)
    crc = checksum_append (crc, sums[i]);
  return crc;
}

uint64_t
checksum_failures (const struct checksum_chunk *chunk, struct checksum_run run,
                   const uint8_t *data)
{
  uint64_t failures = 0, i = run.first % CHECKSUM_CHUNK_BLOCKS;

  for (uint64_t end = i + run.count; i < end; i++, data += CHECKSUM_BLOCK)
    if ((chunk->known >> i & 1) != 0 ? checksum_of (data) != chunk->sums[i]
                                     : chunk->sums[i] == CHECKSUM_LOST)
      failures |= UINT64_C (1) << i;
  return failures;
}

/* ---------------------------------------------------------------- on disk */

static const char magics[][5] = {
  [CHECKSUM_HEADER] = "DSHD",
  [CHECKSUM_SUMS] = "DSUM",
  [CHECKSUM_MARKS] = "DMRK",
};

void
checksum_put_label (uint8_t page[CHECKSUM_PAGE],
                    const struct checksum_label *label)
{
  put_u64 (page + AT_SAVES, label->saves);
  put_u64 (page + AT_SYNCS, label->syncs);
  memcpy (page + AT_MAGIC, magics[label->kind], 4);
  put_u32 (page + AT_NUMBER, label->number);
  put_u32 (page + AT_ID, label->id);
  put_u32 (page + AT_CRC, wire_crc32c (page, AT_CRC));
}

bool
checksum_get_label (const uint8_t page[CHECKSUM_PAGE],
                    struct checksum_label *label)
{
  if (memcmp (page + AT_MAGIC, magics[label->kind], 4) != 0 ||
      get_u32 (page + AT_NUMBER) != label->number ||
      get_u32 (page + AT_ID) != label->id ||
      get_u32 (page + AT_CRC) != wire_crc32c (page, AT_CRC))
    return false;
  label->saves = get_u64 (page + AT_SAVES);
  label->syncs = get_u64 (page + AT_SYNCS);
  return true;
}

/* A mark is cleared after a sync of the file, and the file is written after a
 * save of the marks.  Each side records the other's counter at that moment.
 */
bool
checksum_labels_fit (const struct checksum_label *header,
                     const struct checksum_label *marks)
{
  return header->syncs >= marks->syncs && marks->saves >= header->saves;
}

uint64_t
checksum_page_offset (uint64_t page)
{
  return (page + 1) * CHECKSUM_PAGE;
}

/* -------------------------------------------------------------- in memory */

static uint32_t
page_of (struct checksum_run run)
{
  return (uint32_t) (run.first / CHECKSUM_PAGE_BLOCKS);
}

static uint64_t
chunk_of (struct checksum_run run)
{
  return run.first % CHECKSUM_PAGE_BLOCKS / CHECKSUM_CHUNK_BLOCKS;
}

void
checksum_cache_load (struct checksum_cache *cache, uint32_t page,
                     const uint8_t *bytes)
{
  static const uint8_t unknown[CHECKSUM_PAGE];
  struct checksum_tag *tag = &cache->tags[page % CHECKSUM_SLOTS];
  struct checksum_slot *slot = &cache->slots[page % CHECKSUM_SLOTS];
  const uint8_t *at = bytes != NULL ? bytes : unknown;
  _Atomic uint32_t *sum = slot->sums;

  tag->version++;
  STORE (&tag->page, page + 1);
  for (unsigned chunk = 0; chunk < CHECKSUM_PAGE_CHUNKS; chunk++) {
    STORE (&slot->known[chunk], get_u64 (at));
    for (unsigned i = 0; i < CHECKSUM_CHUNK_BLOCKS; i++)
      STORE (sum++, get_u32 (at + 8 + 4 * i));
    at += CHECKSUM_CHUNK_BYTES;
  }
  tag->version++;
}

void
checksum_cache_encode (const struct checksum_cache *cache, uint32_t page,
                       uint8_t bytes[CHECKSUM_PAGE])
{
  const struct checksum_slot *slot = &cache->slots[page % CHECKSUM_SLOTS];
  const _Atomic uint32_t *sum = slot->sums;
  uint8_t *at = bytes;

  for (unsigned chunk = 0; chunk < CHECKSUM_PAGE_CHUNKS; chunk++) {
    put_u64 (at, LOAD (&slot->known[chunk]));
    for (unsigned i = 0; i < CHECKSUM_CHUNK_BLOCKS; i++)
      put_u32 (at + 8 + 4 * i, LOAD (sum++));
    at += CHECKSUM_CHUNK_BYTES;
  }
  memset (at, 0, AT_SAVES - CHECKSUM_PAGE_CHUNKS * CHECKSUM_CHUNK_BYTES);
}

void
checksum_cache_put (struct checksum_cache *cache, struct checksum_run run,
                    const struct checksum_chunk *chunk)
{
  struct checksum_slot *slot = &cache->slots[page_of (run) % CHECKSUM_SLOTS];
  _Atomic uint64_t *known = &slot->known[chunk_of (run)];
  uint64_t mask = checksum_run_mask (run);

  for (uint64_t i = 0; i < run.count; i++)
    STORE (&slot->sums[run.first % CHECKSUM_PAGE_BLOCKS + i],
           chunk->sums[run.first % CHECKSUM_CHUNK_BLOCKS + i]);
  STORE (known, (LOAD (known) & ~mask) | (chunk->known & mask));
}

uint64_t
checksum_cache_find_data (const struct checksum_cache *cache, uint64_t first,
                          uint64_t end)
{
  const struct checksum_slot
    *slot = &cache->slots[first / CHECKSUM_PAGE_BLOCKS % CHECKSUM_SLOTS];

  for (uint64_t i = first % CHECKSUM_PAGE_BLOCKS; first < end; first++, i++)
    if ((LOAD (&slot->known[i / 64]) >> i % 64 & 1) != 0 &&
        LOAD (&slot->sums[i]) != CHECKSUM_OF_ZEROS)
      break;
  return first;
}

/* A lost block may have been written since, so it becomes unknown too. */
void
checksum_cache_doubt (struct checksum_cache *cache, uint32_t page)
{
  struct checksum_slot *slot = &cache->slots[page % CHECKSUM_SLOTS];

  for (unsigned i = 0; i < CHECKSUM_PAGE_BLOCKS; i++)
    if (LOAD (&slot->sums[i]) == CHECKSUM_LOST)
      STORE (&slot->sums[i], 0);
  for (unsigned chunk = 0; chunk < CHECKSUM_PAGE_CHUNKS; chunk++)
    STORE (&slot->known[chunk], 0);
}

bool
checksum_cache_get (const struct checksum_cache *cache, struct checksum_run run,
                    struct checksum_chunk *chunk)
{
  const uint32_t page = page_of (run);
  const struct checksum_tag *tag = &cache->tags[page % CHECKSUM_SLOTS];
  const struct checksum_slot *slot = &cache->slots[page % CHECKSUM_SLOTS];
  const uint32_t version = LOAD (&tag->version);

  if (version % 2 != 0 || LOAD (&tag->page) != page + 1)
    return false;
  chunk->known = LOAD (&slot->known[chunk_of (run)]);
  for (uint64_t i = 0; i < run.count; i++)
    chunk->sums[run.first % CHECKSUM_CHUNK_BLOCKS + i] = LOAD (
      &slot->sums[run.first % CHECKSUM_PAGE_BLOCKS + i]);
  return LOAD (&tag->version) == version;
}

bool
checksum_read_chunk (checksum_reader *read, void *opaque,
                     struct checksum_run run, struct checksum_chunk *chunk)
{
  const uint64_t first = run.first % CHECKSUM_CHUNK_BLOCKS;
  uint8_t bytes[CHECKSUM_CHUNK_BYTES];

  if (!read (opaque, bytes,
             checksum_page_offset (page_of (run)) +
               chunk_of (run) * CHECKSUM_CHUNK_BYTES,
             sizeof bytes))
    return false;
  chunk->known = get_u64 (bytes);
  for (uint64_t i = first; i < first + run.count; i++)
    chunk->sums[i] = get_u32 (bytes + 8 + 4 * i);
  return true;
}

/* A page is written to the file before it leaves the cache. */
bool
checksum_peek (const struct checksum_cache *cache, checksum_reader *read,
               void *opaque, struct checksum_run run,
               struct checksum_chunk *chunk)
{
  return checksum_cache_get (cache, run, chunk) ||
    checksum_read_chunk (read, opaque, run, chunk);
}
