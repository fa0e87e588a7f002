/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-discard.c: large trim and zero requests on a volume with a snapshot.
 *
 * The first tests check the snapshot's file.  A copy replaces the reflink, so
 * they run on any file system; test-snapshot-discard uses XFS.  The other tests
 * check the steps and the time limits, with a simulated clock and disk.
 */
#include <linux/fs.h>
#include <sched.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <time.h>

#include "check-store.h"
#include "check-suite.h"
#include "power-loss.h"
#include "snapshot/internal.h"
#include "store/store-internal.h"

enum { PIECE = SNAPSHOT_PIECE, PIECES = 48, SIZE = PIECES * PIECE - 1000 };
enum { MS = 1000, SECOND = 1000 * MS };
#define GIB (UINT64_C (1) << 30)

static struct snapshots *snapshots;
static uint64_t now_us = 1000 * SECOND, read_bytes, shared_bytes;
static int share_error;
static bool is_all_data; /* lseek reports no holes */

/* ---------------------------------------------------------- system calls */

int
clock_gettime (clockid_t clock, struct timespec *time)
{
  (void) clock;
  *time = (struct timespec){ (time_t) (now_us / SECOND),
                             (long) (now_us % SECOND) * 1000 };
  return 0;
}

off_t
lseek (int fd, off_t offset, int whence)
{
  return is_all_data && whence == SEEK_DATA
    ? offset
    : syscall (SYS_lseek, fd, offset, whence);
}

ssize_t
pread (int fd, void *buffer, size_t length, off_t offset)
{
  read_bytes += length;
  return syscall (SYS_pread64, fd, buffer, length, offset);
}

int
ioctl (int fd, unsigned long request, ...)
{
  static uint8_t buffer[PIECE];
  va_list arguments;

  va_start (arguments, request);
  const struct file_clone_range *range = va_arg (arguments, void *);

  va_end (arguments);
  errno = request == FICLONERANGE ? share_error : ENOTTY;
  if (errno != 0)
    return -1;
  if ((range->src_offset | range->src_length) % store->block_size != 0)
    abort ();
  for (uint64_t at = 0; at < range->src_length; at += PIECE)
    if (syscall (SYS_pread64, range->src_fd, buffer, (size_t) PIECE,
                 range->src_offset + at) != PIECE ||
        pwrite (fd, buffer, PIECE, (off_t) (range->dest_offset + at)) != PIECE)
      abort ();
  shared_bytes += range->src_length;
  return 0;
}

/* ------------------------------------------------------------ the volume */

static void
open_all (uint64_t size)
{
  must_open (size);
  const struct snapshots_config config = { file, record.node,
                                           SNAPSHOT_FULL_KEEP, false };

  snapshots = snapshots_open (store, &config, message, sizeof message);
  ck_assert_str_eq (message, "");
}

static void
close_all (void)
{
  snapshots_close (snapshots);
  store_close (store);
  snapshots = NULL;
  store = NULL;
}

static void
remove_all (void)
{
  char command[2 * PATH_BYTES];

  close_all ();
  snprintf (command, sizeof command, "rm -rf '%s'*", file);
  ck_assert_int_eq (system (command), 0);
}

static void
teardown_discard (void)
{
  remove_all ();
  teardown ();
}

static void
make_snapshot (void)
{
  const struct snapshot_label label = { 1, 1, "monday" };

  ck_assert_int_eq (snapshots_make (snapshots, &label), 0);
}

static void
release_snapshot (void)
{
  ck_assert_int_eq (snapshots_release (snapshots, 1), 0);
  while (snapshots_reclaim (snapshots))
    continue;
}

/* The pieces 20 and 21 are a hole. */
static uint8_t
old_value (uint64_t piece)
{
  return piece / 2 == 10 ? 0 : (uint8_t) (1 + piece);
}

static uint64_t
piece_bytes (uint64_t piece)
{
  return piece + 1 < PIECES ? PIECE : SIZE % PIECE;
}

/* Creates a volume with a snapshot, which has saved one piece. */
static void
make_volume (void)
{
  open_all (SIZE);
  for (uint64_t piece = 0; piece < PIECES; piece++)
    if (old_value (piece) != 0)
      fill (piece * PIECE, piece_bytes (piece), old_value (piece));
  make_snapshot ();
  fill (30 * PIECE, 10, 0xff);
  ck_assert_int_eq (store_sync (store), 0);
  read_bytes = 0;
}

static int
discard (void)
{
  return store_zero (store, 100, SIZE - 100, true, false);
}

/* A start may change the journal, so the snapshot is read after two starts. */
static void
assert_snapshot_is_whole (void)
{
  static uint8_t found[SIZE];

  for (unsigned start = 0; start < 2; start++) {
    close_all ();
    open_all (0);
  }
  ck_assert_int_eq (snapshots_read (snapshots, 1, found, SIZE, 0), 0);
  for (uint64_t piece = 0; piece < PIECES; piece++)
    ck_assert_msg (
      all (found + piece * PIECE, piece_bytes (piece), old_value (piece)),
      "piece %d", (int) piece);
}

/* --------------------------------------------------- the snapshot's file */

/* ZFS shares only whole records. */
START_TEST (shared_pieces_are_not_read)
{
  make_volume ();
  store->block_size = _i == 0 ? 4 * KIB : 128 * KIB;
  ck_assert_int_eq (discard (), 0);
  ck_assert_uint_eq (shared_bytes, (_i == 0 ? 43 : 40) * PIECE);
  ck_assert_uint_le (read_bytes, 8 * PIECE);
  assert_bytes (100, SIZE - 100, 0);
  assert_snapshot_is_whole ();
}
END_TEST

START_TEST (pieces_are_copied_if_sharing_fails)
{
  share_error = _i == 0 ? EOPNOTSUPP : EINVAL;
  make_volume ();
  ck_assert_int_eq (discard (), 0);
  assert_snapshot_is_whole ();
}
END_TEST

START_TEST (a_released_snapshot_reads_no_whole_piece)
{
  struct snapshot_info info;

  make_volume ();
  release_snapshot ();
  ck_assert_int_eq (discard (), 0);
  ck_assert_uint_le (read_bytes + shared_bytes, 3 * PIECE);
  ck_assert_int_eq (snapshots_find (snapshots, "monday", &info), 0);
  ck_assert_uint_eq (info.changed_bytes, (PIECES - 2) * PIECE);
}
END_TEST

/* Loses the power at call CALL of a discard.  With FAILING_SYNC, the discard
 * finds the disk full at that fdatasync and at the next but one, and is
 * repeated.  Returns false if the discard has ended before.
 */
static bool
lose_power (uint64_t call, unsigned failing_sync)
{
  int status;

  make_volume ();
  pid_t child = fork ();

  if (child == 0) {
    power.calls_left = power.random = call;
    power.failing_syncs = failing_sync > 0 ? 5U << (failing_sync - 1) : 0;
    while (discard () == -1)
      if (errno != ENOSPC)
        _exit (1);
    _exit (0);
  }
  ck_assert_int_eq (waitpid (child, &status, 0), child);
  ck_assert (WIFEXITED (status) && WEXITSTATUS (status) != 1);
  assert_snapshot_is_whole ();
  ck_assert_int_eq (discard (), 0);
  assert_snapshot_is_whole ();
  remove_all ();
  return WEXITSTATUS (status) == POWER_LOST;
}

/* A discard has about 50 calls.  The last ones are the most delicate. */
START_TEST (the_snapshot_survives_a_loss_of_power)
{
  bool is_long = getenv ("LONG") != NULL && getenv ("LONG")[0] != '\0';
  uint64_t call = is_long ? 1 : 44;

  while (lose_power (call, (unsigned) _i))
    call += is_long || _i == 0 ? 1 : 13;
  ck_assert_uint_gt (call, 48);
}
END_TEST

/* ------------------------------------------------------------- the steps */

/* The slower one of both nodes. */
struct disk {
  uint64_t sync_us, us_per_mib;
  uint64_t next, bytes, longest_us; /* of the steps so far */
};

static int
run_step (void *opaque, uint64_t offset, uint64_t length)
{
  struct disk *disk = opaque;
  uint64_t took_us = disk->sync_us + length * disk->us_per_mib / MIB;

  ck_assert_uint_ge (offset, disk->next);
  disk->next = offset + length;
  disk->bytes += length;
  if (disk->longest_us < took_us)
    disk->longest_us = took_us;
  now_us += took_us;
  return 0;
}

static void
make_full_volume (bool with_snapshot)
{
  open_all (10 * GIB);
  is_all_data = true;
  if (with_snapshot)
    make_snapshot ();
}

/* Sends REQUEST for each 2 GiB of the volume, like mkfs.  Returns the time. */
static uint64_t
mkfs (struct disk *disk, struct snapshot_discard request)
{
  uint64_t began_us = now_us;

  request.run = run_step;
  request.opaque = disk;
  disk->next = disk->bytes = 0;
  for (uint64_t at = 0; at < 10 * GIB; at += 2 * GIB) {
    uint64_t sent_us = now_us;

    request.range = (struct snapshot_range){ at, 2 * GIB };
    ck_assert_int_eq (snapshots_discard (snapshots, &request), 0);
    ck_assert (!request.may_leave_data || now_us - sent_us < 5 * SECOND);
  }
  return now_us - began_us;
}

static const struct snapshot_discard trim = { .may_leave_data = true };
static const struct disk copying[] = {
  { .sync_us = 1 * MS, .us_per_mib = 4 * MS },     /* an SSD */
  { .sync_us = 40 * MS, .us_per_mib = 30 * MS },   /* a hard disk */
  { .sync_us = 1000 * MS, .us_per_mib = 10 * MS }, /* slow syncs */
  { .sync_us = 100 * MS, .us_per_mib = SECOND },   /* an overloaded disk */
};

START_TEST (a_trim_of_the_whole_volume_ends_in_time)
{
  struct disk disk = copying[_i];

  make_full_volume (true);
  ck_assert_uint_lt (mkfs (&disk, trim), 5 * SECOND);
  ck_assert_uint_gt (disk.bytes, 0);

  /* Later trims get time again. */
  now_us += 15 * SECOND;
  ck_assert_uint_lt (mkfs (&disk, trim), 5 * SECOND);
  ck_assert_uint_gt (disk.bytes, 0);
}
END_TEST

START_TEST (zeroing_leaves_nothing)
{
  struct disk disk = copying[_i];

  make_full_volume (true);
  mkfs (&disk, trim);
  mkfs (&disk, (struct snapshot_discard){ 0 });
  ck_assert_uint_eq (disk.bytes, 10 * GIB);
  ck_assert_uint_le (disk.longest_us,
                     3 * (disk.sync_us + 2 * disk.us_per_mib) + 100 * MS);
}
END_TEST

START_TEST (a_trim_leaves_nothing_if_blocks_are_shared)
{
  struct disk disk = { .sync_us = 60 * MS, .us_per_mib = 100 };

  make_full_volume (true);
  ck_assert_uint_lt (mkfs (&disk, trim), 5 * SECOND);
  ck_assert_uint_eq (disk.bytes, 10 * GIB);
}
END_TEST

/* Here the data would stay without a use, so each request has its own time. */
START_TEST (a_trim_leaves_nothing_after_a_release)
{
  struct disk disk = { .sync_us = 100 * MS, .us_per_mib = 700 };

  make_full_volume (true);
  release_snapshot ();
  mkfs (&disk, trim);
  ck_assert_uint_eq (disk.bytes, 10 * GIB);
}
END_TEST

START_TEST (a_snapshot_of_the_peer_limits_a_trim)
{
  struct disk disk = copying[1];
  struct snapshot_discard request = trim;

  make_full_volume (false);
  request.peer_saves_more = true;
  ck_assert_uint_lt (mkfs (&disk, request), 5 * SECOND);
}
END_TEST

START_TEST (a_trim_without_time_frees_new_data)
{
  struct disk disk = copying[1];

  make_full_volume (true);
  fill (9 * GIB, 4 * MIB, 1);
  mkfs (&disk, trim);
  ck_assert_uint_eq (disk.next, 9 * GIB + 4 * MIB);
  ck_assert_uint_lt (disk.bytes, GIB);
}
END_TEST

START_TEST (fast_zeroing_refuses_to_copy_much)
{
  struct disk disk = copying[0];
  struct snapshot_discard request = {
    .range = { 0, GIB }, .must_be_fast = true, .run = run_step, .opaque = &disk
  };

  make_full_volume (true);
  ck_assert_int_eq (snapshots_discard (snapshots, &request), -1);
  ck_assert_int_eq (errno, EOPNOTSUPP);
  request.range.length = MIB;
  ck_assert_int_eq (snapshots_discard (snapshots, &request), 0);
  ck_assert_uint_eq (disk.bytes, MIB);
}
END_TEST

enum { CLIENTS = 4, STEPS = 3 * CLIENTS };
static uint64_t client_of_step[STEPS];
static unsigned steps;

static uint64_t
waiting_clients (void)
{
  pthread_mutex_lock (&snapshots->lock);
  uint64_t count = snapshots->zero_steps_queued - snapshots->zero_steps_begun;

  pthread_mutex_unlock (&snapshots->lock);
  return count;
}

/* Each of the first steps lasts until all other clients wait. */
static int
record_step (void *opaque, uint64_t offset, uint64_t length)
{
  (void) opaque;
  (void) length;
  if (steps == STEPS)
    return 0;
  client_of_step[steps++] = offset / (2 * GIB);
  while (waiting_clients () < CLIENTS - 1)
    sched_yield ();
  return 0;
}

static void *
run_client (void *request)
{
  ck_assert_int_eq (snapshots_discard (snapshots, request), 0);
  return NULL;
}

START_TEST (zeroing_requests_take_turns)
{
  struct snapshot_discard requests[CLIENTS];
  pthread_t threads[CLIENTS];

  make_full_volume (true);
  for (unsigned i = 0; i < CLIENTS; i++) {
    requests[i] = (struct snapshot_discard){ .range = { 2 * GIB * i, 2 * GIB },
                                             .run = record_step };
    ck_assert_int_eq (
      pthread_create (&threads[i], NULL, run_client, &requests[i]), 0);
  }
  for (unsigned i = 0; i < CLIENTS; i++)
    pthread_join (threads[i], NULL);
  ck_assert_uint_eq (steps, STEPS);
  for (unsigned i = 0; i < STEPS; i++)
    for (unsigned later = i + 1; later < least (i + CLIENTS, STEPS); later++)
      ck_assert_uint_ne (client_of_step[i], client_of_step[later]);
}
END_TEST

int
main (void)
{
  const int disks = sizeof copying / sizeof copying[0];
  Suite *suite = suite_create ("discard");
  TCase *tests = tcase_create ("discard");

  tcase_add_checked_fixture (tests, setup, teardown_discard);
  tcase_set_timeout (tests, 300);
  tcase_add_loop_test (tests, shared_pieces_are_not_read, 0, 2);
  tcase_add_loop_test (tests, pieces_are_copied_if_sharing_fails, 0, 2);
  tcase_add_test (tests, a_released_snapshot_reads_no_whole_piece);
  tcase_add_loop_test (tests, the_snapshot_survives_a_loss_of_power, 0, 3);
  tcase_add_loop_test (tests, a_trim_of_the_whole_volume_ends_in_time, 0,
                       disks);
  tcase_add_loop_test (tests, zeroing_leaves_nothing, 0, disks);
  tcase_add_test (tests, a_trim_leaves_nothing_if_blocks_are_shared);
  tcase_add_test (tests, a_trim_leaves_nothing_after_a_release);
  tcase_add_test (tests, a_snapshot_of_the_peer_limits_a_trim);
  tcase_add_test (tests, a_trim_without_time_frees_new_data);
  tcase_add_test (tests, fast_zeroing_refuses_to_copy_much);
  tcase_add_test (tests, zeroing_requests_take_turns);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
