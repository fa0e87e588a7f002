/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-link.c: when one node takes its link for dead, and how long it
 * tries to make a new one, on lines that are slow, distant or interrupted.
 */
#include "check-etcd.h"
#include "check-suite.h"

static bool
linked (void)
{
  return view ().linked;
}

/* Time goes on by MS; at its end TCP knows of PATH. */
static void
look (uint64_t ms, struct core_path path)
{
  w.now += ms;
  step ((struct core_event){ .type = EV_TICK, .path = path });
}

START_TEST (bytes_are_a_sign_of_life)
{
  begin (PEER);
  join_up ();
  look (DEAD - 1, (struct core_path){ 0 });
  ck_assert (linked ());
  look (1, (struct core_path){ .received_ms = w.now - 10 });
  ck_assert (linked ());
  look (DEAD - 12, (struct core_path){ 0 });
  ck_assert (linked ());
  look (DEAD, (struct core_path){ 0 });
  ck_assert (!linked ());
  end ();
}
END_TEST

/* TCP sends again later than the way is back; but not for ever. */
START_TEST (an_outage_has_its_aftermath)
{
  uint64_t back_ms;

  begin (PEER);
  join_up ();
  back_ms = w.now + DEAD - 100;
  look (DEAD, (struct core_path){ .back_ms = back_ms });
  ck_assert (linked ());
  look (DEAD - 101, (struct core_path){ .back_ms = w.now });
  ck_assert (linked ());
  look (1, (struct core_path){ .back_ms = w.now });
  ck_assert (!linked ());
  end ();
}
END_TEST

START_TEST (attempts_follow_the_round_trip)
{
  begin (ME);
  join_up ();
  w.now += 60;
  frame (WIRE_PONG, w.ping);
  link_down (false);
  ck_assert (w.connect);
  ck_assert_uint_eq (w.connect_ms, 4 * 60);
  end ();
}
END_TEST

/* A client's write in a place of its own; was it begun? */
static bool
writes (uint32_t slot, uint64_t length)
{
  forget_actions ();
  step ((struct core_event){ .type = EV_REQUEST,
                             .slot = slot,
                             .request = { .kind = REQ_WRITE,
                                          .conn = 3,
                                          .offset = slot * length,
                                          .length = length } });
  return w.local == slot + 1;
}

static void
ack (uint64_t seq)
{
  struct wire_frame in = { .type = WIRE_ACK,
                           .gen = gen_current (core_record (w.core)),
                           .seq = seq };

  forget_actions ();
  step ((struct core_event){ .type = EV_FRAME, .link = w.link, .frame = &in });
}

/* On a slow line pings must not stand behind more than a lease can wait. */
START_TEST (a_lease_keeps_the_queue_short)
{
  enum { LENGTH = 128 * 1024, TOOK_MS = 500 };

  begin (ME);
  join_up ();
  frame (WIRE_PONG, w.ping);
  step ((struct core_event){ .type = EV_OPEN, .slot = 3 });
  ck_assert (w.opened);
  ck_assert (writes (1, LENGTH));
  w.now += TOOK_MS;
  frame (WIRE_PONG, w.ping);
  ack (1);
  ck_assert (writes (2, LENGTH));
  ck_assert (writes (3, LENGTH));
  ck_assert (!writes (4, LENGTH));
  ack (2);
  ck_assert_uint_eq (w.local, 4 + 1);
  end ();
}
END_TEST

/* The peer, a member, has a lower count than it had: it was restored.  It may
 * lose the link before it reads that, and comes back as it was.
 */
START_TEST (a_member_that_is_behind_is_told_until_it_knows)
{
  static const uint8_t page[BITMAPS_PAGE_BYTES];
  struct wire_frame marks = {
    .type = WIRE_MARKS, .arg = 1, .seq = 5, .payload_length = BITMAPS_PAGE_BYTES
  };
  struct wire_frame in = { .type = WIRE_HELLO_FRAME, .arg = WIRE_CAN_COUNT };
  struct wire_hello hello;

  begin (ME);
  core_load_count (w.core, (struct meta_count){ .own = 3, .peer = 9 });
  for (unsigned i = 0; i < 3; i++) {
    link_up ();
    hello = peer_hello ();
    step ((struct core_event){
      .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
    ck_assert (!w.bye);
    step ((struct core_event){
      .type = EV_FRAME, .link = w.link, .frame = &marks, .payload = page });
    ck_assert (w.bye);
    link_down (true);
  }
  end ();
}
END_TEST

/* A backup that was restored shows its count.  The link may be lost before the
 * peer has looked at it: the next one must show the same.
 */
START_TEST (a_backup_counts_when_the_peer_knows_its_count)
{
  struct wire_frame in = { .type = WIRE_HELLO_FRAME, .arg = WIRE_CAN_COUNT };
  struct wire_hello hello;

  begin (PEER);
  core_load_count (w.core, (struct meta_count){ .own = 3, .peer = 9 });
  for (unsigned i = 0; i < 2; i++) {
    link_up ();
    hello = peer_hello ();
    step ((struct core_event){
      .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
    ck_assert (sent (WIRE_MARKS));
    ck_assert_uint_eq (core_count (w.core).own, 3);
    if (i == 0)
      link_down (true);
  }
  frame (WIRE_COUNT, 10);
  ck_assert (!w.bye);
  ck_assert_uint_gt (core_count (w.core).own, 3);
  ck_assert_uint_eq (core_count (w.core).peer, 10);
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-link");
  TCase *tests = tcase_create ("core-link");

  tcase_add_test (tests, bytes_are_a_sign_of_life);
  tcase_add_test (tests, an_outage_has_its_aftermath);
  tcase_add_test (tests, attempts_follow_the_round_trip);
  tcase_add_test (tests, a_lease_keeps_the_queue_short);
  tcase_add_test (tests, a_member_that_is_behind_is_told_until_it_knows);
  tcase_add_test (tests, a_backup_counts_when_the_peer_knows_its_count);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
