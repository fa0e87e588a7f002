/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * read.c: reads a snapshot.
 *
 * The old content of a piece is in the file of this snapshot, or of the next
 * newer one that has the piece.  If no file has it, the piece is unchanged in
 * the volume.
 *
 * No lock is held during a read.  Meanwhile, a client may overwrite the piece
 * in the volume, or reclaim.c may move it to an older file.  Both first add the
 * piece to a file that is searched earlier.  So the search is repeated after
 * the read: if it finds the same source, the data is right.  Otherwise an
 * error means nothing either, because freed content fails its checksum.
 */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "internal.h"
#include "store/store.h"

enum {
  EXTENTS = 64,         /* extents that one call reports */
  RUN_PIECES = 1 << 20, /* limits the time of one search */
};

/* A range of a snapshot whose content has one source. */
struct run {
  uint64_t id;
  enum read_rule rule;
  uint64_t offset, length;
  struct snapshot *source; /* with a reference; NULL: the volume */
};

/* Returns why entry I cannot be read, or 0.  The caller holds "lock". */
static int
refusal (const struct chain *chain, uint32_t i, enum read_rule rule)
{
  if (i == chain->count)
    return ENOENT;
  if (chain->entries[i].state == SNAPSHOT_LOST)
    return rule == READ_KEPT ? EIO : ESTALE;
  return chain->entries[i].state == SNAPSHOT_KEPT || rule == READ_UNCHECKED ||
      (rule == READ_RELEASED && chain_has_content (chain, i))
    ? 0
    : ENODATA;
}

int
snapshots_add_reader (struct snapshots *snapshots, uint64_t id)
{
  const struct chain *chain = &snapshots->chain;

  pthread_mutex_lock (&snapshots->lock);
  uint32_t i = chain_find_listed (chain, id);
  int error = refusal (chain, i, READ_KEPT);

  if (error == 0 && chain->entries[i].snapshot->blocked > 0)
    error = EBUSY;
  if (error == 0)
    chain->entries[i].snapshot->readers++;
  pthread_mutex_unlock (&snapshots->lock);
  return result_of (error);
}

void
snapshots_remove_reader (struct snapshots *snapshots, uint64_t id)
{
  const struct chain *chain = &snapshots->chain;

  pthread_mutex_lock (&snapshots->lock);
  uint32_t i = chain_find (chain, id);

  assert (i < chain->count && chain->entries[i].snapshot->readers > 0);
  chain->entries[i].snapshot->readers--;
  pthread_mutex_unlock (&snapshots->lock);
}

/* Sets run->source, and shortens RUN to what that source has. */
static int
find_source (struct snapshots *snapshots, struct run *run)
{
  const struct chain *chain = &snapshots->chain;
  uint64_t piece = run->offset / SNAPSHOT_PIECE;
  uint64_t end = pieces_in (run->offset + run->length);

  run->source = NULL;
  pthread_mutex_lock (&snapshots->lock);
  uint32_t i = chain_find_listed (chain, run->id);
  int error = refusal (chain, i, run->rule);

  for (; error == 0 && i < chain->count && run->source == NULL; i++) {
    struct snapshot *snapshot = chain->entries[i].snapshot;
    uint64_t next = piece_set_next (&snapshot->pieces, piece);

    if (next == piece) {
      run->source = chain_hold (snapshot);
      next = piece_set_next_gap (&snapshot->pieces, piece,
                                 least (end, piece + RUN_PIECES));
    }
    end = least (end, next);
  }
  pthread_mutex_unlock (&snapshots->lock);
  run->length = least (run->length, end * SNAPSHOT_PIECE - run->offset);
  return result_of (error);
}

/* Ends the access to RUN, which had the result R.  Shortens RUN to the part
 * whose source is still the same, which may be nothing.
 */
static int
confirm (struct snapshots *snapshots, struct run *run, int r)
{
  struct snapshot *source = run->source;
  int error = r == 0 ? 0 : errno;

  if (find_source (snapshots, run) == -1)
    error = errno;
  else if (run->source != source)
    run->length = 0;
  chain_put (run->source);
  chain_put (source);
  return result_of (error);
}

/* Lets the store record the bad blocks of RUN, so that the status shows them.
 */
static void
note_bad_blocks (struct store *store, const struct run *run)
{
  uint64_t end = run->offset + run->length, bad;
  uint8_t piece[SNAPSHOT_PIECE];

  for (uint64_t at = run->offset - run->offset % STORE_BLOCK; at < end;
       at += SNAPSHOT_PIECE)
    if (store_read_blocks (store, piece, at,
                           least (SNAPSHOT_PIECE, store_size (store) - at),
                           &bad) == -1)
      break;
}

/* Reads RUN, and shortens it to the part that was read, which may be nothing.
 */
static int
read_run (struct snapshots *snapshots, struct run *run, uint8_t *to)
{
  if (find_source (snapshots, run) == -1)
    return -1;
  struct snapshot *source = run->source != NULL ? chain_hold (run->source)
                                                : NULL;
  uint64_t length = run->length, wrong = NO_PIECE;
  int r = source != NULL
    ? piece_file_read (source->file, to, length, run->offset, &wrong)
    : store_read (snapshots->store, to, run->offset, length);
  int error = r == 0 ? 0 : errno;

  if (confirm (snapshots, run, 0) == -1)
    error = errno;
  else if (error != 0 && run->length < length) {
    run->length = 0;
    error = 0;
  }
  else if (source != NULL)
    damage_note_wrong (snapshots, source, wrong);
  else if (error != 0)
    note_bad_blocks (snapshots->store, run);
  chain_put (source);
  return result_of (error);
}

static int
read_range (struct snapshots *snapshots, struct run run, uint8_t *to)
{
  for (uint64_t end = run.offset + run.length; run.offset < end;
       to += run.length, run.offset += run.length) {
    run.length = end - run.offset;
    if (read_run (snapshots, &run, to) == -1)
      return -1;
  }
  return 0;
}

int
snapshots_read (struct snapshots *snapshots, uint64_t id, void *buffer,
                uint64_t length, uint64_t offset)
{
  int r = read_range (
    snapshots, (struct run){ id, READ_KEPT, offset, length, NULL }, buffer);

  return r == -1 && errno == PIECE_FILE_DAMAGED ? result_of (EIO) : r;
}

int
read_piece (struct snapshots *snapshots, uint64_t id, enum read_rule rule,
            uint64_t piece, uint8_t *buffer)
{
  const struct chain *chain = &snapshots->chain;
  struct run run = { id, rule, piece * SNAPSHOT_PIECE, 0, NULL };

  pthread_mutex_lock (&snapshots->lock);
  uint32_t i = chain_find_listed (chain, id);
  int error = refusal (chain, i, rule);

  if (error == 0 && run.offset < chain->entries[i].snapshot->size)
    run.length = least (SNAPSHOT_PIECE,
                        chain->entries[i].snapshot->size - run.offset);
  pthread_mutex_unlock (&snapshots->lock);
  memset (buffer + run.length, 0, SNAPSHOT_PIECE - run.length);
  return error == 0 ? read_range (snapshots, run, buffer) : result_of (error);
}

/* -------------------------------------------------------------- extents */

struct extents {
  uint32_t count;
  struct {
    uint64_t end;
    bool hole;
  } list[EXTENTS];
};

static int
add_extent (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  struct extents *extents = opaque;

  if (extents->count == EXTENTS)
    return -1;
  extents->list[extents->count].end = offset + length;
  extents->list[extents->count++].hole = hole;
  return 0;
}

static void
file_extents (const struct piece_file *file, uint64_t offset, uint64_t end,
              struct extents *extents)
{
  while (offset < end) {
    uint64_t data = piece_file_next_data (file, offset, end);
    uint64_t next = data > offset ? data
                                  : piece_file_next_hole (file, offset, end);

    if (next <= offset)
      next = end;
    if (add_extent (extents, offset, next - offset, data > offset) == -1)
      break;
    offset = next;
  }
}

/* Finds the first extents of RUN.  They are valid up to the new end of RUN. */
static int
run_extents (struct snapshots *snapshots, struct run *run,
             struct extents *extents)
{
  int r = 0;

  extents->count = 0;
  if (find_source (snapshots, run) == -1)
    return -1;
  if (run->source != NULL)
    file_extents (run->source->file, run->offset, run->offset + run->length,
                  extents);
  else if (store_extents (snapshots->store, run->offset, run->length,
                          add_extent, extents) == -1 &&
           extents->count < EXTENTS)
    r = -1;
  return confirm (snapshots, run, r);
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

  for (uint32_t reported = 0; offset < end && reported < EXTENTS;) {
    struct run run = { id, READ_KEPT, offset, end - offset, NULL };

    if (run_extents (snapshots, &run, &extents) == -1)
      return -1;
    for (uint32_t i = 0; i < extents.count && offset < run.offset + run.length;
         i++, reported++) {
      uint64_t next = least (extents.list[i].end, run.offset + run.length);

      if (extent (opaque, offset, next - offset, extents.list[i].hole) == -1)
        return -1;
      offset = next;
    }
  }
  return 0;
}
