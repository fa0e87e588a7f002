/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-snapshot.c: snapshots of an open store.  A snapshot keeps its content
 * across writes, deletions of other snapshots, and restarts.  Further tests
 * cover snapshot files that are damaged or cannot grow.
 */
#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <time.h>

#include "check-store.h"
#include "check-suite.h"
#include "splitmix.h"
#include "snapshot/snapshot.h"

enum {
  PIECE = SNAPSHOT_PIECE,
  PIECES = 40,
  SIZE = PIECES * PIECE - 1000,
  MODELS = 12,
};

static char snapshots_folder[PATH_BYTES + 16];
static struct snapshots *snapshots;
static char why[MESSAGE_BYTES];
static enum snapshot_when_full when_full;

static void
open_all (uint64_t size)
{
  must_open (size);
  const struct snapshots_config config = { .beside = file,
                                           .node = record.node,
                                           .when_full = when_full };

  snapshots = snapshots_open (store, &config, why, sizeof why);
  ck_assert_ptr_nonnull (snapshots);
}

static void
close_all (void)
{
  snapshots_close (snapshots);
  snapshots = NULL;
  store_close (store);
  store = NULL;
}

static void
reopen_all (void)
{
  close_all ();
  open_all (0);
}

static void
reclaim_all (void)
{
  while (snapshots_reclaim (snapshots))
    continue;
}

static void
setup_snapshots (void)
{
  setup ();
  snprintf (snapshots_folder, sizeof snapshots_folder, "%s.snapshots", file);
}

static void
teardown_snapshots (void)
{
  char command[3 * PATH_BYTES];

  close_all ();
  snprintf (command, sizeof command, "rm -rf '%s'", snapshots_folder);
  ck_assert_int_eq (system (command), 0);
  teardown ();
}

static int
make (uint64_t id)
{
  struct snapshot_label label = { .id = id, .made_ms = id * 1000 };

  snprintf (label.name, sizeof label.name, "s%llu", (unsigned long long) id);
  return snapshots_make (snapshots, &label);
}

static void
assert_snapshot (uint64_t id, uint64_t offset, uint64_t length, uint8_t value)
{
  uint8_t *buffer = malloc (length);

  ck_assert_ptr_nonnull (buffer);
  ck_assert_int_eq (snapshots_read (snapshots, id, buffer, length, offset), 0);
  ck_assert (all (buffer, length, value));
  free (buffer);
}

static char *
old_file (uint64_t id)
{
  static char path[3 * PATH_BYTES];

  snprintf (path, sizeof path, "%s/%016llx.old", snapshots_folder,
            (unsigned long long) id);
  return path;
}

/* Checks that snapshot ID is lost, and that the volume still accepts writes. */
static void
assert_lost (uint64_t id, int error)
{
  struct snapshot_info info;
  char name[32];
  uint8_t byte;

  snprintf (name, sizeof name, "s%llu", (unsigned long long) id);
  ck_assert_int_eq (snapshots_find (snapshots, name, &info), 0);
  ck_assert_int_eq (info.state, SNAPSHOT_LOST);
  if (error != 0)
    ck_assert_int_eq (info.error, error);
  ck_assert_int_eq (snapshots_read (snapshots, id, &byte, 1, 0), -1);
  ck_assert_int_eq (errno, EIO);
  ck_assert_int_eq (snapshots_add_reader (snapshots, id), -1);
  fill (5, 10, 99);
  assert_bytes (5, 10, 99);
}

/* --- content ----------------------------------------------------------- */

START_TEST (a_snapshot_stays_as_it_was)
{
  open_all (SIZE);
  fill (0, 3 * PIECE, 1);
  ck_assert_int_eq (make (7), 0);
  fill (PIECE + 5, 10, 2);
  ck_assert_int_eq (store_zero (store, 2 * PIECE, PIECE, true, false), 0);
  fill (SIZE - 1, 1, 3);
  assert_snapshot (7, 0, 3 * PIECE, 1);
  assert_snapshot (7, 3 * PIECE, SIZE - 3 * PIECE, 0);
  assert_bytes (PIECE + 5, 10, 2);
  assert_bytes (2 * PIECE, PIECE, 0);
  reopen_all ();
  assert_snapshot (7, 0, 3 * PIECE, 1);
  assert_snapshot (7, 3 * PIECE, SIZE - 3 * PIECE, 0);
}
END_TEST

START_TEST (names_ids_and_count_are_checked)
{
  struct snapshot_label label = { .id = 1, .name = "-x" };
  struct snapshot_info list[SNAPSHOTS_MAX];

  ck_assert (snapshot_is_name ("2026-12-23T12:40+0100_a.b@c"));
  ck_assert (!snapshot_is_name (""));
  ck_assert (!snapshot_is_name ("a/b"));
  ck_assert (!snapshot_is_name ("a b"));
  open_all (SIZE);
  ck_assert_int_eq (snapshots_list (snapshots, list), 0);
  ck_assert (!exists (snapshots_folder));
  ck_assert_int_eq (snapshots_make (snapshots, &label), -1);
  ck_assert_int_eq (errno, EINVAL);
  ck_assert_int_eq (make (1), 0);
  ck_assert_int_eq (make (1), -1);
  ck_assert_int_eq (errno, EEXIST);
  ck_assert_int_eq (snapshots_delete (snapshots, 2), -1);
  ck_assert_int_eq (errno, ENOENT);
  for (uint64_t id = 2; id <= SNAPSHOTS_MAX; id++)
    ck_assert_int_eq (make (id), 0);
  ck_assert_int_eq (make (1000), -1);
  ck_assert_int_eq (errno, EMFILE);
  ck_assert_uint_eq (snapshots_list (snapshots, list), SNAPSHOTS_MAX);
  ck_assert_str_eq (list[4].label.name, "s5");
}
END_TEST

START_TEST (a_snapshot_with_a_reader_is_not_deleted)
{
  open_all (SIZE);
  ck_assert_int_eq (make (1), 0);
  ck_assert_int_eq (snapshots_add_reader (snapshots, 1), 0);
  ck_assert_int_eq (snapshots_delete (snapshots, 1), -1);
  ck_assert_int_eq (errno, EBUSY);
  snapshots_remove_reader (snapshots, 1);
  ck_assert_int_eq (snapshots_delete (snapshots, 1), 0);
  reclaim_all ();
  ck_assert (!exists (old_file (1)));
  ck_assert (!snapshots_any (snapshots));
}
END_TEST

static int
count_data (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  uint64_t *sums = opaque;

  ck_assert_uint_eq (offset, sums[2]);
  sums[2] += length;
  sums[hole] += length;
  return 0;
}

START_TEST (extents_show_the_state_at_creation)
{
  uint64_t sums[3] = { 0 };

  open_all (SIZE);
  fill (PIECE, 2 * PIECE, 1);
  fill (10 * PIECE, PIECE, 1);
  ck_assert_int_eq (make (1), 0);
  ck_assert_int_eq (store_zero (store, PIECE, PIECE, true, false), 0);
  fill (20 * PIECE, PIECE, 1);
  while (sums[2] < SIZE)
    ck_assert_int_eq (
      snapshots_extents (snapshots, 1,
                         (struct snapshot_range){ sums[2], SIZE - sums[2] },
                         count_data, sums),
      0);
  ck_assert_uint_eq (sums[0], 3 * PIECE);
  ck_assert_uint_eq (sums[1], SIZE - 3 * PIECE);
}
END_TEST

/* --- against a model --------------------------------------------------- */

struct model {
  bool there, released;
  uint8_t bytes[SIZE];
};

static struct model models[MODELS + 1];              /* [0]: the volume */
static bool touched[MODELS + 1][MODELS + 1][PIECES]; /* [from][to] */

static int
note_change (void *opaque, uint64_t offset, uint64_t length)
{
  bool *changed = opaque;

  for (uint64_t piece = offset / PIECE; piece * PIECE < offset + length;
       piece++)
    changed[piece] = true;
  return 0;
}

static void
compare (uint64_t id)
{
  static uint8_t buffer[SIZE];
  const struct model *model = &models[id];
  bool changed[PIECES] = { false };

  if (!model->there)
    return;
  int r = snapshots_read (snapshots, id, buffer, SIZE, 0);
  if (model->released)
    ck_assert_int_eq (r, -1);
  else {
    ck_assert_int_eq (r, 0);
    ck_assert_mem_eq (buffer, model->bytes, SIZE);
  }
  for (uint64_t to = id + 1; to <= MODELS + 1; to++) {
    if (to <= MODELS && !models[to].there)
      continue;
    memset (changed, 0, sizeof changed);
    ck_assert_int_eq (
      snapshots_changes (
        snapshots, (struct snapshot_interval){ id, to <= MODELS ? to : 0 },
        (struct snapshot_range){ 0, SIZE }, note_change, changed),
      0);
    ck_assert_mem_eq (changed, touched[id][to % (MODELS + 1)], PIECES);
  }
}

static void
change (uint64_t *random, uint64_t newest)
{
  uint64_t offset = splitmix_next (random) % SIZE;
  uint64_t length = 1 + splitmix_next (random) % (3 * PIECE);
  uint8_t value = (uint8_t) (splitmix_next (random) % 4);

  if (length > SIZE - offset)
    length = SIZE - offset;
  if (value == 0)
    ck_assert_int_eq (store_zero (store, offset, length, true, false), 0);
  else
    fill (offset, length, value);
  for (uint64_t at = offset - offset % PIECE; at < offset + length;
       at += PIECE) {
    /* Zeros over a piece of zeros are no change. */
    if (value == 0 &&
        all (models[0].bytes + at, at + PIECE < SIZE ? PIECE : SIZE - at, 0))
      continue;
    for (uint64_t id = 1; id <= newest; id++)
      for (uint64_t to = newest + 1; to <= MODELS + 1; to++)
        touched[id][to % (MODELS + 1)][at / PIECE] = true;
  }
  memset (models[0].bytes + offset, value, length);
}

START_TEST (random_operations_match_the_model)
{
  uint64_t random = (uint64_t) _i, newest = 0;

  memset (models, 0, sizeof models);
  memset (touched, 0, sizeof touched);
  open_all (SIZE);
  for (unsigned step = 0; step < 150; step++) {
    uint64_t id = 1 + splitmix_next (&random) % MODELS;
    struct model *model = &models[id];

    switch (splitmix_next (&random) % 12) {
    case 0:
      if (newest == MODELS)
        break;
      ck_assert_int_eq (make (++newest), 0);
      models[newest].there = true;
      memcpy (models[newest].bytes, models[0].bytes, SIZE);
      break;
    case 1:
      ck_assert_int_eq (snapshots_delete (snapshots, id),
                        model->there ? 0 : -1);
      model->there = false;
      break;
    case 2:
      if (!model->there || splitmix_next (&random) % 2 == 0)
        break;
      ck_assert_int_eq (snapshots_release (snapshots, id), 0);
      model->released = true;
      break;
    case 3: reopen_all (); break;
    case 4:
    case 5:
    case 6: snapshots_reclaim (snapshots); break;
    default: change (&random, newest);
    }
    if (step % 10 == 9)
      for (id = 1; id <= newest; id++)
        compare (id);
  }
  reclaim_all ();
  for (uint64_t id = 1; id <= newest; id++)
    compare (id);
}
END_TEST

/* --- concurrency ------------------------------------------------------- */

static void *
write_all (void *opaque)
{
  uint64_t random = *(uint64_t *) opaque;

  for (unsigned i = 0; i < 300; i++)
    fill (splitmix_next (&random) % (SIZE - 70000),
          1 + splitmix_next (&random) % 70000, 2);
  return NULL;
}

START_TEST (writers_and_readers)
{
  enum { THREADS = 4 };
  pthread_t threads[THREADS];
  uint64_t seeds[THREADS];

  open_all (SIZE);
  fill (0, SIZE, 1);
  ck_assert_int_eq (make (1), 0);
  for (unsigned i = 0; i < THREADS; i++) {
    seeds[i] = i;
    ck_assert_int_eq (pthread_create (&threads[i], NULL, write_all, &seeds[i]),
                      0);
  }
  for (unsigned i = 0; i < 50; i++)
    assert_snapshot (1, 0, SIZE, 1);
  for (unsigned i = 0; i < THREADS; i++)
    ck_assert_int_eq (pthread_join (threads[i], NULL), 0);
  assert_snapshot (1, 0, SIZE, 1);
}
END_TEST

static void *
delete_newer (void *opaque)
{
  for (uint64_t id = *(uint64_t *) opaque; id > 1; id--) {
    ck_assert_int_eq (snapshots_delete (snapshots, id), 0);
    reclaim_all ();
  }
  return NULL;
}

/* Each deletion changes the file that gets old content, and moves pieces away
 * from under the reader.
 */
START_TEST (deletions_during_writes_and_reads)
{
  uint64_t seed = (uint64_t) _i, newest = 8;
  pthread_t writer, deleter;

  open_all (SIZE);
  fill (0, SIZE, 1);
  for (uint64_t id = 1; id <= newest; id++) {
    ck_assert_int_eq (make (id), 0);
    fill (id * 3 * PIECE, 4 * PIECE, (uint8_t) (id + 2));
  }
  ck_assert_int_eq (pthread_create (&writer, NULL, write_all, &seed), 0);
  ck_assert_int_eq (pthread_create (&deleter, NULL, delete_newer, &newest), 0);
  while (pthread_tryjoin_np (deleter, NULL) != 0)
    assert_snapshot (1, 0, SIZE, 1);
  ck_assert_int_eq (pthread_join (writer, NULL), 0);
  reopen_all ();
  assert_snapshot (1, 0, SIZE, 1);
}
END_TEST

/* --- space ------------------------------------------------------------- */

static uint64_t
disk_pieces (uint64_t id)
{
  struct stat st;

  return stat (old_file (id), &st) == 0 ? (uint64_t) st.st_blocks * 512 / PIECE
                                        : 0;
}

/* The node is restarted after each number of steps.  The files never use more
 * than before the deletion.
 */
START_TEST (a_deletion_needs_no_room)
{
  enum { COUNT = 150, SHARED = 10 };

  open_all (COUNT * PIECE);
  fill (0, COUNT * PIECE, 1);
  ck_assert_int_eq (make (1), 0);
  fill (0, SHARED * PIECE, 2);
  ck_assert_int_eq (make (2), 0);
  fill (0, COUNT * PIECE, 3);
  ck_assert_int_eq (snapshots_delete (snapshots, 2), 0);
  for (int step = 0; snapshots_reclaim (snapshots); step++) {
    ck_assert_uint_le (disk_pieces (1) + disk_pieces (2), COUNT);
    if (step == _i)
      reopen_all ();
    assert_snapshot (1, 0, COUNT * PIECE, 1);
  }
  ck_assert (!exists (old_file (2)));
}
END_TEST

START_TEST (a_deletion_frees_its_slot_at_once)
{
  open_all (SIZE);
  fill (0, SIZE, 1);
  for (uint64_t id = 1; id <= SNAPSHOTS_MAX; id++)
    ck_assert_int_eq (make (id), 0);
  for (uint64_t id = SNAPSHOTS_MAX; id < SNAPSHOTS_MAX + 3; id++) {
    fill (id % PIECES * PIECE, PIECE, 2);
    ck_assert_int_eq (snapshots_delete (snapshots, id), 0);
    ck_assert_int_eq (make (id + 1), 0);
  }
  reopen_all ();
  ck_assert_str_eq (why, "");
  assert_snapshot (1, 0, SIZE, 1);
  reclaim_all ();
  reopen_all ();
  assert_snapshot (SNAPSHOTS_MAX - 1, 0, SIZE, 1);
}
END_TEST

static int
sum_changes (void *opaque, uint64_t offset, uint64_t length)
{
  (void) offset;
  *(uint64_t *) opaque += length;
  return 0;
}

START_TEST (discarded_holes_are_no_changes)
{
  const uint64_t size = UINT64_C (1) << 40, far = size - 5 * PIECE;
  uint64_t changed = 0;

  open_all (size);
  fill (7 * PIECE, 100 * PIECE, 1);
  fill (far, 1, 1);
  ck_assert_int_eq (make (1), 0);
  ck_assert_int_eq (store_zero (store, 0, size, true, false), 0);
  ck_assert_int_eq (snapshots_changes (snapshots,
                                       (struct snapshot_interval){ 1, 0 },
                                       (struct snapshot_range){ 0, size },
                                       sum_changes, &changed),
                    0);
  ck_assert_uint_eq (changed, 101 * PIECE);
  assert_snapshot (1, 7 * PIECE, 100 * PIECE, 1);
  assert_snapshot (1, far, 1, 1);
}
END_TEST

/* --- failures ---------------------------------------------------------- */

/* The node crashes while it copies a piece to the snapshot.  The write that
 * waited for the copy never reached the volume.  The torn copy must be ignored.
 */
START_TEST (a_copy_that_was_not_finished)
{
  static uint8_t old[PIECE];
  const uint64_t content_at = PIECE; /* after the journal */

  memset (old, 1, sizeof old);
  open_all (SIZE);
  fill (0, 2 * PIECE, 1);
  ck_assert_int_eq (make (1), 0);
  fill (0, 10, 2);
  fill (PIECE, 10, 2);
  close_all ();
  write_file (file, PIECE, old, PIECE);
  write_file (old_file (1), content_at + PIECE + 100, "torn", 4);
  open_all (0);
  assert_snapshot (1, 0, 2 * PIECE, 1);
  fill (PIECE, 10, 3);
  assert_snapshot (1, 0, 2 * PIECE, 1);
  reopen_all ();
  assert_snapshot (1, 0, 2 * PIECE, 1);
}
END_TEST

START_TEST (a_damaged_index)
{
  uint8_t bytes[60000];

  open_all (SIZE);
  ck_assert_int_eq (make (1), 0);
  close_all ();
  memset (bytes, 0x55, sizeof bytes);
  char path[3 * PATH_BYTES];
  snprintf (path, sizeof path, "%s/index", snapshots_folder);
  write_file (path, 0, bytes, sizeof bytes);
  open_all (0);
  ck_assert_ptr_nonnull (strstr (why, "damaged"));
  ck_assert (!snapshots_any (snapshots));
  fill (0, 10, 1);
  ck_assert_int_eq (make (2), 0);
  fill (0, 10, 2);
  reopen_all ();
  ck_assert_str_eq (why, "");
  assert_snapshot (2, 0, 10, 1);
}
END_TEST

/* Older snapshots are lost too, because they need the files of newer ones. */
START_TEST (a_missing_file)
{
  open_all (SIZE);
  for (uint64_t id = 1; id <= 3; id++) {
    ck_assert_int_eq (make (id), 0);
    fill (0, PIECE, (uint8_t) id);
  }
  close_all ();
  ck_assert_int_eq (unlink (old_file (2)), 0);
  open_all (0);
  ck_assert_ptr_nonnull (strstr (why, "\"s2\""));
  assert_snapshot (3, 0, PIECE, 2);
  assert_lost (2, ENOENT);
  assert_lost (1, ENOENT);
  reopen_all ();
  assert_lost (1, ENOENT);
  /* The peer may still have the snapshot, so a rollback is possible. */
  ck_assert_int_eq (make (4), 0);
  ck_assert_int_eq (snapshots_set_rollback (snapshots, 1, 0), 0);
}
END_TEST

START_TEST (snapshots_of_another_copy_are_ignored)
{
  open_all (SIZE);
  ck_assert_int_eq (make (1), 0);
  close_all ();
  ck_assert_int_eq (unlink (meta), 0);
  open_all (SIZE);
  ck_assert_ptr_nonnull (strstr (why, "another copy"));
  ck_assert (!snapshots_any (snapshots));
}
END_TEST

/* The snapshot's file has no room for the old content.  The snapshot is lost,
 * but the write succeeds.
 */
START_TEST (no_room)
{
  struct rlimit limit, lower;

  open_all (SIZE);
  fill (0, SIZE, 1);
  ck_assert_int_eq (make (1), 0);
  fill (0, 10, 2);
  signal (SIGXFSZ, SIG_IGN);
  ck_assert_int_eq (getrlimit (RLIMIT_FSIZE, &limit), 0);
  lower = limit;
  lower.rlim_cur = SIZE;
  ck_assert_int_eq (setrlimit (RLIMIT_FSIZE, &lower), 0);
  fill (SIZE - 10, 10, 3);
  assert_bytes (SIZE - 10, 10, 3);
  assert_lost (1, EFBIG);
  ck_assert_int_eq (setrlimit (RLIMIT_FSIZE, &limit), 0);
  ck_assert_uint_eq (file_bytes (old_file (1)), 0);
  reopen_all ();
  assert_lost (1, EFBIG);
  ck_assert_int_eq (make (2), 0);
  fill (0, SIZE, 4);
  assert_snapshot (2, 20, 100, 1);
}
END_TEST

/* With when-full=keep-snapshots, the write fails, whatever the error is. */
START_TEST (failed_copy_keeps_snapshot)
{
  const struct snapshot_write write = { .offset = SIZE - 10, .length = 10 };
  struct rlimit limit, lower;

  when_full = SNAPSHOT_FULL_KEEP;
  open_all (SIZE);
  fill (0, SIZE, 1);
  ck_assert_int_eq (make (1), 0);
  signal (SIGXFSZ, SIG_IGN);
  ck_assert_int_eq (getrlimit (RLIMIT_FSIZE, &limit), 0);
  lower = limit;
  lower.rlim_cur = SIZE;
  ck_assert_int_eq (setrlimit (RLIMIT_FSIZE, &lower), 0);
  ck_assert_int_eq (snapshots_before_writes (snapshots, &write, 1), -1);
  ck_assert_int_eq (errno, EFBIG);
  ck_assert_int_eq (setrlimit (RLIMIT_FSIZE, &limit), 0);
  fill (SIZE - 10, 10, 3);
  reopen_all ();
  assert_snapshot (1, SIZE - 10, 10, 1);
  when_full = SNAPSHOT_FULL_DROP;
}
END_TEST

/* A rollback is recorded durably, even on a node that has no snapshots. */
START_TEST (rollback_is_remembered)
{
  open_all (SIZE);
  ck_assert_uint_eq (snapshots_rollback (snapshots), 0);
  ck_assert_int_eq (snapshots_set_rollback (snapshots, 7, 0), 0);
  reopen_all ();
  ck_assert_uint_eq (snapshots_rollback (snapshots), 7);
  ck_assert_int_eq (make (7), 0);
  ck_assert_int_eq (snapshots_delete (snapshots, 7), -1);
  ck_assert_int_eq (errno, ETXTBSY);
  ck_assert_int_eq (snapshots_set_rollback (snapshots, 0, 0), 0);
  ck_assert_int_eq (snapshots_delete (snapshots, 7), 0);
  reopen_all ();
  ck_assert_uint_eq (snapshots_rollback (snapshots), 0);
}
END_TEST

/* The size limit also applies to snapshots that are created while it is set. */
START_TEST (size_after_a_rollback_is_remembered)
{
  static struct snapshot_info list[SNAPSHOTS_MAX];

  open_all (SIZE);
  ck_assert_int_eq (make (1), 0);
  ck_assert_int_eq (snapshots_set_rollback (snapshots, 0, SIZE / 2), 0);
  ck_assert_int_eq (make (2), 0);
  reopen_all ();
  ck_assert_uint_eq (snapshots_limit (snapshots), SIZE / 2);
  ck_assert_int_eq (snapshots_set_rollback (snapshots, 0, 0), 0);
  ck_assert_int_eq (make (3), 0);
  reopen_all ();
  ck_assert_uint_eq (snapshots_limit (snapshots), 0);
  ck_assert_uint_eq (snapshots_list (snapshots, list), 3);
  ck_assert_uint_eq (list[0].size, SIZE);
  ck_assert_uint_eq (list[1].size, SIZE / 2);
  ck_assert_uint_eq (list[2].size, SIZE);
}
END_TEST

static bool
is_listed (uint64_t id, bool confirmed)
{
  struct snapshot_missed list[SNAPSHOTS_MISSED];
  uint32_t count = snapshots_missed (snapshots, list);

  while (count-- > 0)
    if (list[count].id == id)
      return list[count].is_confirmed == confirmed;
  return false;
}

static bool
is_missed (uint64_t id)
{
  return is_listed (id, false);
}

/* Deletions and releases are remembered until the peer has confirmed them.
 * This includes snapshots that only the peer had.
 */
START_TEST (deletions_are_remembered)
{
  const struct snapshot_label there = { .id = 9, .made_ms = 9000 };
  uint64_t confirmed = 1;

  open_all (SIZE);
  ck_assert_int_eq (snapshots_delete_at_peer (snapshots, &there), 0);
  for (uint64_t id = 1; id <= 3; id++)
    ck_assert_int_eq (make (id), 0);
  ck_assert_int_eq (snapshots_delete (snapshots, 1), 0);
  ck_assert_int_eq (snapshots_release (snapshots, 2), 0);
  reclaim_all ();
  reopen_all ();
  ck_assert (is_missed (1) && is_missed (2) && !is_missed (3) && is_missed (9));
  ck_assert_int_eq (snapshots_confirm_missed (snapshots, &confirmed, 1), 0);
  reopen_all ();
  ck_assert (is_listed (1, true) && is_missed (2) && is_missed (9));
  ck_assert_int_eq (snapshots_forget_confirmed (snapshots), 0);
  reopen_all ();
  ck_assert (!is_listed (1, true) && is_missed (2) && is_missed (9));
}
END_TEST

/* The rounds of a mirror displace neither a pending deletion, nor the confirmed
 * deletion of a snapshot that has existed for a day.
 */
START_TEST (short_lived_snapshots_are_forgotten_first)
{
  const uint64_t now_ms = (uint64_t) time (NULL) * 1000;

  open_all (SIZE);
  for (uint64_t id = 1; id <= SNAPSHOTS_MISSED + 5; id++) {
    const struct snapshot_label label = {
      .id = id, .made_ms = now_ms - (id == 2 ? 86400000 : 60000)
    };

    ck_assert_int_eq (snapshots_delete_at_peer (snapshots, &label), 0);
    ck_assert (is_missed (id));
    if (id > 1)
      ck_assert_int_eq (snapshots_confirm_missed (snapshots, &id, 1), 0);
  }
  reopen_all ();
  ck_assert (is_missed (1) && is_listed (2, true));
}
END_TEST

/* A full list drops the newest snapshot, because a disconnected peer can only
 * have the oldest ones.
 */
START_TEST (a_full_deletion_list_drops_the_newest)
{
  struct snapshot_missed list[SNAPSHOTS_MISSED];
  uint64_t id;

  open_all (SIZE);
  for (id = 1; id <= SNAPSHOTS_MISSED + 50; id++) {
    const struct snapshot_label label = { .id = id, .made_ms = id * 1000 };

    ck_assert_int_eq (snapshots_delete_at_peer (snapshots, &label), 0);
  }
  reopen_all ();
  ck_assert_uint_eq (snapshots_missed (snapshots, list), SNAPSHOTS_MISSED);
  for (id = 1; id <= SNAPSHOTS_MAX; id++)
    ck_assert (is_missed (id));
}
END_TEST

START_TEST (a_blocked_snapshot_refuses_readers)
{
  open_all (SIZE);
  ck_assert_int_eq (make (1), 0);
  ck_assert_int_eq (snapshots_add_reader (snapshots, 1), 0);
  ck_assert_int_eq (snapshots_block_readers (snapshots, 1, SNAPSHOT_DELETED),
                    -1);
  ck_assert_int_eq (errno, EBUSY);
  snapshots_remove_reader (snapshots, 1);
  ck_assert_int_eq (snapshots_block_readers (snapshots, 1, SNAPSHOT_DELETED),
                    0);
  ck_assert_int_eq (snapshots_add_reader (snapshots, 1), -1);
  ck_assert_int_eq (errno, EBUSY);
  snapshots_unblock_readers (snapshots, 1);
  ck_assert_int_eq (snapshots_add_reader (snapshots, 1), 0);
  snapshots_remove_reader (snapshots, 1);
}
END_TEST

/* --- void lists -------------------------------------------------------- */

static int
add_length (void *sum, uint64_t offset, uint64_t length)
{
  (void) offset;
  *(uint64_t *) sum += length;
  return 0;
}

static uint64_t
listed_bytes (uint64_t from, uint64_t to)
{
  uint64_t sum = 0;

  ck_assert_int_eq (
    snapshots_changes (snapshots, (struct snapshot_interval){ from, to },
                       (struct snapshot_range){ 0, SIZE }, add_length, &sum),
    0);
  return sum;
}

START_TEST (a_void_list_outlasts_its_snapshot)
{
  open_all (SIZE);
  for (uint64_t id = 1; id <= 4; id++) {
    ck_assert_int_eq (make (id), 0);
    fill (id * PIECE, 1, 1);
  }
  ck_assert (snapshots_void (snapshots, 3));
  ck_assert (!snapshots_void (snapshots, 3));
  reopen_all ();
  ck_assert_uint_eq (listed_bytes (1, 3), 2 * PIECE);
  ck_assert_uint_eq (listed_bytes (2, 4), SIZE);
  ck_assert_int_eq (snapshots_delete (snapshots, 3), 0);
  ck_assert_uint_eq (listed_bytes (2, 4), SIZE);
  reclaim_all ();
  reopen_all ();
  ck_assert_uint_eq (listed_bytes (1, 2), PIECE);
  ck_assert_uint_eq (listed_bytes (2, 4), SIZE);
  ck_assert_uint_eq (listed_bytes (4, 0), PIECE);
  assert_snapshot (2, 2 * PIECE, 3 * PIECE, 0);
}
END_TEST

/* The node has crashed after the store accepted the changed data. */
START_TEST (a_noted_change_makes_the_list_void_once)
{
  open_all (SIZE);
  ck_assert_int_eq (make (1), 0);
  close_all ();
  snapshots_note_change (file);
  open_all (0);
  ck_assert_ptr_nonnull (strstr (why, "void"));
  ck_assert_int_eq (make (2), 0);
  reopen_all ();
  ck_assert_str_eq (why, "");
  ck_assert_uint_eq (listed_bytes (1, 2), SIZE);
  ck_assert_uint_eq (listed_bytes (2, 0), 0);
}
END_TEST

static Suite *
snapshot_suite (void)
{
  Suite *suite = suite_create ("snapshot");
  TCase *tests = tcase_create ("content");

  tcase_add_checked_fixture (tests, setup_snapshots, teardown_snapshots);
  tcase_set_timeout (tests, 60);
  tcase_add_test (tests, a_snapshot_stays_as_it_was);
  tcase_add_test (tests, names_ids_and_count_are_checked);
  tcase_add_test (tests, a_snapshot_with_a_reader_is_not_deleted);
  tcase_add_test (tests, extents_show_the_state_at_creation);
  tcase_add_loop_test (tests, random_operations_match_the_model, 0,
                       short_or_long (4, 16));
  tcase_add_test (tests, writers_and_readers);
  tcase_add_loop_test (tests, deletions_during_writes_and_reads, 0, 4);
  tcase_add_loop_test (tests, a_deletion_needs_no_room, 0, 6);
  tcase_add_test (tests, a_deletion_frees_its_slot_at_once);
  tcase_add_test (tests, discarded_holes_are_no_changes);
  tcase_add_test (tests, a_copy_that_was_not_finished);
  tcase_add_test (tests, a_damaged_index);
  tcase_add_test (tests, a_missing_file);
  tcase_add_test (tests, snapshots_of_another_copy_are_ignored);
  tcase_add_test (tests, no_room);
  tcase_add_test (tests, failed_copy_keeps_snapshot);
  tcase_add_test (tests, rollback_is_remembered);
  tcase_add_test (tests, size_after_a_rollback_is_remembered);
  tcase_add_test (tests, deletions_are_remembered);
  tcase_add_test (tests, short_lived_snapshots_are_forgotten_first);
  tcase_add_test (tests, a_full_deletion_list_drops_the_newest);
  tcase_add_test (tests, a_blocked_snapshot_refuses_readers);
  tcase_add_test (tests, a_void_list_outlasts_its_snapshot);
  tcase_add_test (tests, a_noted_change_makes_the_list_void_once);
  suite_add_tcase (suite, tests);
  return suite;
}

int
main (void)
{
  return run_suite (snapshot_suite ());
}
