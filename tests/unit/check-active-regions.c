/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-active-regions.c: only a burst of scattered writes sets whole groups of
 * dirty bits, and the unused bits are cleared after it.
 */
#define OWNED
#include "check-suite.h"
#include "core/internal.h"

/* Each group has one byte of the map. */
enum { REGION = 1024 * 1024, GROUP = 8, GROUPS = 16, BURST = 3 };

static struct core *core;

static void
setup (void)
{
  const struct core_config config = { .heartbeat_ms = 200,
                                      .dead_ms = 1000,
                                      .group = { GROUP, 2 },
                                      .burst_writes = BURST };
  const struct gen_record record = { .size = GROUPS * GROUP * REGION,
                                     .region_size = REGION };

  core = core_new (&config, &record, NULL, 0);
  ck_assert_ptr_nonnull (core);
  core->peering.relation = REL_SYNC;
  core->now_ms = 1;
}

static void
teardown (void)
{
  bitmaps_check (core->bitmaps);
  core_free (core);
}

static void
pass_time (uint64_t ms)
{
  core->now_ms += ms;
  active_regions_tick (core);
}

/* Writes to the first region of GROUP, and returns the group's bits. */
static uint8_t
write_to (uint64_t group)
{
  uint64_t offset = group * GROUP * REGION;

  bitmaps_note_write (core->bitmaps, offset, 1, core->now_ms);
  ck_assert (!active_regions_set (core, offset, 1));
  return bitmaps_map (core->bitmaps)[group];
}

START_TEST (slow_writes_are_no_burst)
{
  for (uint64_t group = 0; group < GROUPS; group++) {
    if (group % BURST == 0)
      pass_time (1000);
    ck_assert_uint_eq (write_to (group), 1);
  }
}
END_TEST

START_TEST (a_waiting_write_counts_once)
{
  for (int i = 0; i < 2 * BURST; i++)
    ck_assert_uint_eq (write_to (0), 1);
}
END_TEST

START_TEST (a_burst_begins_and_ends)
{
  for (uint64_t group = 0; group < BURST; group++)
    ck_assert_uint_eq (write_to (group), 1);
  ck_assert_uint_eq (write_to (BURST), 0xff);

  pass_time (CORE_REGION_IDLE_MS - 1000);
  ck_assert_uint_eq (bitmaps_map (core->bitmaps)[BURST], 0xff);
  ck_assert_uint_eq (write_to (BURST + 1), 0xff);

  pass_time (1000);
  ck_assert_mem_eq (bitmaps_map (core->bitmaps) + BURST, "\1\1", 2);
  ck_assert_uint_eq (write_to (BURST + 2), 1);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("active regions");
  TCase *tcase = tcase_create ("bursts");

  tcase_add_checked_fixture (tcase, setup, teardown);
  tcase_add_test (tcase, slow_writes_are_no_burst);
  tcase_add_test (tcase, a_waiting_write_counts_once);
  tcase_add_test (tcase, a_burst_begins_and_ends);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
