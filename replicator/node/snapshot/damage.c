/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * damage.c: finds the pieces of a snapshot that cannot be read.  A damaged
 * piece belongs to each snapshot that reads it from the same place: the file in
 * which it is recorded, or the volume.
 */
#include "internal.h"
#include "store/store.h"

bool
damage_is_local (const struct snapshots *snapshots, int error)
{
  bool is_local = error == PIECE_FILE_DAMAGED ||
    (store_is_medium_error (error) && store_check (snapshots->store) == 0 &&
     store_is_whole (snapshots->store));

  errno = error;
  return is_local;
}

void
damage_note_wrong (struct snapshots *snapshots, struct snapshot *snapshot,
                   uint64_t piece)
{
  int error = errno;

  if (piece != NO_PIECE && piece_file_mark_damaged (snapshot->file, piece))
    snapshots->wrong_pieces++;
  errno = error;
}

uint64_t
snapshots_wrong_pieces (const struct snapshots *snapshots)
{
  return snapshots->wrong_pieces;
}

uint64_t
damage_count_pieces (const struct snapshot *snapshot)
{
  uint64_t count = 0;

  for (uint64_t piece = piece_file_next_damaged (snapshot->file, 0);
       piece != NO_PIECE;
       piece = piece_file_next_damaged (snapshot->file, piece + 1))
    count++;
  return count;
}

/* Adds PIECE to SET if entry I reads it from entry SOURCE.  Needs "lock". */
static void
add_if_shared (const struct chain *chain, uint32_t i, uint32_t source,
               uint64_t piece, struct piece_set *set)
{
  if (piece < pieces_in (visible_size (chain->entries[i].snapshot)) &&
      chain_next (chain, i, source, piece) != piece)
    piece_set_add (set, piece);
}

/* Adds the recorded pieces of the kept entry I to SET.  Needs "lock". */
static void
add_recorded (const struct chain *chain, uint32_t i, struct piece_set *set)
{
  for (uint32_t source = i; source < chain->count; source++) {
    struct piece_file *file = chain->entries[source].snapshot->file;

    for (uint64_t piece = piece_file_next_damaged (file, 0); piece != NO_PIECE;
         piece = piece_file_next_damaged (file, piece + 1))
      add_if_shared (chain, i, source, piece, set);
  }
}

/* The same for the unreadable blocks of the volume. */
static void
add_unreadable (const struct chain *chain, uint32_t i,
                const struct meta_unreadable *list, struct piece_set *set)
{
  for (const struct meta_range *range = list->ranges;
       range < &list->ranges[list->count]; range++)
    for (uint64_t piece = range->offset / SNAPSHOT_PIECE;
         piece < pieces_in (range->offset + range->length); piece++)
      add_if_shared (chain, i, chain->count, piece, set);
}

uint32_t
snapshots_damage (struct snapshots *snapshots, uint64_t id,
                  struct snapshot_range *list, uint32_t most)
{
  const struct chain *chain = &snapshots->chain;
  struct store_unreadable unreadable;
  struct piece_set set = { 0 };
  uint64_t size = 0, first, end = 0;
  uint32_t count = 0;

  store_unreadable (snapshots->store, &unreadable);
  pthread_mutex_lock (&snapshots->lock);
  uint32_t i = chain_find (chain, id);

  if (i < chain->count && chain->entries[i].state == SNAPSHOT_KEPT) {
    size = visible_size (chain->entries[i].snapshot);
    add_recorded (chain, i, &set);
    add_unreadable (chain, i, &unreadable.list, &set);
  }
  pthread_mutex_unlock (&snapshots->lock);
  while (count < most && (first = piece_set_next (&set, end)) != NO_PIECE) {
    end = piece_set_next_gap (&set, first, pieces_in (size));
    list[count++] = (struct snapshot_range){
      first * SNAPSHOT_PIECE,
      least (end * SNAPSHOT_PIECE, size) - first * SNAPSHOT_PIECE
    };
  }
  piece_set_clear (&set);
  return count;
}

uint32_t
snapshots_count_damaged (struct snapshots *snapshots)
{
  const struct chain *chain = &snapshots->chain;
  bool is_affected = false; /* this file or a newer one has a damaged piece */
  uint32_t count = 0;

  pthread_mutex_lock (&snapshots->lock);
  for (uint32_t i = chain->count; i-- > 0 && chain->entries[i].error == 0;) {
    struct piece_set set = { 0 };

    is_affected |= piece_file_next_damaged (chain->entries[i].snapshot->file,
                                            0) != NO_PIECE;
    if (is_affected && chain->entries[i].state == SNAPSHOT_KEPT)
      add_recorded (chain, i, &set);
    count += set.count > 0;
    piece_set_clear (&set);
  }
  pthread_mutex_unlock (&snapshots->lock);
  return count;
}
