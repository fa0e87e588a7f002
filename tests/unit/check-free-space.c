/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-free-space.c: a thin pool limits the free space.  A temporary folder
 * takes the place of sysfs.  `make check-disks` tests real pools.
 */
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <utime.h>

#include "base/free-space.h"
#include "check-suite.h"
#include "temp-folder.h"

#define MIB (UINT64_C (1) << 20)

/* The pool has 16384 chunks of 64 KiB. */
#define POOL(metadata, data, mode)                                         \
  "pve-data-tpool: 0 2097152 thin-pool 1 " metadata "/1024 " data "/16384" \
  " - " mode " discard_passdown queue_if_no_space - 256 \n"
#define OTHER_POOL \
  "pve-data-tpool2: 0 1024 thin-pool 1 9/9 8/8 - out_of_data_space - 256 \n"

static char folder[32];

static void
put (const char *path, const char *text)
{
  FILE *file = fopen (path, "w");

  ck_assert_ptr_nonnull (file);
  fputs (text, file);
  ck_assert_int_eq (fclose (file), 0);
}

static void
make_devices (void)
{
  static const char *const folders[] = {
    "pool",  "pool/dm",  "thin",         "thin/dm",    "thin/slaves",
    "crypt", "crypt/dm", "crypt/slaves", "crypt/part", "plain",
  };

  temp_folder_create (folder, sizeof folder, "/tmp");
  ck_assert_int_eq (chdir (folder), 0);
  for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++)
    ck_assert_int_eq (mkdir (folders[i], 0700), 0);
  put ("pool/dm/name", "pve-data-tpool\n");
  put ("thin/dm/name", "pve-data\n");
  put ("crypt/dm/name", "vault\n");
  put ("crypt/part/partition", "1\n");
  ck_assert_int_eq (symlink ("../../pool", "thin/slaves/dm-2"), 0);
  ck_assert_int_eq (symlink ("../../thin", "crypt/slaves/dm-4"), 0);
}

static void
remove_devices (void)
{
  ck_assert_int_eq (temp_folder_remove (folder), 0);
}

static const struct free_space file_system = { .free_bytes = 800 * MIB,
                                               .total_bytes = 1000 * MIB,
                                               .used_percent = 20 };

static const struct {
  const char *device, *status;
  uint64_t free_bytes;
  enum free_space_part fullest;
  unsigned used_percent;
} cases[] = {
  { "thin", POOL ("10", "1024", "rw"), 800 * MIB, FREE_SPACE_FILE_SYSTEM, 20 },
  { "thin", OTHER_POOL POOL ("10", "15360", "rw"), 64 * MIB,
    FREE_SPACE_THIN_DATA, 93 },
  { "crypt", POOL ("10", "15360", "rw"), 64 * MIB, FREE_SPACE_THIN_DATA, 93 },
  { "crypt/part", POOL ("10", "15360", "rw"), 64 * MIB, FREE_SPACE_THIN_DATA,
    93 },
  { "thin", POOL ("1016", "1024", "rw"), 63 * MIB, FREE_SPACE_THIN_METADATA,
    99 },
  { "thin", POOL ("10", "16000", "out_of_data_space"), 0, FREE_SPACE_THIN_DATA,
    100 },
  { "thin", POOL ("900", "1024", "ro"), 0, FREE_SPACE_THIN_METADATA, 100 },
  { "plain", POOL ("10", "15360", "rw"), 800 * MIB, FREE_SPACE_FILE_SYSTEM,
    20 },
  { "thin", OTHER_POOL, 800 * MIB, FREE_SPACE_FILE_SYSTEM, 20 },
  { "thin", "pve-data-tpool: 0 2097152 thin-pool Fail\n", 800 * MIB,
    FREE_SPACE_FILE_SYSTEM, 20 },
  { "thin", "", 800 * MIB, FREE_SPACE_FILE_SYSTEM, 20 },
};

START_TEST (the_fullest_part_counts)
{
  struct free_space space = file_system;

  put ("status", cases[_i].status);
  free_space_limit (&space, cases[_i].device, "status");
  ck_assert_uint_eq (space.free_bytes, cases[_i].free_bytes);
  ck_assert_uint_eq (space.total_bytes - space.free_bytes, 200 * MIB);
  ck_assert_int_eq (space.fullest, cases[_i].fullest);
  ck_assert_uint_eq (space.used_percent, cases[_i].used_percent);
  if (space.fullest != FREE_SPACE_FILE_SYSTEM)
    ck_assert_str_eq (space.thin_pool, "pve-data-tpool");
}
END_TEST

START_TEST (an_old_status_is_ignored)
{
  struct free_space space = file_system;
  const struct utimbuf times = { .modtime = time (NULL) - 600 };

  put ("status", POOL ("10", "16384", "rw"));
  ck_assert_int_eq (utime ("status", &times), 0);
  free_space_limit (&space, "thin", "status");
  ck_assert_uint_eq (space.free_bytes, file_system.free_bytes);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("free space");
  TCase *tests = tcase_create ("thin pools");

  tcase_add_checked_fixture (tests, make_devices, remove_devices);
  tcase_add_loop_test (tests, the_fullest_part_counts, 0,
                       sizeof cases / sizeof cases[0]);
  tcase_add_test (tests, an_old_status_is_ignored);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
