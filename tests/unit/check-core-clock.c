/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-clock.c: after a virtual machine was paused, only its wall clock
 * jumps forward.  The core's clock must count that jump as elapsed time.  The
 * test fakes the wall clock and the boot clock.
 */
#include <check.h>
#include <time.h>

#include "check-suite.h"
#include "engine/internal.h"

static int64_t boot_ms = 5000000, wall_ms = 1700000000000;

int
clock_gettime (clockid_t clock, struct timespec *now)
{
  int64_t ms = clock == CLOCK_REALTIME ? wall_ms : boot_ms;

  now->tv_sec = ms / 1000;
  now->tv_nsec = ms % 1000 * 1000000;
  return 0;
}

static void
advance_clocks (int64_t boot, int64_t wall)
{
  boot_ms += boot;
  wall_ms += wall;
}

START_TEST (forward_jumps_count_as_elapsed_time)
{
  uint64_t began = engine_now_ms ();

  /* Without arbiter=etcd, the wall clock is ignored. */
  advance_clocks (1000, 9000);
  ck_assert_uint_eq (engine_now_ms (), began + 1000);

  engine_watch_pauses ();
  began = engine_now_ms ();
  for (unsigned i = 0; i < 1000; i++) { /* adjusted, as NTP does */
    advance_clocks (1000, 1010);
    ck_assert_uint_eq (engine_now_ms (), began + (i + 1) * 1000);
  }
  ck_assert_uint_eq (engine_paused_ms (), 0);

  began = engine_now_ms ();
  advance_clocks (10, 60010);
  ck_assert_uint_eq (engine_now_ms (), began + 60010);
  ck_assert_uint_eq (engine_paused_ms (), 60000);
  advance_clocks (10, 10);
  ck_assert_uint_eq (engine_now_ms (), began + 60020);

  /* If the wall clock is set back, the core's clock still advances. */
  advance_clocks (10, -3600000);
  ck_assert_uint_eq (engine_now_ms (), began + 60030);
  advance_clocks (10, 10);
  ck_assert_uint_eq (engine_now_ms (), began + 60040);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-clock");
  TCase *tcase = tcase_create ("now");

  tcase_add_test (tcase, forward_jumps_count_as_elapsed_time);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
