/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-allocation.c: the holes of a volume on ZFS.  There, SEEK_DATA and
 * SEEK_HOLE sync the whole pool, so no request may cause them.  This program
 * reports each file system as ZFS, and counts these calls.  It also checks the
 * margin of free space that a node keeps on ZFS.
 */
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/vfs.h>

#include "check-store.h"
#include "check-suite.h"
#include "snapshot/snapshot.h"
#include "splitmix.h"
#include "store/allocation.h"

enum { PIECE = SNAPSHOT_PIECE, PIECES = 200, SIZE = PIECES * PIECE - 1000 };

enum { DISK_MIB = 128000, MARGIN_MIB = 1000 };

static unsigned free_mib = DISK_MIB;
static unsigned seeks;
static useconds_t seek_us;
static uint8_t now[SIZE], then[SIZE]; /* the volume, the snapshot */

int
fstatfs (int fd, struct statfs *fs)
{
  int r = (int) syscall (SYS_fstatfs, fd, fs);

  fs->f_type = 0x2fc12fc1;
  return r;
}

int
fstatvfs (int fd, struct statvfs *fs)
{
  (void) fd;
  *fs = (struct statvfs){ .f_frsize = MIB,
                          .f_blocks = DISK_MIB,
                          .f_bfree = free_mib,
                          .f_bavail = free_mib };
  return 0;
}

off_t
lseek (int fd, off_t offset, int whence)
{
  seeks += whence == SEEK_DATA || whence == SEEK_HOLE;
  if (seek_us > 0)
    usleep (seek_us);
  return syscall (SYS_lseek, fd, offset, whence);
}

static void
change_at_random (uint64_t *random, unsigned times)
{
  while (times-- > 0) {
    uint64_t offset = splitmix_next (random) % (SIZE - 5 * PIECE);
    uint64_t length = 1 + splitmix_next (random) % (5 * PIECE);
    uint8_t value = (uint8_t) (splitmix_next (random) % 2 * (1 + times));

    if (value == 0)
      ck_assert_int_eq (store_zero (store, offset, length, true, false), 0);
    else
      fill (offset, length, value);
    memset (now + offset, value, length);
  }
}

struct walk {
  const uint8_t *bytes;
  uint64_t next, hole_bytes;
};

static int
check_extent (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  struct walk *walk = opaque;

  ck_assert_uint_eq (offset, walk->next);
  ck_assert (!hole || all (walk->bytes + offset, length, 0));
  walk->next += length;
  walk->hole_bytes += hole ? length : 0;
  return 0;
}

/* Checks that no hole of the volume hides data.  Returns their size. */
static uint64_t
volume_holes (void)
{
  struct walk walk = { .bytes = now };

  ck_assert_int_eq (store_extents (store, 0, SIZE, check_extent, &walk), 0);
  ck_assert_uint_eq (walk.next, SIZE);
  return walk.hole_bytes;
}

static void
check_snapshot (struct snapshots *snapshots)
{
  static uint8_t found[SIZE];
  struct walk walk = { .bytes = then };

  while (walk.next < SIZE)
    ck_assert_int_eq (
      snapshots_extents (snapshots, 1,
                         (struct snapshot_range){ walk.next, SIZE - walk.next },
                         check_extent, &walk),
      0);
  ck_assert_uint_gt (walk.hole_bytes, SIZE / 4);
  ck_assert_int_eq (snapshots_read (snapshots, 1, found, SIZE, 0), 0);
  ck_assert (memcmp (found, then, SIZE) == 0);
}

static void
remove_snapshots (struct snapshots *snapshots)
{
  char command[2 * PATH_BYTES];

  snapshots_close (snapshots);
  snprintf (command, sizeof command, "rm -r '%s.snapshots'", file);
  ck_assert_int_eq (system (command), 0);
}

START_TEST (no_request_syncs_the_pool)
{
  uint64_t random = (uint64_t) _i;

  must_open (SIZE);
  change_at_random (&random, 30);
  reopen ();
  struct snapshots *snapshots = snapshots_open (
    store, &(struct snapshots_config){ .beside = file, .node = record.node },
    message, sizeof message);

  seeks = 0;
  memcpy (then, now, SIZE);
  for (uint64_t id = 1; id <= 2; id++) {
    const struct snapshot_label label = { id, id, { (char) ('0' + id) } };

    ck_assert_int_eq (snapshots_make (snapshots, &label), 0);
    change_at_random (&random, 20);
    ck_assert_uint_gt (volume_holes (), SIZE / 4);
    check_snapshot (snapshots);
  }
  ck_assert_int_eq (store_zero (store, 0, SIZE, true, false), 0);
  memset (now, 0, SIZE);
  ck_assert_uint_gt (volume_holes (), SIZE - PIECE);
  ck_assert_int_eq (snapshots_delete (snapshots, 2), 0);
  while (snapshots_reclaim (snapshots))
    continue;
  check_snapshot (snapshots);
  ck_assert_uint_eq (seeks, 0);
  remove_snapshots (snapshots);
}
END_TEST

START_TEST (a_resync_sees_the_data_of_another_program)
{
  uint8_t holes;

  must_open (8 * MIB);
  write_file (file, 2 * MIB + 5, "x", 1);
  store_holes (store, 0, 8 * MIB, MIB, &holes);
  ck_assert_uint_eq (holes, 0xff & ~4);

  /* While clients write, only a read finds such data. */
  fill (0, 1, 1);
  write_file (file, 5 * MIB, "x", 1);
  assert_bytes (5 * MIB, 1, 'x');
  ck_assert_uint_eq (store_next_data (store, 3 * MIB), 5 * MIB);
}
END_TEST

START_TEST (a_slow_scan_skips_only_holes)
{
  enum { EXTENTS = 600 };
  const uint64_t far = UINT64_C (1) << 40;
  struct allocation *map = allocation_new ();

  for (uint64_t i = 0; i < EXTENTS; i++)
    write_file (file, 2 * i * PIECE + 5000, "x", 1);
  write_file (file, far, "x", 1);
  int fd = open (file, O_RDONLY);

  seek_us = 10000;
  allocation_scan (map, fd, 0, far + 1);
  ck_assert_uint_lt (seeks, EXTENTS / 2);
  for (uint64_t at = 0; at < 2 * EXTENTS * PIECE; at += 2 * PIECE)
    ck_assert_uint_eq (allocation_next_data (map, at, far), at);
  ck_assert_uint_eq (allocation_next_data (map, far / 2, far + 1), far);
  close (fd);
  allocation_free (map);
}
END_TEST

START_TEST (ranges_are_added_and_removed)
{
  enum { COUNT = 10000 };
  static bool model[COUNT + 1];
  const uint64_t size = (uint64_t) COUNT * PIECE;
  struct allocation *map = allocation_new ();
  uint64_t random = 1;

  for (unsigned round = 0; round < 60; round++) {
    uint64_t offset = splitmix_next (&random) % size;
    uint64_t end = offset + 1 +
      (splitmix_next (&random) % (size - offset) >> round % 7);
    bool adds = round % 2 == 0;
    unsigned wrong = 0;

    (adds ? allocation_add : allocation_remove) (map, offset, end - offset);
    for (uint64_t at = 0; at < size; at += PIECE) {
      if (adds ? at < end && at + PIECE > offset
               : at >= offset && at + PIECE <= end)
        model[at / PIECE] = adds;
      wrong += (allocation_next_data (map, at, size) == at) !=
        model[at / PIECE];
      wrong += (allocation_next_hole (map, at, at + 1) == at) ==
        model[at / PIECE];
    }
    ck_assert_uint_eq (wrong, 0);
  }
  allocation_free (map);
}
END_TEST

static void
assert_no_room (uint64_t offset)
{
  ck_assert_int_eq (store_write (store, "xx", offset, 2), -1);
  ck_assert_int_eq (errno, ENOSPC);
}

START_TEST (only_overwrites_use_the_margin)
{
  must_open (SIZE);
  free_mib = MARGIN_MIB + 1;
  fill (0, PIECE, 1);
  free_mib = MARGIN_MIB;
  fill (0, PIECE, 2);
  /* The repetition of a refused write is no overwrite. */
  assert_no_room (PIECE - 1);
  assert_no_room (PIECE - 1);
  assert_bytes (0, PIECE, 2);
  ck_assert_uint_eq (store_space (store).free_bytes, 0);
  ck_assert (!store_resume (store));
  free_mib = MARGIN_MIB + 256;
  ck_assert (store_resume (store));
  fill (PIECE, PIECE, 3);
}
END_TEST

START_TEST (a_snapshot_does_not_grow_into_the_margin)
{
  const struct snapshot_label label = { 1, 1, "monday" };

  must_open (SIZE);
  fill (0, 3 * PIECE, 1);
  memset (then, 1, 3 * PIECE);
  struct snapshots *snapshots = snapshots_open (
    store,
    &(struct snapshots_config){ file, record.node, SNAPSHOT_FULL_KEEP, false },
    message, sizeof message);

  ck_assert_int_eq (snapshots_make (snapshots, &label), 0);
  fill (0, 1, 2);
  free_mib = MARGIN_MIB;
  fill (0, PIECE, 3);
  assert_no_room (PIECE);
  assert_no_room (5 * PIECE);
  ck_assert_int_eq (store_zero (store, 2 * PIECE, PIECE, true, false), 0);
  check_snapshot (snapshots);
  remove_snapshots (snapshots);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("allocation");
  TCase *tests = tcase_create ("allocation");

  tcase_add_checked_fixture (tests, setup, teardown);
  tcase_set_timeout (tests, 120);
  tcase_add_loop_test (tests, no_request_syncs_the_pool, 0, 3);
  tcase_add_test (tests, a_resync_sees_the_data_of_another_program);
  tcase_add_test (tests, a_slow_scan_skips_only_holes);
  tcase_add_test (tests, ranges_are_added_and_removed);
  tcase_add_test (tests, only_overwrites_use_the_margin);
  tcase_add_test (tests, a_snapshot_does_not_grow_into_the_margin);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
