/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-sleep.c: an idle link beats rarely, and is awake as soon as a client
 * needs it.  Most tests run with each arbiter.
 */
#include "check-etcd.h"
#include "check-suite.h"

enum {
  SLEEP = CORE_SLEEP_BEATS * BEAT,
  ANSWER = QUICK - QUICK / 3, /* for the first ping after a sleep */
  CONN = 3,
};

static void
heartbeat (enum wire_type type, bool is_idle)
{
  struct wire_frame in = { .type = (uint8_t) type,
                           .arg = w.ping,
                           .offset = is_idle,
                           .gen = gen_current (core_record (w.core)) };

  step ((struct core_event){ .type = EV_FRAME, .link = w.link, .frame = &in });
}

/* The peer answers each ping for MS.  Returns the number of pings. */
static unsigned
answer_pings (uint64_t ms, bool is_idle)
{
  unsigned first = w.pings;

  for (uint64_t i = 0; i < ms; i++) {
    unsigned before = w.pings;

    pass (1);
    if (w.pings != before)
      heartbeat (WIRE_PONG, is_idle);
  }
  return w.pings - first;
}

static void
open_client (void)
{
  step ((struct core_event){
    .type = EV_OPEN,
    .slot = CONN,
    .open = { .proxied = true,
              .client = 7,
              .session = 1,
              .shown = gen_current (core_record (w.core)) } });
}

static void
request (enum core_request_kind kind)
{
  forget_actions ();
  step ((struct core_event){
    .type = EV_REQUEST,
    .request = { .kind = kind, .conn = CONN, .length = 4096 } });
}

static void
link_nodes (uint64_t primary, bool uses_etcd)
{
  w.no_etcd = !uses_etcd;
  w.is_quick = true;
  begin (primary);
  join_up ();
  heartbeat (WIRE_PONG, false);
  if (primary == ME)
    open_client ();
}

/* Ends at the pong with which the link falls asleep. */
static void
fall_asleep (uint64_t primary, bool uses_etcd)
{
  link_nodes (primary, uses_etcd);
  for (unsigned ms = 0; !core_is_asleep (w.core); ms++) {
    ck_assert_uint_le (ms, QUICK + BEAT);
    answer_pings (1, true);
  }
}

static void
expect_drop_after (uint64_t ms)
{
  pass (ms - 1);
  ck_assert (view ().linked);
  pass (1);
  ck_assert (!view ().linked);
  ck_assert_int_eq (view ().link_reason, REASON_PEER_SILENT);
}

START_TEST (idle_link_beats_rarely)
{
  fall_asleep (ME, _i);
  ck_assert_uint_eq (answer_pings (10 * SLEEP, true), 10);
  ck_assert (view ().linked && w.is_idle);
  end ();
}
END_TEST

/* Until then, a restore of the peer could go unnoticed. */
START_TEST (counter_of_the_peer_is_saved_within_a_second)
{
  fall_asleep (ME, false);
  answer_pings (SLEEP + (uint64_t) _i * BEAT, true);
  struct wire_frame count = { .type = WIRE_COUNT,
                              .arg = 23,
                              .gen = gen_current (core_record (w.core)) };

  step (
    (struct core_event){ .type = EV_FRAME, .link = w.link, .frame = &count });
  unsigned saves = w.map_saves;

  answer_pings (1000, true);
  ck_assert (view ().linked && w.map_saves > saves);
  end ();
}
END_TEST

/* Releases up to 0.8 expect a frame in each beat. */
START_TEST (older_peer_gets_each_beat)
{
  link_nodes (ME, _i);
  answer_pings (2 * QUICK, false);
  ck_assert_uint_eq (answer_pings (10 * BEAT, false), 10);
  end ();
}
END_TEST

START_TEST (busy_peer_wakes_the_link)
{
  fall_asleep (PEER, _i);
  heartbeat (WIRE_PING, false);
  ck_assert_uint_eq (answer_pings (10 * BEAT, false), 10);
  end ();
}
END_TEST

START_TEST (dead_peer_is_noticed_without_requests)
{
  fall_asleep (ME, _i);
  expect_drop_after (SLEEP + ANSWER);
  end ();
}
END_TEST

START_TEST (write_waits_no_longer_for_a_dead_peer)
{
  fall_asleep (ME, _i);
  pass (SLEEP / 2);
  request (REQ_WRITE);
  ck_assert (!core_is_asleep (w.core) && !w.is_idle);
  expect_drop_after (ANSWER);
  end ();
}
END_TEST

/* The proxy's request has already waited for a part of dead=. */
START_TEST (proxy_waits_no_longer_for_a_dead_primary)
{
  fall_asleep (PEER, _i);
  pass (SLEEP / 2);
  open_client ();
  expect_drop_after (ANSWER);
  end ();
}
END_TEST

START_TEST (status_tests_the_peer)
{
  fall_asleep (ME, _i);
  pass (SLEEP / 2);
  step ((struct core_event){ .type = EV_STATUS });
  expect_drop_after (ANSWER);
  end ();
}
END_TEST

START_TEST (frozen_node_gains_no_time)
{
  fall_asleep (ME, _i);
  w.now += SLEEP + ANSWER;
  step ((struct core_event){ .type = EV_TICK });
  ck_assert (!view ().linked);
  end ();
}
END_TEST

START_TEST (only_lone_reads_let_the_link_sleep)
{
  fall_asleep (ME, false);
  request (REQ_READ);
  step ((struct core_event){ .type = EV_LOCAL_DONE });
  ck_assert (w.complete && core_is_asleep (w.core));
  pass (CORE_LONE_READ_MS - 1);
  request (REQ_READ);
  ck_assert (!core_is_asleep (w.core));
  end ();
}
END_TEST

START_TEST (request_renews_a_lapsed_lease_first)
{
  fall_asleep (ME, true);
  pass (QUICK);
  step ((struct core_event){ .type = EV_TICK });
  ck_assert_uint_eq (view ().lease_left_ms, 0);
  ck_assert (serving ());
  ck_assert_int_ne (reason (), REASON_ETCD_LEASE_OVER);
  ck_assert (!core_reads_bypass (w.core));
  request (REQ_READ);
  ck_assert_uint_eq (w.local, 0);
  heartbeat (WIRE_PONG, true);
  ck_assert_uint_ne (w.local, 0);
  ck_assert_uint_eq (view ().lease_left_ms, QUICK);
  end ();
}
END_TEST

START_TEST (permit_ends_with_the_lease_in_a_sleep)
{
  fall_asleep (ME, true);
  uint64_t ends_ms = w.now + QUICK;

  request (REQ_READ);
  step ((struct core_event){ .type = EV_LOCAL_DONE });
  pass (QUICK - 1);
  step ((struct core_event){ .type = EV_TICK });
  ck_assert (core_is_asleep (w.core));
  ck_assert_uint_eq (core_read_terms (w.core, CONN).until.boot_ms, ends_ms);
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("sleep");
  TCase *tcase = tcase_create ("sleep");

  tcase_add_loop_test (tcase, idle_link_beats_rarely, 0, 2);
  tcase_add_loop_test (tcase, older_peer_gets_each_beat, 0, 2);
  tcase_add_loop_test (tcase, busy_peer_wakes_the_link, 0, 2);
  tcase_add_loop_test (tcase, dead_peer_is_noticed_without_requests, 0, 2);
  tcase_add_loop_test (tcase, write_waits_no_longer_for_a_dead_peer, 0, 2);
  tcase_add_loop_test (tcase, proxy_waits_no_longer_for_a_dead_primary, 0, 2);
  tcase_add_loop_test (tcase, status_tests_the_peer, 0, 2);
  tcase_add_loop_test (tcase, frozen_node_gains_no_time, 0, 2);
  tcase_add_loop_test (tcase, counter_of_the_peer_is_saved_within_a_second, 0,
                       CORE_SLEEP_BEATS);
  tcase_add_test (tcase, only_lone_reads_let_the_link_sleep);
  tcase_add_test (tcase, request_renews_a_lapsed_lease_first);
  tcase_add_test (tcase, permit_ends_with_the_lease_in_a_sleep);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
