/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * piece-set.c: a set of piece numbers, as a sorted array of small bitmaps.  A
 * bitmap (a leaf) exists only where the set has a piece, and stores only the
 * words that are not zero.  So a single piece takes about 60 bytes.
 */
#include "piece-set.h"

#include <stdlib.h>
#include <string.h>

enum { WORDS = PIECE_SET_LEAF / 64 };
static_assert (WORDS == 64, "\"stored\" has one bit for each word");

struct piece_leaf {
  uint64_t first;  /* piece of bit 0; a multiple of PIECE_SET_LEAF */
  uint64_t stored; /* one bit for each word of the bitmap that is not zero */
  uint64_t *words; /* these words, in order */
};

void
piece_set_clear (struct piece_set *set)
{
  for (size_t i = 0; i < set->leaf_count; i++)
    free (set->leaves[i].words);
  free (set->leaves);
  *set = (struct piece_set){ 0 };
}

/* Returns the index of the leaf for PIECE, or of the next leaf. */
static size_t
find_leaf (const struct piece_set *set, uint64_t piece)
{
  uint64_t first = piece - piece % PIECE_SET_LEAF;
  size_t low = 0, high = set->leaf_count;

  while (low < high) {
    size_t middle = low + (high - low) / 2;

    if (set->leaves[middle].first < first)
      low = middle + 1;
    else
      high = middle;
  }
  return low;
}

static bool
is_leaf_of (const struct piece_set *set, size_t i, uint64_t piece)
{
  return i < set->leaf_count && set->leaves[i].first <= piece;
}

static size_t
count_bits (uint64_t bits)
{
  return (size_t) __builtin_popcountll (bits);
}

/* Returns the bit in "stored" for the word of PIECE. */
static uint64_t
word_bit (uint64_t piece)
{
  return UINT64_C (1) << (piece / 64 % WORDS);
}

/* Returns the index in "words" at which the word of PIECE belongs. */
static size_t
word_index (const struct piece_leaf *leaf, uint64_t piece)
{
  return count_bits (leaf->stored & (word_bit (piece) - 1));
}

static uint64_t
word_of (const struct piece_leaf *leaf, uint64_t piece)
{
  return (leaf->stored & word_bit (piece)) != 0
    ? leaf->words[word_index (leaf, piece)]
    : 0;
}

/* Returns the leaf for PIECE, and creates it if necessary. */
static struct piece_leaf *
leaf_for (struct piece_set *set, uint64_t piece)
{
  size_t i = find_leaf (set, piece);

  if (is_leaf_of (set, i, piece))
    return &set->leaves[i];
  if (set->leaf_count == set->leaf_room) {
    set->leaf_room = 2 * set->leaf_room + 4;
    set->leaves = reallocarray (set->leaves, set->leaf_room,
                                sizeof *set->leaves);
  }
  if (set->leaves == NULL)
    abort ();
  memmove (&set->leaves[i + 1], &set->leaves[i],
           (set->leaf_count++ - i) * sizeof *set->leaves);
  set->leaves[i] = (struct piece_leaf){ .first = piece -
                                          piece % PIECE_SET_LEAF };
  return &set->leaves[i];
}

/* Adds BITS, which are not zero, to the word of PIECE. */
static void
add_bits (struct piece_set *set, uint64_t piece, uint64_t bits)
{
  struct piece_leaf *leaf = leaf_for (set, piece);
  size_t i = word_index (leaf, piece);

  if ((leaf->stored & word_bit (piece)) == 0) {
    size_t count = count_bits (leaf->stored);

    /* The array doubles whenever it may be full. */
    if ((count & (count - 1)) == 0)
      leaf->words = reallocarray (leaf->words, count > 0 ? 2 * count : 1,
                                  sizeof *leaf->words);
    if (leaf->words == NULL)
      abort ();
    memmove (&leaf->words[i + 1], &leaf->words[i],
             (count - i) * sizeof *leaf->words);
    leaf->words[i] = 0;
    leaf->stored |= word_bit (piece);
  }
  set->count += count_bits (bits & ~leaf->words[i]);
  leaf->words[i] |= bits;
}

void
piece_set_add (struct piece_set *set, uint64_t piece)
{
  add_bits (set, piece, UINT64_C (1) << (piece % 64));
}

/* Returns the bits of PIECE and the following pieces of its word, up to END. */
static uint64_t
bits_from (uint64_t piece, uint64_t end)
{
  uint64_t bits = UINT64_MAX << (piece % 64);

  return end / 64 > piece / 64 ? bits : bits & ~(UINT64_MAX << (end % 64));
}

void
piece_set_add_range (struct piece_set *set, uint64_t first, uint64_t end)
{
  for (uint64_t piece = first; piece < end; piece += 64 - piece % 64)
    add_bits (set, piece, bits_from (piece, end));
}

void
piece_set_remove_range (struct piece_set *set, uint64_t first, uint64_t end)
{
  for (uint64_t piece = first; (piece = piece_set_next (set, piece)) < end;) {
    size_t i = find_leaf (set, piece);
    struct piece_leaf *leaf = &set->leaves[i];
    size_t at = word_index (leaf, piece);
    uint64_t bits = leaf->words[at] & bits_from (piece, end);

    set->count -= count_bits (bits);
    leaf->words[at] &= ~bits;
    if (leaf->words[at] != 0)
      continue;
    leaf->stored &= ~word_bit (piece);
    memmove (&leaf->words[at], &leaf->words[at + 1],
             (count_bits (leaf->stored) - at) * sizeof *leaf->words);
    if (leaf->stored != 0)
      continue;
    free (leaf->words);
    memmove (leaf, leaf + 1, (--set->leaf_count - i) * sizeof *leaf);
  }
}

bool
piece_set_has (const struct piece_set *set, uint64_t piece)
{
  size_t i = find_leaf (set, piece);

  return is_leaf_of (set, i, piece) &&
    (word_of (&set->leaves[i], piece) >> (piece % 64) & 1) != 0;
}

/* Returns the first piece from PIECE on whose bit in LEAF has VALUE.  Returns
 * the end of the leaf if there is none.
 */
static uint64_t
search_leaf (const struct piece_leaf *leaf, uint64_t piece, bool value)
{
  for (; piece < leaf->first + PIECE_SET_LEAF; piece += 64 - piece % 64) {
    uint64_t word = word_of (leaf, piece);
    uint64_t bits = (value ? word : ~word) >> (piece % 64);

    if (bits != 0)
      return piece + (uint64_t) __builtin_ctzll (bits);
  }
  return piece;
}

uint64_t
piece_set_next (const struct piece_set *set, uint64_t piece)
{
  for (size_t i = find_leaf (set, piece); i < set->leaf_count; i++) {
    const struct piece_leaf *leaf = &set->leaves[i];

    piece = search_leaf (leaf, piece > leaf->first ? piece : leaf->first, true);
    if (piece < leaf->first + PIECE_SET_LEAF)
      return piece;
  }
  return NO_PIECE;
}

uint64_t
piece_set_next_gap (const struct piece_set *set, uint64_t piece, uint64_t end)
{
  for (size_t i = find_leaf (set, piece);
       piece < end && is_leaf_of (set, i, piece); i++)
    piece = search_leaf (&set->leaves[i], piece, false);
  return piece < end ? piece : end;
}

void
piece_set_add_set (struct piece_set *set, const struct piece_set *from,
                   uint64_t first, uint64_t end)
{
  for (size_t i = find_leaf (from, first);
       i < from->leaf_count && from->leaves[i].first < end; i++) {
    const struct piece_leaf *leaf = &from->leaves[i];
    const uint64_t *word = leaf->words;

    for (uint64_t left = leaf->stored; left != 0; left &= left - 1)
      add_bits (set, leaf->first + 64 * (uint64_t) __builtin_ctzll (left),
                *word++);
  }
}
