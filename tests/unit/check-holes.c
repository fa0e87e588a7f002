/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-holes.c: the holes that a resync or a verify does not read.
 */
#include "check-store.h"
#include "check-suite.h"
#include "store/store-internal.h"

enum { BLOCK = STORE_BLOCK, CHUNK = 64 * BLOCK, SIZE = 64 * CHUNK + 100 };

/* Returns the bits of the first 64 chunks. */
static uint64_t
hole_chunks (uint64_t *next_data)
{
  uint8_t bits[8];
  uint64_t holes = 0;

  *next_data = store_holes (store, 0, 64 * CHUNK, CHUNK, bits);
  for (unsigned i = 0; i < sizeof bits; i++)
    holes |= (uint64_t) bits[i] << 8 * i;
  return holes;
}

static uint64_t
data_blocks (unsigned chunk)
{
  return ~store_hole_blocks (store, (uint64_t) chunk * CHUNK, CHUNK);
}

START_TEST (holes_are_found_around_scattered_data)
{
  uint64_t next_data;

  must_open (SIZE);
  fill (3 * CHUNK + 4 * BLOCK + 1, BLOCK, 1);
  fill (3 * CHUNK + 12 * BLOCK, 1, 1);
  fill (21 * CHUNK - 1, 2, 1);
  ck_assert_uint_eq (~hole_chunks (&next_data), 1 << 3 | 1 << 20 | 1 << 21);
  ck_assert_uint_eq (next_data, SIZE);
  ck_assert_uint_eq (data_blocks (2), 0);
  ck_assert_uint_eq (data_blocks (3), 0x1030);
  ck_assert_uint_eq (data_blocks (20), UINT64_C (1) << 63);
  ck_assert_uint_eq (data_blocks (21), 1);

  fill (SIZE - 1, 1, 1);
  hole_chunks (&next_data);
  ck_assert_uint_eq (next_data, 64 * CHUNK);
  ck_assert_uint_eq (store_hole_blocks (store, 64 * CHUNK, 100), 0);
}
END_TEST

START_TEST (the_holes_at_the_edges_of_a_range_are_found)
{
  uint64_t head, tail;

  must_open (SIZE);
  store_hole_edges (store, BLOCK, 60 * CHUNK, &head, &tail);
  ck_assert (head == 60 * CHUNK && tail == 60 * CHUNK);
  fill (3 * CHUNK, BLOCK, 1);
  fill (17 * CHUNK, BLOCK, 1);
  store_hole_edges (store, 0, 60 * CHUNK, &head, &tail);
  ck_assert_uint_eq (head, 3 * CHUNK);
  ck_assert_uint_eq (tail, 28 * CHUNK); /* from the next multiple of 4 MiB */
  store_hole_edges (store, 3 * CHUNK, 14 * CHUNK + 1, &head, &tail);
  ck_assert (head == 0 && tail == 0);
}
END_TEST

START_TEST (a_long_run_of_data_hides_only_few_holes)
{
  uint64_t next_data;

  must_open (SIZE);
  fill (0, 32 * CHUNK, 1);
  uint64_t holes = hole_chunks (&next_data);

  ck_assert_uint_eq (holes & UINT32_MAX, 0);
  ck_assert_uint_eq (holes >> 40, UINT64_MAX >> 40);
}
END_TEST

/* After a crash, the mark can be durable without the data that fills it. */
START_TEST (an_unreadable_block_is_no_hole)
{
  uint64_t next_data;

  must_open (SIZE);
  ck_assert_int_eq (store_invalidate (store, 5 * CHUNK + BLOCK, 2 * BLOCK), 0);
  ck_assert_int_eq (store_invalidate (store, 64 * CHUNK, 100), 0);
  ck_assert_int_eq (ftruncate (store->fd, 0), 0);
  ck_assert_int_eq (ftruncate (store->fd, SIZE), 0);
  ck_assert_uint_eq (~hole_chunks (&next_data), 1 << 5);
  ck_assert_uint_eq (next_data, 64 * CHUNK);
  ck_assert_uint_eq (data_blocks (5), 6);
}
END_TEST

START_TEST (the_missing_end_of_a_file_is_no_hole)
{
  uint64_t next_data;

  must_open (SIZE);
  fill (0, 9 * CHUNK, 1);
  ck_assert_int_eq (ftruncate (store->fd, 8 * CHUNK + BLOCK), 0);
  ck_assert_uint_eq (hole_chunks (&next_data), 0);
  ck_assert_uint_eq (data_blocks (8), UINT64_MAX);
  ck_assert_uint_eq (data_blocks (9), UINT64_MAX);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("holes");
  TCase *tcase = tcase_create ("holes");

  tcase_add_checked_fixture (tcase, setup, teardown);
  tcase_set_timeout (tcase, 60);
  tcase_add_test (tcase, holes_are_found_around_scattered_data);
  tcase_add_test (tcase, the_holes_at_the_edges_of_a_range_are_found);
  tcase_add_test (tcase, a_long_run_of_data_hides_only_few_holes);
  tcase_add_test (tcase, an_unreadable_block_is_no_hole);
  tcase_add_test (tcase, the_missing_end_of_a_file_is_no_hole);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
