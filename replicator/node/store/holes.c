/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * holes.c: finds the holes that need not be read, compared or zeroed.
 *
 * A wrong answer would lose data, so any doubt counts as data: a block that is
 * marked as unreadable, the missing end of a shortened file, and the whole file
 * after a failed writeback.
 *
 * SEEK_HOLE has no limit (data-run.h), so it is used only if a hole is known to
 * be near.
 */
#include <assert.h>
#include <string.h>

#include "store-internal.h"
#include "store.h"

enum {
  /* After a run of data, a quarter of its length counts as data without a
   * question, but at most so many units.
   */
  ASSUMED_DIVISOR = 4,
  ASSUMED_MAX = 15,
  /* After data, the search for the edges goes on at the next multiple of this.
   * So its work does not grow with the number of extents.
   */
  EDGE_STEP = 4 << 20,
};

static uint64_t
least (uint64_t a, uint64_t b)
{
  return a < b ? a : b;
}

/* Returns the first offset from OFFSET on that must be read, or the size. */
static uint64_t
next_to_read (struct store *store, uint64_t offset)
{
  /* A block loses its mark only after it was written, so this comes first. */
  uint64_t marked = unreadable_next (store, offset);
  uint64_t data = store_next_data (store, offset);

  if (data == store->size && !store_is_whole (store))
    return offset;
  return least (data, marked);
}

static void
set_bits (uint8_t *bits, uint64_t first, uint64_t end)
{
  for (; first < end && first % 8 != 0; first++)
    bits[first / 8] |= (uint8_t) (1 << first % 8);
  for (; first < end && end % 8 != 0; end--)
    bits[(end - 1) / 8] |= (uint8_t) (1 << (end - 1) % 8);
  memset (bits + first / 8, UINT8_MAX, (end - first) / 8);
}

uint64_t
store_holes (struct store *store, uint64_t offset, uint64_t length,
             uint64_t unit, uint8_t *bits)
{
  const uint64_t count = (length + unit - 1) / unit, size = store->size;
  const uint64_t end = least (offset + length, size);
  uint64_t run = 0; /* the first unit after the last hole */

  /* Another program may have written into a hole.  The file system is asked
   * only if that delays no write.
   */
  if (store->allocation != NULL && allocation_is_idle (store->allocation))
    allocation_scan (store->allocation, store->fd, offset,
                     allocation_next_data (store->allocation, end, size));
  memset (bits, 0, (count + 7) / 8);
  for (uint64_t i = 0; offset + i * unit < end;) {
    uint64_t data = next_to_read (store, offset + i * unit);
    uint64_t next = data >= end ? count : (data - offset) / unit;

    set_bits (bits, i, next);
    if (next > i)
      run = next;
    i = next + 1 + least ((next - run) / ASSUMED_DIVISOR, ASSUMED_MAX);
  }
  return end < size ? next_to_read (store, end) : end;
}

/* Returns the mask of the blocks that lie wholly between BEGIN and END. */
static uint64_t
blocks_between (uint64_t begin, uint64_t end)
{
  uint64_t first = (begin + STORE_BLOCK - 1) / STORE_BLOCK;
  uint64_t last = end / STORE_BLOCK;

  return first < last ? UINT64_MAX >> (64 - (last - first)) << first : 0;
}

uint64_t
store_hole_blocks (struct store *store, uint64_t offset, uint64_t length)
{
  const uint64_t end = offset + length;
  uint64_t holes = 0, at = offset, data;

  assert (length > 0 && length <= 64 * STORE_BLOCK);
  /* On NFS, a question costs as much as reading the blocks. */
  if (store->is_nfs)
    return 0;
  while (at < end) {
    data = least (next_to_read (store, at), end);
    holes |= blocks_between (at - offset, data - offset);
    if (data == end || (at == offset && next_to_read (store, end - 1) < end))
      break;
    at = store_next_hole (store, data);
    if (at == data) /* a hole that is marked as unreadable */
      at += STORE_BLOCK;
  }
  return holes;
}

void
store_hole_edges (struct store *store, uint64_t offset, uint64_t length,
                  uint64_t *head, uint64_t *tail)
{
  const uint64_t end = offset + length;
  uint64_t data = next_to_read (store, offset), data_end = offset;

  *head = least (data, end) - offset;
  while (data < end) {
    data_end = least (data - data % EDGE_STEP + EDGE_STEP, end);
    data = data_end < end ? next_to_read (store, data_end) : end;
  }
  *tail = end - data_end;
}
