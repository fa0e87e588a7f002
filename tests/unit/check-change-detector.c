/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-change-detector.c: a node detects that its data was changed while it
 * was stopped.  It never mistakes its own writes for such a change.
 */
#include <sys/wait.h>
#include <time.h>

#include "check-store.h"
#include "check-suite.h"
#include "format/write-samples.h"
#include "core/structures/bitmaps.h"
#include "store/signatures.h"

enum { SIZE = 160 * MIB, PARTITION = 64 * MIB };

static const struct meta_count counts = { 7, 8 };

/* Creates a volume with one partition, current data and no dirty regions. */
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

/* Opens the store and checks that no change is detected. */
static void
assert_unchanged (void)
{
  uint64_t bytes;

  must_open (0);
  ck_assert_str_eq (store_changed_why (store), "");
  ck_assert (!record.cached);
  ck_assert (all (store_map (store, &bytes), BITMAPS_PAGE_BYTES, 0));
  ck_assert_uint_eq (store_count (store).own, counts.own);
}

/* Opens the store and checks that a change is detected: the reason contains
 * WORD, and all regions are dirty.  CACHED is the expected record.cached.
 */
static void
assert_change_detected (const char *word, bool cached)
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

/* Changes one byte of the data file, but preserves the file's mtime. */
static void
change_byte (uint64_t offset)
{
  struct timespec time = changed_at ();

  write_file (file, offset, "?", 1);
  set_time (time);
}

/* Changes the bytes that a mount, md, LVM or a partitioning tool would write.
 */
START_TEST (changed_signatures_are_detected)
{
  static const uint64_t offsets[] = {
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
  assert_unchanged ();
  stop ();
  change_byte (offsets[_i]);
  assert_change_detected ("has changed", true);
}
END_TEST

START_TEST (a_changed_mtime_is_detected)
{
  struct timespec time;

  make_volume ();
  stop ();
  time = changed_at ();

  /* chmod does not count as a change. */
  ck_assert_int_eq (chmod (file, 0640), 0);
  assert_unchanged ();
  stop ();

  /* Some programs copy the mtime without the fraction of a second. */
  time = changed_at ();
  time.tv_nsec = 0;
  set_time (time);
  assert_unchanged ();
  stop ();

  /* A write outside the monitored blocks shows only in the mtime.  The change
   * is not certain, so the copy may be served without the peer.
   */
  write_file (file, 33 * MIB, "?", 1);
  assert_change_detected ("may have changed", false);
}
END_TEST

/* The node is killed at various moments while it writes to monitored blocks.
 * As in normal operation, it sets the region's dirty bit first.
 */
START_TEST (own_writes_before_a_crash_are_not_reported)
{
  static const uint8_t none[BITMAPS_PAGE_BYTES];
  static const uint8_t dirty[BITMAPS_PAGE_BYTES] = { [2] = 1 };

  make_volume ();
  stop ();
  for (unsigned round = 0; round < 12; round++) {
    int wrote[2], status;
    pid_t child;
    char byte;

    ck_assert_int_eq (pipe (wrote), 0);
    child = fork ();
    if (child == 0) {
      uint8_t bytes[3000];

      assert_unchanged ();
      store_save_pages (store, 0, 1, dirty, counts);
      for (unsigned i = 0;; i++) {
        memset (bytes, (int) (i + round), sizeof bytes);
        store_write (store, bytes, PARTITION + 1000 * (i % 5), sizeof bytes);
        if (i == 0)
          close (wrote[1]);
        if (i % 7 == 0)
          store_zero (store, PARTITION + 512, 66000, i % 2 == 0, false);
        if (i % 50 == 0)
          store_poll (store, i);
      }
    }
    ck_assert_int_gt (child, 0);
    /* The child closes the pipe after its first write. */
    close (wrote[1]);
    ck_assert_int_eq (read (wrote[0], &byte, 1), 0);
    close (wrote[0]);
    usleep (round * 7001);
    ck_assert_int_eq (kill (child, SIGKILL), 0);
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    ck_assert (WIFSIGNALED (status) && WTERMSIG (status) == SIGKILL);
    must_open (0);
    ck_assert_str_eq (store_changed_why (store), "");
    ck_assert_int_eq (store_save_pages (store, 0, 1, none, counts), 0);
    stop ();
  }
}
END_TEST

/* A mount is also detected if the node had crashed. */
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
  assert_change_detected ("has changed", true);
}
END_TEST

/* A failed copy stays intact across starts, until another program changes it.
 */
START_TEST (a_changed_failed_copy_is_not_intact)
{
  make_volume ();
  record.data = DATA_FAILED;
  record.has_data = true;
  ck_assert_int_eq (store_save_record (store, &record), 0);
  stop ();
  must_open (0);
  ck_assert (gen_is_intact (&record));
  stop ();
  change_byte (PARTITION + 1024 + 0x34);
  for (int start = 0; start < 2; start++) {
    must_open (0);
    ck_assert_uint_eq (record.data, DATA_FAILED);
    ck_assert (!gen_is_intact (&record));
    stop ();
  }
}
END_TEST

/* A resync undoes an external change.  Then the same change is made again. */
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
      assert_change_detected ("has changed", true);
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

/* ------------------------------------------- an older copy of the data */

enum { BLOCK = 4096, HOT = 8 * MIB }; /* HOT is in region 2 */

static const uint8_t working_set[BITMAPS_PAGE_BYTES] = { 1 << 2 };

static void
run_shell (const char *command)
{
  ck_assert_int_eq (chdir (folder), 0);
  ck_assert_int_eq (system (command), 0);
}

static void
save_counter (uint32_t counter)
{
  ck_assert_int_eq (store_save_pages (store, 0, 1, working_set,
                                      (struct meta_count){ counter, 8 }),
                    0);
}

/* Runs WORK in a node that is then killed. */
static void
crash_after (void (*work) (unsigned), unsigned argument)
{
  int status;
  pid_t child = fork ();

  if (child == 0) {
    must_open (0);
    save_counter (10);
    work (argument);
    kill (getpid (), SIGKILL);
  }
  ck_assert_int_eq (waitpid (child, &status, 0), child);
  ck_assert (WIFSIGNALED (status) && WTERMSIG (status) == SIGKILL);
}

/* Copies the data to the file "other", and then commits BLOCKS blocks. */
static void
copy_and_commit (unsigned blocks)
{
  run_shell ("cp -a disk.img other");
  usleep (20000); /* longer than a tick of the file system's clock */
  fill (HOT, blocks * BLOCK, 2);
  ck_assert_int_eq (store_sync (store), 0);
  save_counter (11);
  usleep (20000);
}

START_TEST (an_old_data_file_is_noticed_after_a_crash)
{
  static const struct {
    const char *command;
    unsigned blocks;
    bool is_certain;
  } ways[] = {
    { "cp -a other disk.img", 1, false },
    { "mv other disk.img", 1, false },
    { "rm disk.img && cp other disk.img", 1, false },
    { "cp other disk.img", WRITE_SAMPLES_TOLERATED + 1, true },
    { "dd if=other of=disk.img bs=1M count=16 conv=notrunc status=none",
      WRITE_SAMPLES_TOLERATED + 1, true },
  };

  make_volume ();
  stop ();
  crash_after (copy_and_commit, ways[_i].blocks);
  run_shell (ways[_i].command);
  assert_change_detected (ways[_i].is_certain ? "last flushed writes"
                                              : "replaced by a copy",
                          ways[_i].is_certain);
}
END_TEST

static void
do_nothing (unsigned unused)
{
  (void) unused;
}

START_TEST (the_evidence_survives_a_second_crash)
{
  make_volume ();
  stop ();
  crash_after (copy_and_commit, WRITE_SAMPLES_TOLERATED + 1);
  crash_after (do_nothing, 0);
  run_shell ("cp other disk.img");
  assert_change_detected ("last flushed writes", true);
}
END_TEST

START_TEST (the_present_data_file_is_accepted_after_a_crash)
{
  static const char *const commands[] = {
    "true",
    "chmod 640 disk.img",
    "cp -a disk.img other && mv other disk.img",
  };

  make_volume ();
  stop ();
  crash_after (copy_and_commit, 8);
  run_shell (commands[_i]);
  must_open (0);
  ck_assert_str_eq (store_changed_why (store), "");
}
END_TEST

/* The node crashes before it can save its write counter again. */
static void
overwrite_samples (unsigned blocks)
{
  for (unsigned i = 0; i < FINGERPRINT_SAMPLES; i++)
    fill (HOT + i * BLOCK, BLOCK, 2);
  ck_assert_int_eq (store_sync (store), 0);
  save_counter (11);
  uint64_t stamp = store_stamp (store);

  for (unsigned i = 0; i < blocks; i++)
    if (i % 2 == 0)
      fill (HOT + i * BLOCK + 100, 1, 3);
    else
      ck_assert_int_eq (store_zero (store, HOT + i * BLOCK, BLOCK, true, false),
                        0);
  /* At most one of these writes has waited for a new fingerprint. */
  ck_assert_uint_eq (store_stamp (store) - stamp,
                     blocks > WRITE_SAMPLES_TOLERATED);
}

START_TEST (overwritten_samples_are_not_reported)
{
  make_volume ();
  stop ();
  crash_after (overwrite_samples, (unsigned) _i);
  must_open (0);
  ck_assert_str_eq (store_changed_why (store), "");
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

/* Simulates a power cut while the node was running.  The boot id differs, and
 * the fingerprint misses the last write to a superblock.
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
  fingerprint.file.changed_s = 1; /* its writes were before the last boot */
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
    assert_change_detected ("may have changed", false);
    return;
  }
  /* Set the mtime to 10 seconds before this machine was booted. */
  now.tv_sec -= up.tv_sec + 10;
  set_time (now);
  assert_unchanged ();
}
END_TEST

/* btrfs has replayed its log, or another file has got the inode. */
START_TEST (a_lost_birth_time_is_no_replacement)
{
  const struct file_times saved = { .inode = 7,
                                    .born_s = 1000,
                                    .changed_s = 2000 };
  struct file_times found = {
    .inode = 7, .born_s = 3, .changed_s = 2100, .status_s = 2100
  };

  ck_assert (!fingerprint_is_replaced (&saved, &found));
  found.born_s = 2050;
  ck_assert (fingerprint_is_replaced (&saved, &found));
  found.born_s = 3;
  found.inode++;
  ck_assert (fingerprint_is_replaced (&saved, &found));
}
END_TEST

/* An older release, which does not update the fingerprint, has used the volume.
 */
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
  /* That release saved the record (round 0) or the write counter (round 1). */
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

  /* A missing or damaged fingerprint is ignored, too. */
  memset (old, 0, sizeof old);
  write_file (meta, FINGERPRINT_OFFSET, old, sizeof old);
  write_file (file, PARTITION, "?", 1);
  must_open (0);
  ck_assert_str_eq (store_changed_why (store), "");
}
END_TEST

START_TEST (new_partitions_are_monitored)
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
  assert_unchanged ();
  stop ();
  change_byte (128 * MIB + 1024 + 0x34);
  assert_change_detected ("has changed", true);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("change-detector");
  TCase *tcase = tcase_create ("change-detector");

  tcase_add_checked_fixture (tcase, setup, teardown);
  tcase_add_loop_test (tcase, changed_signatures_are_detected, 0, 8);
  tcase_add_test (tcase, a_changed_mtime_is_detected);
  tcase_add_test (tcase, own_writes_before_a_crash_are_not_reported);
  tcase_add_test (tcase, a_change_after_a_crash_is_noticed);
  tcase_add_test (tcase, a_changed_failed_copy_is_not_intact);
  tcase_add_test (tcase, the_same_change_is_noticed_again);
  tcase_add_loop_test (tcase, an_old_data_file_is_noticed_after_a_crash, 0, 5);
  tcase_add_test (tcase, the_evidence_survives_a_second_crash);
  tcase_add_loop_test (tcase, the_present_data_file_is_accepted_after_a_crash,
                       0, 3);
  tcase_add_loop_test (tcase, overwritten_samples_are_not_reported, 0,
                       FINGERPRINT_SAMPLES + 1);
  tcase_add_loop_test (tcase, power_cut, 0, 2);
  tcase_add_test (tcase, a_lost_birth_time_is_no_replacement);
  tcase_add_test (tcase, an_old_fingerprint_is_ignored);
  tcase_add_test (tcase, new_partitions_are_monitored);
  tcase_set_timeout (tcase, 60);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
