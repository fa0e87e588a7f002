/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-clock.c: a machine that was paused has lost time, which its wall
 * clock learns of.  Both clocks are the test's.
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
pass (int64_t boot, int64_t wall)
{
  boot_ms += boot;
  wall_ms += wall;
}

START_TEST (jumps_forward_are_time)
{
  uint64_t began = engine_now_ms ();

  /* Without arbiter=etcd the wall clock is nobody's business. */
  pass (1000, 9000);
  ck_assert_uint_eq (engine_now_ms (), began + 1000);

  engine_watch_pauses ();
  began = engine_now_ms ();
  for (unsigned i = 0; i < 1000; i++) { /* adjusted, as NTP does */
    pass (1000, 1010);
    ck_assert_uint_eq (engine_now_ms (), began + (i + 1) * 1000);
  }
  ck_assert_uint_eq (engine_paused_ms (), 0);

  began = engine_now_ms ();
  pass (10, 60010);
  ck_assert_uint_eq (engine_now_ms (), began + 60010);
  ck_assert_uint_eq (engine_paused_ms (), 60000);
  pass (10, 10);
  ck_assert_uint_eq (engine_now_ms (), began + 60020);

  /* Set back: time goes on. */
  pass (10, -3600000);
  ck_assert_uint_eq (engine_now_ms (), began + 60030);
  pass (10, 10);
  ck_assert_uint_eq (engine_now_ms (), began + 60040);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-clock");
  TCase *tcase = tcase_create ("now");

  tcase_add_test (tcase, jumps_forward_are_time);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
