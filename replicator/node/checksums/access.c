/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * access.c: checks each read, and updates the checksums with each change.
 *
 * A read takes no lock.  It can overlap a change of the same block, and then
 * sees a mismatch.  So a mismatch counts only if it repeats under a claim.
 */
#include <string.h>

#include "format/zeros.h"
#include "checksums/internal.h"

int
access_read (struct checksums *checksums, uint8_t *data, uint64_t first,
             uint64_t count, bool may_wait)
{
  const uint64_t offset = first * CHECKSUM_BLOCK, size = checksums->size;
  const uint64_t whole = count * CHECKSUM_BLOCK;
  const uint64_t length = whole < size - offset ? whole : size - offset;

  memset (data + length, 0, whole - length);
  return checksums->io->read (checksums->opaque, FILE_DATA, data, offset,
                              length, may_wait);
}

static struct claim
claim_of (uint64_t offset, uint64_t length, bool changes_data)
{
  return (struct claim){ .first = offset / CHECKSUM_BLOCK,
                         .end = units_for (offset + length, CHECKSUM_BLOCK),
                         .changes_data = changes_data };
}

/* ------------------------------------------------------------------ reads */

static void
note_mismatch (struct checksums *checksums, uint64_t block)
{
  uint32_t i = 0;

  pthread_mutex_lock (&checksums->lock);
  while (i < checksums->mismatch_count && checksums->mismatches[i] != block)
    i++;
  if (i == MISMATCHES_MAX)
    i = block % MISMATCHES_MAX;
  else if (i == checksums->mismatch_count)
    checksums->mismatch_count++;
  checksums->mismatches[i] = block;
  pthread_mutex_unlock (&checksums->lock);
}

static bool
is_unsynced (struct checksums *checksums, uint32_t page)
{
  pthread_mutex_lock (&checksums->lock);
  bool result = pages_test (checksums, PAGE_UNSYNCED, page) ||
    pages_test (checksums, PAGE_SYNCING, page);

  pthread_mutex_unlock (&checksums->lock);
  return result;
}

/* Returns the bits of the blocks of RUN that fail.  The caller has read DATA
 * under a claim.  Sets CHUNK.
 */
static uint64_t
judge (struct checksums *checksums, struct checksum_run run,
       const uint8_t *data, struct checksum_chunk *chunk)
{
  table_get (checksums, run, chunk);
  uint64_t failures = checksum_failures (chunk, run, data);

  if (failures == 0)
    return 0;
  /* After a failed writeback, the file shows an older page.  A sync tells. */
  if (is_unsynced (checksums, page_of_block (run.first)))
    table_sync (checksums);
  table_get (checksums, run, chunk);
  failures = checksum_failures (chunk, run, data);
  for (uint64_t block = run.first; block < run.first + run.count; block++)
    if (((failures & chunk->known) >> block % CHECKSUM_CHUNK_BLOCKS & 1) != 0)
      note_mismatch (checksums, block);
  return failures;
}

static int
read_again (struct checksums *checksums, struct checksum_run run, uint8_t *data)
{
  struct claim claim = { .first = run.first, .end = run.first + run.count };
  struct checksum_chunk chunk;

  claim_begin (checksums, &claim);
  int r = access_read (checksums, data, run.first, run.count, true);

  if (r == 0 && judge (checksums, run, data, &chunk) != 0) {
    errno = CHECKSUMS_MISMATCH;
    r = -1;
  }
  claim_end (checksums, &claim);
  return r;
}

struct peeking {
  const struct checksums *checksums;
  bool may_wait;
};

static bool
read_sums (void *opaque, void *buffer, uint64_t offset, uint64_t length)
{
  const struct peeking *peeking = opaque;
  const struct checksums *checksums = peeking->checksums;

  return checksums->io->read (checksums->opaque, FILE_SUMS, buffer, offset,
                              length, peeking->may_wait) == 0;
}

/* Data without a checksum shows that a page was lost. */
static void
note_uncovered (struct checksums *checksums, struct checksum_run run,
                const uint8_t *data, uint64_t known)
{
  for (uint64_t block = run.first; block < run.first + run.count;
       block++, data += CHECKSUM_BLOCK)
    if ((known >> block % CHECKSUM_CHUNK_BLOCKS & 1) == 0 &&
        !is_zeros (data, CHECKSUM_BLOCK)) {
      page_set (checksums, PAGE_TO_FILL, page_of_block (block));
      return;
    }
}

static int
read_whole (struct checksums *checksums, uint8_t *data, uint64_t first,
            uint64_t end, bool may_wait)
{
  struct peeking peeking = { checksums, may_wait };
  struct checksum_chunk chunk;

  if (access_read (checksums, data, first, end - first, may_wait) == -1)
    return -1;
  for (struct checksum_run run; first < end;
       first += run.count, data += (size_t) run.count * CHECKSUM_BLOCK) {
    run = checksum_run_of (first, end);
    if (!checksum_peek (checksums->cache, read_sums, &peeking, run, &chunk) ||
        checksum_failures (&chunk, run, data) != 0) {
      errno = EAGAIN;
      if (!may_wait || read_again (checksums, run, data) == -1)
        return -1;
    }
    else if (may_wait)
      note_uncovered (checksums, run, data, chunk.known);
  }
  return 0;
}

static int
read_part (struct checksums *checksums, uint8_t *to, uint64_t offset,
           uint64_t length, bool may_wait)
{
  const uint64_t first = offset / CHECKSUM_BLOCK;
  uint8_t block[CHECKSUM_BLOCK] = { 0 };

  if (read_whole (checksums, block, first, first + 1, may_wait) == -1)
    return -1;
  memcpy (to, block + offset % CHECKSUM_BLOCK, length);
  return 0;
}

int
checksums_read (struct checksums *checksums, void *buffer, uint64_t offset,
                uint64_t length, bool may_wait)
{
  uint8_t *to = buffer;

  for (uint64_t part; length > 0; to += part, offset += part, length -= part) {
    const uint64_t first = offset / CHECKSUM_BLOCK;
    const uint64_t skip = offset % CHECKSUM_BLOCK;
    const bool is_whole = skip == 0 && length >= CHECKSUM_BLOCK;
    const uint64_t count = is_whole ? length / CHECKSUM_BLOCK : 1;

    part = count * CHECKSUM_BLOCK - skip;
    if (part > length)
      part = length;
    if ((is_whole ? read_whole (checksums, to, first, first + count, may_wait)
                  : read_part (checksums, to, offset, part, may_wait)) == -1)
      return -1;
  }
  return 0;
}

/* The caller has a claim on BLOCK.  Sets errno if it is unreadable. */
static void
inspect (struct checksums *checksums, uint64_t block, struct block_copy *copy)
{
  const struct checksum_run run = { block, 1 };
  const uint64_t i = block % CHECKSUM_CHUNK_BLOCKS;
  struct checksum_chunk chunk;

  if (access_read (checksums, copy->data, block, 1, true) == -1) {
    int saved = errno;

    copy->state = BLOCK_UNREADABLE;
    table_get (checksums, run, &chunk);
    errno = saved;
  }
  else if (judge (checksums, run, copy->data, &chunk) == 0)
    copy->state = BLOCK_GOOD;
  else
    copy->state = (chunk.known >> i & 1) != 0 ? BLOCK_MISMATCH : BLOCK_LOST;
  copy->sum = chunk.sums[i];
  copy->is_hint = (chunk.known >> i & 1) == 0 && copy->sum != 0 &&
    copy->sum != CHECKSUM_LOST;
  copy->has_sum = (chunk.known >> i & 1) != 0 || copy->is_hint;
}

void
checksums_inspect (struct checksums *checksums, uint64_t offset,
                   struct block_copy *copy)
{
  struct claim claim = claim_of (offset, 1, false);

  claim_begin (checksums, &claim);
  inspect (checksums, claim.first, copy);
  claim_end (checksums, &claim);
}

bool
checksums_of_block (struct checksums *checksums, uint64_t offset, uint32_t *sum)
{
  const struct checksum_run run = { offset / CHECKSUM_BLOCK, 1 };
  struct checksum_chunk chunk;

  table_get (checksums, run, &chunk);
  *sum = chunk.sums[run.first % CHECKSUM_CHUNK_BLOCKS];
  return (chunk.known & checksum_run_mask (run)) != 0;
}

bool
checksums_of_range (struct checksums *checksums, uint64_t offset,
                    uint64_t length, uint32_t *crc)
{
  const struct claim range = claim_of (offset, length, false);
  struct checksum_chunk chunk;
  struct checksum_run run;

  *crc = 0;
  for (uint64_t first = range.first; first < range.end; first += run.count) {
    const uint64_t at = first % CHECKSUM_CHUNK_BLOCKS;
    uint64_t holes = 0;

    run = checksum_run_of (first, range.end);
    table_get (checksums, run, &chunk);
    if ((checksum_run_mask (run) & ~chunk.known) != 0)
      holes = checksums->io->hole_blocks (checksums->opaque,
                                          first * CHECKSUM_BLOCK,
                                          (uint64_t) run.count * CHECKSUM_BLOCK)
        << at;
    for (uint64_t i = at; i < at + run.count; i++)
      if ((chunk.known >> i & 1) != 0)
        *crc = checksum_append (*crc, chunk.sums[i]);
      else if ((holes >> i & 1) != 0 && chunk.sums[i] != CHECKSUM_LOST)
        *crc = checksum_append (*crc, CHECKSUM_OF_ZEROS);
      else
        return false;
  }
  return true;
}

uint64_t
checksums_repaired (const struct checksums *checksums)
{
  return checksums->repaired;
}

/* ---------------------------------------------------------------- changes */

/* A change in progress. */
struct update {
  struct checksums *checksums;
  const struct checksums_change *change;
  struct claim claim;
  /* The first and the last block, if the change covers only a part of them. */
  struct edge {
    bool is_partial, is_lost;
    uint32_t sum;
  } edges[2];
};

static int
prepare_edge (struct update *update, uint64_t block, struct edge *edge)
{
  const struct checksums_change *change = update->change;
  const uint64_t at = block * CHECKSUM_BLOCK;
  const uint64_t end = change->offset + change->length;
  const uint64_t from = change->offset > at ? change->offset - at : 0;
  const uint64_t to = end - at < CHECKSUM_BLOCK ? end - at : CHECKSUM_BLOCK;
  struct block_copy copy;

  edge->is_partial = to - from < CHECKSUM_BLOCK;
  if (!edge->is_partial)
    return 0;
  if (from == 0 && end == update->checksums->size)
    copy = (struct block_copy){ .state = BLOCK_GOOD };
  else
    inspect (update->checksums, block, &copy);
  if (copy.state == BLOCK_MISMATCH)
    errno = CHECKSUMS_MISMATCH;
  if (copy.state == BLOCK_MISMATCH || copy.state == BLOCK_UNREADABLE)
    return -1;
  if (change->data != NULL)
    memcpy (copy.data + from,
            (const uint8_t *) change->data + (at + from - change->offset),
            to - from);
  else
    memset (copy.data + from, 0, to - from);
  edge->is_lost = copy.state == BLOCK_LOST;
  edge->sum = edge->is_lost ? CHECKSUM_LOST : checksum_of (copy.data);
  return 0;
}

/* Sets the entries that the blocks of RUN have after the change. */
static void
compute (const struct update *update, struct checksum_run run,
         struct checksum_chunk *chunk)
{
  const struct checksums_change *change = update->change;
  const uint8_t *data = change->data;

  chunk->known = UINT64_MAX;
  for (uint64_t block = run.first; block < run.first + run.count; block++) {
    const struct edge *edge = &update->edges[block != update->claim.first];
    const uint64_t i = block % CHECKSUM_CHUNK_BLOCKS;

    if (edge->is_partial &&
        (block == update->claim.first || block == update->claim.end - 1)) {
      chunk->sums[i] = edge->sum;
      chunk->known ^= (uint64_t) edge->is_lost << i;
    }
    else if (change->sums != NULL)
      chunk->sums[i] = change->sums[block - update->claim.first];
    else if (data != NULL)
      chunk->sums[i] = checksum_of (data +
                                    (block * CHECKSUM_BLOCK - change->offset));
    else
      chunk->sums[i] = CHECKSUM_OF_ZEROS;
  }
}

/* Zeros over zeros change no checksum, so a trim of a hole needs no mark.  A
 * block without a checksum can stay so if it becomes a hole.
 */
static bool
changes_sums (const struct update *update, struct checksum_run run)
{
  struct checksum_chunk before, after;

  if (update->change->data != NULL)
    return true;
  table_get (update->checksums, run, &before);
  compute (update, run, &after);
  for (uint64_t block = run.first; block < run.first + run.count; block++) {
    const uint64_t i = block % CHECKSUM_CHUNK_BLOCKS;
    const bool is_known = (before.known >> i & 1) != 0;

    if (!is_known && before.sums[i] == 0 && update->change->leaves_holes &&
        after.sums[i] == CHECKSUM_OF_ZEROS)
      continue;
    if (!is_known || before.sums[i] != after.sums[i])
      return true;
  }
  return false;
}

/* Replaces RUN, which begins as zeros, with the next one whose checksums
 * change.  The work of a large trim depends only on the pages that exist.
 */
static bool
next_run (const struct update *update, struct checksum_run *run)
{
  const struct claim *claim = &update->claim;
  uint64_t first = run->count == 0 ? claim->first : run->first + run->count;

  for (; first < claim->end; first += run->count) {
    if (update->change->leaves_holes && first % CHECKSUM_PAGE_BLOCKS == 0 &&
        first != claim->first) {
      uint64_t present = first_block_of (
        page_next (update->checksums, PAGE_PRESENT, page_of_block (first)));

      first = present < claim->end ? present : claim->end - 1;
    }
    *run = checksum_run_of (first, claim->end);
    if (changes_sums (update, *run))
      return true;
  }
  return false;
}

static int
mark (const struct update *update)
{
  struct checksum_run run = { 0 };
  uint32_t missing = NO_PAGE;

  while (next_run (update, &run))
    if (!marks_want (update->checksums, page_of_block (run.first)))
      missing = page_of_block (run.first);
  return missing != NO_PAGE ? marks_await (update->checksums, missing) : 0;
}

/* After an error, each sector may have its old or its new content. */
static void
store_sums (const struct update *update, bool has_failed)
{
  struct checksum_chunk chunk;
  struct checksum_run run = { 0 };

  while (next_run (update, &run)) {
    if (has_failed)
      chunk = (struct checksum_chunk){ 0 };
    else
      compute (update, run, &chunk);
    table_put (update->checksums, run, &chunk);
    if (has_failed)
      page_set (update->checksums, PAGE_TO_FILL, page_of_block (run.first));
  }
}

static int
change_claimed (struct update *update)
{
  struct claim *claim = &update->claim;

  if (prepare_edge (update, claim->first, &update->edges[0]) == -1 ||
      (claim->end - 1 > claim->first &&
       prepare_edge (update, claim->end - 1, &update->edges[1]) == -1) ||
      mark (update) == -1)
    return -1;
  int r = update->change->apply (update->change->opaque), saved = errno;

  store_sums (update, r == -1);
  claim->has_changed = true;
  claim->repairs = r == 0;
  errno = saved;
  return r;
}

int
checksums_change (struct checksums *checksums,
                  const struct checksums_change *change)
{
  struct update update = {
    .checksums = checksums,
    .change = change,
    .claim = claim_of (change->offset, change->length, true),
  };

  if (change->length == 0)
    return change->apply (change->opaque);
  claim_begin (checksums, &update.claim);
  int r = change_claimed (&update);

  claim_end (checksums, &update.claim);
  return r;
}

int
checksums_forget (struct checksums *checksums, uint64_t offset, uint64_t length,
                  bool is_lost)
{
  struct claim claim = claim_of (offset, length, true);
  struct checksum_chunk chunk = { 0 };
  struct checksum_run run;
  int r = 0;

  for (unsigned i = 0; i < CHECKSUM_CHUNK_BLOCKS && is_lost; i++)
    chunk.sums[i] = CHECKSUM_LOST;
  claim_begin (checksums, &claim);
  for (uint64_t first = claim.first; first < claim.end; first += run.count) {
    run = checksum_run_of (first, claim.end);
    if (!marks_want (checksums, page_of_block (first)) &&
        (r = marks_await (checksums, page_of_block (first))) == -1)
      break;
    table_put (checksums, run, &chunk);
  }
  claim.has_changed = r == 0;
  claim_end (checksums, &claim);
  return r;
}
