/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-stalls.c: which waits of requests are a problem, and for how long.
 */
#include "base/stalls.h"
#include "check-suite.h"

enum { START_MS = 1000000, DEAD_MS = 1000, MINUTE_MS = 60000 };

static struct stalls stalls;
static char text[STALLS_TEXT];
static uint64_t now_ms;

static void
set_up (void)
{
  stalls_init (&stalls, DEAD_MS);
  now_ms = START_MS;
}

static void
serve (uint64_t took_ms)
{
  now_ms += took_ms;
  stalls_add (&stalls, now_ms - took_ms, now_ms);
}

static bool
is_problem (void)
{
  return stalls_describe (&stalls, now_ms, now_ms, text);
}

START_TEST (a_long_wait_is_a_problem_until_it_ends)
{
  ck_assert (!stalls_describe (&stalls, now_ms - 14999, now_ms, text));
  ck_assert (stalls_describe (&stalls, now_ms - 15000, now_ms, text));
  ck_assert_str_eq (text, "a request has been waiting for 15 s");
  serve (15000);
  ck_assert (!is_problem ());
}
END_TEST

START_TEST (repeated_stalls_outlast_the_interval_of_the_monitor)
{
  for (int i = 0; i < 3; i++) {
    ck_assert (!is_problem ());
    now_ms += MINUTE_MS;
    serve (4000);
  }
  now_ms += MINUTE_MS + 15000;
  ck_assert (is_problem ());
  ck_assert_str_eq (text,
                    "requests have stalled repeatedly, the last time for 4 s");
  now_ms += 15000;
  ck_assert (!is_problem ());
}
END_TEST

START_TEST (short_or_rare_stalls_are_no_problem)
{
  for (int i = 0; i < 100; i++)
    serve (2999);
  ck_assert_uint_eq (stalls.count, 0);
  for (int i = 0; i < 10; i++) {
    now_ms += 3 * (uint64_t) MINUTE_MS;
    serve (5000);
    ck_assert (!is_problem ());
  }
}
END_TEST

START_TEST (requests_that_wait_together_are_one_stall)
{
  for (uint64_t i = 0; i < 64; i++)
    stalls_add (&stalls, now_ms + i, now_ms + 4000 + 10 * i);
  ck_assert_uint_eq (stalls.count, 1);
}
END_TEST

START_TEST (a_long_timeout_raises_the_limits)
{
  stalls_init (&stalls, 10000);
  serve (9999);
  ck_assert_uint_eq (stalls.count, 0);
  ck_assert (!stalls_describe (&stalls, now_ms - 49999, now_ms, text));
  ck_assert (stalls_describe (&stalls, now_ms - 50000, now_ms, text));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("stalls");
  TCase *tcase = tcase_create ("stalls");

  tcase_add_checked_fixture (tcase, set_up, NULL);
  tcase_add_test (tcase, a_long_wait_is_a_problem_until_it_ends);
  tcase_add_test (tcase, repeated_stalls_outlast_the_interval_of_the_monitor);
  tcase_add_test (tcase, short_or_rare_stalls_are_no_problem);
  tcase_add_test (tcase, requests_that_wait_together_are_one_stall);
  tcase_add_test (tcase, a_long_timeout_raises_the_limits);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
