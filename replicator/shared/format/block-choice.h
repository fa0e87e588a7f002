/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * block-choice.h: decides which content a block gets if a node cannot read it,
 * or if it fails its checksum there.
 */
#ifndef DUET_BLOCK_CHOICE_H
#define DUET_BLOCK_CHOICE_H

#include "checksum.h"

/* The link uses these numbers, see WIRE_READ_REPLY. */
enum block_state {
  BLOCK_UNREADABLE, /* there are no bytes */
  BLOCK_GOOD,       /* it passes its checksum, or has none */
  BLOCK_MISMATCH,   /* it fails its checksum */
  /* It has missed a write or a resync, so its bytes are probably old. */
  BLOCK_LOST,
};

/* What one node has of a block. */
struct block_copy {
  enum block_state state;
  bool has_sum; /* "sum" is the stored checksum, or a hint */
  bool is_hint;
  uint32_t sum;
  uint8_t data[CHECKSUM_BLOCK];
};

/* Returns the content for OWN, which is not good, or NULL if no copy is right.
 * PEER is a current copy, or unreadable if there is none.
 */
const uint8_t *block_choice_right (const struct block_copy *own,
                                   const struct block_copy *peer);
/* Returns the best bytes of a block of which no copy is right. */
const uint8_t *block_choice_accepted (const struct block_copy *own,
                                      const struct block_copy *peer);
/* Is OWN readable, but not what its node has last recorded? */
bool block_choice_contradicts_hint (const struct block_copy *own);
/* After a crash, two members differ in a block, and either content is allowed.
 * Does PEER have the content that this node has last recorded, while OWN is
 * something else, such as an older file's?
 */
bool block_choice_fits_hint (const struct block_copy *own,
                             const struct block_copy *peer);

#endif /* DUET_BLOCK_CHOICE_H */
