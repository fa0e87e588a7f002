/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-missed.c: deletions and releases of snapshots that the peer may have
 * missed.
 *
 * They are remembered until the peer has carried them out.  Otherwise, a
 * deleted snapshot would exist again when the peer returns.  The list is part
 * of the index, so it survives a restart, and the deletion and its entry become
 * durable together.
 *
 * If the list is full, the entry for the newest snapshot is dropped.  This is
 * safe, because the peer cannot have that snapshot.  The peer's snapshots are
 * older than any that were created in its absence, so they are the oldest in
 * the list.  The peer has at most SNAPSHOTS_MAX snapshots, and a full list is
 * longer than that.
 */
#include "format/little-endian.h"
#include "base/fileio.h"
#include "snapshot-internal.h"

void
snapshot_missed_read (struct snapshots *snapshots, const uint8_t *from,
                      uint32_t count)
{
  if (count > SNAPSHOTS_MISSED)
    return;
  for (uint32_t i = 0; i < count; i++, from += SNAPSHOT_MISSED_BYTES)
    snapshots->missed[i] = (struct snapshot_missed){ get_u64 (from),
                                                     get_u32 (from + 8) };
  snapshots->missed_count = count;
}

void
snapshot_missed_write (const struct snapshots *snapshots, uint8_t *to)
{
  for (uint32_t i = 0; i < snapshots->missed_count;
       i++, to += SNAPSHOT_MISSED_BYTES) {
    put_u64 (to, snapshots->missed[i].id);
    put_u32 (to + 8, snapshots->missed[i].made_s);
  }
}

/* Records that the peer may still have to delete or release the snapshot LABEL.
 * (A released snapshot loses its data, but keeps its list of changed ranges.)
 * Returns false if the snapshot is already recorded.  The caller holds
 * "index_lock".
 */
static bool
add_locked (struct snapshots *snapshots, const struct snapshot_label *label)
{
  struct snapshot_missed *list = snapshots->missed;
  struct snapshot_missed entry = { label->id,
                                   (uint32_t) (label->made_ms / 1000) };
  uint32_t newest = 0;

  for (uint32_t i = 0; i < snapshots->missed_count; i++) {
    if (list[i].id == entry.id)
      return false;
    if (list[i].made_s > list[newest].made_s)
      newest = i;
  }
  if (snapshots->missed_count < SNAPSHOTS_MISSED)
    list[snapshots->missed_count++] = entry;
  else if (list[newest].made_s > entry.made_s)
    list[newest] = entry;
  return true;
}

static bool
remove_locked (struct snapshots *snapshots, uint64_t id)
{
  for (uint32_t i = 0; i < snapshots->missed_count; i++)
    if (snapshots->missed[i].id == id) {
      snapshots->missed[i] = snapshots->missed[--snapshots->missed_count];
      return true;
    }
  return false;
}

int
snapshot_save_missed (struct snapshots *snapshots,
                      const struct snapshot_label *label)
{
  pthread_mutex_lock (&snapshots->index_lock);
  bool added = add_locked (snapshots, label);
  int r = snapshot_index_save_locked (snapshots);

  if (r == -1 && added)
    remove_locked (snapshots, label->id);
  pthread_mutex_unlock (&snapshots->index_lock);
  return r;
}

int
snapshots_delete_at_peer (struct snapshots *snapshots,
                          const struct snapshot_label *label)
{
  int r = -1;

  pthread_mutex_lock (&snapshots->command);
  if (snapshot_make_folder (snapshots) == 0 &&
      snapshot_index_create (snapshots) == 0) {
    pthread_rwlock_rdlock (&snapshots->list);
    r = snapshot_save_missed (snapshots, label);
    pthread_rwlock_unlock (&snapshots->list);
  }
  pthread_mutex_unlock (&snapshots->command);
  return r;
}

uint32_t
snapshots_missed (struct snapshots *snapshots, uint64_t *ids)
{
  pthread_mutex_lock (&snapshots->index_lock);
  uint32_t count = snapshots->missed_count;

  for (uint32_t i = 0; i < count; i++)
    ids[i] = snapshots->missed[i].id;
  pthread_mutex_unlock (&snapshots->index_lock);
  return count;
}

void
snapshots_forget_missed (struct snapshots *snapshots, const uint64_t *ids,
                         uint32_t count)
{
  bool changed = false;

  pthread_rwlock_rdlock (&snapshots->list);
  pthread_mutex_lock (&snapshots->index_lock);
  for (uint32_t i = 0; i < count; i++)
    changed |= remove_locked (snapshots, ids[i]);
  /* A failure is harmless: the entries stay on disk until the next save. */
  if (changed)
    snapshot_index_save_locked (snapshots);
  pthread_mutex_unlock (&snapshots->index_lock);
  pthread_rwlock_unlock (&snapshots->list);
}
