/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * batch.c: the size and the end of a batch of pieces.
 *
 * A client's write may have to wait for a batch, so a batch is small.  Each
 * batch costs an fdatasync, so batches are larger on a disk with slow syncs.
 * The fastest sync so far is the measure, because the time of other syncs grows
 * with the batch.
 */
#include "base/clock.h"
#include "internal.h"

enum {
  SMALLEST = 32,      /* pieces: 2 MiB */
  LARGEST = 1024,     /* 64 MiB */
  US_PER_PIECE = 400, /* a sync of this length pays for one more piece */
};

uint32_t
batch_pieces (const struct snapshots *snapshots)
{
  return (uint32_t) least (SMALLEST + snapshots->sync_us / US_PER_PIECE,
                           LARGEST);
}

void
batch_note_sync (struct snapshots *snapshots, uint64_t began_us)
{
  uint64_t took_us = clock_us () - began_us + 1, known_us = snapshots->sync_us;

  if (known_us == 0 || took_us < known_us)
    snapshots->sync_us = took_us;
}

int
batch_end (struct snapshots *snapshots, struct snapshot *snapshot, int r)
{
  uint64_t began_us = clock_us ();

  if (r == -1) {
    piece_file_abort (snapshot->file);
    return -1;
  }
  if (piece_file_batched (snapshot->file) == 0)
    return 0;
  if (piece_file_commit (snapshot->file) == -1)
    return -1;
  batch_note_sync (snapshots, began_us);
  pthread_mutex_lock (&snapshots->lock);
  piece_file_publish (snapshot->file, &snapshot->pieces);
  pthread_mutex_unlock (&snapshots->lock);
  return 0;
}
