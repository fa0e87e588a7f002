/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * missed.c: deletions and releases of snapshots that the peer may have missed.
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
#include "internal.h"

void
missed_add (struct chain *chain, const struct snapshot_label *label)
{
  struct missed *list = chain->missed;
  struct missed entry = { label->id, (uint32_t) (label->made_ms / 1000) };
  uint32_t newest = 0;

  for (uint32_t i = 0; i < chain->missed_count; i++) {
    if (list[i].id == entry.id)
      return;
    if (list[i].made_s > list[newest].made_s)
      newest = i;
  }
  if (chain->missed_count < SNAPSHOTS_MISSED)
    list[chain->missed_count++] = entry;
  else if (list[newest].made_s > entry.made_s)
    list[newest] = entry;
}

int
snapshots_delete_at_peer (struct snapshots *snapshots,
                          const struct snapshot_label *label)
{
  missed_add (index_begin (snapshots), label);
  return index_commit (snapshots);
}

uint32_t
snapshots_missed (struct snapshots *snapshots, uint64_t *ids)
{
  pthread_mutex_lock (&snapshots->lock);
  uint32_t count = snapshots->chain.missed_count;

  for (uint32_t i = 0; i < count; i++)
    ids[i] = snapshots->chain.missed[i].id;
  pthread_mutex_unlock (&snapshots->lock);
  return count;
}

void
snapshots_forget_missed (struct snapshots *snapshots, const uint64_t *ids,
                         uint32_t count)
{
  struct chain *draft = index_begin (snapshots);
  uint32_t before = draft->missed_count;

  for (uint32_t i = 0; i < count; i++)
    for (uint32_t j = 0; j < draft->missed_count; j++)
      if (draft->missed[j].id == ids[i])
        draft->missed[j] = draft->missed[--draft->missed_count];
  /* After a failure, the entries stay, and the caller tries again later. */
  if (draft->missed_count < before)
    index_commit (snapshots);
  else
    index_end (snapshots);
}
