/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-copy.c: copies old content to the newest snapshot, before a write
 * replaces it.  The copy is durable before the write begins.
 *
 * Content is copied in pieces of 64 KiB (SNAPSHOT_PIECE).  Often several
 * threads write at the same time, perhaps to the same piece.  One thread then
 * copies on behalf of all these threads, and takes as many pieces as fit into a
 * batch.  The others wait.  Threads that come later wait for the next batch.
 * So a batch needs only one fdatasync.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "snapshot-internal.h"
#include "store/store-internal.h"
#include "store/store.h"

/* Maximum number of 64 KiB pieces in a batch that copies old content (32 MiB).
 */
enum { CONTENT_PIECES = 512 };

/* A range whose old content must be copied.  The waiting thread owns the
 * struct.
 */
struct copy_waiter {
  uint64_t next, end; /* the pieces from "next" up to "end" remain */
  struct copy_waiter *later;
  bool done;
};

/* State for reading the live volume, whose content is copied to a snapshot
 * before it is overwritten.  Remembers where the volume has a hole, so that
 * zeros need not be read.
 */
struct live {
  struct snapshots *snapshots;
  uint64_t hole_end; /* the volume is a hole from "last" up to here */
  uint64_t last;
};

int
snapshot_copy_init (struct snapshots *snapshots)
{
  snapshots->last_waiter = &snapshots->first_waiter;
  int error = pthread_mutex_init (&snapshots->copy_lock, NULL);

  if (error == 0)
    error = pthread_cond_init (&snapshots->copied, NULL);
  errno = error;
  return error == 0 ? 0 : -1;
}

void
snapshot_copy_end (struct snapshots *snapshots)
{
  pthread_cond_destroy (&snapshots->copied);
  pthread_mutex_destroy (&snapshots->copy_lock);
  free (snapshots->claimed);
}

static int
read_live (void *opaque, uint64_t offset, uint64_t length, void *buffer)
{
  struct live *live = opaque;
  struct store *store = live->snapshots->store;

  if (offset < live->last || offset >= live->hole_end)
    live->hole_end = store_next_data (store, offset);
  live->last = offset;
  if (live->hole_end >= offset + length) {
    memset (buffer, 0, length);
    return 0;
  }
  return store_read (store, buffer, offset, length);
}

/* Moves WAITER to its next 64 KiB piece that is neither in the snapshot nor in
 * the present batch.
 */
static void
skip_copied (const struct snapshots *snapshots, struct snapshot_file *file,
             struct copy_waiter *waiter)
{
  while (waiter->next < waiter->end &&
         (snapshot_file_has (file, waiter->next) ||
          (snapshots->claimed[waiter->next / 64] >> (waiter->next % 64) & 1)))
    waiter->next++;
}

/* Builds the next batch from the queue of threads that wait for old content to
 * be copied.  Stores up to MOST piece numbers in PIECES, and returns their
 * count.  A waiter that needs nothing beyond this batch is moved to the list
 * *SERVED.  The caller holds the copy lock.
 */
static uint32_t
gather (struct snapshots *snapshots, struct snapshot_file *file, uint32_t most,
        uint64_t *pieces, struct copy_waiter **served)
{
  struct copy_waiter *waiter;
  uint32_t count = 0;

  *served = NULL;
  while ((waiter = snapshots->first_waiter) != NULL) {
    skip_copied (snapshots, file, waiter);
    for (; waiter->next < waiter->end && count < most;
         skip_copied (snapshots, file, waiter)) {
      pieces[count++] = waiter->next;
      snapshots->claimed[waiter->next / 64] |= UINT64_C (1)
        << (waiter->next % 64);
    }
    if (waiter->next < waiter->end)
      break;
    snapshots->first_waiter = waiter->later;
    if (waiter->later == NULL)
      snapshots->last_waiter = &snapshots->first_waiter;
    waiter->later = *served;
    *served = waiter;
  }
  return count;
}

/* Copies one batch for all waiting threads.  The copy lock is held, but not
 * while the batch is copied.
 */
static void
copy_batch_locked (struct snapshots *snapshots, uint64_t *pieces)
{
  uint32_t newest = snapshots->count - 1;
  struct snapshot *snapshot = snapshots->all[newest];
  bool content = snapshot_content_wanted (snapshots, newest);
  struct live live = { .snapshots = snapshots };
  struct copy_waiter *served;
  uint32_t count = gather (snapshots, snapshot->file,
                           content ? CONTENT_PIECES : SNAPSHOT_FILE_PIECES,
                           pieces, &served);

  pthread_mutex_unlock (&snapshots->copy_lock);
  if (count > 0 && snapshot->state != SNAPSHOT_LOST &&
      snapshot_file_add (snapshot->file, pieces, count,
                         content ? read_live : NULL, &live) == -1)
    snapshots_lose (snapshots, errno);
  pthread_mutex_lock (&snapshots->copy_lock);
  while (served != NULL) {
    served->done = true;
    served = served->later;
  }
}

/* Queues COUNT waiters, and returns when the old content of all their ranges is
 * copied to the snapshot.
 */
static void
copy (struct snapshots *snapshots, struct copy_waiter *waiters, uint32_t count)
{
  uint64_t *pieces = NULL;

  pthread_mutex_lock (&snapshots->copy_lock);
  for (uint32_t i = 0; i < count; i++) {
    *snapshots->last_waiter = &waiters[i];
    snapshots->last_waiter = &waiters[i].later;
  }
  while (!waiters[count - 1].done) {
    if (snapshots->copying) {
      pthread_cond_wait (&snapshots->copied, &snapshots->copy_lock);
      continue;
    }
    snapshots->copying = true;
    if (pieces == NULL)
      pieces = malloc (SNAPSHOT_FILE_PIECES * sizeof *pieces);
    if (pieces == NULL)
      abort ();
    copy_batch_locked (snapshots, pieces);
    snapshots->copying = false;
    pthread_cond_broadcast (&snapshots->copied);
  }
  pthread_mutex_unlock (&snapshots->copy_lock);
  free (pieces);
}

/* Returns the first 64 KiB piece in the range that the newest snapshot does not
 * have.  Sets *END to the end (exclusive) of the pieces to check.  If no piece
 * is missing, the result is not below *END.  The caller holds the "list" lock.
 */
static uint64_t
first_missing (const struct snapshots *snapshots, uint64_t offset,
               uint64_t length, uint64_t *end)
{
  uint64_t piece = offset / SNAPSHOT_PIECE;
  const struct snapshot *newest;

  *end = piece;
  if (!snapshots->any || length == 0)
    return piece;
  newest = snapshots->all[snapshots->count - 1];
  *end = (offset + length - 1) / SNAPSHOT_PIECE + 1;
  if (*end > snapshot_file_pieces (newest->file))
    *end = snapshot_file_pieces (newest->file);
  while (piece < *end && snapshot_file_has (newest->file, piece))
    piece++;
  return piece;
}

int
snapshots_before_writes (struct snapshots *snapshots,
                         const struct snapshot_range *ranges, uint32_t count)
{
  struct copy_waiter one, *waiters = &one;
  uint32_t missing = 0;

  if (count > 1)
    waiters = malloc (count * sizeof *waiters);
  if (waiters == NULL)
    return -1;
  pthread_rwlock_rdlock (&snapshots->list);
  for (uint32_t i = 0; i < count; i++) {
    struct copy_waiter waiter = { 0 };

    waiter.next = first_missing (snapshots, ranges[i].offset, ranges[i].length,
                                 &waiter.end);
    if (waiter.next < waiter.end)
      waiters[missing++] = waiter;
  }
  if (missing > 0)
    copy (snapshots, waiters, missing);
  pthread_rwlock_unlock (&snapshots->list);
  if (count > 1)
    free (waiters);
  return store_check (snapshots->store);
}

bool
snapshots_would_copy (struct snapshots *snapshots, uint64_t offset,
                      uint64_t length)
{
  uint64_t first, end;

  pthread_rwlock_rdlock (&snapshots->list);
  first = first_missing (snapshots, offset, length, &end);
  pthread_rwlock_unlock (&snapshots->list);
  return first < end;
}
