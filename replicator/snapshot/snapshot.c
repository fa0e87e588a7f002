/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot.c: makes, lists, deletes and releases snapshots.  Releasing a
 * snapshot frees its content, but keeps the record of where the volume changed.
 */
#include "snapshot.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "base/fileio.h"
#include "snapshot-internal.h"
#include "store/store.h"

enum {
  /* How long a deletion waits for readers.  The server may need this time to
   * notice that a reader has disconnected.
   */
  READERS_WAIT_MS = 800,
  READERS_POLL_MS = 10,
};

static const char letters[] = "abcdefghijklmnopqrstuvwxyz"
                              "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

bool
snapshot_is_name (const char *name)
{
  size_t length = strlen (name);

  return length > 0 && length < SNAPSHOT_NAME && strspn (name, letters) > 0 &&
    length ==
    strspn (name, letters) +
      strspn (name + strspn (name, letters),
              ".:_+@-abcdefghijklmnopqrstuvwxyz"
              "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789");
}

/* ------------------------------------------------------- with LIST held */

void
snapshot_set_lost (struct snapshot *snapshot, int error)
{
  snapshot->error = error;
  if (snapshot->state != SNAPSHOT_DELETED)
    snapshot->state = SNAPSHOT_LOST;
}

uint32_t
snapshot_number (const struct snapshots *snapshots, uint64_t id)
{
  uint32_t i = 0;

  while (i < snapshots->count &&
         (snapshots->all[i]->label.id != id ||
          snapshots->all[i]->state == SNAPSHOT_DELETED))
    i++;
  return i;
}

bool
snapshot_content_wanted (const struct snapshots *snapshots, uint32_t i)
{
  for (uint32_t older = 0; older <= i; older++)
    if (snapshots->all[older]->state == SNAPSHOT_KEPT)
      return true;
  return false;
}

void
snapshots_lose (struct snapshots *snapshots, int error)
{
  uint32_t i;

  pthread_mutex_lock (&snapshots->index_lock);
  if (snapshots->any) {
    snapshots->any = false;
    for (i = 0; i < snapshots->count; i++)
      if (snapshot_is_alive (snapshots->all[i]))
        snapshot_set_lost (snapshots->all[i], error);
    bool saved = snapshot_index_save_locked (snapshots) == 0;

    /* Truncate the snapshot files.  If the index could not be saved, make the
     * truncation durable, so that the empty files reveal the loss at the next
     * start.
     */
    for (i = 0; i < snapshots->count; i++)
      if (snapshots->all[i]->file != NULL)
        snapshot_file_drop_all (snapshots->all[i]->file, !saved);
  }
  pthread_mutex_unlock (&snapshots->index_lock);
}

void
snapshots_update_any (struct snapshots *snapshots)
{
  snapshots->any = snapshots->count > 0 &&
    snapshot_is_alive (snapshots->all[snapshots->count - 1]);
}

/* ---------------------------------------------------------------- files */

char *
snapshot_path (const struct snapshots *snapshots, uint64_t id)
{
  char *path;

  if (asprintf (&path, "%s/%016llx.old", snapshots->folder,
                (unsigned long long) id) == -1)
    abort ();
  return path;
}

void
snapshot_free (struct snapshot *snapshot)
{
  if (snapshot == NULL)
    return;
  snapshot_file_close (snapshot->file);
  free (snapshot);
}

void
snapshot_remove (struct snapshots *snapshots, struct snapshot *snapshot)
{
  char *path = snapshot_path (snapshots, snapshot->label.id);
  int saved = errno;

  unlink (path);
  free (path);
  snapshot_limit_remove (snapshots, snapshot->label.id);
  snapshot_free (snapshot);
  errno = saved;
}

bool
snapshots_have (const struct snapshots *snapshots, uint64_t id)
{
  for (uint32_t i = 0; i < snapshots->count; i++)
    if (snapshots->all[i]->label.id == id)
      return true;
  return false;
}

/* ----------------------------------------------------------------- space */

bool
snapshots_any (const struct snapshots *snapshots)
{
  return atomic_load_explicit (&snapshots->any, memory_order_relaxed);
}

bool
snapshots_nearly_full (const struct snapshots *snapshots, uint64_t *free_bytes)
{
  enum { PART = 20 };
  struct statvfs disk;

  *free_bytes = 0;
  if (!snapshots_any (snapshots) || statvfs (snapshots->folder, &disk) == -1)
    return false;
  *free_bytes = (uint64_t) disk.f_bavail * disk.f_frsize;
  return disk.f_bavail < disk.f_blocks / PART;
}

bool
snapshots_make_room (struct snapshots *snapshots)
{
  pthread_rwlock_rdlock (&snapshots->list);
  bool any = snapshots->any;

  if (any)
    snapshots_lose (snapshots, ENOSPC);
  pthread_rwlock_unlock (&snapshots->list);
  return any;
}

/* --------------------------------------------------------------- making */

/* Prepares a new snapshot: creates the snapshot folder, the index file and the
 * snapshot's own file.  That file is laid out for the volume's current size.
 * All are durable when this returns 0.  The caller holds the "command" mutex.
 */
static int
prepare (struct snapshots *snapshots, uint64_t id)
{
  struct snapshot *prepared = snapshots->prepared;
  uint64_t size = store_size (snapshots->store);

  if (prepared != NULL && prepared->label.id == id && prepared->size == size &&
      prepared->limit == snapshots->limit)
    return 0;
  if (prepared != NULL)
    snapshot_remove (snapshots, prepared);
  snapshots->prepared = NULL;
  if (snapshot_make_folder (snapshots) == -1)
    return -1;
  prepared = calloc (1, sizeof *prepared);
  if (prepared == NULL)
    return -1;
  prepared->label.id = id;
  prepared->size = size;
  prepared->limit = snapshots->limit;
  char *path = snapshot_path (snapshots, id);
  prepared->file = snapshot_file_new (path, id, size);
  bool made = prepared->file != NULL &&
    snapshot_index_create (snapshots) == 0 &&
    snapshot_limit_write (snapshots, prepared) == 0 &&
    fileio_sync_folder (path) == 0;

  free (path);
  if (made)
    snapshots->prepared = prepared;
  else
    snapshot_remove (snapshots, prepared);
  return made ? 0 : -1;
}

int
snapshots_prepare (struct snapshots *snapshots, uint64_t id)
{
  int r = -1;

  pthread_mutex_lock (&snapshots->command);
  if (snapshots_have (snapshots, id))
    errno = EEXIST;
  else
    r = prepare (snapshots, id);
  pthread_mutex_unlock (&snapshots->command);
  return r;
}

/* Returns 0 if a snapshot with LABEL can be added, or -1 with errno set.  The
 * caller holds the "command" mutex.
 */
static int
check_label (const struct snapshots *snapshots,
             const struct snapshot_label *label)
{
  if (!snapshot_is_name (label->name) || label->id == 0) {
    errno = EINVAL;
    return -1;
  }
  for (uint32_t i = 0; i < snapshots->count; i++) {
    const struct snapshot *other = snapshots->all[i];

    if (other->label.id == label->id ||
        (other->state != SNAPSHOT_DELETED &&
         strcmp (other->label.name, label->name) == 0)) {
      errno = EEXIST;
      return -1;
    }
  }
  if (snapshots->count == SNAPSHOTS_MAX) {
    errno = EMFILE;
    return -1;
  }
  return 0;
}

/* Adds the prepared snapshot to the list.  The caller holds the "list" lock for
 * writing.
 */
static int
append (struct snapshots *snapshots)
{
  struct snapshot *snapshot = snapshots->prepared;
  uint32_t count = snapshots->count;

  if (snapshots_new_claimed (snapshots, snapshot->size) == -1)
    return -1;
  snapshots->all[snapshots->count++] = snapshot;
  if (snapshot_index_save (snapshots) == -1) {
    /* Despite the error, the index on disk may list the new snapshot.  So
     * truncate the snapshot's file durably: an empty file marks a snapshot as
     * invalid.
     */
    int error = errno;
    snapshots->count--;
    snapshots->prepared = NULL;
    snapshot_file_drop_all (snapshot->file, true);
    snapshot_remove (snapshots, snapshot);
    snapshots_lose (snapshots, error);
    snapshot_index_save (snapshots);
    errno = error;
    return -1;
  }
  if (count > 0 && snapshots->all[count - 1]->file != NULL)
    snapshot_file_free_buffers (snapshots->all[count - 1]->file);
  snapshots->prepared = NULL;
  snapshots_update_any (snapshots);
  return 0;
}

int
snapshots_make (struct snapshots *snapshots, const struct snapshot_label *label)
{
  int r = -1;

  pthread_mutex_lock (&snapshots->command);
  if (check_label (snapshots, label) == 0 &&
      prepare (snapshots, label->id) == 0 &&
      store_sync (snapshots->store) == 0) {
    snapshots->prepared->label = *label;
    pthread_rwlock_wrlock (&snapshots->list);
    r = append (snapshots);
    pthread_rwlock_unlock (&snapshots->list);
  }
  pthread_mutex_unlock (&snapshots->command);
  return r;
}

/* ------------------------------------------------------------- deleting */

/* Returns the errno that explains why the state of snapshot number I cannot
 * become STATE, or 0.  The caller holds the "list" lock.
 */
static int
state_change_error (const struct snapshots *snapshots, uint32_t i,
                    enum snapshot_state state)
{
  if (i == snapshots->count)
    return ENOENT;
  const struct snapshot *snapshot = snapshots->all[i];

  if (snapshot->readers > 0)
    return EBUSY;
  if (snapshot->label.id == snapshots->rollback &&
      snapshot->state == SNAPSHOT_KEPT)
    return ETXTBSY; /* a rollback to this snapshot is not finished */
  return state == SNAPSHOT_RELEASED && snapshot->state == SNAPSHOT_LOST
    ? ENODATA
    : 0;
}

static int
change_state (struct snapshots *snapshots, uint64_t id,
              enum snapshot_state state)
{
  int r = -1;

  pthread_mutex_lock (&snapshots->command);
  pthread_rwlock_wrlock (&snapshots->list);
  uint32_t i = snapshot_number (snapshots, id);

  errno = state_change_error (snapshots, i, state);
  if (errno == 0) {
    int before = snapshots->all[i]->state;

    snapshots->all[i]->state = (int) state;
    r = snapshot_save_missed (snapshots, &snapshots->all[i]->label);
    if (r == -1)
      snapshots->all[i]->state = before;
  }
  pthread_rwlock_unlock (&snapshots->list);
  pthread_mutex_unlock (&snapshots->command);
  return r;
}

/* Blocks new readers of snapshot ID.  Fails if the snapshot cannot change to
 * STATE.
 */
static int
block_readers (struct snapshots *snapshots, uint64_t id,
               enum snapshot_state state)
{
  pthread_rwlock_wrlock (&snapshots->list);
  uint32_t i = snapshot_number (snapshots, id);
  int error = state_change_error (snapshots, i, state);

  if (error == 0)
    snapshots->all[i]->closed = true;
  pthread_rwlock_unlock (&snapshots->list);
  errno = error;
  return error == 0 ? 0 : -1;
}

typedef int state_change (struct snapshots *snapshots, uint64_t id,
                          enum snapshot_state state);

/* Calls CHANGE, and retries for up to READERS_WAIT_MS while the snapshot is
 * being read: the server may not have noticed yet that a reader has closed its
 * connection.
 */
static int
retry_while_read (state_change *change, struct snapshots *snapshots,
                  uint64_t id, enum snapshot_state state)
{
  const struct timespec wait = { .tv_nsec = READERS_POLL_MS * 1000000L };
  unsigned tries = READERS_WAIT_MS / READERS_POLL_MS;
  int r;

  while ((r = change (snapshots, id, state)) == -1 && errno == EBUSY &&
         tries-- > 0)
    nanosleep (&wait, NULL);
  return r;
}

int
snapshots_delete (struct snapshots *snapshots, uint64_t id)
{
  return retry_while_read (change_state, snapshots, id, SNAPSHOT_DELETED);
}

int
snapshots_release (struct snapshots *snapshots, uint64_t id)
{
  return retry_while_read (change_state, snapshots, id, SNAPSHOT_RELEASED);
}

int
snapshots_block_readers (struct snapshots *snapshots, uint64_t id,
                         enum snapshot_state state)
{
  return retry_while_read (block_readers, snapshots, id, state);
}

void
snapshots_unblock_readers (struct snapshots *snapshots, uint64_t id)
{
  pthread_rwlock_wrlock (&snapshots->list);
  uint32_t i = snapshot_number (snapshots, id);

  if (i < snapshots->count)
    snapshots->all[i]->closed = false;
  pthread_rwlock_unlock (&snapshots->list);
}

/* ------------------------------------------------------------- rollback */

/* A rollback overwrites the volume, so like any write, it first copies the old
 * content to the newest snapshot.  Returns the number of bytes to copy for a
 * rollback to snapshots->all[I].  The caller holds the "list" lock.
 */
static uint64_t
rollback_bytes (const struct snapshots *snapshots, uint32_t i)
{
  const struct snapshot *newest = snapshots->all[snapshots->count - 1];
  uint64_t piece, count = 0;

  for (piece = 0; piece < snapshot_file_pieces (newest->file); piece++)
    count += !snapshot_file_has (newest->file, piece) &&
      snapshot_is_changed (snapshots, i, snapshots->count, piece);
  return count * SNAPSHOT_PIECE;
}

/* Records durably that the volume is being rolled back to the snapshot with
 * this ID.  If ID is 0, records that the rollback ended.  The caller holds the
 * "command" mutex and the "list" lock.
 */
static int
note_rollback (struct snapshots *snapshots, uint64_t id, uint64_t limit)
{
  uint64_t before = snapshots->rollback, limit_before = snapshots->limit;
  uint64_t free_bytes;
  uint32_t i = snapshot_number (snapshots, id);

  /* If only the peer has the snapshot, the necessary space is unknown. */
  if (id != 0 && id != before && snapshots->any && i < snapshots->count &&
      snapshot_is_alive (snapshots->all[i])) {
    snapshots_nearly_full (snapshots, &free_bytes);
    if (rollback_bytes (snapshots, i) > free_bytes) {
      errno = ENOSPC;
      return -1;
    }
  }
  snapshots->rollback = id;
  snapshots->limit = limit;
  if (snapshot_index_save (snapshots) == 0)
    return 0;
  snapshots->rollback = before;
  snapshots->limit = limit_before;
  return -1;
}

int
snapshots_set_rollback (struct snapshots *snapshots, uint64_t id,
                        uint64_t limit)
{
  int r = 0;

  pthread_mutex_lock (&snapshots->command);
  if (id != snapshots->rollback || limit != snapshots->limit) {
    r = snapshot_make_folder (snapshots) == 0
      ? snapshot_index_create (snapshots)
      : -1;
    if (r == 0) {
      pthread_rwlock_rdlock (&snapshots->list);
      r = note_rollback (snapshots, id, limit);
      pthread_rwlock_unlock (&snapshots->list);
    }
  }
  pthread_mutex_unlock (&snapshots->command);
  return r;
}

uint64_t
snapshots_rollback (const struct snapshots *snapshots)
{
  return snapshots->rollback;
}

uint64_t
snapshots_limit (const struct snapshots *snapshots)
{
  return snapshots->limit;
}

/* -------------------------------------------------------------- listing */

static void
describe (const struct snapshots *snapshots, uint32_t i,
          struct snapshot_info *info)
{
  const struct snapshot *snapshot = snapshots->all[i];

  *info = (struct snapshot_info){
    .label = snapshot->label,
    .state = (enum snapshot_state) snapshot->state,
    .error = snapshot->error,
    .size = snapshot->limit != 0 ? snapshot->limit : snapshot->size,
  };
  do {
    snapshot = snapshots->all[i];
    if (snapshot_is_alive (snapshot)) {
      info->changed_bytes += snapshot_file_count (snapshot->file) *
        SNAPSHOT_PIECE;
      info->disk_bytes += snapshot_file_disk_bytes (snapshot->file);
    }
  } while (++i < snapshots->count &&
           snapshots->all[i]->state == SNAPSHOT_DELETED);
  if (info->changed_bytes > info->size)
    info->changed_bytes = info->size;
}

uint32_t
snapshots_list (struct snapshots *snapshots, struct snapshot_info *list)
{
  uint32_t count = 0;

  pthread_rwlock_rdlock (&snapshots->list);
  for (uint32_t i = 0; i < snapshots->count; i++)
    if (snapshots->all[i]->state != SNAPSHOT_DELETED)
      describe (snapshots, i, &list[count++]);
  pthread_rwlock_unlock (&snapshots->list);
  return count;
}

int
snapshots_find (struct snapshots *snapshots, const char *name,
                struct snapshot_info *info)
{
  int r = -1;

  pthread_rwlock_rdlock (&snapshots->list);
  for (uint32_t i = 0; i < snapshots->count && r == -1; i++)
    if (snapshots->all[i]->state != SNAPSHOT_DELETED &&
        strcmp (snapshots->all[i]->label.name, name) == 0) {
      describe (snapshots, i, info);
      r = 0;
    }
  pthread_rwlock_unlock (&snapshots->list);
  if (r == -1)
    errno = ENOENT;
  return r;
}
