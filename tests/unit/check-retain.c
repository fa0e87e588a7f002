/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-retain.c: which states a mirror keeps.
 */
#include "check-suite.h"
#include "splitmix.h"

/* duetctl is not in the library. */
/* clang-format off */
#include "duetctl/complain.c"
#include "duetctl/format.c"
#include "duetctl/mirror/files.c"
#include "duetctl/mirror/retain.c"
/* clang-format on */

enum { START_S = 20000 * DAY_S };

bool
progress_on_terminal (void)
{
  return false;
}

/* Adds the state TIME, and removes those that expire. */
static void
add_state (const json_t *rules, json_t *states, uint64_t time)
{
  json_t *kept = json_array ();

  json_array_append_new (states, number_json (time));
  retain_choose (rules, states, kept);
  retain_only (states, kept);
  json_decref (kept);
}

START_TEST (a_month_of_rounds)
{
  json_t *rules = retain_parse ("hourly=24, daily=14"), *states = json_array ();
  uint64_t end = START_S + 30 * DAY_S - 300;

  for (uint64_t time = START_S; time <= end; time += 300)
    add_state (rules, states, time);
  for (uint64_t hour = 0; hour < 24; hour++)
    ck_assert (mirror_has_time (states, START_S + 29 * DAY_S + hour * HOUR_S));
  for (uint64_t day = 16; day < 30; day++)
    ck_assert (mirror_has_time (states, START_S + day * DAY_S));
  ck_assert (mirror_has_time (states, end));
  ck_assert_uint_eq (json_array_size (states), 24 + 13 + 1);
  ck_assert_uint_eq (retain_longest_s (rules), 14 * DAY_S);
  json_decref (states);
  json_decref (rules);
}
END_TEST

/* However often and whenever the pair sends, the first state of a day stays for
 * 14 days.
 */
START_TEST (the_pair_cannot_push_out_a_state)
{
  json_t *rules = retain_parse ("hourly=24,daily=14"), *states = json_array ();
  uint64_t random = (uint64_t) _i, time = START_S;

  while (time < START_S + 14 * DAY_S) {
    add_state (rules, states, time);
    ck_assert (mirror_has_time (states, START_S));
    uint64_t longest_s = UINT64_C (1) << splitmix_next (&random) % 16;

    time += 1 + splitmix_next (&random) % longest_s;
  }
  json_decref (states);
  json_decref (rules);
}
END_TEST

START_TEST (a_pause_deletes_nothing)
{
  json_t *rules = retain_parse ("daily=3"), *states = json_array ();

  add_state (rules, states, START_S);
  add_state (rules, states, START_S + DAY_S);
  add_state (rules, states, START_S + 100 * DAY_S);
  ck_assert_uint_eq (json_array_size (states), 3);
  json_decref (states);
  json_decref (rules);
}
END_TEST

START_TEST (wrong_rules_are_refused)
{
  static const char *const wrong[] = {
    "",           "hourly",   "hourly=0",           "hourly=-1",
    "hourly=24x", "yearly=1", "daily=200,hourly=41"
  };

  complain_silence (true);
  for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
    ck_assert_msg (retain_parse (wrong[i]) == NULL, "%s", wrong[i]);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("retain");
  TCase *tcase = tcase_create ("retain");

  tcase_set_timeout (tcase, 60);
  tcase_add_test (tcase, a_month_of_rounds);
  tcase_add_loop_test (tcase, the_pair_cannot_push_out_a_state, 0, 10);
  tcase_add_test (tcase, a_pause_deletes_nothing);
  tcase_add_test (tcase, wrong_rules_are_refused);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
