/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-read.c: reads a snapshot, and what has changed since.
 *
 * The old content of a piece (64 KiB of the volume) is in the file of this
 * snapshot, or of the next newer one that has the piece.  If no file has it,
 * the piece is unchanged in the volume.  A client may overwrite the piece while
 * it is being read from the volume.  But such a write first copies the old
 * content to the newest file.  So after reading from the volume, the files are
 * checked again: if none has the piece, the result is right.
 */
#include <assert.h>
#include <errno.h>

#include "snapshot-internal.h"
#include "store/store.h"

enum { EXTENTS = 64 }; /* extents of the volume that are reported together */

/* Finds the content that PIECE (64 KiB of the volume) has in snapshot number I.
 * Searches the files of that snapshot and all newer ones, and returns the first
 * file that contains the piece.  Returns NULL if the piece is unchanged, and
 * must be read from the volume.  The caller holds the "list" lock.
 */
static struct snapshot_file *
file_with_piece (const struct snapshots *snapshots, uint32_t i, uint64_t piece)
{
  for (; i < snapshots->count; i++)
    if (snapshots->all[i]->file != NULL &&
        snapshot_file_has (snapshots->all[i]->file, piece))
      return snapshots->all[i]->file;
  return NULL;
}

/* Sets *FILE to the snapshot file that holds the content at OFFSET, or to NULL
 * if the volume holds it.  Returns how many consecutive bytes can be read from
 * there.  The result is at most LENGTH.
 */
static uint64_t
run_length (const struct snapshots *snapshots, uint32_t i, uint64_t offset,
            uint64_t length, struct snapshot_file **file)
{
  uint64_t end = offset + length, piece = offset / SNAPSHOT_PIECE;

  *file = file_with_piece (snapshots, i, piece);
  while (++piece * SNAPSHOT_PIECE < end)
    if (file_with_piece (snapshots, i, piece) != *file)
      return piece * SNAPSHOT_PIECE - offset;
  return length;
}

/* Returns 0 if snapshot number I can be read, or -1 with errno set.  A snapshot
 * may become lost at any moment.
 */
static int
check_readable (const struct snapshots *snapshots, uint32_t i)
{
  if (i < snapshots->count && snapshots->all[i]->state == SNAPSHOT_KEPT)
    return 0;
  errno = i == snapshots->count                     ? ENOENT
    : snapshots->all[i]->state == SNAPSHOT_RELEASED ? ENODATA
                                                    : EIO;
  return -1;
}

int
snapshots_add_reader (struct snapshots *snapshots, uint64_t id)
{
  pthread_rwlock_rdlock (&snapshots->list);
  uint32_t i = snapshot_number (snapshots, id);
  int r = check_readable (snapshots, i);

  if (r == 0 && snapshots->all[i]->closed) {
    errno = EBUSY;
    r = -1;
  }
  if (r == 0)
    snapshots->all[i]->readers++;
  pthread_rwlock_unlock (&snapshots->list);
  return r;
}

void
snapshots_remove_reader (struct snapshots *snapshots, uint64_t id)
{
  pthread_rwlock_rdlock (&snapshots->list);
  uint32_t i = snapshot_number (snapshots, id);

  assert (i < snapshots->count && snapshots->all[i]->readers > 0);
  snapshots->all[i]->readers--;
  pthread_rwlock_unlock (&snapshots->list);
}

/* Reads from the volume.  Pieces that were overwritten meanwhile are read again
 * from the snapshot files.
 */
static int
read_live (struct snapshots *snapshots, uint32_t i, uint8_t *to,
           uint64_t length, uint64_t offset)
{
  struct snapshot_file *file;
  uint64_t bytes;

  if (store_read (snapshots->store, to, offset, length) == -1)
    return -1;
  for (; length > 0; to += bytes, offset += bytes, length -= bytes) {
    bytes = run_length (snapshots, i, offset, length, &file);
    if (file != NULL && snapshot_file_read (file, to, bytes, offset) == -1)
      return -1;
  }
  return 0;
}

int
snapshots_read (struct snapshots *snapshots, uint64_t id, void *buffer,
                uint64_t length, uint64_t offset)
{
  struct snapshot_file *file;
  uint8_t *to = buffer;
  uint64_t bytes;

  pthread_rwlock_rdlock (&snapshots->list);
  uint32_t i = snapshot_number (snapshots, id);
  int r = check_readable (snapshots, i);

  for (; r == 0 && length > 0; to += bytes, offset += bytes, length -= bytes) {
    bytes = run_length (snapshots, i, offset, length, &file);
    r = file != NULL ? snapshot_file_read (file, to, bytes, offset)
                     : read_live (snapshots, i, to, bytes, offset);
  }
  if (r == 0 || snapshots->all[i]->state == SNAPSHOT_LOST)
    r = check_readable (snapshots, i);
  pthread_rwlock_unlock (&snapshots->list);
  return r;
}

/* -------------------------------------------------------------- extents */

struct extents {
  uint32_t count;
  struct {
    uint64_t offset, length;
    bool hole;
  } list[EXTENTS];
};

static int
add_extent (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  struct extents *extents = opaque;

  if (extents->count == EXTENTS)
    return -1;
  extents->list[extents->count].offset = offset;
  extents->list[extents->count].length = length;
  extents->list[extents->count++].hole = hole;
  return 0;
}

static int
file_extents (const struct snapshot_file *file, uint64_t offset, uint64_t end,
              struct extents *extents)
{
  while (offset < end) {
    uint64_t data = snapshot_file_next_data (file, offset, end);
    uint64_t next = data > offset ? data
                                  : snapshot_file_next_hole (file, offset, end);

    if (next <= offset)
      next = end;
    if (add_extent (extents, offset, next - offset, data > offset) == -1)
      break;
    offset = next;
  }
  return 0;
}

/* Reports the extents at OFFSET, as far as the content comes from a single
 * source: one snapshot file, or the live volume.  If the source is the volume
 * and a client writes to the range during this call, the whole range is
 * reported as data.
 */
static int
run_extents (struct snapshots *snapshots, uint32_t i, uint64_t offset,
             uint64_t length, struct extents *extents)
{
  struct snapshot_file *file;
  uint64_t bytes = run_length (snapshots, i, offset, length, &file);

  extents->count = 0;
  if (file != NULL)
    return file_extents (file, offset, offset + bytes, extents);
  if (store_extents (snapshots->store, offset, bytes, add_extent, extents) ==
        -1 &&
      extents->count < EXTENTS)
    return -1;
  if (run_length (snapshots, i, offset, bytes, &file) < bytes || file != NULL) {
    extents->count = 0;
    add_extent (extents, offset, bytes, false);
  }
  return 0;
}

int
snapshots_extents (struct snapshots *snapshots, uint64_t id,
                   struct snapshot_range range,
                   int (*extent) (void *opaque, uint64_t offset,
                                  uint64_t length, bool hole),
                   void *opaque)
{
  uint64_t offset = range.offset, end = range.offset + range.length;
  struct extents extents;

  pthread_rwlock_rdlock (&snapshots->list);
  uint32_t i = snapshot_number (snapshots, id), reported = 0, j;
  int r = check_readable (snapshots, i);

  while (r == 0 && offset < end && reported < EXTENTS) {
    r = run_extents (snapshots, i, offset, end - offset, &extents);
    for (j = 0; r == 0 && j < extents.count; j++, reported++) {
      r = extent (opaque, extents.list[j].offset, extents.list[j].length,
                  extents.list[j].hole);
      offset = extents.list[j].offset + extents.list[j].length;
    }
  }
  pthread_rwlock_unlock (&snapshots->list);
  return r;
}

/* -------------------------------------------------------------- changes */

bool
snapshot_is_changed (const struct snapshots *snapshots, uint32_t from,
                     uint32_t to, uint64_t piece)
{
  for (; from < to; from++)
    if (snapshot_file_has (snapshots->all[from]->file, piece))
      return true;
  return false;
}

struct change_callback {
  int (*changed) (void *opaque, uint64_t offset, uint64_t length);
  void *opaque;
};

static int
report_changes (const struct snapshots *snapshots, uint32_t from, uint32_t to,
                uint64_t first, struct change_callback callback)
{
  uint64_t old_size = snapshots->all[from]->size;
  uint64_t size = to < snapshots->count ? snapshots->all[to]->size
                                        : store_size (snapshots->store);
  uint64_t old_pieces = (old_size + SNAPSHOT_PIECE - 1) / SNAPSHOT_PIECE;
  uint64_t pieces = (size + SNAPSHOT_PIECE - 1) / SNAPSHOT_PIECE, piece, begin;

  for (piece = first / SNAPSHOT_PIECE; piece < pieces; piece++) {
    /* The part by which the volume has grown counts as changed. */
    for (begin = piece; piece < pieces &&
         (piece >= old_pieces ||
          snapshot_is_changed (snapshots, from, to, piece));
         piece++)
      ;
    if (piece == begin)
      continue;
    uint64_t offset = begin * SNAPSHOT_PIECE, end = piece * SNAPSHOT_PIECE;

    if (callback.changed (callback.opaque, offset,
                          (end < size ? end : size) - offset) == -1)
      return -1;
  }
  return 0;
}

int
snapshots_changes (struct snapshots *snapshots,
                   struct snapshot_interval interval, uint64_t offset,
                   int (*changed) (void *opaque, uint64_t offset,
                                   uint64_t length),
                   void *opaque)
{
  int r = -1;

  pthread_rwlock_rdlock (&snapshots->list);
  uint32_t first = snapshot_number (snapshots, interval.from);
  uint32_t last = interval.to == 0 ? snapshots->count
                                   : snapshot_number (snapshots, interval.to);

  if (first == snapshots->count ||
      (interval.to != 0 && last == snapshots->count))
    errno = ENOENT;
  else if (last < first)
    errno = EINVAL;
  else if (snapshots->all[first]->state == SNAPSHOT_LOST)
    errno = EIO;
  else
    r = report_changes (snapshots, first, last, offset,
                        (struct change_callback){ changed, opaque });
  if (r == 0 && snapshots->all[first]->state == SNAPSHOT_LOST) {
    errno = EIO;
    r = -1;
  }
  pthread_rwlock_unlock (&snapshots->list);
  return r;
}
