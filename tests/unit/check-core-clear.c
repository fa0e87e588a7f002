/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-clear.c: when a former primary clears the dirty bits of regions
 * that it wrote before a switchover.
 */
#include <check.h>
#include <stdlib.h>

#include "check-suite.h"
#include "core/pair/active-regions.h"
#define OWNED
#include "core/internal.h"

enum { ME = 1, PEER, WROTE_MS = 1000, SWITCHOVER_MS = 1100 };

static struct core *core;

/* The last write is durable on both nodes, but the write counter does not cover
 * it yet.
 */
static void
setup (void)
{
  core = calloc (1, sizeof *core);
  ck_assert_ptr_nonnull (core);
  core->bitmaps = bitmaps_new (BITMAPS_CHUNK, BITMAPS_CHUNK);
  ck_assert_ptr_nonnull (core->bitmaps);
  bitmaps_set_regions (core->bitmaps, 0, BITMAPS_BLOCK);
  bitmaps_note_write (core->bitmaps, 0, BITMAPS_BLOCK, WROTE_MS);
  record_load (core,
               &(struct gen_record){
                 .node = ME, .primary = PEER, .region_size = BITMAPS_CHUNK });
  core->now_ms = SWITCHOVER_MS;
  active_regions_switched (core);
  core->counters.counting = core->counters.peer_counts = true;
  core->counters.wrote_ms = WROTE_MS;
}

static void
teardown (void)
{
  bitmaps_free (core->bitmaps);
  free (core);
}

static bool
is_dirty_at (uint64_t ms)
{
  core->now_ms = ms;
  active_regions_tick (core);
  return (bitmaps_map (core->bitmaps)[0] & 1) != 0;
}

/* The dirty bit stays set until the increased write counter is durable.  Before
 * that, the new primary could be restored to a state without the write, and
 * only the dirty bit would reveal the difference.
 */
START_TEST (a_region_stays_dirty_until_its_write_is_counted)
{
  ck_assert (is_dirty_at (3000));
  ck_assert (is_dirty_at (5000));
  core->counters.counting_ms = 0; /* the write counter is durable */
  ck_assert (!is_dirty_at (7000));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-clear");
  TCase *tcase = tcase_create ("core-clear");

  tcase_add_checked_fixture (tcase, setup, teardown);
  tcase_add_test (tcase, a_region_stays_dirty_until_its_write_is_counted);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
