/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * piece-crcs.h: a map from piece numbers to checksums.  An entry takes about
 * 7 bytes.  The owner of a map serializes all calls.
 */
#ifndef DUET_PIECE_CRCS_H
#define DUET_PIECE_CRCS_H

#include <stdint.h>

/* A zeroed struct is the empty map. */
struct piece_crcs {
  void *leaves; /* a tree of tsearch(3) */
};

void piece_crcs_clear (struct piece_crcs *crcs);
/* Adds PIECE, which the map does not have yet.  Aborts if there is no memory,
 * like piece_set_add.
 */
void piece_crcs_add (struct piece_crcs *crcs, uint64_t piece, uint32_t crc);
/* Returns false if the map does not have PIECE. */
bool piece_crcs_get (const struct piece_crcs *crcs, uint64_t piece,
                     uint32_t *crc);

#endif /* DUET_PIECE_CRCS_H */
