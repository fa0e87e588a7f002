/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fill.c: computes the checksums that are unknown, as after an upgrade or a
 * crash.  It never replaces a known checksum, and reads no hole.
 */
#include <stdlib.h>

#include "checksums/internal.h"

struct filling {
  struct checksums *checksums;
  uint64_t read_bytes;
  struct checksum_run run; /* a chunk, from its first block on */
  struct checksum_chunk chunk;
  uint8_t *data; /* CHECKSUM_CHUNK_SPAN bytes */
};

uint64_t
checksums_uncovered (const struct checksums *checksums)
{
  uint64_t bytes = (uint64_t) checksums->to_fill * CHECKSUM_PAGE_SPAN;
  uint64_t size = checksums->size;

  return bytes < size ? bytes : size;
}

bool
checksums_may_fill (const struct checksums *checksums)
{
  return checksums->to_fill > 0 && !checksums->has_failed;
}

static void
set_sum (struct filling *filling, uint32_t i, uint32_t sum)
{
  filling->chunk.sums[i] = sum;
  filling->chunk.known |= UINT64_C (1) << i;
}

/* Computes COUNT blocks from FIRST on.  Returns false if they cannot be read.
 */
static bool
compute (struct filling *filling, uint32_t first, uint32_t count)
{
  filling->read_bytes += (uint64_t) count * CHECKSUM_BLOCK;
  if (access_read (filling->checksums, filling->data,
                   filling->run.first + first, count, true) == -1)
    return false;
  for (uint32_t i = 0; i < count; i++)
    set_sum (filling, first + i,
             checksum_of (filling->data + (size_t) i * CHECKSUM_BLOCK));
  return true;
}

/* A block that cannot be read stays unknown. */
static void
compute_all (struct filling *filling, uint64_t blocks)
{
  for (uint32_t first = 0, end; first < filling->run.count; first = end + 1) {
    for (end = first; end < filling->run.count && (blocks >> end & 1) != 0;)
      end++;
    if (end > first && !compute (filling, first, end - first) &&
        end > first + 1)
      for (uint32_t i = first; i < end; i++)
        compute (filling, i, 1);
  }
}

static void
fill_chunk (struct filling *filling)
{
  struct checksums *checksums = filling->checksums;
  const struct checksum_run run = filling->run;
  const uint64_t offset = run.first * CHECKSUM_BLOCK;
  struct claim claim = { .first = run.first, .end = run.first + run.count };
  uint64_t unknown = 0, holes;

  claim_begin (checksums, &claim);
  const uint64_t size = checksums->size;
  const uint64_t left = size > offset ? size - offset : 0;

  table_get (checksums, run, &filling->chunk);
  for (uint32_t i = 0; i < run.count && i < units_for (left, CHECKSUM_BLOCK);
       i++)
    if ((filling->chunk.known >> i & 1) == 0 &&
        filling->chunk.sums[i] != CHECKSUM_LOST)
      unknown |= UINT64_C (1) << i;
  if (unknown != 0) {
    const uint64_t known = filling->chunk.known;

    holes = checksums->io->hole_blocks (
      checksums->opaque, offset,
      left < CHECKSUM_CHUNK_SPAN ? left : CHECKSUM_CHUNK_SPAN);
    for (uint32_t i = 0; i < run.count; i++)
      if (((unknown & holes) >> i & 1) != 0)
        set_sum (filling, i, CHECKSUM_OF_ZEROS);
    compute_all (filling, unknown & ~holes);
    /* A failed sync may have turned the other checksums into hints. */
    for (uint32_t i = 0; i < run.count; i++)
      if (((filling->chunk.known & ~known) >> i & 1) != 0)
        table_put (checksums, (struct checksum_run){ run.first + i, 1 },
                   &filling->chunk);
  }
  claim_end (checksums, &claim);
}

/* Takes the next page that has checksums or data.  Absent pages of holes need
 * no checksums.
 */
static uint32_t
take_page (struct checksums *checksums)
{
  uint32_t page = page_next (checksums, PAGE_TO_FILL, checksums->fill_from);

  if (page == NO_PAGE &&
      (page = page_next (checksums, PAGE_TO_FILL, 0)) == NO_PAGE)
    return NO_PAGE;
  uint64_t data_page = checksums->io->next_data (checksums->opaque, FILE_DATA,
                                                 (uint64_t) page *
                                                   CHECKSUM_PAGE_SPAN) /
    CHECKSUM_PAGE_SPAN;

  pthread_mutex_lock (&checksums->lock);
  while (page != NO_PAGE && page < data_page &&
         !pages_test (checksums, PAGE_PRESENT, page)) {
    pages_set (checksums, PAGE_TO_FILL, page, false);
    pages_set (checksums, PAGE_DOUBTFUL, page, false);
    page = pages_next (checksums, PAGE_TO_FILL, page);
  }
  checksums->fill_from = page;
  if (page > data_page) /* the next call asks whether it has data */
    page = NO_PAGE;
  if (page != NO_PAGE)
    pages_set (checksums, PAGE_TO_FILL, page, false);
  checksums->filling = page;
  pthread_mutex_unlock (&checksums->lock);
  return page;
}

/* The data of PAGE may not be durable, so it needs a mark like any change. */
static bool
fill_page (struct filling *filling, uint32_t page)
{
  struct checksums *checksums = filling->checksums;

  if (!marks_want (checksums, page) && marks_await (checksums, page) == -1)
    return false;
  for (uint64_t block = first_block_of (page);
       block < first_block_of (page + 1); block += CHECKSUM_CHUNK_BLOCKS) {
    filling->run = (struct checksum_run){ block, CHECKSUM_CHUNK_BLOCKS };
    fill_chunk (filling);
  }
  return true;
}

uint64_t
checksums_fill (struct checksums *checksums)
{
  struct filling filling = { .checksums = checksums };
  const uint32_t page = take_page (checksums);

  if (page == NO_PAGE)
    return 0;
  filling.data = malloc (CHECKSUM_CHUNK_SPAN);
  bool is_done = filling.data != NULL && fill_page (&filling, page);

  free (filling.data);
  pthread_mutex_lock (&checksums->lock);
  pages_set (checksums, PAGE_ACTIVE, page, true);
  if (!is_done) {
    pages_set (checksums, PAGE_TO_FILL, page, true);
    checksums->has_failed = true;
  }
  checksums->filling = NO_PAGE;
  pthread_mutex_unlock (&checksums->lock);
  return filling.read_bytes;
}
