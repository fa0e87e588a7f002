/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * copy-on-write.c: copies old content to the newest snapshot, before a write
 * replaces it.  The copy is durable before the write begins.
 *
 * Often several threads write at the same time, perhaps to the same piece.  One
 * thread then copies on behalf of all these threads, and takes as many pieces
 * as fit into a batch.  The others wait.  Threads that come later wait for the
 * next batch.  So a batch needs only one fdatasync.  A write that needs several
 * batches goes to the end of the queue after each of them.
 *
 * Zeros that are written over a piece of zeros change nothing.  Such a piece is
 * not copied, and holes are skipped without reading them.  The rule depends
 * only on the content, so both nodes record the same changes.
 *
 * A large discard does not read its pieces if the file system can share their
 * blocks with the snapshot's file, or if no snapshot needs their content.  Each
 * piece with allocated space then counts as changed.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "format/zeros.h"
#include "internal.h"
#include "store/store.h"

enum { LARGE_DISCARD = 16 }; /* pieces */

/* A write that waits for a copy.  The waiting thread owns the struct. */
struct copy_waiter {
  struct piece_range left;
  bool zeros;
  bool may_retry;           /* temporary snapshots may still make room for it */
  struct piece_range whole; /* the pieces that a large discard covers fully */
  struct copy_waiter *later;
  bool done;
  int error;
};

struct batch {
  struct snapshots *snapshots;
  struct snapshot *target;
  bool content;
  uint32_t reads_left;
  uint64_t share_unit; /* in pieces; 0: the file system does not share */
  struct piece_set added;
  /* The volume is known to have a hole in these pieces. */
  struct piece_range hole;
  uint8_t *buffer;
};

/* ------------------------------------------------------- what is missing */

static struct piece_range
pieces_of (const struct snapshot_write *write)
{
  uint64_t first = write->offset / SNAPSHOT_PIECE;

  return (struct piece_range){
    first, write->length > 0 ? pieces_in (write->offset + write->length) : first
  };
}

static struct piece_range
whole_pieces_of (const struct snapshot_write *write)
{
  struct piece_range whole = {
    pieces_in (write->offset), (write->offset + write->length) / SNAPSHOT_PIECE
  };

  return write->zeros && whole.first + LARGE_DISCARD <= whole.end
    ? whole
    : (struct piece_range){ 0, 0 };
}

bool
copy_on_write_find (struct snapshots *snapshots, struct piece_range pieces,
                    struct piece_range *missing)
{
  const struct chain *chain = &snapshots->chain;

  *missing = (struct piece_range){ 0, 0 };
  pthread_mutex_lock (&snapshots->lock);
  uint32_t head = chain_head_before (chain, chain->count);

  if (head < chain->count) {
    pieces.end = least (pieces.end,
                        pieces_in (chain->entries[head].snapshot->size));
    missing->first = chain_next_gap (chain, head, chain->count, pieces);
    missing->end = least (
      pieces.end, chain_next (chain, head, chain->count, missing->first));
  }
  pthread_mutex_unlock (&snapshots->lock);
  return missing->first < missing->end;
}

static uint64_t
next_data_piece (const struct snapshots *snapshots, uint64_t piece)
{
  uint64_t data = store_next_data (snapshots->store, piece * SNAPSHOT_PIECE);

  return data < store_size (snapshots->store) ? data / SNAPSHOT_PIECE
                                              : pieces_in (data);
}

bool
copy_on_write_next (struct snapshots *snapshots, struct piece_range *left,
                    bool zeros)
{
  struct piece_range missing;

  while (copy_on_write_find (snapshots, *left, &missing)) {
    left->first = zeros ? next_data_piece (snapshots, missing.first)
                        : missing.first;
    if (left->first < missing.end)
      return true;
  }
  return false;
}

bool
snapshots_would_copy (struct snapshots *snapshots,
                      const struct snapshot_write *write)
{
  struct piece_range left = pieces_of (write);

  return snapshots_any (snapshots) &&
    copy_on_write_next (snapshots, &left, write->zeros);
}

/* ------------------------------------------------------------- one batch */

static int
read_volume (struct batch *batch, uint64_t piece)
{
  uint64_t offset = piece * SNAPSHOT_PIECE;
  uint64_t length = least (SNAPSHOT_PIECE, batch->target->size - offset);

  if (piece < batch->hole.first || piece >= batch->hole.end)
    batch->hole = (struct piece_range){
      piece, next_data_piece (batch->snapshots, piece)
    };
  if (piece < batch->hole.end)
    length = 0;
  else
    batch->reads_left--;
  memset (batch->buffer + length, 0, SNAPSHOT_PIECE - length);
  return length > 0
    ? store_read (batch->snapshots->store, batch->buffer, offset, length)
    : 0;
}

/* Adds a piece that read_volume could not read.  The write must continue,
 * because only a write repairs a bad sector.
 */
static int
add_damaged (struct batch *batch, uint64_t piece)
{
  struct piece_file *file = batch->target->file;

  if (!damage_is_local (batch->snapshots, errno))
    return -1;
  piece_set_add (&batch->added, piece);
  return batch->content ? piece_file_put_damaged (file, piece)
                        : piece_file_put (file, piece, NULL);
}

static int
add_piece (struct batch *batch, uint64_t piece, bool zeros)
{
  if (piece_set_has (&batch->added, piece))
    return 0;
  if ((batch->content || zeros) && read_volume (batch, piece) == -1)
    return add_damaged (batch, piece);
  if (zeros && is_zeros (batch->buffer, SNAPSHOT_PIECE))
    return 0;
  /* Zeroing frees as much space as its copy takes. */
  if (!zeros && batch->content && space_check_margin (batch->snapshots) == -1)
    return -1;
  piece_set_add (&batch->added, piece);
  return piece_file_put (batch->target->file, piece,
                         batch->content ? batch->buffer : NULL);
}

/* Returns the end of the pieces from waiter->left.first on that have data, need
 * a copy, and fit into the batch.
 */
static uint64_t
run_end (const struct batch *batch, const struct copy_waiter *waiter)
{
  uint64_t end = waiter->left.first;
  struct piece_range left = {
    end,
    least (least (waiter->whole.end, piece_set_next (&batch->added, end)),
           end + PIECE_FILE_BATCH - batch->added.count)
  };

  while (copy_on_write_next (batch->snapshots, &left, true) &&
         left.first == end)
    left.first = ++end;
  return end;
}

/* Adds the next pieces of a large discard without reading them.  Returns their
 * number, which may be 0, or -1 with errno set.
 */
static int64_t
add_unread (struct batch *batch, const struct copy_waiter *waiter)
{
  struct store *store = batch->snapshots->store;
  uint64_t first = waiter->left.first, count;
  uint64_t unit = batch->content ? batch->share_unit : !store_is_device (store);
  struct store_unreadable unreadable;

  if (unit == 0 || first % unit != 0 || first < waiter->whole.first ||
      first >= waiter->whole.end)
    return 0;
  /* A shared block would not fail where the store has marked it as invalid. */
  store_unreadable (store, &unreadable);
  if (batch->content && unreadable.bytes > 0)
    return 0;
  count = (run_end (batch, waiter) - first) / unit * unit;
  for (uint64_t i = 0; i < count && !batch->content; i++)
    if (piece_file_put (batch->target->file, first + i, NULL) == -1)
      return -1;
  if (batch->content && count > 0) {
    int r = piece_file_share (batch->target->file, store, first, first + count);

    if (r == 0)
      batch->share_unit = 0;
    if (r != 1)
      return r;
  }
  piece_set_add_range (&batch->added, first, first + count);
  return (int64_t) count;
}

/* A client's write may wait for the next step of a long discard.  So the disk
 * reads the pieces of that step, from FIRST on, before it begins.
 */
static void
read_next_step_ahead (struct snapshots *snapshots, uint64_t first)
{
  uint64_t size = store_size (snapshots->store);
  struct piece_range left = { first, size / SNAPSHOT_PIECE };
  uint32_t count = batch_pieces (snapshots);

  for (; count > 0 && copy_on_write_next (snapshots, &left, true);
       count--, left.first++)
    store_cache (snapshots->store, left.first * SNAPSHOT_PIECE, SNAPSHOT_PIECE);
}

/* Adds the pieces of WAITER.  Returns 1 if that was all, 0 if the batch is
 * full, or -1 with errno set.
 */
static int
add_waiter (struct batch *batch, struct copy_waiter *waiter)
{
  while (copy_on_write_next (batch->snapshots, &waiter->left, waiter->zeros)) {
    if (batch->reads_left == 0 || batch->added.count == PIECE_FILE_BATCH)
      return 0;
    int64_t count = add_unread (batch, waiter);

    if (count == 0)
      count = add_piece (batch, waiter->left.first, waiter->zeros) == 0 ? 1
                                                                        : -1;
    if (count == -1)
      return -1;
    waiter->left.first += (uint64_t) count;
  }
  if (waiter->zeros && batch->reads_left == 0)
    read_next_step_ahead (batch->snapshots, waiter->left.end);
  return 1;
}

/* Decides what ERROR means.  Returns the errno for the waiting writes, or 0 if
 * the snapshots were given up so that the writes can continue.  If MAY_RETRY is
 * true, ERESTART asks the writes to call temporary_make_room first.
 *
 * A full thin pool may also cause EIO or EROFS, so each failed write counts as
 * a full disk.
 */
static int
handle_error (struct snapshots *snapshots, int error, bool may_retry)
{
  if (store_check (snapshots->store) == -1)
    return errno;
  if (may_retry && temporary_may_make_room (snapshots))
    return ERESTART;
  if (space_must_keep (snapshots))
    return error;
  space_lose_all (snapshots, error);
  return 0;
}

static void
enqueue_locked (struct snapshots *snapshots, struct copy_waiter *waiter)
{
  waiter->later = NULL;
  *snapshots->last_waiter = waiter;
  snapshots->last_waiter = &waiter->later;
}

static struct copy_waiter *
dequeue (struct snapshots *snapshots)
{
  pthread_mutex_lock (&snapshots->lock);
  struct copy_waiter *waiter = snapshots->first_waiter;

  if (waiter != NULL && (snapshots->first_waiter = waiter->later) == NULL)
    snapshots->last_waiter = &snapshots->first_waiter;
  pthread_mutex_unlock (&snapshots->lock);
  return waiter;
}

/* Fills a batch from the queue and makes it durable.  Returns the list of the
 * waiters that it has taken from the queue.  Sets *UNFINISHED if the first of
 * them needs another batch.
 */
static struct copy_waiter *
run_batch (struct batch *batch, bool *unfinished, int *error)
{
  struct snapshots *snapshots = batch->snapshots;
  struct copy_waiter *served = NULL, *waiter;
  bool may_retry = true;
  int r = 1;

  pthread_mutex_lock (&batch->target->adding);
  while (r == 1 && (waiter = dequeue (snapshots)) != NULL) {
    waiter->later = served;
    served = waiter;
    may_retry &= waiter->may_retry;
    r = add_waiter (batch, waiter);
  }
  *error = batch_end (snapshots, batch->target, r == -1 ? -1 : 0) == 0 ? 0
                                                                       : errno;
  pthread_mutex_unlock (&batch->target->adding);
  piece_set_clear (&batch->added);
  *unfinished = r == 0 && *error == 0;
  if (*error != 0)
    *error = handle_error (snapshots, *error, may_retry);
  snapshots->progress++;
  return served;
}

/* Copies one batch for the waiting threads.  "lock" is held before and after.
 */
static void
copy_batch_locked (struct snapshots *snapshots)
{
  const struct chain *chain = &snapshots->chain;
  uint32_t head = chain_head_before (chain, chain->count);
  struct copy_waiter *served = snapshots->first_waiter, *waiter;
  bool unfinished = false;
  int error = 0;

  if (head == chain->count) {
    snapshots->first_waiter = NULL;
    snapshots->last_waiter = &snapshots->first_waiter;
  }
  else {
    struct batch batch = {
      .snapshots = snapshots,
      .target = chain_hold (chain->entries[head].snapshot),
      .content = chain_wants_content (chain, head),
      .reads_left = batch_pieces (snapshots),
      .share_unit = pieces_in (store_share_unit (snapshots->store)),
      .buffer = snapshots->copy_buffer,
    };

    snapshots->copy_target = batch.target;
    pthread_mutex_unlock (&snapshots->lock);
    served = run_batch (&batch, &unfinished, &error);
    chain_put (batch.target);
    pthread_mutex_lock (&snapshots->lock);
    snapshots->copy_target = NULL;
  }
  for (; (waiter = served) != NULL; unfinished = false) {
    served = waiter->later;
    waiter->error = error;
    waiter->done = !unfinished;
    if (unfinished)
      enqueue_locked (snapshots, waiter);
  }
  pthread_cond_broadcast (&snapshots->copied);
}

/* Returns when the old content of all COUNT waiters is copied. */
static int
wait_for_copies (struct snapshots *snapshots, struct copy_waiter *waiters,
                 uint32_t count)
{
  int error = 0;

  pthread_mutex_lock (&snapshots->lock);
  for (uint32_t i = 0; i < count; i++)
    enqueue_locked (snapshots, &waiters[i]);
  for (uint32_t i = 0; i < count; i++) {
    while (!waiters[i].done)
      if (snapshots->copy_target != NULL)
        pthread_cond_wait (&snapshots->copied, &snapshots->lock);
      else
        copy_batch_locked (snapshots);
    if (error == 0)
      error = waiters[i].error;
  }
  pthread_mutex_unlock (&snapshots->lock);
  return result_of (error);
}

static int
repair_index (struct snapshots *snapshots)
{
  pthread_mutex_lock (&snapshots->lock);
  bool is_unsure = snapshots->index_is_unsure;

  pthread_mutex_unlock (&snapshots->lock);
  return !is_unsure || index_ensure (snapshots) == 0
    ? 0
    : result_of (handle_error (snapshots, errno, false));
}

static int
copy_for_writes (struct snapshots *snapshots,
                 const struct snapshot_write *writes, uint32_t count,
                 bool may_retry)
{
  struct copy_waiter one, *waiters = &one;
  uint32_t waiting = 0;
  int r;

  if (repair_index (snapshots) == -1 ||
      (count > 1 && (waiters = calloc (count, sizeof *waiters)) == NULL))
    return -1;
  for (uint32_t i = 0; i < count; i++) {
    struct copy_waiter waiter = { .left = pieces_of (&writes[i]),
                                  .zeros = writes[i].zeros,
                                  .may_retry = may_retry,
                                  .whole = whole_pieces_of (&writes[i]) };

    if (copy_on_write_next (snapshots, &waiter.left, waiter.zeros))
      waiters[waiting++] = waiter;
  }
  r = waiting > 0 ? wait_for_copies (snapshots, waiters, waiting) : 0;
  if (waiters != &one)
    free (waiters);
  return r;
}

int
snapshots_before_writes (struct snapshots *snapshots,
                         const struct snapshot_write *writes, uint32_t count)
{
  bool may_retry = true;
  int r;

  while ((r = copy_for_writes (snapshots, writes, count, may_retry)) == -1 &&
         errno == ERESTART)
    may_retry = temporary_make_room (snapshots);
  return r;
}
