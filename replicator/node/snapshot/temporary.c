/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * temporary.c: the snapshots of a move or of a mirror give way to guests.
 *
 * A temporary snapshot is released, so that its list of changes stays.  Behind
 * a user's kept snapshot, that frees nothing: each write would still be copied,
 * even if the user's snapshot has the piece already.  There, the temporary
 * snapshot is deleted.  Its readers get errors, and the peer follows as after
 * any command that it has missed.
 */
#include <poll.h>

#include "base/clock.h"
#include "base/free-space.h"
#include "base/temporary-snapshots.h"
#include "internal.h"

enum { POLL_MS = 20 };

/* The snapshots that have to give way, and their next states. */
struct victims {
  uint32_t count;
  struct {
    uint64_t id;
    enum snapshot_state state;
  } list[SNAPSHOTS_MAX];
  uint64_t bytes; /* upper limit of the space that they free */
};

/* With ALSO_LISTS, released snapshots behind a user's released one count too,
 * because even a list of changes grows.
 */
static void
find_victims (struct snapshots *snapshots, bool also_lists,
              struct victims *victims)
{
  const struct chain *chain = &snapshots->chain;
  bool is_behind_user = false, is_behind_kept = false;
  uint64_t older_bytes = 0; /* changed since the last snapshot of a user */
  struct snapshot_info info;

  victims->count = 0;
  victims->bytes = 0;
  pthread_mutex_lock (&snapshots->lock);
  for (uint32_t i = 0; i < chain->count; i++) {
    if (chain->entries[i].state > SNAPSHOT_RELEASED)
      continue;
    list_describe (chain, i, &info);
    bool is_kept = info.state == SNAPSHOT_KEPT;

    if (!snapshot_is_temporary (info.label.name) ||
        info.label.id == chain->rollback) {
      is_behind_user = true;
      is_behind_kept |= is_kept;
      older_bytes = 0;
    }
    else if (is_kept || is_behind_kept || (also_lists && is_behind_user)) {
      victims->list[victims->count].id = info.label.id;
      victims->list[victims->count++].state = is_kept && !is_behind_kept
        ? SNAPSHOT_RELEASED
        : SNAPSHOT_DELETED;
      /* A deletion frees only the pieces that an older file has too. */
      victims->bytes += is_behind_kept ? least (info.disk_bytes, older_bytes)
                                       : info.disk_bytes;
    }
    older_bytes += info.changed_bytes;
  }
  pthread_mutex_unlock (&snapshots->lock);
}

/* Returns true if a snapshot has given way.  The caller holds "command". */
static bool
give_way (struct snapshots *snapshots, bool also_lists)
{
  struct victims victims;
  uint32_t done = 0;

  find_victims (snapshots, also_lists, &victims);
  /* A writer that finds no more victims must know that room is coming. */
  if (victims.count > 0)
    snapshots->freed_ms = clock_ms ();
  while (done < victims.count &&
         commands_set_state (snapshots, victims.list[done].id,
                             victims.list[done].state) == 0)
    done++;
  if (done < victims.count)
    snapshots->freed_ms = 0;
  if (done > 0)
    snapshots->gave_way = true;
  return done > 0;
}

bool
snapshots_give_way (struct snapshots *snapshots)
{
  struct victims victims;
  struct free_space disk;

  find_victims (snapshots, false, &victims);
  if (victims.bytes > 0 && free_space_of_path (snapshots->folder, &disk) &&
      snapshots_take_last_room (victims.bytes, disk.free_bytes,
                                disk.total_bytes)) {
    chain_lock_command (snapshots);
    give_way (snapshots, false);
    chain_unlock_command (snapshots);
  }
  scheduled_keep_reserve (snapshots);
  return atomic_exchange (&snapshots->gave_way, false);
}

bool
temporary_may_make_room (struct snapshots *snapshots)
{
  struct victims victims;

  find_victims (snapshots, true, &victims);
  return victims.count > 0 || snapshots->freed_ms != 0 ||
    scheduled_exist (snapshots);
}

bool
temporary_make_room (struct snapshots *snapshots)
{
  bool has_freed, is_recent;

  if (!temporary_may_make_room (snapshots))
    return false;
  chain_lock_command (snapshots);
  has_freed = give_way (snapshots, false);
  has_freed |= reclaim_free_step (snapshots);
  is_recent = snapshots->freed_ms != 0 &&
    clock_ms () < snapshots->freed_ms + FREEING_MS;
  if (!has_freed && !is_recent)
    has_freed = scheduled_make_room (snapshots) || give_way (snapshots, true);
  if (has_freed || !is_recent)
    snapshots->freed_ms = has_freed ? clock_ms () : 0;
  chain_unlock_command (snapshots);
  if (!has_freed && is_recent)
    poll (NULL, 0, POLL_MS);
  return has_freed || is_recent;
}
