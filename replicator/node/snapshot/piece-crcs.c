/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * piece-crcs.c: a tree of leaves, each with a sorted array of entries.
 */
#include "piece-crcs.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

enum { LEAF = 4096 }; /* pieces */

struct [[gnu::packed]] item {
  uint16_t piece; /* within the leaf */
  uint32_t crc;
};

struct leaf {
  uint64_t number;
  uint32_t count, room;
  struct item *entries;
};

static int
compare_leaves (const void *a, const void *b)
{
  const struct leaf *left = a, *right = b;

  return (left->number > right->number) - (left->number < right->number);
}

static void
free_leaf (void *opaque)
{
  struct leaf *leaf = opaque;

  free (leaf->entries);
  free (leaf);
}

void
piece_crcs_clear (struct piece_crcs *crcs)
{
  tdestroy (crcs->leaves, free_leaf);
  crcs->leaves = NULL;
}

static struct leaf *
find_leaf (const struct piece_crcs *crcs, uint64_t piece)
{
  struct leaf **found = tfind (&(struct leaf){ .number = piece / LEAF },
                               &crcs->leaves, compare_leaves);

  return found != NULL ? *found : NULL;
}

/* Returns the index at which PIECE belongs. */
static uint32_t
find_entry (const struct leaf *leaf, uint64_t piece)
{
  uint32_t low = 0, high = leaf->count;

  while (low < high) {
    uint32_t middle = low + (high - low) / 2;

    if (leaf->entries[middle].piece < piece % LEAF)
      low = middle + 1;
    else
      high = middle;
  }
  return low;
}

static struct leaf *
add_leaf (struct piece_crcs *crcs, uint64_t piece)
{
  struct leaf *leaf = calloc (1, sizeof *leaf);

  if (leaf == NULL)
    abort ();
  leaf->number = piece / LEAF;
  if (tsearch (leaf, &crcs->leaves, compare_leaves) == NULL)
    abort ();
  return leaf;
}

void
piece_crcs_add (struct piece_crcs *crcs, uint64_t piece, uint32_t crc)
{
  struct leaf *leaf = find_leaf (crcs, piece);

  if (leaf == NULL)
    leaf = add_leaf (crcs, piece);
  if (leaf->count == leaf->room) {
    leaf->room += leaf->room / 4 + 4;
    leaf->entries = reallocarray (leaf->entries, leaf->room,
                                  sizeof *leaf->entries);
  }
  if (leaf->entries == NULL)
    abort ();
  uint32_t i = find_entry (leaf, piece);

  memmove (&leaf->entries[i + 1], &leaf->entries[i],
           (leaf->count++ - i) * sizeof *leaf->entries);
  leaf->entries[i] = (struct item){ (uint16_t) (piece % LEAF), crc };
}

bool
piece_crcs_get (const struct piece_crcs *crcs, uint64_t piece, uint32_t *crc)
{
  const struct leaf *leaf = find_leaf (crcs, piece);
  uint32_t i = leaf != NULL ? find_entry (leaf, piece) : 0;

  if (leaf == NULL || i == leaf->count ||
      leaf->entries[i].piece != piece % LEAF)
    return false;
  *crc = leaf->entries[i].crc;
  return true;
}
