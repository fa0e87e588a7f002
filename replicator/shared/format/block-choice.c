/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * block-choice.c: chooses between two copies of a block.
 */
#include "block-choice.h"

#include <string.h>

static bool
has_content_of (const struct block_copy *peer, const struct block_copy *own)
{
  return peer->state != BLOCK_UNREADABLE && own->has_sum &&
    checksum_of (peer->data) == own->sum;
}

const uint8_t *
block_choice_right (const struct block_copy *own, const struct block_copy *peer)
{
  if (peer->state == BLOCK_GOOD)
    return peer->data;
  /* The peer cannot vouch for its bytes, but this node's checksum can. */
  if (!own->is_hint && has_content_of (peer, own))
    return peer->data;
  /* Two disks do not damage a block in the same way, so the checksums are
   * wrong.  A lost block proves nothing: both may have missed the same write.
   */
  if (own->state == BLOCK_MISMATCH && peer->state == BLOCK_MISMATCH &&
      memcmp (own->data, peer->data, CHECKSUM_BLOCK) == 0)
    return own->data;
  return NULL;
}

const uint8_t *
block_choice_accepted (const struct block_copy *own,
                       const struct block_copy *peer)
{
  static const uint8_t zeros[CHECKSUM_BLOCK];

  if (own->state != BLOCK_MISMATCH && peer->state == BLOCK_MISMATCH)
    return peer->data;
  if (own->state != BLOCK_UNREADABLE)
    return own->data;
  return peer->state != BLOCK_UNREADABLE ? peer->data : zeros;
}

bool
block_choice_contradicts_hint (const struct block_copy *own)
{
  return own->state == BLOCK_GOOD && own->is_hint &&
    checksum_of (own->data) != own->sum;
}

bool
block_choice_fits_hint (const struct block_copy *own,
                        const struct block_copy *peer)
{
  return block_choice_contradicts_hint (own) && peer->state == BLOCK_GOOD &&
    has_content_of (peer, own);
}
