/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-rescue.c: the store saves its open files if they are deleted or
 * replaced, and loses no write that happens meanwhile.
 */
#include <glob.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/wait.h>

#include "check-store.h"
#include "check-suite.h"
#include "splitmix.h"
#include "store/rescue.h"

enum { SIZE = 32 * MIB, WRITERS = 2, SHARE = SIZE / WRITERS };

static void
make_volume (void)
{
  must_open (SIZE);
  fill (MIB, 8 * MIB, 1);
  record.data = DATA_CURRENT;
  record.history_count = 1;
  record.history[0].gen.epoch = 1;
  ck_assert_int_eq (store_save_record (store, &record), 0);
  ck_assert_ptr_null (store_missing_file (store));
}

static void
must_rescue (const char *missing)
{
  ck_assert_str_eq (store_missing_file (store), missing);
  ck_assert_int_eq (store_rescue (store), 0);
  ck_assert_ptr_null (store_missing_file (store));
}

static void
assert_volume_is_back (void)
{
  reopen ();
  ck_assert_str_eq (store_changed_why (store), "");
  ck_assert_int_eq (record.data, DATA_CURRENT);
  assert_bytes (0, MIB, 0);
  assert_bytes (MIB, 8 * MIB, 1);
}

START_TEST (deleted_files_come_back)
{
  make_volume ();
  if (_i != 0)
    ck_assert_int_eq (unlink (file), 0);
  if (_i != 1)
    ck_assert_int_eq (unlink (meta), 0);
  if (_i == 3)
    ck_assert_int_eq (rmdir (folder), 0);
  must_rescue (_i == 0 ? meta : file);
  ck_assert_uint_eq (store_file_number (store), _i != 0);
  ck_assert_uint_lt (allocated_bytes (), 9 * MIB);
  refused (0, 0, "in use", "another process");
  assert_volume_is_back ();
}
END_TEST

START_TEST (the_file_of_another_program_is_kept)
{
  char pattern[PATH_BYTES + 16];
  glob_t found;

  make_volume ();
  ck_assert_int_eq (unlink (file), 0);
  write_file (file, 0, "other", 5);
  must_rescue (file);
  snprintf (pattern, sizeof pattern, "%s.replaced-*", file);
  ck_assert_int_eq (glob (pattern, 0, NULL, &found), 0);
  ck_assert_uint_eq (file_bytes (found.gl_pathv[0]), 5);
  unlink (found.gl_pathv[0]);
  globfree (&found);
  assert_volume_is_back ();
}
END_TEST

START_TEST (the_files_of_another_node_are_left_alone)
{
  make_volume ();
  unlink (file);
  unlink (meta);
  struct store *other = try_open (SIZE, 0);

  ck_assert_ptr_nonnull (other);
  ck_assert_int_eq (store_rescue (store), -1);
  ck_assert_int_eq (errno, EBUSY);
  ck_assert_ptr_null (store_missing_file (other));
  store_close (other);
}
END_TEST

START_TEST (no_copy_goes_to_another_file_system)
{
  struct rescue rescue;

  make_volume ();
  int fd = open (file, O_RDONLY);

  ck_assert_int_eq (rescue_begin (&rescue, fd, "/proc/missing/disk.img"), -1);
  ck_assert_int_eq (errno, EXDEV);
  rescue_end (&rescue);
  close (fd);
}
END_TEST

START_TEST (a_truncated_file_stays_truncated)
{
  make_volume ();
  ck_assert_int_eq (truncate (file, 2 * MIB), 0);
  ck_assert_int_eq (unlink (file), 0);
  must_rescue (file);
  ck_assert (!store_is_whole (store));
}
END_TEST

START_TEST (a_crash_after_the_rescue_is_no_change)
{
  int status;

  make_volume ();
  store_close (store);
  store = NULL;
  pid_t child = fork ();

  if (child == 0) {
    must_open (0);
    fill (MIB, 1, 1);
    unlink (file);
    usleep (20000); /* longer than a tick of the file system's clock */
    must_rescue (file);
    kill (getpid (), SIGKILL);
  }
  ck_assert_int_eq (waitpid (child, &status, 0), child);
  ck_assert (WIFSIGNALED (status));
  assert_volume_is_back ();
}
END_TEST

/* ---------------------------------------------------- writes in progress */

static uint8_t expected[SIZE];
static atomic_bool stops;
static atomic_uint changes;

/* Changes random ranges of the share that begins at START. */
static void *
change_share (void *start)
{
  uint64_t base = (uint64_t) ((uint8_t *) start - expected), seed = base;

  while (!stops) {
    uint64_t length = 1 + splitmix_next (&seed) % (64 * KIB);
    uint64_t offset = base + splitmix_next (&seed) % (SHARE - length);
    uint8_t value = (uint8_t) (splitmix_next (&seed) % 8);

    memset (expected + offset, value, length);
    if ((value == 0
           ? store_zero (store, offset, length, true, false)
           : store_write (store, expected + offset, offset, length)) == -1)
      abort ();
    changes++;
    usleep (200);
  }
  return NULL;
}

START_TEST (writes_during_the_rescue_are_kept)
{
  static uint8_t found[SIZE];
  pthread_t writers[WRITERS];

  make_volume ();
  memset (expected, 9, SIZE);
  ck_assert_int_eq (store_write (store, expected, 0, SIZE), 0);
  for (size_t i = 0; i < WRITERS; i++)
    ck_assert_int_eq (
      pthread_create (&writers[i], NULL, change_share, expected + i * SHARE),
      0);
  for (unsigned during = 0; during < 100;) {
    unsigned before = changes;

    ck_assert_int_eq (unlink (file), 0);
    must_rescue (file);
    during += changes - before;
  }
  stops = true;
  for (size_t i = 0; i < WRITERS; i++)
    pthread_join (writers[i], NULL);
  int fd = open (file, O_RDONLY);

  ck_assert_int_eq (pread (fd, found, SIZE, 0), SIZE);
  ck_assert (memcmp (found, expected, SIZE) == 0);
  close (fd);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("rescue");
  TCase *tcase = tcase_create ("rescue");

  tcase_add_checked_fixture (tcase, setup, teardown);
  tcase_add_loop_test (tcase, deleted_files_come_back, 0, 4);
  tcase_add_test (tcase, the_file_of_another_program_is_kept);
  tcase_add_test (tcase, the_files_of_another_node_are_left_alone);
  tcase_add_test (tcase, no_copy_goes_to_another_file_system);
  tcase_add_test (tcase, a_truncated_file_stays_truncated);
  tcase_add_test (tcase, a_crash_after_the_rescue_is_no_change);
  tcase_add_test (tcase, writes_during_the_rescue_are_kept);
  tcase_set_timeout (tcase, 60);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
