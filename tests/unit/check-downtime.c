/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-downtime.c: the rules for a host in maintenance.
 */
#include "check-suite.h"
#include "duetctl/decide/downtime.h"
#include "duetctl/host/maintenance.h"

enum { NOW = 1000000, HOUR = 3600 };

START_TEST (each_host_uses_its_own_clock)
{
  AUTO (maintenance, state) = {};

  schema_read (
    AS (maintenance, &state),
    files_text ("{\"since\": %d, \"until\": %d, \"offsets\": {\"alpha\": %d}}",
                NOW, NOW + HOUR, -2 * HOUR));
  setenv ("DUET_NODE", "alpha.example.org", 1);
  ck_assert_uint_eq (maintenance_time (&state).until_s, NOW - HOUR);
  setenv ("DUET_NODE", "beta", 1);
  ck_assert_uint_eq (maintenance_time (&state).until_s, NOW + HOUR);
}
END_TEST

START_TEST (a_wrong_clock_does_not_extend_it_much)
{
  struct downtime time = { NOW, NOW + HOUR };

  ck_assert (downtime_is_active (time, NOW - DOWNTIME_SKEW_S));
  ck_assert (!downtime_is_active (time, NOW - DOWNTIME_SKEW_S - 1));
  ck_assert (downtime_is_active (time, NOW + HOUR - 1));
  ck_assert (!downtime_is_active (time, NOW + HOUR));
}
END_TEST

START_TEST (only_a_stated_time_shortens_it)
{
  struct downtime none = { 0, 0 }, all_day = { NOW - 1, NOW + 24 * HOUR };
  struct downtime almost_over = { NOW - HOUR, NOW + 1 };

  ck_assert_uint_eq (downtime_renew (none, 0, NOW).until_s,
                     NOW + DOWNTIME_DEFAULT_S);
  ck_assert_uint_eq (downtime_renew (almost_over, 0, NOW).until_s,
                     NOW + DOWNTIME_DEFAULT_S);
  ck_assert_uint_eq (downtime_renew (all_day, 0, NOW).until_s, all_day.until_s);
  ck_assert_uint_eq (downtime_renew (all_day, HOUR, NOW).until_s, NOW + HOUR);
}
END_TEST

static const struct {
  struct downtime_hosts hosts;
  uint64_t waited_ms;
  bool is_in_maintenance;
  enum downtime_step step;
} shutdowns[] = {
  { { .running = 2 }, DOWNTIME_JOIN_MS - 1, false, DOWNTIME_WAIT },
  { { .running = 2 }, DOWNTIME_JOIN_MS, false, DOWNTIME_NODES_FIRST },
  { { .running = 2 }, 0, true, DOWNTIME_NODES_FIRST },
  { { .running = 1, .stopping_guests = 1 }, UINT64_MAX, true, DOWNTIME_WAIT },
  { { .stopping_guests = 1 }, UINT64_MAX, false, DOWNTIME_WAIT },
  { { .running = 0 }, 0, false, DOWNTIME_ETCD_FIRST },
  { { .running = 0 }, UINT64_MAX, true, DOWNTIME_ETCD_FIRST },
};

START_TEST (etcd_stops_first_only_after_the_last_guest)
{
  ck_assert_int_eq (downtime_next_step (shutdowns[_i].hosts,
                                        shutdowns[_i].is_in_maintenance,
                                        shutdowns[_i].waited_ms),
                    shutdowns[_i].step);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("downtime");
  TCase *tcase = tcase_create ("downtime");

  tcase_add_test (tcase, each_host_uses_its_own_clock);
  tcase_add_test (tcase, a_wrong_clock_does_not_extend_it_much);
  tcase_add_test (tcase, only_a_stated_time_shortens_it);
  tcase_add_loop_test (tcase, etcd_stops_first_only_after_the_last_guest, 0,
                       sizeof shutdowns / sizeof shutdowns[0]);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
