/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-unreadable.c: how the store finds and records unreadable blocks, when
 * it forgets them, and when it declares the whole disk failed.
 */
#include <sys/syscall.h>

#include "check-store.h"
#include "check-suite.h"

enum { SIZE = 64 * MIB, BLOCK = STORE_BLOCK };

/* The fake disk.  Every bad_step-th block is unreadable, from bad_from up to
 * but not including bad_to.
 */
static uint64_t bad_from, bad_to, bad_step = 1;

/* Replaces libc's pread, to inject read errors into the store. */
ssize_t
pread (int fd, void *buffer, size_t length, off_t offset)
{
  uint64_t block = (uint64_t) offset / BLOCK;
  uint64_t end = ((uint64_t) offset + length + BLOCK - 1) / BLOCK;

  for (; length <= 64 * BLOCK && block < end; block++)
    if (block >= bad_from && block < bad_to &&
        (block - bad_from) % bad_step == 0) {
      errno = EIO;
      return -1;
    }
  return syscall (SYS_pread64, fd, buffer, length, offset);
}

static void
set_bad_blocks (uint64_t from, uint64_t to, uint64_t step)
{
  bad_from = from;
  bad_to = to;
  bad_step = step;
}

static void
make (void)
{
  set_bad_blocks (0, 0, 1);
  must_open (SIZE);
  fill (0, 8 * MIB, 7);
}

static void
assert_error (uint64_t offset, uint64_t length)
{
  uint8_t buffer[4 * BLOCK];

  ck_assert_uint_le (length, sizeof buffer);
  ck_assert (!store_read_cached (store, buffer, offset, length));
  ck_assert_int_eq (store_read (store, buffer, offset, length), -1);
  ck_assert_int_eq (errno, EIO);
}

static void
assert_ranges (uint32_t count, uint64_t bytes)
{
  struct store_unreadable unreadable;

  store_unreadable (store, &unreadable);
  ck_assert_uint_eq (unreadable.list.count, count);
  ck_assert_uint_eq (unreadable.bytes, bytes);
}

static int
no_hole (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  (void) opaque, (void) offset, (void) length;
  ck_assert (!hole);
  return 0;
}

/* An invalidated range fails to read, whether the data file has old content or
 * a hole there.
 */
START_TEST (invalidated_ranges_fail_until_written)
{
  make ();
  for (uint64_t at = 4 * MIB; at <= 16 * MIB; at += 12 * MIB) {
    ck_assert_int_eq (store_invalidate (store, at, 3 * BLOCK), 0);
    assert_error (at, 3 * BLOCK);
    assert_error (at - 1, 2);
    assert_error (at + 3 * BLOCK - 1, 1);
    ck_assert_int_eq (store_extents (store, at, 3 * BLOCK, no_hole, NULL), 0);
    assert_ranges (1, 3 * BLOCK);
    reopen ();
    assert_error (at, 1);
    /* Only the written bytes become valid. */
    fill (at + BLOCK + 100, 200, 9);
    assert_bytes (at + BLOCK + 100, 200, 9);
    assert_error (at + BLOCK + 99, 1);
    assert_error (at + BLOCK + 300, 1);
    assert_ranges (2, 3 * BLOCK - 200);
    reopen ();
    assert_bytes (at + BLOCK + 100, 200, 9);
    assert_ranges (2, 3 * BLOCK - 200);
    ck_assert_int_eq (store_zero (store, at, 2 * BLOCK, true, false), 0);
    assert_bytes (at, 2 * BLOCK, 0);
    fill (at + 2 * BLOCK, BLOCK, 1);
    assert_ranges (0, 0);
    reopen ();
    assert_bytes (at + 2 * BLOCK, BLOCK, 1);
  }
}
END_TEST

START_TEST (bad_blocks_are_found)
{
  static uint8_t buffer[64 * BLOCK];
  uint64_t bad;

  make ();
  set_bad_blocks (70, 74, 2);
  ck_assert_int_eq (
    store_read_blocks (store, buffer, 64 * BLOCK, sizeof buffer, &bad), 0);
  ck_assert_uint_eq (bad, 1 << 6 | 1 << 8);
  ck_assert (all (buffer, 6 * BLOCK, 7));
  ck_assert (all (buffer + 9 * BLOCK, 55 * BLOCK, 7));
  assert_ranges (2, 2 * BLOCK);
  store_save_unreadable (store);
  reopen ();
  assert_ranges (2, 2 * BLOCK);

  /* A block leaves the list when it is readable again, or when it is written.
   */
  set_bad_blocks (72, 73, 1);
  assert_bytes (70 * BLOCK, BLOCK, 7);
  assert_ranges (1, BLOCK);
  set_bad_blocks (0, 0, 1);
  fill (72 * BLOCK, BLOCK, 8);
  assert_ranges (0, 0);
}
END_TEST

START_TEST (a_block_is_rewritten)
{
  static uint8_t content[BLOCK], buffer[BLOCK];
  struct store_unreadable unreadable;
  uint64_t bad;

  make ();
  memset (content, 5, sizeof content);
  set_bad_blocks (9, 10, 1);
  ck_assert_int_eq (store_read_blocks (store, buffer, 9 * BLOCK, BLOCK, &bad),
                    0);
  ck_assert_uint_eq (bad, 1);
  /* If the block is still unreadable after the rewrite, the disk has failed. */
  ck_assert_int_eq (store_rewrite (store, content, 9 * BLOCK, BLOCK), -1);
  set_bad_blocks (0, 0, 1);
  ck_assert_int_eq (store_rewrite (store, content, 9 * BLOCK, BLOCK), 0);
  assert_bytes (9 * BLOCK, BLOCK, 5);
  store_unreadable (store, &unreadable);
  ck_assert_uint_eq (unreadable.list.count, 0);
  ck_assert_uint_eq (unreadable.rewritten_blocks, 1);
}
END_TEST

/* Reads the whole volume.  Returns -1 as soon as the disk counts as failed. */
static int
read_all (void)
{
  static uint8_t buffer[64 * BLOCK];
  uint64_t at, bad;
  int r = 0;

  for (at = 0; at < SIZE && r == 0; at += sizeof buffer)
    r = store_read_blocks (store, buffer, at, sizeof buffer, &bad);
  return r;
}

START_TEST (many_bad_blocks_are_a_failed_disk)
{
  make ();
  set_bad_blocks (100, 100 + STORE_UNREADABLE_HOUR, 1);
  ck_assert_int_eq (read_all (), 0);
  assert_ranges (1, (uint64_t) STORE_UNREADABLE_HOUR * BLOCK);
  set_bad_blocks (100, 101 + STORE_UNREADABLE_HOUR, 1);
  ck_assert_int_eq (read_all (), -1);
  ck_assert_int_eq (errno, EIO);
}
END_TEST

START_TEST (scattered_bad_blocks_are_a_failed_disk)
{
  make ();
  set_bad_blocks (0, 2 * 60, 2);
  ck_assert_int_eq (read_all (), 0);
  assert_ranges (60, 60 * BLOCK);
  set_bad_blocks (0, 2 * 61, 2);
  ck_assert_int_eq (read_all (), -1);
}
END_TEST

/* The missing end of a truncated file is not a bad sector.  Rewriting it would
 * hide the truncation.
 */
START_TEST (a_short_file_is_not_repaired)
{
  uint8_t buffer[BLOCK];
  uint64_t bad;

  make ();
  ck_assert_int_eq (truncate (file, 4 * MIB), 0);
  ck_assert_int_eq (store_read_blocks (store, buffer, 5 * MIB, BLOCK, &bad),
                    -1);
  assert_ranges (0, 0);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("unreadable");
  TCase *tcase = tcase_create ("unreadable");

  tcase_add_checked_fixture (tcase, setup, teardown);
  tcase_set_timeout (tcase, 60);
  tcase_add_test (tcase, invalidated_ranges_fail_until_written);
  tcase_add_test (tcase, bad_blocks_are_found);
  tcase_add_test (tcase, a_block_is_rewritten);
  tcase_add_test (tcase, many_bad_blocks_are_a_failed_disk);
  tcase_add_test (tcase, scattered_bad_blocks_are_a_failed_disk);
  tcase_add_test (tcase, a_short_file_is_not_repaired);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
