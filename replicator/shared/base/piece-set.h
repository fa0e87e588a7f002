/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * piece-set.h: a set of piece numbers.  Its memory and the time of each
 * operation depend on the pieces in the set, not on the size of the volume.
 * The owner of a set serializes all calls.
 */
#ifndef DUET_PIECE_SET_H
#define DUET_PIECE_SET_H

#include <stddef.h>
#include <stdint.h>

#define NO_PIECE UINT64_MAX

enum { PIECE_SET_LEAF = 4096 }; /* pieces in one allocated bitmap */

/* A zeroed struct is the empty set. */
struct piece_set {
  struct piece_leaf *leaves; /* sorted */
  size_t leaf_count, leaf_room;
  uint64_t count; /* number of pieces */
};

void piece_set_clear (struct piece_set *set);
/* Aborts if there is no memory, because a set that misses a durable piece would
 * make a snapshot return wrong data.
 */
void piece_set_add (struct piece_set *set, uint64_t piece);
/* Add or remove the pieces from FIRST up to END. */
void piece_set_add_range (struct piece_set *set, uint64_t first, uint64_t end);
void piece_set_remove_range (struct piece_set *set, uint64_t first,
                             uint64_t end);
bool piece_set_has (const struct piece_set *set, uint64_t piece);
/* Returns the first piece from PIECE on that is in the set, or NO_PIECE. */
uint64_t piece_set_next (const struct piece_set *set, uint64_t piece);
/* Returns the first piece from PIECE on that is not in the set, at most END. */
uint64_t piece_set_next_gap (const struct piece_set *set, uint64_t piece,
                             uint64_t end);
/* Adds the pieces of FROM between FIRST and END to SET.  Both limits are
 * rounded outwards to multiples of PIECE_SET_LEAF.
 */
void piece_set_add_set (struct piece_set *set, const struct piece_set *from,
                        uint64_t first, uint64_t end);

#endif /* DUET_PIECE_SET_H */
