/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * scheduled.c: scheduled snapshots give way to guests, the oldest first.
 *
 * They begin before the disk is full, because a write to another volume of the
 * pool cannot make them.  They are deleted and never released, because a
 * released one is the proof of a finished backup.
 */
#include "base/clock.h"
#include "base/free-space.h"
#include "base/temporary-snapshots.h"
#include "internal.h"

/* Returns how many bytes are missing from the reserve of the disk.  On the
 * system's disk, writes already fail at a margin.
 */
static uint64_t
missing_bytes (const struct snapshots *snapshots)
{
  struct free_space disk;

  if (!free_space_of_path (snapshots->folder, &disk))
    return 0;
  uint64_t wanted = disk.total_bytes / NEARLY_FULL_PART + disk.margin_bytes;

  return wanted - least (wanted, disk.free_bytes);
}

/* Lists the oldest scheduled snapshots that take BYTES together.  A released
 * one counts only with ALSO_LISTS.
 */
static uint32_t
find_oldest (struct snapshots *snapshots, uint64_t bytes, bool also_lists,
             uint64_t ids[SNAPSHOTS_MAX])
{
  const struct chain *chain = &snapshots->chain;
  uint32_t count = 0, useful = 0;
  uint64_t found = 0;
  struct snapshot_info info;

  pthread_mutex_lock (&snapshots->lock);
  for (uint32_t i = 0; i < chain->count && found < bytes; i++) {
    const struct entry *entry = &chain->entries[i];

    if (entry->state > (also_lists ? SNAPSHOT_RELEASED : SNAPSHOT_KEPT) ||
        !snapshot_is_scheduled (entry->snapshot->label.name) ||
        entry->snapshot->label.id == chain->rollback)
      continue;
    list_describe (chain, i, &info);
    ids[count++] = info.label.id;
    found += info.disk_bytes;
    /* A write has failed, or the deletion frees something. */
    if (also_lists || info.disk_bytes > 0)
      useful = count;
  }
  pthread_mutex_unlock (&snapshots->lock);
  return useful;
}

static bool
delete_oldest (struct snapshots *snapshots, uint64_t bytes, bool also_lists)
{
  uint64_t ids[SNAPSHOTS_MAX];
  uint32_t count = find_oldest (snapshots, bytes, also_lists, ids), done = 0;

  /* A writer that finds no more snapshots must know that room is coming. */
  if (count > 0)
    snapshots->freed_ms = clock_ms ();
  while (done < count &&
         commands_set_state (snapshots, ids[done], SNAPSHOT_DELETED) == 0)
    done++;
  if (done > 0)
    snapshots->scheduled_s = (uint64_t) time (NULL);
  return done > 0;
}

bool
scheduled_exist (struct snapshots *snapshots)
{
  uint64_t ids[SNAPSHOTS_MAX];

  return find_oldest (snapshots, 1, true, ids) > 0;
}

bool
scheduled_make_room (struct snapshots *snapshots)
{
  uint64_t bytes = missing_bytes (snapshots) + 1;

  return delete_oldest (snapshots, bytes, false) ||
    delete_oldest (snapshots, bytes, true);
}

/* Does an earlier deletion still free space? */
static bool
is_freeing (struct snapshots *snapshots)
{
  const struct chain *chain = &snapshots->chain;
  bool found = clock_ms () < snapshots->freed_ms + FREEING_MS;

  pthread_mutex_lock (&snapshots->lock);
  for (uint32_t i = 0; i < chain->count; i++)
    found |= chain->entries[i].state == SNAPSHOT_DELETED &&
      chain->entries[i].error == 0 && !chain->entries[i].snapshot->is_barrier &&
      chain->entries[i].snapshot->reclaim.phase == RECLAIM_FREEING;
  pthread_mutex_unlock (&snapshots->lock);
  return found;
}

void
scheduled_keep_reserve (struct snapshots *snapshots)
{
  uint64_t bytes = scheduled_exist (snapshots) ? missing_bytes (snapshots) : 0;

  if (bytes == 0)
    return;
  chain_lock_command (snapshots);
  if (!is_freeing (snapshots))
    delete_oldest (snapshots, bytes, false);
  chain_unlock_command (snapshots);
}

uint64_t
snapshots_scheduled_gave_way_s (const struct snapshots *snapshots)
{
  return snapshots->scheduled_s;
}
