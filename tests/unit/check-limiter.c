/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-limiter.c: rate limiting of repeated log lines.
 */
#include <check.h>
#include <stdio.h>

#include "check-suite.h"
#include "base/limiter.h"

static struct limiter limiter;
static uint32_t left_out;

START_TEST (a_burst_then_one_line_per_interval)
{
  uint64_t now_ms = 5;
  char line[64];
  unsigned logged = 0, i;

  for (i = 0; i < 1000; i++) {
    snprintf (line, sizeof line, "link to 192.0.2.1:%u closed", i);
    logged += limiter_admit (&limiter, line, now_ms, &left_out);
  }
  ck_assert_uint_eq (logged, LIMITER_BURST);
  ck_assert (limiter_admit (&limiter, "another line", now_ms, &left_out));

  now_ms += LIMITER_PAUSE_MS;
  ck_assert (limiter_admit (&limiter, line, now_ms, &left_out));
  ck_assert_uint_eq (left_out, 1000 - LIMITER_BURST);
  ck_assert (!limiter_admit (&limiter, line, now_ms, &left_out));

  now_ms += 1000 * (uint64_t) LIMITER_PAUSE_MS;
  for (i = 0; i < LIMITER_BURST; i++) {
    ck_assert (limiter_admit (&limiter, line, now_ms, &left_out));
    ck_assert_uint_eq (left_out, i == 0);
  }
  ck_assert (!limiter_admit (&limiter, line, now_ms, &left_out));
}
END_TEST

/* If there are more kinds of lines than the limiter tracks, the first line of
 * each kind is still logged.
 */
START_TEST (many_kinds)
{
  char line[8] = "x     ";
  unsigned i;

  for (i = 0; i < 26 * 26; i++) {
    line[1] = (char) ('A' + i / 26);
    line[2] = (char) ('A' + i % 26);
    ck_assert (limiter_admit (&limiter, line, i, &left_out));
  }
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("limiter");
  TCase *tcase = tcase_create ("limiter");

  tcase_add_test (tcase, a_burst_then_one_line_per_interval);
  tcase_add_test (tcase, many_kinds);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
