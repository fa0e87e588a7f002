/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-downtime.c: the rules for a host in maintenance.
 */
#include "check-suite.h"
#include "duetctl/decide/downtime.h"
#include "duetctl/pair/service.h"

enum { NOW = 1000000, HOUR = 3600 };

static const struct {
  struct downtime_copy copy;
  enum downtime_obstacle obstacle;
  bool is_explained_here, is_explained_by_peer;
} copies[] = {
  /* Primary, backup, and in sync before the first client. */
  { { .runs = true, .serves = true, .is_in_sync = true, .has_arbiter = true },
    DOWNTIME_FREE,
    false,
    true },
  { { .runs = true,
      .peer_serves = true,
      .is_in_sync = true,
      .has_arbiter = true },
    DOWNTIME_FREE,
    true,
    false },
  { { .runs = true, .is_in_sync = true, .has_arbiter = true },
    DOWNTIME_FREE,
    false,
    false },
  /* Solo, the target of a resync, waiting, and stopped. */
  { { .runs = true, .serves = true, .has_arbiter = true },
    DOWNTIME_ONLY_COPY,
    false,
    true },
  { { .runs = true, .peer_serves = true }, DOWNTIME_FREE, true, false },
  { { .runs = true, .has_arbiter = true }, DOWNTIME_NOT_SERVED, false, false },
  { { .has_arbiter = true }, DOWNTIME_NOT_SERVED, true, false },
  /* Without a client, a node of a pair does not begin to serve alone. */
  { { .runs = true, .is_candidate = true }, DOWNTIME_NOT_SERVED, false, true },
  /* In sync, but the peer could not continue alone, or would lose its move. */
  { { .runs = true, .peer_serves = true, .is_in_sync = true },
    DOWNTIME_NO_ARBITER,
    true,
    false },
  { { .runs = true,
      .is_in_sync = true,
      .is_moving = true,
      .has_arbiter = true },
    DOWNTIME_MOVING,
    false,
    false },
  { { .runs = true,
      .is_in_sync = true,
      .has_own_snapshots = true,
      .has_arbiter = true },
    DOWNTIME_ONLY_SNAPSHOT,
    false,
    false },
};

START_TEST (a_volume_must_continue_without_the_host)
{
  const struct downtime_copy *copy = &copies[_i].copy;

  ck_assert_int_eq (downtime_check (copy), copies[_i].obstacle);
  ck_assert (downtime_explains (copy, true) == copies[_i].is_explained_here);
  ck_assert (downtime_explains (copy, false) ==
             copies[_i].is_explained_by_peer);
}
END_TEST

START_TEST (the_members_that_stay_must_reach_each_other)
{
  struct downtime_members members = {
    .count = 3,
    .stays = { false, true, true },
    .reaches = { { true, true, true },
                 { true, true, true },
                 { true, true, true } },
  };

  ck_assert (downtime_keeps_quorum (&members));
  members.reaches[1][2] = false;
  ck_assert (!downtime_keeps_quorum (&members));
  /* The host that goes is no member. */
  members.stays[0] = true;
  ck_assert (downtime_keeps_quorum (&members));
  members.stays[1] = members.stays[2] = false;
  ck_assert (!downtime_keeps_quorum (&members));
}
END_TEST

START_TEST (each_host_uses_its_own_clock)
{
  json_auto_t *state = json_pack ("{s:i, s:i, s:{s:i}}", "since", NOW, "until",
                                  NOW + HOUR, "offsets", "alpha", -2 * HOUR);

  setenv ("DUET_NODE", "alpha.example.org", 1);
  ck_assert_uint_eq (maintenance_time (state).until_s, NOW - HOUR);
  setenv ("DUET_NODE", "beta", 1);
  ck_assert_uint_eq (maintenance_time (state).until_s, NOW + HOUR);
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

/* A solo node does not serve while it greets its paused peer. */
START_TEST (a_solo_node_has_the_only_copy_at_each_moment)
{
  json_auto_t *status = json_pack ("{s:s, s:b}", "state", "solo", "serving",
                                   _i);
  struct downtime_copy copy = service_describe (status);

  ck_assert_int_eq (downtime_check (&copy), DOWNTIME_ONLY_COPY);
  ck_assert (downtime_explains (&copy, false));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("downtime");
  TCase *tcase = tcase_create ("downtime");

  tcase_add_loop_test (tcase, a_volume_must_continue_without_the_host, 0,
                       sizeof copies / sizeof copies[0]);
  tcase_add_loop_test (tcase, a_solo_node_has_the_only_copy_at_each_moment, 0,
                       2);
  tcase_add_test (tcase, the_members_that_stay_must_reach_each_other);
  tcase_add_test (tcase, each_host_uses_its_own_clock);
  tcase_add_test (tcase, a_wrong_clock_does_not_extend_it_much);
  tcase_add_test (tcase, only_a_stated_time_shortens_it);
  tcase_add_loop_test (tcase, etcd_stops_first_only_after_the_last_guest, 0,
                       sizeof shutdowns / sizeof shutdowns[0]);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
