/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reclaim.c: frees the space of deleted and released snapshots, in short steps.
 *
 * Reading a snapshot needs the files of all newer ones.  So a deleted snapshot
 * is removed in three phases:
 *
 *   1. The pieces that an older file of its group has too are freed.  That is
 *      all the space that the deletion can free, and it needs no room.
 *   2. The other pieces are moved to the head of the group.  Each batch is
 *      freed as soon as it is durable there, so this needs room for one batch.
 *      On a full disk, this phase waits.
 *   3. The entry is removed from the index, and the file is deleted.
 *
 * After a crash, the phases begin again, and skip what is done.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/fileio.h"
#include "internal.h"

enum {
  /* One step frees at most this many pieces, in this many ranges. */
  FREE_PIECES = 1024,
  FREE_RANGES = 64,
  ROOM_PART = 4, /* a batch takes at most this part of the free space */
};

/* One step for one entry.  "command" is held, so the indexes stay valid. */
struct step {
  struct snapshots *snapshots;
  uint32_t i, head;
  struct snapshot *snapshot;
  struct snapshot *target; /* of entry "head"; NULL: no older entry is alive */
  bool content;            /* the target needs content */
  struct snapshot *removed;
};

/* Returns true if an older file of the group has PIECE.  A released head has no
 * older file, and needs none of its content.  The caller holds "lock".
 */
static bool
is_unused (const struct step *step, uint64_t piece)
{
  const struct chain *chain = &step->snapshots->chain;

  return step->target == NULL || !step->content ||
    chain_next (chain, step->head, step->i, piece) == piece;
}

/* Phase 1. */
static void
free_unused (const struct step *step)
{
  struct reclaim *reclaim = &step->snapshot->reclaim;
  struct piece_range ranges[FREE_RANGES];
  uint32_t count = 0;
  bool continues = false;

  pthread_mutex_lock (&step->snapshots->lock);
  for (unsigned n = 0; n < FREE_PIECES && count < FREE_RANGES; n++) {
    uint64_t piece = piece_set_next (&step->snapshot->pieces, reclaim->next);

    if (piece == NO_PIECE) {
      reclaim->phase = RECLAIM_MOVING;
      reclaim->next = 0;
      break;
    }
    reclaim->next = piece + 1;
    bool unused = is_unused (step, piece);

    if (unused && !continues)
      ranges[count++].first = piece;
    if (unused)
      ranges[count - 1].end = piece + 1;
    continues = unused;
  }
  pthread_mutex_unlock (&step->snapshots->lock);
  for (uint32_t i = 0; i < count; i++)
    piece_file_free_content (step->snapshot->file, ranges[i].first,
                             ranges[i].end);
}

/* Returns the next piece from PIECE on that the target needs, or NO_PIECE. */
static uint64_t
next_to_move (const struct step *step, uint64_t piece)
{
  uint64_t end = pieces_in (step->target->size), before;

  pthread_mutex_lock (&step->snapshots->lock);
  do {
    before = piece_set_next (&step->snapshot->pieces, piece);
    piece = piece_set_next_gap (&step->target->pieces, before, end);
  } while (piece != before && piece < end);
  pthread_mutex_unlock (&step->snapshots->lock);
  return piece < end ? piece : NO_PIECE;
}

/* Copies up to MOST pieces with data to the target.  *NEXT is the first piece,
 * and becomes the piece with which the next batch begins.
 */
static int
fill_batch (const struct step *step, uint64_t most, uint8_t *buffer,
            uint64_t *next)
{
  struct piece_file *from = step->snapshot->file;
  struct piece_file *to = step->target->file;

  for (; *next != NO_PIECE && most > 0 &&
       piece_file_batched (to) < PIECE_FILE_BATCH;
       *next = next_to_move (step, *next + 1)) {
    uint64_t offset = *next * SNAPSHOT_PIECE;
    uint64_t end = least (offset + SNAPSHOT_PIECE, step->target->size);
    bool has_data = step->content &&
      piece_file_next_data (from, offset, end) < end;
    uint64_t wrong;

    most -= has_data;
    if (has_data &&
        piece_file_read (from, buffer, end - offset, offset, &wrong) == -1) {
      damage_note_wrong (step->snapshots, step->snapshot, wrong);
      if (!damage_is_local (step->snapshots, errno) ||
          piece_file_put_damaged (to, *next) == -1)
        return -1;
    }
    else if (piece_file_put (to, *next,
                             has_data          ? buffer
                               : step->content ? piece_file_zeros
                                               : NULL) == -1)
      return -1;
  }
  return 0;
}

/* Phase 2.  Returns false if it has to wait for room. */
static bool
move_batch (const struct step *step)
{
  struct reclaim *reclaim = &step->snapshot->reclaim;
  uint64_t first = next_to_move (step, reclaim->next), next = first;
  uint64_t most = least (batch_pieces (step->snapshots),
                         space_measure (step->snapshots).free_bytes /
                           ROOM_PART / SNAPSHOT_PIECE);
  uint8_t buffer[SNAPSHOT_PIECE];

  if (first == NO_PIECE) {
    reclaim->phase = RECLAIM_DONE;
    return true;
  }
  if (most == 0)
    return false;
  pthread_mutex_lock (&step->target->adding);
  int r = batch_end (step->snapshots, step->target,
                     fill_batch (step, most, buffer, &next));

  pthread_mutex_unlock (&step->target->adding);
  if (r == -1) {
    if (!fileio_is_full (errno))
      reclaim->phase = RECLAIM_FAILED;
    return false;
  }
  reclaim->next = least (next, pieces_in (step->target->size));
  piece_file_free_content (step->snapshot->file, first, reclaim->next);
  return true;
}

/* Phase 3. */
static bool
remove_entry (struct step *step)
{
  chain_remove (index_begin (step->snapshots), step->i);
  if (index_commit (step->snapshots) == -1)
    return false;
  folder_remove_all (step->snapshots, step->snapshot->label.id);
  step->removed = step->snapshot;
  return true;
}

/* Returns true if entry I has space to free, and fills in STEP.  The caller
 * holds "lock".
 */
static bool
begin_step_locked (struct step *step, uint32_t i)
{
  struct snapshots *snapshots = step->snapshots;
  const struct chain *chain = &snapshots->chain;
  struct snapshot *snapshot = chain->entries[i].snapshot;
  bool is_head = chain_is_head (chain, i);

  if (is_head &&
      (chain->entries[i].state != SNAPSHOT_RELEASED ||
       snapshots->keeps_released || chain_is_read_through (chain, i)))
    return false;
  /* A batch that began before the deletion or release still adds pieces. */
  while (snapshots->copy_target == snapshot && !is_head)
    pthread_cond_wait (&snapshots->copied, &snapshots->lock);
  *step = (struct step){
    .snapshots = snapshots,
    .i = i,
    .head = is_head ? chain->count : chain_head_before (chain, i),
    .snapshot = snapshot,
  };
  if (is_head)
    snapshot->has_content = false;
  if (step->head < chain->count) {
    step->target = chain->entries[step->head].snapshot;
    step->content = chain_wants_content (chain, step->head);
  }
  uint64_t head = is_head  ? snapshot->label.id
    : step->target != NULL ? step->target->label.id
                           : 0;

  if (snapshot->reclaim.head != head)
    snapshot->reclaim = (struct reclaim){ .head = head };
  return true;
}

/* Does one step for entry I.  If MOVING is false, only phase 1 and removals are
 * allowed.  Returns true if it has made progress.
 */
static bool
run_step (struct step *step, uint32_t i, bool moving)
{
  const struct chain *chain = &step->snapshots->chain;

  pthread_mutex_lock (&step->snapshots->lock);
  bool has_work = begin_step_locked (step, i);
  bool is_head = chain_is_head (chain, i);
  bool is_lost = chain->entries[i].error != 0;
  /* Only temporary.c deletes a snapshot that has readers. */
  bool has_readers = chain->entries[i].snapshot->readers > 0;

  pthread_mutex_unlock (&step->snapshots->lock);
  if (!has_work)
    return false;
  const struct reclaim *reclaim = &step->snapshot->reclaim;

  if (!is_lost && reclaim->phase == RECLAIM_FREEING) {
    free_unused (step);
    return true;
  }
  if (is_head)
    return false;
  if (step->target == NULL || reclaim->phase == RECLAIM_DONE)
    return !has_readers && remove_entry (step);
  return moving && reclaim->phase == RECLAIM_MOVING && step->head + 1 == i &&
    move_batch (step);
}

bool
snapshots_may_reclaim (struct snapshots *snapshots)
{
  const struct chain *chain = &snapshots->chain;
  bool found = false;

  pthread_mutex_lock (&snapshots->lock);
  for (uint32_t i = 0; i < chain->count && !found; i++)
    found = !chain_is_head (chain, i) ||
      chain->entries[i].state == SNAPSHOT_RELEASED;
  pthread_mutex_unlock (&snapshots->lock);
  return found;
}

/* Does the first step that is possible.  The caller holds "command". */
static bool
run_next_step (struct step *step, bool moving)
{
  pthread_mutex_lock (&step->snapshots->lock);
  uint32_t count = step->snapshots->chain.count;

  pthread_mutex_unlock (&step->snapshots->lock);
  for (uint32_t i = 0; i < count; i++)
    if (run_step (step, i, moving))
      return true;
  return false;
}

bool
reclaim_free_step (struct snapshots *snapshots)
{
  struct step step = { .snapshots = snapshots };
  bool more = run_next_step (&step, false);

  chain_put (step.removed);
  return more;
}

bool
snapshots_reclaim (struct snapshots *snapshots)
{
  struct step step = { .snapshots = snapshots };

  chain_lock_command (snapshots);
  bool more = run_next_step (&step, false) || run_next_step (&step, true);

  chain_unlock_command (snapshots);
  chain_put (step.removed);
  return more;
}
