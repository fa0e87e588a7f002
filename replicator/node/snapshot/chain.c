/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * chain.c: the chain of snapshots in memory: references, and searches.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"

struct snapshot *
chain_new_snapshot (const struct snapshot_label *label, uint64_t size)
{
  struct snapshot *snapshot = calloc (1, sizeof *snapshot);

  if (snapshot == NULL)
    return NULL;
  snapshot->label = *label;
  snapshot->size = size;
  snapshot->refs = 1;
  pthread_mutex_init (&snapshot->adding, NULL);
  return snapshot;
}

struct snapshot *
chain_hold (struct snapshot *snapshot)
{
  if (snapshot != NULL)
    snapshot->refs++;
  return snapshot;
}

void
chain_put (struct snapshot *snapshot)
{
  int saved = errno;

  if (snapshot == NULL || atomic_fetch_sub (&snapshot->refs, 1) > 1)
    return;
  piece_file_close (snapshot->file);
  piece_set_clear (&snapshot->pieces);
  pthread_mutex_destroy (&snapshot->adding);
  free (snapshot);
  errno = saved;
}

/* A thread that waits holds the turnstile.  So background work cannot take the
 * mutex again before a waiting command has had its turn.
 */
void
chain_lock_command (struct snapshots *snapshots)
{
  pthread_mutex_lock (&snapshots->turnstile);
  pthread_mutex_lock (&snapshots->command);
  pthread_mutex_unlock (&snapshots->turnstile);
}

void
chain_unlock_command (struct snapshots *snapshots)
{
  pthread_mutex_unlock (&snapshots->command);
}

/* -------------------------------------------------------------- entries */

void
chain_insert (struct chain *chain, uint32_t i, struct entry entry)
{
  memmove (&chain->entries[i + 1], &chain->entries[i],
           (chain->count++ - i) * sizeof entry);
  chain->entries[i] = entry;
}

void
chain_remove (struct chain *chain, uint32_t i)
{
  struct entry *entry = chain->entries + i;

  if (i > 0)
    entry[-1].is_void |= entry->is_void;
  memmove (entry, entry + 1, (--chain->count - i) * sizeof *entry);
}

uint32_t
chain_find (const struct chain *chain, uint64_t id)
{
  uint32_t i = 0;

  while (i < chain->count && chain->entries[i].snapshot->label.id != id)
    i++;
  return i;
}

uint32_t
chain_find_listed (const struct chain *chain, uint64_t id)
{
  uint32_t i = chain_find (chain, id);

  return i < chain->count && chain->entries[i].state != SNAPSHOT_DELETED
    ? i
    : chain->count;
}

uint32_t
chain_find_name (const struct chain *chain, const char *name)
{
  uint32_t i = 0;

  while (i < chain->count &&
         (chain->entries[i].state == SNAPSHOT_DELETED ||
          strcmp (chain->entries[i].snapshot->label.name, name) != 0))
    i++;
  return i;
}

bool
chain_has_slot (const struct chain *chain)
{
  uint32_t listed = 0;

  for (uint32_t i = 0; i < chain->count; i++)
    listed += chain->entries[i].state != SNAPSHOT_DELETED;
  return listed < SNAPSHOTS_MAX && chain->count < CHAIN_MAX;
}

bool
chain_is_head (const struct chain *chain, uint32_t i)
{
  return chain->entries[i].state != SNAPSHOT_DELETED ||
    chain->entries[i].snapshot->is_barrier;
}

uint32_t
chain_head_before (const struct chain *chain, uint32_t i)
{
  while (i > 0 && chain->entries[--i].error == 0)
    if (chain_is_head (chain, i))
      return i;
  return chain->count;
}

void
chain_update_any (struct snapshots *snapshots)
{
  const struct chain *chain = &snapshots->chain;

  snapshots->any = snapshots->index_is_unsure ||
    chain_head_before (chain, chain->count) < chain->count;
}

uint32_t
chain_head_after (const struct chain *chain, uint32_t i)
{
  while (++i < chain->count && !chain_is_head (chain, i))
    continue;
  return i;
}

/* -------------------------------------------------------------- content */

static bool
is_kept (const struct entry *entry)
{
  return entry->state == SNAPSHOT_KEPT ||
    (entry->snapshot->is_barrier && entry->error == 0);
}

bool
chain_is_read_through (const struct chain *chain, uint32_t i)
{
  for (uint32_t older = 0; older <= i; older++)
    if (is_kept (&chain->entries[older]))
      return true;
  return false;
}

bool
chain_wants_content (const struct chain *chain, uint32_t i)
{
  for (uint32_t older = 0; older <= i; older++)
    if (chain->entries[older].state == SNAPSHOT_RELEASED &&
        chain->entries[older].snapshot->has_content)
      return true;
  return chain_is_read_through (chain, i);
}

bool
chain_has_content (const struct chain *chain, uint32_t i)
{
  for (; i < chain->count && !is_kept (&chain->entries[i]); i++)
    if (chain->entries[i].error != 0 ||
        !chain->entries[i].snapshot->has_content)
      return false;
  return true;
}

/* --------------------------------------------------------------- pieces */

uint64_t
chain_next (const struct chain *chain, uint32_t first, uint32_t end,
            uint64_t piece)
{
  uint64_t next = NO_PIECE;

  for (uint32_t i = first; i < end && next > piece; i++)
    next = least (next,
                  piece_set_next (&chain->entries[i].snapshot->pieces, piece));
  return next;
}

void
chain_lose (struct chain *chain, uint32_t end, int error)
{
  for (struct entry *entry = chain->entries; entry < &chain->entries[end];
       entry++) {
    if (entry->error == 0)
      entry->error = error;
    if (entry->state != SNAPSHOT_DELETED)
      entry->state = SNAPSHOT_LOST;
  }
}

uint64_t
chain_next_gap (const struct chain *chain, uint32_t first, uint32_t end,
                struct piece_range pieces)
{
  uint64_t before;

  do {
    before = pieces.first;
    for (uint32_t i = first; i < end; i++)
      pieces.first = piece_set_next_gap (&chain->entries[i].snapshot->pieces,
                                         pieces.first, pieces.end);
  } while (pieces.first != before);
  return pieces.first;
}
