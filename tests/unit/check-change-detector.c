/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-change-detector.c: a node notices that its data was changed while it
 * was stopped, and takes none of its own writes for that.
 */
#include <sys/wait.h>
#include <time.h>

#include "check-store.h"
#include "check-suite.h"
#include "core/fingerprint.h"
#include "core/bitmaps.h"
#include "store/signatures.h"

enum { SIZE = 160 * MIB, PARTITION = 64 * MIB };

static const struct meta_count counts = { 7, 8 };

/* A disk with one partition, in use and at rest. */
static void
make_volume (void)
{
  uint8_t mbr[512] = { [446 + 4] = 0x83,
                       [446 + 10] = PARTITION / 512 >> 16,
                       [446 + 14] = 64 * MIB / 512 >> 16,
                       [510] = 0x55,
                       [511] = 0xaa };

  must_open (SIZE);
  ck_assert_int_eq (store_write (store, mbr, 0, sizeof mbr), 0);
  fill (PARTITION, MIB, 1);
  ck_assert_int_eq (store_sync (store), 0);
  record.data = DATA_CURRENT;
  record.history_count = 1;
  record.history[0].gen.epoch = 1;
  ck_assert_int_eq (
    store_save_pages (store, 0, 1, (uint8_t[BITMAPS_PAGE_BYTES]){ 0 }, counts),
    0);
  ck_assert_int_eq (store_save_record (store, &record), 0);
}

static void
stop (void)
{
  store_close (store);
  store = NULL;
}

/* It opens, and takes the data for unchanged. */
static void
unchanged (void)
{
  uint64_t bytes;

  must_open (0);
  ck_assert_str_eq (store_changed_why (store), "");
  ck_assert (!record.cached);
  ck_assert (all (store_map (store, &bytes), BITMAPS_PAGE_BYTES, 0));
  ck_assert_uint_eq (store_count (store).own, counts.own);
}

/* It opens, and all is to be compared. */
static void
noticed (const char *word, bool cached)
{
  uint64_t bytes;

  must_open (0);
  ck_assert_msg (strstr (store_changed_why (store), word) != NULL, "%s",
                 store_changed_why (store));
  ck_assert (record.cached == cached);
  ck_assert (all (store_map (store, &bytes), SIZE / (4 * MIB) / 8, 0xff));
  ck_assert_uint_eq (store_count (store).own, 0);
  ck_assert_uint_eq (store_count (store).peer, counts.peer);
}

static struct timespec
changed_at (void)
{
  struct stat st;

  ck_assert_int_eq (stat (file, &st), 0);
  return st.st_mtim;
}

static void
set_time (struct timespec time)
{
  ck_assert_int_eq (
    utimensat (AT_FDCWD, file, (struct timespec[]){ time, time }, 0), 0);
}

/* One byte changes, and the file's time does not. */
static void
change_byte (uint64_t offset)
{
  struct timespec time = changed_at ();

  write_file (file, offset, "?", 1);
  set_time (time);
}

/* Where a mount, an array, a volume group or a new table writes. */
START_TEST (signatures_are_followed)
{
  static const uint64_t places[] = {
    1024 + 0x34,             /* ext4: count of mounts */
    512,                     /* GPT, LVM's label */
    4096,                    /* LVM's metadata header, md 1.2 */
    SIZE - 8192,             /* md 1.0 */
    SIZE - 512,              /* GPT's copy */
    PARTITION + 1024 + 0x34, /* the same in a partition */
    PARTITION + 65536 + 72,  /* btrfs: generation */
    PARTITION + 4086,        /* swap */
  };

  make_volume ();
  stop ();
  unchanged ();
  stop ();
  change_byte (places[_i]);
  noticed ("has changed", true);
}
END_TEST

START_TEST (file_times_are_noticed)
{
  struct timespec time;

  make_volume ();
  stop ();
  time = changed_at ();

  /* Nobody has written. */
  ck_assert_int_eq (chmod (file, 0640), 0);
  unchanged ();
  stop ();

  /* A copy of a program that keeps whole seconds. */
  time = changed_at ();
  time.tv_nsec = 0;
  set_time (time);
  unchanged ();
  stop ();

  /* Somewhere in the data.  It is not known that it differs, so the copy may be
   * served without the peer.
   */
  write_file (file, 33 * MIB, "?", 1);
  noticed ("may have changed", false);
}
END_TEST

/* A node that is killed at any moment of its own writes to signatures.  The
 * region that it writes to is marked, as always.
 */
START_TEST (own_writes_after_a_crash_are_no_change)
{
  static const uint8_t none[BITMAPS_PAGE_BYTES];
  static const uint8_t marked[BITMAPS_PAGE_BYTES] = { [2] = 1 };

  make_volume ();
  stop ();
  for (unsigned round = 0; round < 12; round++) {
    pid_t child = fork ();

    if (child == 0) {
      uint8_t bytes[3000];

      unchanged ();
      store_save_pages (store, 0, 1, marked, counts);
      for (unsigned i = 0;; i++) {
        memset (bytes, (int) (i + round), sizeof bytes);
        store_write (store, bytes, PARTITION + 1000 * (i % 5), sizeof bytes);
        if (i % 7 == 0)
          store_zero (store, PARTITION + 512, 66000, i % 2 == 0, false);
        if (i % 50 == 0)
          store_poll (store, i);
      }
    }
    ck_assert_int_gt (child, 0);
    usleep (20000 + round * 7001);
    ck_assert_int_eq (kill (child, SIGKILL), 0);
    ck_assert_int_eq (waitpid (child, NULL, 0), child);
    must_open (0);
    ck_assert_str_eq (store_changed_why (store), "");
    ck_assert_int_eq (store_save_pages (store, 0, 1, none, counts), 0);
    stop ();
  }
}
END_TEST

/* After a crash, too, a mount shows. */
START_TEST (a_change_after_a_crash_is_noticed)
{
  pid_t child;

  make_volume ();
  stop ();
  child = fork ();
  if (child == 0) {
    must_open (0);
    fill (PARTITION, 5000, 3);
    kill (getpid (), SIGKILL);
  }
  ck_assert_int_eq (waitpid (child, NULL, 0), child);
  change_byte (PARTITION + 1024 + 0x34);
  noticed ("has changed", true);
}
END_TEST

/* The peer's content has replaced a change, and the same change is made
 * again.
 */
START_TEST (the_same_change_is_noticed_again)
{
  static const uint8_t none[BITMAPS_PAGE_BYTES];
  int status;

  make_volume ();
  stop ();
  for (unsigned round = 0; round < 3; round++) {
    change_byte (PARTITION + 1024 + 0x34);
    pid_t child = fork ();
    if (child == 0) {
      noticed ("has changed", true);
      fill (PARTITION, 5000, 1);
      store_poll (store, 20000);
      store_save_pages (store, 0, 1, none, counts);
      kill (getpid (), SIGKILL);
    }
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    ck_assert (WIFSIGNALED (status) && WTERMSIG (status) == SIGKILL);
  }
}
END_TEST

/* ----------------------------------------------------- after a power cut */

static void
read_fingerprint (struct fingerprint *fingerprint, unsigned *slot)
{
  uint8_t slots[FINGERPRINT_SLOTS * FINGERPRINT_SLOT];
  int fd = open (meta, O_RDONLY);

  ck_assert_int_eq (pread (fd, slots, sizeof slots, FINGERPRINT_OFFSET),
                    sizeof slots);
  close (fd);
  ck_assert (fingerprint_newest (slots, fingerprint, slot));
}

/* The machine lost its power while the node ran: another boot, and the last
 * write to a superblock is in no fingerprint.
 */
static void
cut_power (void)
{
  struct fingerprint fingerprint;
  uint8_t bytes[FINGERPRINT_SLOT];
  unsigned slot;

  stop ();
  read_fingerprint (&fingerprint, &slot);
  fingerprint.stopped = false;
  fingerprint.boot[3] ^= 1;
  fingerprint.number++;
  fingerprint_encode (&fingerprint, bytes);
  write_file (meta, FINGERPRINT_OFFSET + !slot * (uint64_t) FINGERPRINT_SLOT,
              bytes, sizeof bytes);
  write_file (file, PARTITION + 1024, "?", 1);
}

START_TEST (power_cut)
{
  struct timespec now, up;

  make_volume ();
  cut_power ();
  clock_gettime (CLOCK_REALTIME, &now);
  clock_gettime (CLOCK_BOOTTIME, &up);
  if (_i == 0) { /* written since the machine was started */
    noticed ("may have changed", false);
    return;
  }
  /* As long before that as this machine runs. */
  now.tv_sec -= up.tv_sec + 10;
  set_time (now);
  unchanged ();
}
END_TEST

/* A release that does not know fingerprints has run on the volume. */
START_TEST (an_old_fingerprint_is_ignored)
{
  uint8_t old[FINGERPRINT_SLOTS * FINGERPRINT_SLOT];
  int fd;

  make_volume ();
  stop ();
  fd = open (meta, O_RDONLY);
  ck_assert_int_eq (pread (fd, old, sizeof old, FINGERPRINT_OFFSET),
                    sizeof old);
  close (fd);
  /* It has written superblocks, or has counted. */
  for (unsigned round = 0; round < 2; round++) {
    must_open (0);
    fill (PARTITION, 5000, (uint8_t) (3 + round));
    if (round == 0)
      ck_assert_int_eq (store_save_record (store, &record), 0);
    else
      ck_assert_int_eq (
        store_save_pages (store, 0, 1, (uint8_t[BITMAPS_PAGE_BYTES]){ 0 },
                          (struct meta_count){ counts.own + 1, counts.peer }),
        0);
    stop ();
    write_file (meta, FINGERPRINT_OFFSET, old, sizeof old);
    must_open (0);
    ck_assert_str_eq (store_changed_why (store), "");
    stop ();
  }

  /* And one that was never there, or is damaged. */
  memset (old, 0, sizeof old);
  write_file (meta, FINGERPRINT_OFFSET, old, sizeof old);
  write_file (file, PARTITION, "?", 1);
  must_open (0);
  ck_assert_str_eq (store_changed_why (store), "");
}
END_TEST

START_TEST (partitions_made_meanwhile_are_followed)
{
  uint8_t entry[16] = {
    [4] = 0x83, [10] = 128 * MIB / 512 >> 16, [14] = 32 * MIB / 512 >> 16
  };

  make_volume ();
  ck_assert_int_eq (store_write (store, entry, 446 + 16, sizeof entry), 0);
  store_poll (store, 20000);
  fill (128 * MIB, 5000, 3);
  store_poll (store, 40000);
  stop ();
  unchanged ();
  stop ();
  change_byte (128 * MIB + 1024 + 0x34);
  noticed ("has changed", true);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("outside");
  TCase *tcase = tcase_create ("outside");

  tcase_add_checked_fixture (tcase, setup, teardown);
  tcase_add_loop_test (tcase, signatures_are_followed, 0, 8);
  tcase_add_test (tcase, file_times_are_noticed);
  tcase_add_test (tcase, own_writes_after_a_crash_are_no_change);
  tcase_add_test (tcase, a_change_after_a_crash_is_noticed);
  tcase_add_test (tcase, the_same_change_is_noticed_again);
  tcase_add_loop_test (tcase, power_cut, 0, 2);
  tcase_add_test (tcase, an_old_fingerprint_is_ignored);
  tcase_add_test (tcase, partitions_made_meanwhile_are_followed);
  tcase_set_timeout (tcase, 60);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
