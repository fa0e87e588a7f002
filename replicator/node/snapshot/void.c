/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * void.c: a list of changes is complete, or it is void.  A void list reports
 * the whole volume as changed.  The content of the snapshots stays, because it
 * may be the last copy.
 *
 * The store reports each of its writes (copy-on-write.c).  Any other change of
 * the data makes the newest list void.  Two such changes show at the start:
 *
 *   - The store distrusts its data, because another program has changed it.
 *   - Data and metadata were restored, but this folder was not.
 *
 * For the second case, each new snapshot takes a stamp from the metadata, and
 * leaves the empty file STAMP.stamp.  Stamps only increase.  So a file with a
 * higher stamp than the metadata's shows that the metadata is older.  The first
 * case leaves the highest possible stamp, so that a crash cannot hide it.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "internal.h"
#include "store/store.h"

#define CHANGED_STAMP UINT64_MAX

/* ------------------------------------------------------------------ lists */

bool
void_is_between (const struct chain *chain, uint32_t first, uint32_t end)
{
  while (first < end && !chain->entries[first].is_void)
    first++;
  return first < end;
}

/* Returns the entry whose list has to become void, or chain->count.  Needs
 * "lock" or "index_lock".
 */
static uint32_t
find_complete (const struct chain *chain, uint64_t id)
{
  uint32_t i = id != 0 ? chain_find (chain, id)
                       : chain->count - (chain->count > 0);

  return i < chain->count && chain->entries[i].error == 0 &&
      !chain->entries[i].is_void
    ? i
    : chain->count;
}

/* If the index cannot be saved, the list is still void in memory.  The index is
 * then saved before the next write or snapshot.
 */
bool
snapshots_void (struct snapshots *snapshots, uint64_t id)
{
  struct chain *draft = index_begin (snapshots);
  uint32_t i = find_complete (draft, id);
  bool was_complete = i < draft->count;

  if (was_complete) {
    draft->entries[i].is_void = true;
    index_save (snapshots);
    pthread_mutex_lock (&snapshots->lock);
    index_publish_locked (snapshots);
    pthread_mutex_unlock (&snapshots->lock);
  }
  index_end (snapshots);
  return was_complete;
}

/* ----------------------------------------------------------------- stamps */

static int
create_stamp (const struct snapshots *snapshots, uint64_t stamp)
{
  char *path = folder_path (snapshots, stamp, FOLDER_STAMP);
  int fd = open (path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOCTTY, 0600);

  free (path);
  return fd == -1 ? -1 : close (fd);
}

/* After an error, void_open still sees the change, unless the node crashes. */
void
snapshots_note_change (const char *beside)
{
  struct snapshots *unopened = calloc (1, sizeof *unopened);

  if (unopened != NULL &&
      asprintf (&unopened->folder, FOLDER_NAME, beside) != -1) {
    if (create_stamp (unopened, CHANGED_STAMP) == 0)
      folder_sync (unopened);
    free (unopened->folder);
  }
  free (unopened);
}

static bool
note_highest (struct snapshots *snapshots, uint64_t stamp)
{
  if (stamp > snapshots->stamp)
    snapshots->stamp = stamp;
  return true;
}

static bool
is_current (struct snapshots *snapshots, uint64_t stamp)
{
  return stamp == snapshots->stamp;
}

static int
replace_stamps (struct snapshots *snapshots, uint64_t stamp)
{
  if (create_stamp (snapshots, stamp) == -1)
    return -1;
  snapshots->stamp = stamp;
  folder_clean (snapshots, FOLDER_STAMP, is_current);
  return 0;
}

int
void_restore_stamp (struct snapshots *snapshots)
{
  return snapshots->stamp != 0 ? create_stamp (snapshots, snapshots->stamp) : 0;
}

int
void_renew_stamp (struct snapshots *snapshots)
{
  uint64_t stamp;

  return store_renew_stamp (snapshots->store, &stamp) == 0
    ? replace_stamps (snapshots, stamp)
    : -1;
}

bool
void_open (struct snapshots *snapshots)
{
  uint64_t stamp = store_stamp (snapshots->store);

  folder_clean (snapshots, FOLDER_STAMP, note_highest);
  if (snapshots->stamp <= stamp && !store_is_distrusted (snapshots->store))
    return false;
  bool was_complete = snapshots_void (snapshots, 0);

  if (!snapshots->index_is_unsure)
    replace_stamps (snapshots, stamp);
  return was_complete;
}
