/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * commands.c: makes, deletes and releases snapshots.  A deletion or release
 * only changes the index.  reclaim.c frees the space afterwards.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"
#include "store/store.h"

enum {
  /* How long a deletion waits for readers.  The server may need this time to
   * notice that a reader has disconnected.
   */
  READERS_WAIT_MS = 800,
  READERS_POLL_MS = 10,
};

#define ALPHANUMERIC \
  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

bool
snapshot_is_name (const char *name)
{
  size_t length = strlen (name);

  return length < SNAPSHOT_NAME && strspn (name, ALPHANUMERIC) > 0 &&
    strspn (name, ALPHANUMERIC ".:_+@-") == length;
}

/* --------------------------------------------------------------- making */

static void
drop_prepared (struct snapshots *snapshots)
{
  if (snapshots->prepared != NULL)
    folder_remove_all (snapshots, snapshots->prepared->label.id);
  chain_put (snapshots->prepared);
  snapshots->prepared = NULL;
}

int
commands_prepare (struct snapshots *snapshots, uint64_t id)
{
  const struct snapshot_label label = { .id = id };
  uint64_t size = store_size (snapshots->store);
  uint64_t limit = snapshots_limit (snapshots);
  struct snapshot *prepared = snapshots->prepared;

  if (index_ensure (snapshots) == -1)
    return -1;
  if (prepared != NULL && prepared->label.id == id && prepared->size == size &&
      prepared->limit == limit)
    return 0;
  drop_prepared (snapshots);
  prepared = snapshots->prepared = chain_new_snapshot (&label, size);
  if (prepared == NULL)
    return -1;
  char *path = folder_path (snapshots, id, FOLDER_OLD);
  char *twin = folder_twin (snapshots, id);

  prepared->limit = limit;
  prepared->has_content = true;
  prepared->file = piece_file_new (path, twin, id, size);
  free (twin);
  free (path);
  snapshots->progress++;
  if (prepared->file == NULL ||
      folder_write_limit (snapshots, prepared) == -1 ||
      void_renew_stamp (snapshots) == -1 || folder_sync (snapshots) == -1) {
    drop_prepared (snapshots);
    return -1;
  }
  snapshots->progress++;
  return 0;
}

/* Checks that a snapshot with ID and NAME can be added.  NAME may be NULL. */
static int
check_new (struct snapshots *snapshots, uint64_t id, const char *name)
{
  const struct chain *chain = &snapshots->chain;
  int error = 0;

  if (id == 0 || (name != NULL && !snapshot_is_name (name)))
    return result_of (EINVAL);
  pthread_mutex_lock (&snapshots->lock);
  if (chain_find (chain, id) < chain->count ||
      (name != NULL && chain_find_name (chain, name) < chain->count))
    error = EEXIST;
  else if (name != NULL ? !chain_has_slot (chain) : chain->count == CHAIN_MAX)
    error = EMFILE;
  pthread_mutex_unlock (&snapshots->lock);
  return result_of (error);
}

int
snapshots_prepare (struct snapshots *snapshots, uint64_t id)
{
  chain_lock_command (snapshots);
  int r = check_new (snapshots, id, NULL) == 0
    ? commands_prepare (snapshots, id)
    : -1;

  chain_unlock_command (snapshots);
  return r;
}

/* The index on disk may list the prepared snapshot, although it was not added.
 * Unless the index is repaired before the next write, that snapshot must not
 * open.
 */
static void
undo_append (struct snapshots *snapshots)
{
  int error = errno;

  if (index_ensure (snapshots) == -1 &&
      snapshots->when_full != SNAPSHOT_FULL_KEEP) {
    piece_file_truncate (snapshots->prepared->file, true);
    space_lose_all (snapshots, error);
    drop_prepared (snapshots);
  }
  errno = error;
}

/* Adds a snapshot to the end of the chain.  The caller holds "command". */
static int
append (struct snapshots *snapshots, const struct snapshot_label *label,
        enum snapshot_state state)
{
  struct chain *draft;

  if (commands_prepare (snapshots, label->id) == -1 ||
      store_sync (snapshots->store) == -1)
    return -1;
  snapshots->progress++;
  snapshots->prepared->label = *label;
  snapshots->prepared->is_barrier = state == SNAPSHOT_DELETED;
  draft = index_begin (snapshots);
  chain_insert (draft, draft->count,
                (struct entry){ snapshots->prepared, state, 0, false });
  if (index_commit (snapshots) == -1) {
    undo_append (snapshots);
    return -1;
  }
  snapshots->prepared = NULL;
  return 0;
}

int
snapshots_make (struct snapshots *snapshots, const struct snapshot_label *label)
{
  chain_lock_command (snapshots);
  int r = check_new (snapshots, label->id, label->name) == 0
    ? append (snapshots, label, SNAPSHOT_KEPT)
    : -1;

  chain_unlock_command (snapshots);
  return r;
}

int
snapshots_barrier (struct snapshots *snapshots, uint64_t id)
{
  const struct snapshot_label label = { .id = id, .name = "barrier" };
  int r = 0;

  chain_lock_command (snapshots);
  if (id == snapshots->awaited_barrier)
    r = check_new (snapshots, id, NULL) == 0
      ? append (snapshots, &label, SNAPSHOT_DELETED)
      : -1;
  chain_unlock_command (snapshots);
  return r;
}

/* ------------------------------------------------------------- deleting */

/* Returns the errno that explains why snapshot ID cannot get STATE.  Otherwise
 * blocks new readers and returns 0.
 */
static int
try_to_block (struct snapshots *snapshots, uint64_t id,
              enum snapshot_state state)
{
  const struct chain *chain = &snapshots->chain;
  int error = 0;

  pthread_mutex_lock (&snapshots->lock);
  uint32_t i = chain_find_listed (chain, id);
  const struct entry *entry = &chain->entries[i];

  if (i == chain->count)
    error = ENOENT;
  else if (entry->snapshot->readers > 0)
    error = EBUSY;
  else if (id == chain->rollback && entry->state == SNAPSHOT_KEPT)
    error = ETXTBSY;
  else if (state == SNAPSHOT_RELEASED && entry->state == SNAPSHOT_LOST)
    error = ENODATA;
  else
    entry->snapshot->blocked++;
  pthread_mutex_unlock (&snapshots->lock);
  return error;
}

int
snapshots_block_readers (struct snapshots *snapshots, uint64_t id,
                         enum snapshot_state state)
{
  unsigned tries = READERS_WAIT_MS / READERS_POLL_MS;
  int error;

  while ((error = try_to_block (snapshots, id, state)) == EBUSY && tries-- > 0)
    poll (NULL, 0, READERS_POLL_MS);
  return result_of (error);
}

void
snapshots_unblock_readers (struct snapshots *snapshots, uint64_t id)
{
  const struct chain *chain = &snapshots->chain;

  pthread_mutex_lock (&snapshots->lock);
  uint32_t i = chain_find (chain, id);

  if (i < chain->count && chain->entries[i].snapshot->blocked > 0)
    chain->entries[i].snapshot->blocked--;
  pthread_mutex_unlock (&snapshots->lock);
}

/* The list of a deleted snapshot becomes a part of the preceding head's list.
 * If the mark cannot be saved, that list may stay longer than necessary.
 */
static void
pass_on_inexact (struct snapshots *snapshots, uint64_t id)
{
  const struct chain *chain = &snapshots->chain;

  pthread_mutex_lock (&snapshots->lock);
  uint32_t i = chain_find (chain, id), head = chain_head_before (chain, i);
  struct snapshot *older = chain->entries[i].snapshot->is_inexact &&
      head < chain->count
    ? chain->entries[head].snapshot
    : NULL;

  pthread_mutex_unlock (&snapshots->lock);
  if (older != NULL)
    install_mark_inexact (snapshots, older);
}

int
commands_set_state (struct snapshots *snapshots, uint64_t id,
                    enum snapshot_state state)
{
  if (state == SNAPSHOT_DELETED)
    pass_on_inexact (snapshots, id);
  struct chain *draft = index_begin (snapshots);
  struct entry *entry = &draft->entries[chain_find (draft, id)];

  /* The snapshot may have been lost since it was checked. */
  if (entry->error == 0 || state == SNAPSHOT_DELETED)
    entry->state = state;
  missed_add (draft, &entry->snapshot->label);
  return index_commit (snapshots);
}

static int
change_state (struct snapshots *snapshots, uint64_t id,
              enum snapshot_state state)
{
  /* The wait for readers comes first, so that it delays no other command. */
  bool blocked = snapshots_block_readers (snapshots, id, state) == 0;
  int error;

  if (!blocked && errno != ENOENT)
    return -1;
  chain_lock_command (snapshots);
  if (snapshots->incoming == id)
    snapshots->incoming = 0;
  error = try_to_block (snapshots, id, state);
  if (error == 0) {
    error = commands_set_state (snapshots, id, state) == 0 ? 0 : errno;
    snapshots_unblock_readers (snapshots, id);
  }
  chain_unlock_command (snapshots);
  if (blocked)
    snapshots_unblock_readers (snapshots, id);
  return result_of (error);
}

int
snapshots_delete (struct snapshots *snapshots, uint64_t id)
{
  return change_state (snapshots, id, SNAPSHOT_DELETED);
}

int
snapshots_release (struct snapshots *snapshots, uint64_t id)
{
  return change_state (snapshots, id, SNAPSHOT_RELEASED);
}
