/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-extents.c: compares the reported extents of a volume and its snapshots
 * with a simple model.  nbdkit refuses a reply with a gap.  A backup skips
 * ranges that are reported as unchanged or as zeros.  So extents must be
 * contiguous, each reply must make progress, and no extent may hide data.
 */
#include "check-store.h"
#include "check-suite.h"
#include "engine/internal.h"
#include "splitmix.h"

enum {
  PIECE = SNAPSHOT_PIECE,
  BLOCK = 4096, /* the smallest hole in a file */
  PIECES = 96,
  SIZE = PIECES * PIECE - 1000,
  SEEDS = 12,
};

static struct engine *engine;
static uint8_t now[SIZE], then[SIZE]; /* the volume, the newer snapshot */
static bool written[PIECES];          /* between the two snapshots */

static void
setup_extents (void)
{
  setup ();
  memset (now, 0, sizeof now);
  memset (written, 0, sizeof written);
  engine = calloc (1, sizeof *engine);
  ck_assert_ptr_nonnull (engine);
  must_open (SIZE);
  engine->store = store;
  engine->snapshots.store = snapshots_open (
    store, &(struct snapshots_config){ .beside = file, .node = record.node },
    message, sizeof message);
}

static void
teardown_extents (void)
{
  char command[2 * PATH_BYTES];

  snapshots_close (engine->snapshots.store);
  store_close (store);
  store = NULL;
  free (engine);
  snprintf (command, sizeof command, "rm -rf '%s.snapshots'", file);
  ck_assert_int_eq (system (command), 0);
  teardown ();
}

/* ------------------------------------------------------------- the model */

static void
change (uint64_t offset, uint64_t length, uint8_t value)
{
  if (length > SIZE - offset)
    length = SIZE - offset;
  if (value == 0)
    ck_assert_int_eq (store_zero (store, offset, length, true, false), 0);
  else
    fill (offset, length, value);
  /* Zeros over a piece of zeros are no change. */
  for (uint64_t at = offset - offset % PIECE; at < offset + length; at += PIECE)
    written[at / PIECE] |= value != 0 ||
      !all (now + at, at + PIECE < SIZE ? PIECE : SIZE - at, 0);
  memset (now + offset, value, length);
}

/* Discards every other block of a range, as fstrim does with many small files.
 * The range then has as many extents as blocks.
 */
static void
trim_every_other (uint64_t offset, uint64_t blocks)
{
  offset -= offset % BLOCK;
  for (uint64_t i = 0; i < blocks && offset < SIZE; i++, offset += 2 * BLOCK)
    change (offset, BLOCK, 0);
}

static void
change_at_random (uint64_t *random, unsigned times)
{
  while (times-- > 0) {
    uint64_t offset = splitmix_next (random) % SIZE;
    uint64_t length = 1 + splitmix_next (random) % (4 * PIECE);

    switch (splitmix_next (random) % 4) {
    case 0: trim_every_other (offset, splitmix_next (random) % 300); break;
    case 1: change (offset, length, 0); break;
    default: change (offset, length, (uint8_t) (1 + times % 250));
    }
  }
}

static void
make_snapshot (uint64_t id)
{
  struct snapshot_label label = { .id = id, .made_ms = id, .name = "s" };

  label.name[1] = (char) ('0' + id);
  ck_assert_int_eq (snapshots_make (engine->snapshots.store, &label), 0);
}

/* ----------------------------------------------------------- the replies */

struct reply {
  const uint8_t *bytes; /* the expected content of the export */
  uint64_t next, end, holes;
  bool compares;
};

static void
assert_follows (struct reply *reply, uint64_t offset, uint64_t length)
{
  ck_assert_uint_eq (offset, reply->next);
  ck_assert_uint_gt (length, 0);
  reply->next += length;
  ck_assert_uint_le (reply->next, reply->end);
}

/* Returns true if "written" equals EXPECTED for each piece of the range. */
static bool
all_written_equal (uint64_t offset, uint64_t length, bool expected)
{
  for (uint64_t piece = offset / PIECE; piece * PIECE < offset + length;
       piece++)
    if (written[piece] != expected)
      return false;
  return true;
}

static int
check_extent (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  struct reply *reply = opaque;

  assert_follows (reply, offset, length);
  if (hole)
    ck_assert (all (reply->bytes + offset, length, 0));
  if (reply->compares)
    ck_assert (all_written_equal (offset, length, true));
  reply->holes += hole;
  return 0;
}

static int
check_unchanged (void *opaque, uint64_t offset, uint64_t length)
{
  struct reply *reply = opaque;

  assert_follows (reply, offset, length);
  ck_assert (all_written_equal (offset, length, false));
  return 0;
}

/* Repeats the query until the whole range is covered, as a client does.
 * Returns the number of holes.
 */
static uint64_t
query_range (struct engine_conn *conn, struct reply reply, uint64_t length)
{
  const struct engine_extent_calls calls = { check_extent, check_unchanged,
                                             &reply };

  reply.end = reply.next + length;
  while (reply.next < reply.end) {
    uint64_t before = reply.next, left = reply.end - before;

    ck_assert_int_eq (
      reply.compares
        ? engine_changed_extents (conn, left, before, &calls)
        : engine_extents (conn, left, before, check_extent, &reply),
      0);
    ck_assert_uint_gt (reply.next, before);
  }
  return reply.holes;
}

static void
query_at_random (uint64_t *random, struct engine_conn *conn, bool compares)
{
  struct reply reply = { .bytes = then, .compares = compares };

  query_range (conn, reply, SIZE);
  for (unsigned i = 0; i < 10; i++) {
    reply.next = splitmix_next (random) % SIZE;
    query_range (conn, reply, 1 + splitmix_next (random) % (SIZE - reply.next));
  }
}

/* ----------------------------------------------------------------- tests */

START_TEST (extents_of_any_snapshot)
{
  uint64_t random = (uint64_t) _i;
  struct engine_conn conn = { .engine = engine, .snapshot = 2, .size = SIZE };

  change_at_random (&random, 12);
  make_snapshot (1);
  memset (written, 0, sizeof written);
  change_at_random (&random, (unsigned) _i);
  make_snapshot (2);
  memcpy (then, now, SIZE);
  query_at_random (&random, &conn, false);
  conn.since = 1;
  query_at_random (&random, &conn, true);

  /* Later writes must not affect the extents of the newer snapshot. */
  bool between[PIECES];

  memcpy (between, written, sizeof between);
  change_at_random (&random, 6);
  memcpy (written, between, sizeof between);
  query_at_random (&random, &conn, true);
  conn.since = 0;
  query_at_random (&random, &conn, false);

  struct reply volume = { .bytes = now, .end = SIZE };

  ck_assert_int_eq (store_extents (store, 0, SIZE, check_extent, &volume), 0);
  ck_assert_uint_eq (volume.next, SIZE);
}
END_TEST

START_TEST (a_changed_range_with_many_holes)
{
  enum { HOLES = 300 };
  struct engine_conn conn = {
    .engine = engine, .snapshot = 2, .since = 1, .size = SIZE
  };

  change (0, SIZE, 1);
  make_snapshot (1);
  memset (written, 0, sizeof written);
  trim_every_other (PIECE, HOLES);
  make_snapshot (2);
  memcpy (then, now, SIZE);
  ck_assert_uint_eq (
    query_range (&conn, (struct reply){ .bytes = then, .compares = true },
                 SIZE),
    HOLES);
}
END_TEST

static Suite *
extents_suite (void)
{
  Suite *suite = suite_create ("extents");
  TCase *tests = tcase_create ("extents");

  tcase_add_checked_fixture (tests, setup_extents, teardown_extents);
  tcase_set_timeout (tests, 60);
  tcase_add_loop_test (tests, extents_of_any_snapshot, 0, SEEDS);
  tcase_add_test (tests, a_changed_range_with_many_holes);
  suite_add_tcase (suite, tests);
  return suite;
}

int
main (void)
{
  return run_suite (extents_suite ());
}
