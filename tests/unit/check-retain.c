/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-retain.c: which states a mirror keeps.
 */
#include "check-suite.h"
#include "splitmix.h"
#include "base/retain.c"
#include "duetctl/mirror/mirror.h"
#include "duetctl/mirror/spans.h"

enum { START_S = 20000 * DAY_S };

/* A mirror that runs all the time, so its run time is the real time. */
struct history {
  struct retain_state states[2 * MIRROR_STATES_MAX];
  size_t count;
  uint64_t held_s; /* the run time of a held state */
};

/* Adds a state at the real time NOW_S, and removes those that expire. */
static void
add_state (struct history *history, struct retain_rules rules, uint64_t now_s,
           uint64_t date)
{
  struct retain_state *states = history->states;
  size_t count = history->count;

  states[count++] = (struct retain_state){ date, now_s, false };
  for (size_t i = 0; i < count; i++)
    states[i].stays = states[i].run_s == history->held_s;
  retain_choose (&rules, states, count, now_s);
  history->count = 0;
  for (size_t i = 0; i < count; i++)
    if (states[i].stays)
      states[history->count++] = states[i];
  if (history->count > MIRROR_STATES_MAX)
    ck_abort_msg ("too many states");
}

/* Is a state kept that was created between these real times? */
static bool
has_state (const struct history *history, uint64_t first_s, uint64_t last_s)
{
  for (size_t i = 0; i < history->count; i++)
    if (first_s <= history->states[i].run_s &&
        history->states[i].run_s <= last_s)
      return true;
  return false;
}

#define HAS(history, time) has_state (&(history), time, time)

START_TEST (a_month_of_rounds)
{
  struct retain_rules rules = retain_parse ("hourly=24, daily=14",
                                            MIRROR_STATES_MAX);
  struct history history = { .count = 0 };
  uint64_t end = START_S + 30 * DAY_S - 300;

  for (uint64_t time = START_S; time <= end; time += 300)
    add_state (&history, rules, time, time);
  for (uint64_t hour = 0; hour < 24; hour++)
    ck_assert (HAS (history, START_S + 29 * DAY_S + hour * HOUR_S));
  for (uint64_t day = 16; day < 30; day++)
    ck_assert (HAS (history, START_S + day * DAY_S));
  ck_assert (HAS (history, end));
  ck_assert_uint_eq (history.count, 24 + 13 + 1);
  ck_assert_uint_eq (retain_longest_s (&rules), 14 * DAY_S);
}
END_TEST

/* However often and whenever the pair sends, the first state of a day stays for
 * 14 days.
 */
START_TEST (the_pair_cannot_push_out_a_state)
{
  struct retain_rules rules = retain_parse ("hourly=24,daily=14",
                                            MIRROR_STATES_MAX);
  struct history history = { .count = 0 };
  uint64_t random = (uint64_t) _i, time = START_S;

  while (time < START_S + 14 * DAY_S) {
    add_state (&history, rules, time, time);
    ck_assert (HAS (history, START_S));
    uint64_t longest_s = UINT64_C (1) << splitmix_next (&random) % 16;

    time += 1 + splitmix_next (&random) % longest_s;
  }
}
END_TEST

START_TEST (a_pause_deletes_nothing)
{
  struct retain_rules rules = retain_parse ("daily=3", MIRROR_STATES_MAX);
  struct history history = { .count = 0 };

  for (uint64_t day = 0; day < 300; day += 100)
    add_state (&history, rules, START_S + day * DAY_S, START_S + day * DAY_S);
  ck_assert_uint_eq (history.count, 3);
}
END_TEST

/* Returns how wrong the clock is after a step: by up to a year, or right. */
static uint64_t
choose_error_s (uint64_t *random)
{
  uint64_t most_s = UINT64_C (1) << (8 + splitmix_next (random) % 18);

  return splitmix_next (random) % 3 == 0
    ? 0
    : splitmix_next (random) % (2 * most_s) - most_s;
}

/* COUNT periods back from NOW_S, there is no gap of much more than one period.
 */
static bool
has_no_gap (const struct history *history, uint64_t now_s, uint64_t count,
            uint64_t period_s, uint64_t interval_s)
{
  uint64_t gap_s = period_s + period_s / 4 + interval_s;

  for (uint64_t age_s = gap_s;
       age_s + period_s / 4 < count * period_s && START_S + age_s <= now_s;
       age_s += period_s / 4)
    if (!has_state (history, now_s - age_s, now_s - age_s + gap_s))
      return false;
  return true;
}

/* The seed selects the rules and the steps of the clock.  The promises are
 * checked against the real time.
 */
START_TEST (no_clock_breaks_a_promise)
{
  uint64_t random = (uint64_t) _i, error_s = 0;
  uint64_t hours = 2 + splitmix_next (&random) % 24;
  uint64_t days = 2 + splitmix_next (&random) % 6;
  uint64_t interval_s = 300 * (1 + splitmix_next (&random) % 6);
  struct retain_rules rules = { true, .hourly = hours, .daily = days };
  AUTO (spans, used) = {};
  AUTO (numbers, names) = {};
  struct history history = { .held_s = START_S + 7 * interval_s };
  uint64_t now_s;

  for (now_s = START_S; now_s < START_S + 10 * DAY_S; now_s += interval_s) {
    /* The steps come alone, or in a burst at the start of a day. */
    if (splitmix_next (&random) % (now_s % DAY_S < HOUR_S ? 3 : 200) == 0)
      error_s = choose_error_s (&random);
    uint64_t name = spans_free_name (used, now_s + error_s);

    spans_use_name (&used, name, 2 * interval_s + 300);
    if (lists_has_number (names, name))
      ck_abort_msg ("the name %s is used twice", UTC_OF (name));
    vector_add (&names, name);
    add_state (&history, rules, now_s, name);
    if (!HAS (history, now_s) ||
        (now_s >= history.held_s && !HAS (history, history.held_s)) ||
        (now_s < START_S + days * DAY_S && !HAS (history, START_S)) ||
        !has_no_gap (&history, now_s, hours, HOUR_S, interval_s) ||
        !has_no_gap (&history, now_s, days, DAY_S, interval_s))
      ck_abort_msg ("a state is missing after %" PRIu64 " s", now_s - START_S);
  }
  /* With a right clock, the additional states expire. */
  for (uint64_t end_s = now_s + (days + 2) * DAY_S; now_s < end_s;
       now_s += HOUR_S)
    add_state (&history, rules, now_s, now_s);
  ck_assert_uint_le (history.count, hours + days + 4);
}
END_TEST

START_TEST (wrong_rules_are_refused)
{
  static const char *const wrong[] = {
    "",           "hourly",   "hourly=0",           "hourly=-1",
    "hourly=24x", "yearly=1", "daily=200,hourly=41"
  };

  for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
    ck_assert_msg (!retain_parse (wrong[i], MIRROR_STATES_MAX).exists, "%s",
                   wrong[i]);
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
  tcase_add_loop_test (
    tcase, no_clock_breaks_a_promise, 0,
    getenv ("LONG") != NULL && *getenv ("LONG") != '\0' ? 1000 : 30);
  tcase_add_test (tcase, a_pause_deletes_nothing);
  tcase_add_test (tcase, wrong_rules_are_refused);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
