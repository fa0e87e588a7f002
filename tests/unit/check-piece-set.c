/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-piece-set.c: compares a set of pieces with a plain array, and measures
 * its memory.
 */
#include <malloc.h>
#include <stdlib.h>

#include "base/piece-set.h"
#include "check-suite.h"

enum { PIECES = 3 * PIECE_SET_LEAF };

static bool model[PIECES];

static uint64_t
below (uint64_t limit)
{
  return (uint64_t) random () % limit;
}

static void
assert_like_model (const struct piece_set *set)
{
  uint64_t next = NO_PIECE, gap = PIECES, count = 0, wrong = 0;

  for (uint64_t piece = PIECES; piece-- > 0;) {
    *(model[piece] ? &next : &gap) = piece;
    count += model[piece];
    wrong += piece_set_has (set, piece) != model[piece];
    if (piece % 13 == 0)
      wrong += piece_set_next (set, piece) != next ||
        piece_set_next_gap (set, piece, PIECES) != gap;
  }
  ck_assert_uint_eq (wrong, 0);
  ck_assert_uint_eq (set->count, count);
}

START_TEST (random_changes_match_an_array)
{
  struct piece_set set = { 0 }, copy = { 0 };

  srandom (1);
  for (unsigned i = 0; i < 1000; i++) {
    uint64_t first = below (PIECES), length = 1 + below (1 << below (15));
    uint64_t end = first + length < PIECES ? first + length : PIECES;
    bool adds = below (2) == 0;

    if (!adds)
      piece_set_remove_range (&set, first, end);
    else if (length == 1)
      piece_set_add (&set, first);
    else
      piece_set_add_range (&set, first, end);
    while (first < end)
      model[first++] = adds;
    assert_like_model (&set);
    piece_set_add_set (&copy, &set, 0, PIECES);
    assert_like_model (&copy);
    piece_set_clear (&copy);
  }
  piece_set_clear (&set);
}
END_TEST

/* These are the changes of a snapshot in 2 TiB. */
START_TEST (scattered_pieces_take_little_memory)
{
  struct piece_set set = { 0 };
  size_t before = mallinfo2 ().uordblks;

  for (uint64_t i = 0; i < 1000; i++)
    piece_set_add (&set, i * 33554);
  size_t bytes = mallinfo2 ().uordblks - before;

  ck_assert_uint_le (bytes, 100 * set.count);
  piece_set_clear (&set);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("piece-set");
  TCase *tests = tcase_create ("piece-set");

  tcase_set_timeout (tests, 60);
  tcase_add_test (tests, random_changes_match_an_array);
  tcase_add_test (tests, scattered_pieces_take_little_memory);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
