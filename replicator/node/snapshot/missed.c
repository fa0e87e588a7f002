/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * missed.c: deletions and releases of snapshots that the peer may have missed.
 *
 * Without this list, a deleted snapshot would be fetched again from the peer.
 * The list is part of the index, so it survives a restart, and the deletion and
 * its entry become durable together.
 *
 * An entry is pending until the peer has carried it out.  Then it is confirmed,
 * and stays as long as there is room, because the peer may be restored from a
 * backup.  A backup most likely contains the snapshots that have existed for
 * long.  So these outlast the many short-lived snapshots of a mirror.
 *
 * If all entries of a full list are pending, the one for the newest snapshot is
 * dropped.  This is safe, because the peer cannot have that snapshot.  The
 * peer's snapshots are older than any that were created in its absence, so they
 * are the oldest in the list.  The peer has at most SNAPSHOTS_MAX snapshots,
 * and a full list is longer than that.
 */
#include <time.h>

#include "internal.h"

/* A confirmed entry is worth keeping for this many lifetimes of its snapshot.
 */
enum { LIFETIMES = 100 };

static uint32_t
find (const struct chain *chain, uint64_t id)
{
  uint32_t i = 0;

  while (i < chain->missed_count && chain->missed[i].id != id)
    i++;
  return i;
}

/* Returns true if entry A should be dropped before entry B. */
static bool
is_less_needed (const struct missed *a, const struct missed *b)
{
  if (a->is_confirmed != b->is_confirmed)
    return a->is_confirmed;
  return a->is_confirmed ? a->time_s < b->time_s : a->time_s > b->time_s;
}

void
missed_add (struct chain *chain, const struct snapshot_label *label)
{
  struct missed *list = chain->missed;
  struct missed entry = { label->id, (uint32_t) (label->made_ms / 1000),
                          false };
  uint32_t at = find (chain, label->id), victim = 0;

  if (at < SNAPSHOTS_MISSED) {
    chain->missed_count += at == chain->missed_count;
    list[at] = entry;
    return;
  }
  for (uint32_t i = 1; i < SNAPSHOTS_MISSED; i++)
    if (is_less_needed (&list[i], &list[victim]))
      victim = i;
  if (is_less_needed (&list[victim], &entry))
    list[victim] = entry;
}

int
snapshots_delete_at_peer (struct snapshots *snapshots,
                          const struct snapshot_label *label)
{
  missed_add (index_begin (snapshots), label);
  return index_commit (snapshots);
}

uint32_t
snapshots_missed (struct snapshots *snapshots, struct snapshot_missed *list)
{
  const struct chain *chain = &snapshots->chain;

  pthread_mutex_lock (&snapshots->lock);
  uint32_t count = chain->missed_count;

  for (uint32_t i = 0; i < count; i++)
    list[i] = (struct snapshot_missed){ chain->missed[i].id,
                                        chain->missed[i].is_confirmed };
  pthread_mutex_unlock (&snapshots->lock);
  return count;
}

int
snapshots_confirm_missed (struct snapshots *snapshots, const uint64_t *ids,
                          uint32_t count)
{
  struct chain *draft = index_begin (snapshots);
  uint64_t now_s = (uint64_t) time (NULL);

  for (uint32_t i = 0; i < count; i++) {
    uint32_t at = find (draft, ids[i]);
    struct missed *entry = &draft->missed[at];

    if (at == draft->missed_count || entry->is_confirmed)
      continue;
    uint64_t lifetime_s = now_s - least (now_s, entry->time_s);

    entry->time_s = (uint32_t) least (now_s + LIFETIMES * lifetime_s,
                                      UINT32_MAX);
    entry->is_confirmed = true;
  }
  return index_commit (snapshots);
}

int
snapshots_forget_confirmed (struct snapshots *snapshots)
{
  struct chain *draft = index_begin (snapshots);

  for (uint32_t i = draft->missed_count; i-- > 0;)
    if (draft->missed[i].is_confirmed)
      draft->missed[i] = draft->missed[--draft->missed_count];
  return index_commit (snapshots);
}
