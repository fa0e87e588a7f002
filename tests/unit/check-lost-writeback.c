/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-lost-writeback.c: after a failed writeback, no reader gets old data or
 * a hole.  Each reader is the first to meet the failure in its test.
 *
 * This file fakes the kernel's report.  test-lost-writeback has the real one.
 */
#include "check-store.h"
#include "check-suite.h"
#include "snapshot/snapshot.h"

enum { SIZE = 4 * MIB, LOST = MIB, BYTES = SNAPSHOT_PIECE };

static uint8_t buffer[BYTES];
static struct snapshots *snapshots;
static struct read_permit permit;
static bool has_unreported_error;
static unsigned checks;

int
sync_file_range (int fd, off_t offset, off_t length, unsigned flags)
{
  (void) fd, (void) offset, (void) length;
  if (flags != SYNC_FILE_RANGE_WAIT_BEFORE)
    return 0;
  checks++;
  if (!has_unreported_error)
    return 0;
  has_unreported_error = false;
  errno = EIO;
  return -1;
}

static void
open_store (enum store_cache cache)
{
  const struct store_config config = { .file = file,
                                       .size = SIZE,
                                       .cache = cache };

  store = store_open (&config, &record, message, sizeof message);
  ck_assert_msg (store != NULL, "%s", message);
  store_report_to (store, &permit);
}

/* The file gets a hole in place of written data, as on XFS. */
static void
lose_a_write (void)
{
  int fd = open (file, O_RDWR);

  fill (LOST, BYTES, 'n');
  ck_assert_int_eq (
    fallocate (fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, LOST, BYTES), 0);
  close (fd);
  has_unreported_error = true;
}

static int
add_hole_bytes (void *sum, uint64_t offset, uint64_t length, bool hole)
{
  (void) offset;
  *(uint64_t *) sum += hole ? length : 0;
  return 0;
}

/* Each function returns true if its answer is that the lost range is zero. */

static bool
by_read (void)
{
  return store_read (store, buffer, LOST, BYTES) == 0;
}

static bool
by_cached_read (void)
{
  int fd = open (file, O_RDONLY);

  ck_assert_int_eq (pread (fd, buffer, BYTES, LOST),
                    BYTES); /* fills the cache */
  close (fd);
  return store_read_cached (store, buffer, LOST, BYTES);
}

static bool
by_chunk_read (void)
{
  uint64_t bad;

  return store_read_blocks (store, buffer, LOST, BYTES, &bad) == 0;
}

static bool
by_new_proxy (void)
{
  ck_assert_int_eq (close (store_open_for_reader (store)), 0);
  return !permit.has_lost_writes;
}

static bool
by_extents (void)
{
  uint64_t holes = 0;

  ck_assert_int_eq (store_extents (store, LOST, BYTES, add_hole_bytes, &holes),
                    0);
  return holes > 0;
}

static bool
by_next_data (void)
{
  return store_next_data (store, LOST) > LOST;
}

static bool
by_holes (void)
{
  uint8_t bits;

  store_holes (store, LOST, BYTES, BYTES, &bits);
  return (bits & 1) != 0;
}

static bool
by_hole_blocks (void)
{
  return store_hole_blocks (store, LOST, STORE_BLOCK) != 0;
}

static bool (*const readers[]) (void) = {
  by_read,    by_cached_read, by_chunk_read, by_new_proxy,
  by_extents, by_next_data,   by_holes,      by_hole_blocks,
};

enum { READERS = sizeof readers / sizeof readers[0] };

START_TEST (no_reader_gets_zeros)
{
  open_store (_i < READERS ? STORE_CACHE_DEFAULT : STORE_CACHE_NONE);
  ck_assert (readers[_i % READERS]());
  lose_a_write ();
  ck_assert (!readers[_i % READERS]());
  /* The kernel reports the error only once. */
  for (unsigned i = 0; i < READERS; i++)
    ck_assert (!readers[i]());
  ck_assert_int_eq (store_sync (store), -1);
}
END_TEST

START_TEST (only_unsynced_writes_need_a_check)
{
  open_store (STORE_CACHE_DEFAULT);
  fill (0, BYTES, 'x');
  ck_assert_int_eq (store_sync (store), 0);
  checks = 0;
  ck_assert (by_read ());
  ck_assert_uint_eq (checks, 0);
  ck_assert_int_eq (store_zero (store, 1, 1, true, false), 0);
  ck_assert (by_read ());
  ck_assert_uint_eq (checks, 1);
}
END_TEST

START_TEST (a_resumed_store_has_holes_again)
{
  open_store (STORE_CACHE_DEFAULT);
  lose_a_write ();
  ck_assert (!by_holes ());
  ck_assert (store_resume (store));
  ck_assert (by_holes ());
  ck_assert (by_new_proxy ());
  ck_assert (by_read ());
}
END_TEST

START_TEST (a_proxy_reads_no_invalid_block)
{
  open_store (STORE_CACHE_DEFAULT);
  ck_assert (!permit.has_bad_blocks);
  ck_assert_int_eq (store_invalidate (store, LOST, BYTES), 0);
  ck_assert (permit.has_bad_blocks);
  store_close (store);
  permit.has_bad_blocks = false;
  open_store (STORE_CACHE_DEFAULT);
  ck_assert (permit.has_bad_blocks);
  fill (LOST, BYTES, 'x');
  ck_assert (!permit.has_bad_blocks);
}
END_TEST

static void
open_snapshots (void)
{
  open_store (STORE_CACHE_DEFAULT);
  snapshots = snapshots_open (
    store, &(struct snapshots_config){ .beside = file, .node = record.node },
    message, sizeof message);
  ck_assert_msg (snapshots != NULL, "%s", message);
}

static int
make_snapshot (void)
{
  const struct snapshot_label label = { .id = 1, .made_ms = 1, .name = "s" };

  return snapshots_make (snapshots, &label);
}

static void
close_snapshots (void)
{
  char command[2 * PATH_BYTES];

  snapshots_close (snapshots);
  snprintf (command, sizeof command, "rm -rf '%s.snapshots'", file);
  ck_assert_int_eq (system (command), 0);
}

/* The range at 0 is unchanged, so the snapshot finds it in the volume. */
START_TEST (a_snapshot_does_not_trust_the_volume)
{
  uint64_t holes = 0;

  open_snapshots ();
  ck_assert_int_eq (make_snapshot (), 0);
  lose_a_write ();
  switch (_i) {
  case 0:
    ck_assert_int_eq (snapshots_extents (snapshots, 1,
                                         (struct snapshot_range){ 0, BYTES },
                                         add_hole_bytes, &holes),
                      0);
    ck_assert_uint_eq (holes, 0);
    break;
  case 1:
    ck_assert_int_eq (snapshots_read (snapshots, 1, buffer, BYTES, 0), -1);
    break;
  case 2: ck_assert_int_eq (store_write (store, buffer, 0, BYTES), -1); break;
  default: ck_assert_int_eq (store_zero (store, 0, BYTES, true, false), -1);
  }
  close_snapshots ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("lost-writeback");
  TCase *tests = tcase_create ("lost-writeback");

  tcase_add_checked_fixture (tests, setup, teardown);
  tcase_set_timeout (tests, 60);
  tcase_add_loop_test (tests, no_reader_gets_zeros, 0, 2 * READERS);
  tcase_add_test (tests, only_unsynced_writes_need_a_check);
  tcase_add_test (tests, a_resumed_store_has_holes_again);
  tcase_add_loop_test (tests, a_snapshot_does_not_trust_the_volume, 0, 4);
  tcase_add_test (tests, a_proxy_reads_no_invalid_block);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
