/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-snapshot-damage.c: one bad sector in the data or in any file of the
 * snapshots costs at most one piece, and never causes wrong data.  The same
 * holds for wrong bytes in old content.
 */
#include <glob.h>
#include <limits.h>
#include <sys/syscall.h>

#include "check-store.h"
#include "check-suite.h"
#include "snapshot/difference.h"

enum { PIECE = SNAPSHOT_PIECE, PIECES = 4, SIZE = PIECES * PIECE, COUNT = 3 };
enum { BLOCK = STORE_BLOCK };

static char snapshots_folder[PATH_BYTES + 16], why[MESSAGE_BYTES];
static struct snapshots *snapshots;

/* ---------------------------------------------------------- the fake disk */

static ino_t bad_inode;
static off_t bad_offset;

static bool
is_bad (int fd, off_t offset, size_t length)
{
  struct stat st;

  return bad_inode != 0 && fstat (fd, &st) == 0 && st.st_ino == bad_inode &&
    offset < bad_offset + BLOCK && offset + (off_t) length > bad_offset;
}

ssize_t
pread (int fd, void *buffer, size_t length, off_t offset)
{
  return is_bad (fd, offset, length)
    ? result_of (EIO)
    : syscall (SYS_pread64, fd, buffer, length, offset);
}

/* Only a write of the whole block repairs it. */
ssize_t
pwrite (int fd, const void *buffer, size_t length, off_t offset)
{
  if (is_bad (fd, offset, length)) {
    if (offset > bad_offset || offset + (off_t) length < bad_offset + BLOCK)
      return result_of (EIO);
    bad_inode = 0;
  }
  return syscall (SYS_pwrite64, fd, buffer, length, offset);
}

static void
spoil (const char *path, off_t offset)
{
  struct stat st;

  ck_assert_int_eq (stat (path, &st), 0);
  bad_inode = st.st_ino;
  bad_offset = offset;
}

/* -------------------------------------------------------------- the model */

/* The byte in each piece of the snapshots 1 to COUNT. */
static const uint8_t model[COUNT][PIECES] = { { 1, 1, 0, 1 },
                                              { 2, 1, 2, 1 },
                                              { 3, 3, 2, 1 } };

static void
open_all (void)
{
  must_open (SIZE);
  const struct snapshots_config config = { file, record.node,
                                           SNAPSHOT_FULL_KEEP, true };

  snapshots = snapshots_open (store, &config, why, sizeof why);
  ck_assert_ptr_nonnull (snapshots);
  ck_assert_str_eq (why, "");
}

static void
close_all (void)
{
  snapshots_close (snapshots);
  store_close (store);
  store = NULL;
}

static void
build (void)
{
  setup ();
  snprintf (snapshots_folder, sizeof snapshots_folder, "%s.snapshots", file);
  open_all ();
  for (uint64_t id = 1; id <= COUNT; id++) {
    struct snapshot_label label = { .id = id, .name = { (char) ('a' + id) } };

    for (uint64_t i = 0; i < PIECES; i++)
      if (model[id - 1][i] != (id > 1 ? model[id - 2][i] : 0))
        fill (i * PIECE, PIECE, model[id - 1][i]);
    ck_assert_int_eq (snapshots_make (snapshots, &label), 0);
  }
  fill (0, PIECE, 4);
}

static void
destroy (void)
{
  char command[3 * PATH_BYTES];

  bad_inode = 0;
  close_all ();
  snprintf (command, sizeof command, "rm -rf '%s'", snapshots_folder);
  ck_assert_int_eq (system (command), 0);
  teardown ();
}

/* Returns a bit for each piece that cannot be read.  The others are right. */
static unsigned
unreadable_pieces (uint64_t id)
{
  static uint8_t buffer[PIECE];
  unsigned bits = 0;

  for (uint64_t i = 0; i < PIECES; i++)
    if (snapshots_read (snapshots, id, buffer, PIECE, i * PIECE) == 0)
      ck_assert (all (buffer, PIECE, model[id - 1][i]));
    else {
      ck_assert_int_eq (errno, EIO);
      bits |= 1u << i;
    }
  return bits;
}

static void
assert_damage (uint64_t id, unsigned bits)
{
  struct snapshot_range list[PIECES];

  ck_assert_uint_eq (unreadable_pieces (id), bits);
  ck_assert_uint_eq (snapshots_damage (snapshots, id, list, PIECES), bits != 0);
  if (bits != 0) {
    ck_assert_uint_eq (1u << list[0].offset / PIECE, bits);
    ck_assert_uint_eq (list[0].length, PIECE);
  }
}

static void
delete_middle (void)
{
  ck_assert_int_eq (snapshots_delete (snapshots, 2), 0);
  while (snapshots_reclaim (snapshots))
    continue;
  ck_assert (!snapshots_may_reclaim (snapshots));
}

/* --------------------------------------------------------------- the tests */

START_TEST (only_snapshots_that_share_the_block_are_damaged)
{
  build ();
  spoil (file, 2 * PIECE + BLOCK);
  assert_damage (2, 1 << 2);
  ck_assert_uint_eq (snapshots_count_damaged (snapshots), 0);
  fill (0, SIZE, 9);
  assert_bytes (0, SIZE, 9);
  close_all ();
  open_all ();
  assert_damage (1, 0);
  assert_damage (2, 1 << 2);
  assert_damage (3, 1 << 2);
  ck_assert_uint_eq (snapshots_count_damaged (snapshots), 2);
  destroy ();
}
END_TEST

static int
refuse_hole (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  (void) offset;
  *(uint64_t *) opaque += length;
  ck_assert (!hole);
  return 0;
}

/* A client would take a hole for zeros, and never see the error. */
START_TEST (a_damaged_piece_is_no_hole)
{
  const struct snapshot_range range = { 3 * PIECE, PIECE };
  uint64_t bytes = 0;

  build ();
  spoil (file, 3 * PIECE);
  ck_assert_int_eq (store_zero (store, 0, SIZE, true, false), 0);
  bad_inode = 0;
  delete_middle ();
  assert_damage (1, 1 << 3);
  ck_assert_int_eq (
    snapshots_extents (snapshots, 1, range, refuse_hole, &bytes), 0);
  ck_assert_uint_eq (bytes, PIECE);
  destroy ();
}
END_TEST

static int
ask_self (void *opaque, const uint8_t *request, const uint8_t **answer,
          size_t *length)
{
  static uint8_t bytes[2 * SIZE];

  *length = snapshots_answer (opaque, request, bytes, sizeof bytes);
  *answer = bytes;
  return 0;
}

START_TEST (the_peer_gets_all_but_the_damaged_piece)
{
  const struct difference_request request = { .interval = { 1, 0 },
                                              .content = 1,
                                              .pieces = { 0, PIECES } };
  struct difference answer;
  const uint8_t *content;
  uint64_t piece;

  build ();
  spoil (file, 3 * PIECE);
  fill (0, SIZE, 9);
  const struct snapshot_peer peer = { .opaque = snapshots, .ask = ask_self };

  ck_assert_int_eq (difference_ask (&peer, &request, &answer), 0);
  for (uint64_t i = 0; i < PIECES; i++) {
    ck_assert_int_eq (difference_next (&answer, &piece, &content), 1);
    ck_assert_uint_eq (piece, i);
    ck_assert (i == 3 ? content == NULL : all (content, PIECE, model[0][i]));
  }
  destroy ();
}
END_TEST

/* Returns false if there is no file with this NUMBER. */
static bool
find_file (size_t number, char path[PATH_MAX], off_t *size)
{
  glob_t found;
  struct stat st;

  snprintf (path, PATH_MAX, "%s/*", snapshots_folder);
  ck_assert_int_eq (glob (path, 0, NULL, &found), 0);
  bool exists = number <= found.gl_pathc;

  snprintf (path, PATH_MAX, "%s",
            number < found.gl_pathc ? found.gl_pathv[number] : file);
  globfree (&found);
  ck_assert_int_eq (stat (path, &st), 0);
  *size = st.st_size;
  return exists;
}

/* In loop 1, the node restarts first.  The step is odd, so that the sector has
 * another place in each piece and slot.
 */
START_TEST (any_bad_sector_costs_at_most_one_piece)
{
  const off_t step = short_or_long (7, 1) * BLOCK;
  char path[PATH_MAX];
  size_t number = 0;
  off_t offset = 0, size;

  for (build (); find_file (number, path, &size); destroy (), build ()) {
    spoil (path, offset);
    if (_i == 1) {
      close_all ();
      open_all ();
    }
    fill (0, SIZE, 9);
    delete_middle ();
    close_all ();
    open_all ();
    unsigned bits = unreadable_pieces (1) | unreadable_pieces (3);

    ck_assert_msg ((bits & (bits - 1)) == 0 && (bits == 0 || size >= SIZE),
                   "%s at %ld: the pieces %x", path, (long) offset, bits);
    if ((offset += step) >= size) {
      number++;
      offset = 0;
    }
  }
  destroy ();
  ck_assert_uint_gt (number, 2 * COUNT + 2);
}
END_TEST

/* ------------------------------------------------------------ wrong bytes */

/* Changes a byte in the file of snapshot ID.  One piece has the journal. */
static void
flip (uint64_t id, off_t offset)
{
  char path[PATH_MAX];
  uint8_t byte;

  snprintf (path, sizeof path, "%s/%016llx.old", snapshots_folder,
            (unsigned long long) id);
  int fd = open (path, O_RDWR);

  ck_assert_int_eq (pread (fd, &byte, 1, offset), 1);
  byte ^= 0x10;
  ck_assert_int_eq (pwrite (fd, &byte, 1, offset), 1);
  close (fd);
}

#define flip_piece(id, piece) flip (id, (1 + (piece)) * PIECE + 3 * BLOCK)

START_TEST (a_read_of_any_part_finds_a_wrong_byte)
{
  uint8_t byte;

  build ();
  ck_assert_int_eq (snapshots_read (snapshots, 2, &byte, 1, PIECE + 7), 0);
  ck_assert_uint_eq (byte, 1);
  flip_piece (2, 1);
  ck_assert_int_eq (snapshots_read (snapshots, 2, &byte, 1, PIECE + 7), -1);
  ck_assert_int_eq (errno, EIO);
  ck_assert_uint_eq (snapshots_count_damaged (snapshots), 2);
  assert_damage (1, 1 << 1);
  assert_damage (2, 1 << 1);
  assert_damage (3, 0);
  ck_assert_uint_eq (snapshots_wrong_pieces (snapshots), 1);
  destroy ();
}
END_TEST

START_TEST (zeros_stay_zeros)
{
  build ();
  flip_piece (1, 2);
  assert_damage (1, 0);
  destroy ();
}
END_TEST

START_TEST (a_merge_keeps_a_wrong_piece_damaged)
{
  build ();
  flip_piece (2, 1);
  delete_middle ();
  close_all ();
  open_all ();
  ck_assert_uint_eq (snapshots_count_damaged (snapshots), 1);
  assert_damage (1, 1 << 1);
  destroy ();
}
END_TEST

/* If the batch were cut off, the snapshot would show newer data. */
START_TEST (a_wrong_piece_in_the_newest_batch_is_no_torn_write)
{
  build ();
  close_all ();
  flip_piece (2, 1);
  flip_piece (3, 0);
  open_all ();
  assert_damage (2, 1 << 1);
  assert_damage (3, 1 << 0);
  destroy ();
}
END_TEST

START_TEST (a_torn_write_is_no_damage)
{
  const struct snapshot_write write = { PIECE, 2 * PIECE, false };

  build ();
  ck_assert_int_eq (snapshots_before_writes (snapshots, &write, 1), 0);
  close_all ();
  flip_piece (3, 1);
  open_all ();
  ck_assert_uint_eq (snapshots_count_damaged (snapshots), 0);
  fill (0, SIZE, 9);
  assert_damage (3, 0);
  destroy ();
}
END_TEST

START_TEST (a_wrong_record_is_repaired_or_loses_the_snapshot)
{
  uint8_t byte;

  build ();
  fill (PIECE, PIECE, 9);
  fill (2 * PIECE, PIECE, 9);
  close_all ();
  flip (3, 8);
  open_all ();
  assert_damage (3, 0);
  close_all ();
  flip (3, 8);
  must_open (SIZE);
  const struct snapshots_config with_peer = { file, record.node,
                                              SNAPSHOT_FULL_KEEP, false };

  snapshots = snapshots_open (store, &with_peer, why, sizeof why);
  ck_assert_ptr_nonnull (strstr (why, "are lost"));
  ck_assert_int_eq (snapshots_read (snapshots, 3, &byte, 1, 0), -1);
  destroy ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("snapshot-damage");
  TCase *tests = tcase_create ("sectors");

  tcase_set_timeout (tests, 120);
  tcase_add_test (tests, only_snapshots_that_share_the_block_are_damaged);
  tcase_add_test (tests, a_damaged_piece_is_no_hole);
  tcase_add_test (tests, the_peer_gets_all_but_the_damaged_piece);
  tcase_add_loop_test (tests, any_bad_sector_costs_at_most_one_piece, 0, 2);
  tcase_add_test (tests, a_read_of_any_part_finds_a_wrong_byte);
  tcase_add_test (tests, zeros_stay_zeros);
  tcase_add_test (tests, a_merge_keeps_a_wrong_piece_damaged);
  tcase_add_test (tests, a_wrong_piece_in_the_newest_batch_is_no_torn_write);
  tcase_add_test (tests, a_torn_write_is_no_damage);
  tcase_add_test (tests, a_wrong_record_is_repaired_or_loses_the_snapshot);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
