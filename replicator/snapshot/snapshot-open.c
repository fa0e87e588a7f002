/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-open.c: reads the snapshots at the start.
 *
 * A snapshot that cannot be read now is lost, and this is recorded durably.
 * The snapshot might be readable again at the next start.  But it would then
 * lack the old content of the blocks that were overwritten in the meantime.
 */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fileio.h"
#include "snapshot-internal.h"

/* Removes snapshot files that the index does not list.  A crash can leave such
 * files behind.
 */
static void
remove_orphans (const struct snapshots *snapshots)
{
  DIR *dir = opendir (snapshots->folder);
  const struct dirent *entry;
  unsigned long long id;
  char rest;

  if (dir == NULL)
    return;
  while ((entry = readdir (dir)) != NULL)
    if (((strlen (entry->d_name) == 20 &&
          sscanf (entry->d_name, "%16llx.ol%c", &id, &rest) == 2) ||
         (strlen (entry->d_name) == 22 &&
          sscanf (entry->d_name, "%16llx.limi%c", &id, &rest) == 2)) &&
        !snapshots_have (snapshots, id))
      unlinkat (dirfd (dir), entry->d_name, 0);
  closedir (dir);
}

/* Opens the files of all snapshots, newest first.  If a file cannot be opened,
 * all older snapshots are lost too, because they need that file.
 */
static void
open_files (struct snapshots *snapshots, char *why, size_t why_size)
{
  uint32_t i = snapshots->count;
  bool changed = false;
  int error = 0;

  while (i > 0) {
    struct snapshot *snapshot = snapshots->all[--i];
    char *path;

    if (snapshot->error != 0)
      break;
    path = snapshot_path (snapshots, snapshot->label.id);
    if (error == 0)
      snapshot->file = snapshot_file_open (
        path, snapshot->label.id, snapshot->size,
        snapshot_content_wanted (snapshots, i));
    if (snapshot->file == NULL) {
      if (error == 0) {
        error = errno;
        snprintf (why, why_size,
                  "%s: %s: the snapshot \"%s\" and all that are older are lost",
                  path, fileio_error (error, path), snapshot->label.name);
      }
      snapshot_set_lost (snapshot, error);
      changed = true;
    }
    else if (i + 1 < snapshots->count)
      snapshot_file_free_buffers (snapshot->file);
    free (path);
  }
  if (changed)
    snapshot_index_save (snapshots);
}

int
snapshots_new_claimed (struct snapshots *snapshots, uint64_t size)
{
  uint64_t *claimed = calloc (size / SNAPSHOT_PIECE / 64 + 2, sizeof *claimed);

  if (claimed == NULL)
    return -1;
  free (snapshots->claimed);
  snapshots->claimed = claimed;
  return 0;
}

/* Deletes the index, so that these snapshots can never be used again. */
static void
forget_index (struct snapshots *snapshots, char *why, size_t why_size)
{
  char *path;

  if (errno == ESTALE)
    snprintf (why, why_size,
              "%s: the snapshots there belong to another copy, which was here "
              "before, and are lost with it",
              snapshots->folder);
  else
    snprintf (why, why_size,
              "%s: the list of snapshots cannot be read (%s): they are lost",
              snapshots->folder,
              errno == EINVAL ? "it is damaged" : strerror (errno));
  while (snapshots->count > 0)
    snapshot_free (snapshots->all[--snapshots->count]);
  if (snapshots->index != -1)
    close (snapshots->index);
  snapshots->index = -1;
  snapshots->sequence = 0;
  snapshots->rollback = 0;
  snapshots->limit = 0;
  if (asprintf (&path, "%s/index", snapshots->folder) == -1)
    abort ();
  unlink (path);
  fileio_sync_folder (path);
  free (path);
}

struct snapshots *
snapshots_open (struct store *store, const char *folder, uint64_t node,
                char *why, size_t why_size)
{
  struct snapshots *snapshots = calloc (1, sizeof *snapshots);
  pthread_rwlockattr_t attr;

  why[0] = '\0';
  if (snapshots == NULL)
    return NULL;
  snapshots->store = store;
  snapshots->node = node;
  snapshots->index = -1;
  snapshots->folder = strdup (folder);
  pthread_mutex_init (&snapshots->command, NULL);
  pthread_mutex_init (&snapshots->index_lock, NULL);
  /* Prefer the thread that changes the list.  Otherwise a steady stream of
   * writes to the volume could starve it.
   */
  pthread_rwlockattr_init (&attr);
  pthread_rwlockattr_setkind_np (&attr,
                                 PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
  pthread_rwlock_init (&snapshots->list, &attr);
  pthread_rwlockattr_destroy (&attr);
  snapshot_copy_init (snapshots);
  if (snapshots->folder == NULL) {
    snapshots_close (snapshots);
    return NULL;
  }
  if (snapshot_index_open (snapshots) == 0)
    open_files (snapshots, why, why_size);
  else if (errno != ENOENT && errno != ENOTDIR)
    forget_index (snapshots, why, why_size);
  remove_orphans (snapshots);
  snapshots_update_any (snapshots);
  if (snapshots->any &&
      snapshots_new_claimed (
        snapshots, snapshots->all[snapshots->count - 1]->size) == -1) {
    snapshots_close (snapshots);
    return NULL;
  }
  return snapshots;
}

void
snapshots_close (struct snapshots *snapshots)
{
  if (snapshots == NULL)
    return;
  if (snapshots->prepared != NULL)
    snapshot_remove (snapshots, snapshots->prepared);
  while (snapshots->count > 0)
    snapshot_free (snapshots->all[--snapshots->count]);
  if (snapshots->index != -1)
    close (snapshots->index);
  snapshot_copy_end (snapshots);
  pthread_rwlock_destroy (&snapshots->list);
  pthread_mutex_destroy (&snapshots->index_lock);
  pthread_mutex_destroy (&snapshots->command);
  free (snapshots->folder);
  free (snapshots);
}
