/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-reclaim.c: frees the space of deleted snapshots.
 *
 * Reading a snapshot needs the files of all newer ones.  So a deleted snapshot
 * is at first only marked as deleted.  Its file stays until its content has
 * been moved to the next older snapshot.  The newest snapshot still receives
 * the old content of overwritten blocks, so its content cannot be moved until a
 * newer snapshot exists.
 */
#include "snapshot-internal.h"

enum { PIECES = 256 }; /* 64 KiB pieces that are moved in one step */

/* Removes snapshot number I, which is no longer needed.  The caller holds the
 * "command" mutex.
 */
static bool
drop (struct snapshots *snapshots, uint32_t i)
{
  struct snapshot *snapshot = snapshots->all[i];
  uint32_t j;

  pthread_rwlock_wrlock (&snapshots->list);
  for (j = i; j + 1 < snapshots->count; j++)
    snapshots->all[j] = snapshots->all[j + 1];
  snapshots->count--;
  bool saved = snapshot_index_save (snapshots) == 0;

  if (!saved) {
    for (j = snapshots->count++; j > i; j--)
      snapshots->all[j] = snapshots->all[j - 1];
    snapshots->all[i] = snapshot;
  }
  snapshots_update_any (snapshots);
  pthread_rwlock_unlock (&snapshots->list);
  if (saved)
    snapshot_remove (snapshots, snapshot);
  return saved;
}

static int
read_file (void *opaque, uint64_t offset, uint64_t length, void *buffer)
{
  return snapshot_file_read (opaque, buffer, length, offset);
}

/* Copies saved volume content from snapshot number I to the next older
 * snapshot.  One call copies at most PIECES * 64 KiB.  Returns true if there
 * may be more to copy.  Sets *FAILED after an error.  The caller holds the
 * "command" mutex.
 */
static bool
merge (struct snapshots *snapshots, uint32_t i, bool *failed)
{
  struct snapshot_file *from = snapshots->all[i]->file;
  struct snapshot_file *to = snapshots->all[i - 1]->file;
  uint64_t pieces[PIECES], piece;
  uint32_t count = 0;

  for (piece = 0; piece < snapshot_file_pieces (to) && count < PIECES; piece++)
    if (snapshot_file_has (from, piece) && !snapshot_file_has (to, piece))
      pieces[count++] = piece;
  if (count == 0)
    return false;
  *failed = snapshot_file_add (
              to, pieces, count,
              snapshot_content_wanted (snapshots, i - 1) ? read_file : NULL,
              from) == -1;
  return !*failed;
}

/* Does one step to free the space of snapshot number I.  Returns true if it has
 * made progress.
 */
static bool
reclaim_one (struct snapshots *snapshots, uint32_t i)
{
  struct snapshot *snapshot = snapshots->all[i];
  bool failed = false;

  if (snapshot->state == SNAPSHOT_DELETED) {
    if (i == 0 || !snapshot_is_alive (snapshots->all[i - 1]) ||
        !snapshot_is_alive (snapshot))
      return drop (snapshots, i);
    if (i + 1 == snapshots->count)
      return false;
    if (merge (snapshots, i, &failed))
      return true;
    snapshot_file_free_buffers (snapshots->all[i - 1]->file);
    return !failed && drop (snapshots, i);
  }
  if (snapshot->state == SNAPSHOT_RELEASED && !snapshot->emptied &&
      !snapshot_content_wanted (snapshots, i)) {
    snapshot_file_drop_content (snapshot->file);
    snapshot->emptied = true;
    return true;
  }
  return false;
}

bool
snapshots_reclaim (struct snapshots *snapshots)
{
  bool more = false;

  pthread_mutex_lock (&snapshots->command);
  for (uint32_t i = 0; i < snapshots->count && !more; i++)
    more = reclaim_one (snapshots, i);
  pthread_mutex_unlock (&snapshots->command);
  return more;
}
