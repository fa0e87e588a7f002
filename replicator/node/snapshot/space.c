/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * space.c: the free space on the disk of the snapshots, and the loss of all
 * snapshots when that disk is full or has failed.
 */
#include <errno.h>

#include "base/free-space.h"
#include "base/temporary-snapshots.h"
#include "internal.h"
#include "store/store.h"

struct space
space_measure (const struct snapshots *snapshots)
{
  struct free_space disk;

  if (!free_space_of_path (snapshots->folder, &disk))
    return (struct space){ INT64_MAX, INT64_MAX };
  uint64_t margin = least (disk.total_bytes / NEARLY_FULL_PART,
                           disk.free_bytes);

  return (struct space){
    .free_bytes = disk.free_bytes,
    .spare_bytes = disk.free_bytes - margin,
  };
}

int
space_check_margin (const struct snapshots *snapshots)
{
  bool fits = store_check_margin (snapshots->store, SNAPSHOT_PIECE) == 0 ||
    !store_shares_disk (snapshots->store, snapshots->folder);

  return result_of (fits ? 0 : ENOSPC);
}

bool
snapshots_nearly_full (const struct snapshots *snapshots, uint64_t *free_bytes)
{
  *free_bytes = 0;
  if (!snapshots_any (snapshots))
    return false;
  struct space space = space_measure (snapshots);

  *free_bytes = space.free_bytes;
  return space.spare_bytes == 0;
}

void
space_lose_all (struct snapshots *snapshots, int error)
{
  struct chain *draft = index_begin (snapshots);

  chain_lose (draft, draft->count, error);
  bool saved = index_save (snapshots) == 0;

  pthread_mutex_lock (&snapshots->lock);
  snapshots->index_is_unsure = false;
  index_publish_locked (snapshots);
  pthread_mutex_unlock (&snapshots->lock);
  /* If the index could not be saved, the empty files must reveal the loss at
   * the next start.
   */
  for (uint32_t i = 0; i < draft->count; i++)
    if (draft->entries[i].snapshot->file != NULL) {
      piece_file_truncate (draft->entries[i].snapshot->file, !saved);
      snapshots->progress++;
    }
  index_end (snapshots);
}

/* Does a snapshot still use space?  A deleted one counts too. */
static bool
uses_space (struct snapshots *snapshots)
{
  const struct chain *chain = &snapshots->chain;

  pthread_mutex_lock (&snapshots->lock);
  bool uses = chain->count > 0 && chain->entries[chain->count - 1].error == 0;

  pthread_mutex_unlock (&snapshots->lock);
  return uses;
}

bool
space_must_keep (struct snapshots *snapshots)
{
  const struct chain *chain = &snapshots->chain;
  bool has_temporary = false, has_other = false;

  pthread_mutex_lock (&snapshots->lock);
  for (uint32_t i = 0; i < chain->count; i++)
    if (chain->entries[i].state == SNAPSHOT_DELETED)
      continue;
    else if (snapshot_is_temporary (chain->entries[i].snapshot->label.name) ||
             snapshot_is_scheduled (chain->entries[i].snapshot->label.name))
      has_temporary = true;
    else
      has_other = true;
  pthread_mutex_unlock (&snapshots->lock);
  return snapshots->when_full == SNAPSHOT_FULL_KEEP &&
    (has_other || !has_temporary);
}

bool
snapshots_make_room (struct snapshots *snapshots)
{
  int error = errno;
  bool has_room = temporary_make_room (snapshots);

  errno = error;
  if (has_room)
    return true;
  if (space_must_keep (snapshots) || !uses_space (snapshots))
    return false;
  space_lose_all (snapshots, ENOSPC);
  return true;
}
