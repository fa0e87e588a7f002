/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * list.c: describes the snapshots.  No function here waits for the disk.
 */
#include <errno.h>

#include "internal.h"

bool
snapshots_any (const struct snapshots *snapshots)
{
  return atomic_load_explicit (&snapshots->any, memory_order_relaxed);
}

uint64_t
snapshots_progress (const struct snapshots *snapshots)
{
  return atomic_load_explicit (&snapshots->progress, memory_order_relaxed);
}

/* The sums include the deleted snapshots that follow entry I. */
void
list_describe (const struct chain *chain, uint32_t i,
               struct snapshot_info *info)
{
  const struct entry *entry = &chain->entries[i];

  *info = (struct snapshot_info){
    .label = entry->snapshot->label,
    .state = entry->state,
    .error = entry->error,
    .size = visible_size (entry->snapshot),
  };
  if (entry->error != 0)
    return;
  do {
    const struct snapshot *snapshot = chain->entries[i].snapshot;

    info->changed_bytes += snapshot->pieces.count * SNAPSHOT_PIECE;
    info->is_void |= chain->entries[i].is_void;
    info->disk_bytes += piece_file_disk_bytes (snapshot->file);
  } while (++i < chain->count && chain->entries[i].state == SNAPSHOT_DELETED);
  info->changed_bytes = least (info->changed_bytes, info->size);
}

uint32_t
snapshots_list (struct snapshots *snapshots, struct snapshot_info *list)
{
  const struct chain *chain = &snapshots->chain;
  uint32_t count = 0;

  pthread_mutex_lock (&snapshots->lock);
  for (uint32_t i = 0; i < chain->count; i++)
    if (chain->entries[i].state != SNAPSHOT_DELETED)
      list_describe (chain, i, &list[count++]);
  pthread_mutex_unlock (&snapshots->lock);
  return count;
}

int
snapshots_find (struct snapshots *snapshots, const char *name,
                struct snapshot_info *info)
{
  const struct chain *chain = &snapshots->chain;

  pthread_mutex_lock (&snapshots->lock);
  uint32_t i = chain_find_name (chain, name);
  bool found = i < chain->count;

  if (found)
    list_describe (chain, i, info);
  pthread_mutex_unlock (&snapshots->lock);
  return result_of (found ? 0 : ENOENT);
}
