/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * copy-check.c: finds the blocks of a move that fail their checksums.
 */
#include "copy-check.h"

#include "base/clock.h"
#include "base/fileio.h"
#include "duetctl/run/run.h"
#include "format/checksum.h"

enum { LAG_MS = 5000, POLL_MS = 100 };

static bool
read_sums (void *opaque, void *buffer, uint64_t offset, uint64_t length)
{
  return fileio_read (*(const int *) opaque, buffer, length, offset) == 0;
}

void
copy_check (int sums_fd, const uint8_t *data, uint64_t offset, uint64_t length,
            struct suspects *suspects)
{
  const uint64_t end = (offset + length) / CHECKSUM_BLOCK;
  struct checksum_chunk chunk;
  struct checksum_run run;

  for (uint64_t first = offset / CHECKSUM_BLOCK; first < end && sums_fd != -1;
       first += run.count) {
    run = checksum_run_of (first, end);
    if (!checksum_read_chunk (read_sums, &sums_fd, run, &chunk))
      continue;
    for (uint64_t failures = checksum_failures (
           &chunk, run, data + (first * CHECKSUM_BLOCK - offset));
         failures != 0; failures &= failures - 1) {
      uint64_t at = (first - first % CHECKSUM_CHUNK_BLOCKS +
                     (uint64_t) __builtin_ctzll (failures)) *
        CHECKSUM_BLOCK;
      struct suspect suspect = { at, checksum_of (data + (at - offset)) };

      vector_add (suspects, suspect);
    }
  }
}

static bool
fails_again (int sums_fd, int data_fd, const struct suspect *suspect)
{
  alignas (CHECKSUM_BLOCK) uint8_t block[CHECKSUM_BLOCK];
  CLEANUP_VECTOR struct suspects again = {};

  if (fileio_read (data_fd, block, sizeof block, suspect->offset) == -1)
    return true;
  copy_check (sums_fd, block, suspect->offset, sizeof block, &again);
  return again.count > 0 && checksum_of (block) == suspect->sum;
}

bool
copy_check_confirms (int sums_fd, int data_fd, struct suspects suspects)
{
  const uint64_t until_ms = clock_ms () + LAG_MS;

  for (size_t i = 0; i < suspects.count;)
    if (!fails_again (sums_fd, data_fd, &suspects.at[i]))
      i++;
    else if (clock_ms () >= until_ms)
      return true;
    else
      run_sleep_ms (POLL_MS);
  return false;
}
