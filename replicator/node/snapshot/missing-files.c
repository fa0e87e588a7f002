/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * missing-files.c: finds and saves the files of snapshots that were deleted or
 * replaced under the node.
 *
 * Commands wait while the files are copied, so only the clients' writes change
 * a file meanwhile, and they only add pieces.  These writes wait only while the
 * journal and the added pieces are copied.  The index is saved last, because it
 * must not list a snapshot whose file is still missing.
 */
#include <stdlib.h>

#include "base/fileio.h"
#include "internal.h"
#include "store/rescue.h"

/* Returns entry I with a reference, unless it is lost.  Sets *IS_END if there
 * is no such entry.
 */
static struct snapshot *
hold_entry (struct snapshots *snapshots, uint32_t i, bool *is_end)
{
  const struct chain *chain = &snapshots->chain;
  struct snapshot *snapshot = NULL;

  pthread_mutex_lock (&snapshots->lock);
  *is_end = i >= chain->count;
  if (!*is_end && chain->entries[i].error == 0)
    snapshot = chain_hold (chain->entries[i].snapshot);
  pthread_mutex_unlock (&snapshots->lock);
  return snapshot;
}

static bool
is_file_missing (const struct snapshots *snapshots,
                 const struct snapshot *snapshot)
{
  char *path = folder_path (snapshots, snapshot->label.id, FOLDER_OLD);
  bool is_missing = rescue_is_missing (piece_file_descriptor (snapshot->file),
                                       path);

  free (path);
  return is_missing;
}

static bool
is_limit_missing (const struct snapshots *snapshots,
                  const struct snapshot *snapshot)
{
  return snapshot->limit != 0 &&
    !folder_has (snapshots, snapshot->label.id, FOLDER_LIMIT);
}

/* Needs "index_lock". */
static bool
is_index_missing (const struct snapshots *snapshots)
{
  char *path = index_path (snapshots);
  bool is_missing = snapshots->index != -1 &&
    rescue_is_missing (snapshots->index, path);

  free (path);
  return is_missing;
}

static bool
is_any_missing (struct snapshots *snapshots)
{
  pthread_mutex_lock (&snapshots->index_lock);
  bool is_missing = is_index_missing (snapshots), is_end = false;

  pthread_mutex_unlock (&snapshots->index_lock);
  for (uint32_t i = 0; !is_missing && !is_end; i++) {
    struct snapshot *snapshot = hold_entry (snapshots, i, &is_end);

    is_missing = snapshot != NULL &&
      (is_file_missing (snapshots, snapshot) ||
       is_limit_missing (snapshots, snapshot));
    chain_put (snapshot);
  }
  return is_missing;
}

/* A command renames or deletes a file before the chain shows that. */
const char *
snapshots_missing_files (struct snapshots *snapshots)
{
  if (!is_any_missing (snapshots))
    return NULL;
  chain_lock_command (snapshots);
  bool is_missing = is_any_missing (snapshots);

  chain_unlock_command (snapshots);
  return is_missing ? snapshots->folder : NULL;
}

/* ------------------------------------------------------------------ saving */

/* A batch that was dropped may have left other content at this place. */
static int
copy_piece_again (struct rescue *rescue, uint64_t offset)
{
  uint64_t length = least (SNAPSHOT_PIECE, rescue->size - offset);

  if (fileio_read (rescue->from, rescue->buffer, length, offset) == -1)
    return -1;
  return fileio_write (rescue->to, rescue->buffer, length, offset);
}

/* Copies the journal, and the pieces that are not in COPIED.  Needs "adding",
 * so the snapshot's pieces do not change.
 */
static int
copy_rest (struct rescue *rescue, const struct snapshot *snapshot,
           const struct piece_set *copied)
{
  uint64_t content_at = piece_file_content_at (snapshot->file);

  for (uint64_t piece = piece_set_next (&snapshot->pieces, 0);
       piece != NO_PIECE; piece = piece_set_next (&snapshot->pieces, piece + 1))
    if (!piece_set_has (copied, piece) &&
        copy_piece_again (rescue, content_at + piece * SNAPSHOT_PIECE) == -1)
      return -1;
  return rescue_copy_range (rescue, 0, content_at);
}

static int
rescue_pieces (struct snapshots *snapshots, struct snapshot *snapshot)
{
  char *path = folder_path (snapshots, snapshot->label.id, FOLDER_OLD);
  struct piece_set copied = { 0 };
  struct rescue rescue;

  pthread_mutex_lock (&snapshots->lock);
  piece_set_add_set (&copied, &snapshot->pieces, 0, NO_PIECE);
  pthread_mutex_unlock (&snapshots->lock);
  int r = rescue_begin (&rescue, piece_file_descriptor (snapshot->file), path);

  if (r == 0)
    r = rescue_copy_range (&rescue, piece_file_content_at (snapshot->file),
                           rescue.size);
  if (r == 0) {
    pthread_mutex_lock (&snapshot->adding);
    r = copy_rest (&rescue, snapshot, &copied) == 0 &&
        rescue_switch (&rescue) == 0
      ? rescue_rename (&rescue)
      : -1;
    pthread_mutex_unlock (&snapshot->adding);
  }
  rescue_end (&rescue);
  piece_set_clear (&copied);
  free (path);
  return r;
}

static int
rescue_snapshot (struct snapshots *snapshots, struct snapshot *snapshot)
{
  if (is_file_missing (snapshots, snapshot) &&
      rescue_pieces (snapshots, snapshot) == -1)
    return -1;
  if (is_limit_missing (snapshots, snapshot) &&
      folder_write_limit (snapshots, snapshot) == -1)
    return -1;
  pthread_mutex_lock (&snapshots->lock);
  bool is_inexact = snapshot->is_inexact;

  pthread_mutex_unlock (&snapshots->lock);
  return is_inexact ? install_mark_inexact (snapshots, snapshot) : 0;
}

static int
rescue_index (struct snapshots *snapshots)
{
  char *path = index_path (snapshots);
  struct rescue rescue;
  int r = -1;

  if (rescue_begin (&rescue, snapshots->index, path) == 0 &&
      void_restore_stamp (snapshots) == 0 && rescue_copy_small (&rescue) == 0 &&
      rescue_switch (&rescue) == 0)
    r = rescue_rename (&rescue);
  rescue_end (&rescue);
  free (path);
  return r;
}

int
snapshots_rescue (struct snapshots *snapshots)
{
  bool is_end = false;
  int r = 0;

  if (!is_any_missing (snapshots))
    return 0;
  chain_lock_command (snapshots);
  for (uint32_t i = 0; r == 0 && !is_end; i++) {
    struct snapshot *snapshot = hold_entry (snapshots, i, &is_end);

    if (snapshot != NULL)
      r = rescue_snapshot (snapshots, snapshot);
    chain_put (snapshot);
  }
  pthread_mutex_lock (&snapshots->index_lock);
  if (r == 0)
    r = is_index_missing (snapshots) ? rescue_index (snapshots)
                                     : folder_sync (snapshots);
  int error = r == 0 ? 0 : errno;

  pthread_mutex_unlock (&snapshots->index_lock);
  chain_unlock_command (snapshots);
  return result_of (error);
}
