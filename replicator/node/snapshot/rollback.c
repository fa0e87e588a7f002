/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rollback.c: records that a rollback has begun or ended.  duetctl writes the
 * old content back, like a client.
 *
 * A rollback that fills the disk could lose the snapshot that it needs.  So it
 * begins only if there is room for the content that it copies to the newest
 * snapshot, and for the data that it writes into holes of the volume.
 */
#include <errno.h>

#include "internal.h"
#include "store/store.h"

/* Bytes of data in the ranges that a rollback writes. */
struct estimate {
  struct snapshots *snapshots;
  uint64_t id, size;
  uint64_t changed;  /* upper limit of each of the following */
  uint64_t restored; /* in the snapshot */
  uint64_t replaced; /* in the volume */
  uint64_t copied;   /* in the volume, and not yet in the newest snapshot */
};

struct sum {
  uint64_t end, bytes;
};

static int
add_extent (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  struct sum *sum = opaque;

  sum->end = offset + length;
  sum->bytes += hole ? 0 : length;
  return 0;
}

static struct snapshot_range
bytes_of (const struct estimate *estimate, struct piece_range run)
{
  uint64_t offset = least (run.first * SNAPSHOT_PIECE, estimate->size);

  return (struct snapshot_range){
    offset, least (run.end * SNAPSHOT_PIECE, estimate->size) - offset
  };
}

static int
count_changed (void *opaque, struct piece_range run)
{
  struct estimate *estimate = opaque;

  estimate->changed += bytes_of (estimate, run).length;
  return 0;
}

static uint64_t
volume_data (const struct estimate *estimate, struct piece_range run)
{
  struct snapshot_range range = bytes_of (estimate, run);
  struct sum sum = { 0 };

  return store_extents (estimate->snapshots->store, range.offset, range.length,
                        add_extent, &sum) == 0
    ? sum.bytes
    : range.length;
}

static int
count_data (void *opaque, struct piece_range run)
{
  struct estimate *estimate = opaque;
  struct snapshot_range range = bytes_of (estimate, run);
  struct sum sum = { .end = range.offset };
  uint64_t end = range.offset + range.length;

  while (sum.end < end)
    if (snapshots_extents (estimate->snapshots, estimate->id,
                           (struct snapshot_range){ sum.end, end - sum.end },
                           add_extent, &sum) == -1)
      return -1;
  estimate->restored += sum.bytes;
  estimate->replaced += volume_data (estimate, run);
  for (struct piece_range missing;
       copy_on_write_find (estimate->snapshots, run, &missing);
       run.first = missing.end)
    estimate->copied += volume_data (estimate, missing);
  estimate->snapshots->progress++;
  return 0;
}

/* Returns the size of snapshot ID, or 0 if this node cannot read it. */
static uint64_t
kept_size (struct snapshots *snapshots, uint64_t id)
{
  const struct chain *chain = &snapshots->chain;

  pthread_mutex_lock (&snapshots->lock);
  uint32_t i = chain_find (chain, id);
  uint64_t size = i < chain->count && chain->entries[i].state == SNAPSHOT_KEPT
    ? chain->entries[i].snapshot->size
    : 0;

  pthread_mutex_unlock (&snapshots->lock);
  return size;
}

/* If only the peer has the snapshot, the necessary space is unknown, and the
 * result is true.
 */
static bool
has_room (struct snapshots *snapshots, uint64_t id)
{
  struct estimate estimate = { snapshots, id, kept_size (snapshots, id), 0, 0,
                               0,         0 };
  struct changes changes = { .interval = { id, 0 },
                             .pieces = { 0, pieces_in (estimate.size) },
                             .run = count_changed,
                             .opaque = &estimate };
  uint64_t free_bytes = space_measure (snapshots).free_bytes;
  struct store_space data = store_space (snapshots->store);
  uint64_t data_free = data.size_bytes != 0 ? data.free_bytes : INT64_MAX;

  if (estimate.size == 0 || changes_visit (snapshots, &changes) == -1 ||
      estimate.changed <= least (free_bytes, data_free))
    return true;
  changes.run = count_data;
  if (changes_visit (snapshots, &changes) == -1)
    return true;
  if (store_shares_disk (snapshots->store, snapshots->folder))
    return estimate.copied + estimate.restored <=
      free_bytes + estimate.replaced;
  return estimate.copied <= free_bytes &&
    estimate.restored <= data_free + estimate.replaced;
}

int
snapshots_set_rollback (struct snapshots *snapshots, uint64_t id,
                        uint64_t limit)
{
  int r = 0;

  chain_lock_command (snapshots);
  bool is_new = id != snapshots_rollback (snapshots);

  if (is_new && id != 0 && !has_room (snapshots, id))
    r = result_of (ENOSPC);
  else if (is_new || limit != snapshots_limit (snapshots)) {
    struct chain *draft = index_begin (snapshots);

    draft->rollback = id;
    draft->limit = limit;
    r = index_commit (snapshots);
  }
  chain_unlock_command (snapshots);
  return r;
}

uint64_t
snapshots_rollback (struct snapshots *snapshots)
{
  pthread_mutex_lock (&snapshots->lock);
  uint64_t id = snapshots->chain.rollback;

  pthread_mutex_unlock (&snapshots->lock);
  return id;
}

uint64_t
snapshots_limit (struct snapshots *snapshots)
{
  pthread_mutex_lock (&snapshots->lock);
  uint64_t limit = snapshots->chain.limit;

  pthread_mutex_unlock (&snapshots->lock);
  return limit;
}
