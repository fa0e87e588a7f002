/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-link.c: when a node declares its link dead, and how long it waits
 * for a new connection.  The network is slow, has a high latency, or is
 * interrupted.
 */
#include "check-etcd.h"
#include "check-suite.h"
#include "version.h"
#include "core/state/write-counter.h"

static bool
linked (void)
{
  return view ().linked;
}

/* Advances the time by MS.  Then sends a tick with PATH, the TCP state. */
static void
tick_after (uint64_t ms, struct core_path path)
{
  w.now += ms;
  step ((struct core_event){ .type = EV_TICK, .path = path });
}

START_TEST (received_bytes_keep_the_link_alive)
{
  begin (PEER);
  join_up ();
  tick_after (DEAD - 1, (struct core_path){ 0 });
  ck_assert (linked ());
  tick_after (1, (struct core_path){ .received_ms = w.now - 10 });
  ck_assert (linked ());
  tick_after (DEAD - 12, (struct core_path){ 0 });
  ck_assert (linked ());
  tick_after (DEAD, (struct core_path){ 0 });
  ck_assert (!linked ());
  end ();
}
END_TEST

/* After an outage, TCP retransmits with a delay.  So the timeout restarts when
 * the network works again, but it is not extended indefinitely.
 */
START_TEST (the_timeout_restarts_after_an_outage)
{
  uint64_t back_ms;

  begin (PEER);
  join_up ();
  back_ms = w.now + DEAD - 100;
  tick_after (DEAD, (struct core_path){ .back_ms = back_ms });
  ck_assert (linked ());
  tick_after (DEAD - 101, (struct core_path){ .back_ms = w.now });
  ck_assert (linked ());
  tick_after (1, (struct core_path){ .back_ms = w.now });
  ck_assert (!linked ());
  end ();
}
END_TEST

START_TEST (connect_timeout_depends_on_the_round_trip)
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

/* Submits a client's write to a range that no other slot uses.  Returns true if
 * the core has started the write.
 */
static bool
try_write (uint32_t slot, uint64_t length)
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

/* On a slow link, the core limits the queued writes.  Otherwise pings would
 * wait behind them until the lease expires.
 */
START_TEST (a_lease_keeps_the_queue_short)
{
  enum { LENGTH = 128 * 1024, TOOK_MS = 500 };

  begin (ME);
  join_up ();
  frame (WIRE_PONG, w.ping);
  step ((struct core_event){ .type = EV_OPEN, .slot = 3 });
  ck_assert (w.opened);
  ck_assert (try_write (1, LENGTH));
  w.now += TOOK_MS;
  frame (WIRE_PONG, w.ping);
  ack (1);
  ck_assert (try_write (2, LENGTH));
  ck_assert (try_write (3, LENGTH));
  ck_assert (!try_write (4, LENGTH));
  ack (2);
  ck_assert_uint_eq (w.local, 4 + 1);
  end ();
}
END_TEST

/* The peer is a member whose write counter has decreased, so it was restored to
 * an older state.  The link may be lost before the peer receives this verdict.
 * So each new handshake must detect the restore again.
 */
START_TEST (a_restored_member_is_detected_on_every_link)
{
  static const uint8_t page[BITMAPS_PAGE_BYTES];
  struct wire_frame map_frame = {
    .type = WIRE_MARKS, .arg = 1, .seq = 5, .payload_length = BITMAPS_PAGE_BYTES
  };
  struct wire_frame in = HELLO_FRAME (0);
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
      .type = EV_FRAME, .link = w.link, .frame = &map_frame, .payload = page });
    ck_assert (w.bye);
    link_down (true);
  }
  end ();
}
END_TEST

/* Such a peer connects again at once after a hello, so it gets only one. */
START_TEST (a_peer_before_the_oldest_release_is_refused)
{
  struct wire_frame in = HELLO_FRAME (0);
  struct wire_hello hello;

  ck_assert_uint_eq (version_number ("0.8.0"), WIRE_OLDEST_VERSION);
  begin (ME);
  for (unsigned i = 0; i < 3; i++) {
    in.offset = version_number (i < 2 ? "0.7.9+20261231.235959" : "0.8.0");
    w.hello = w.bye = false;
    link_up ();
    hello = peer_hello ();
    step ((struct core_event){
      .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
    ck_assert_int_eq (w.bye, i < 2);
    ck_assert_int_eq (w.hello, i != 1);
    link_down (true);
    if (i < 2)
      ck_assert_str_eq (reason_text (view ().reason),
                        reason_text (REASON_PEER_OLD));
  }
  end ();
}
END_TEST

/* A restored backup sends its write counter.  The link may be lost before the
 * peer has checked the counter.  So the backup must send the same value on the
 * next link.
 */
START_TEST (a_backup_keeps_its_counter_until_it_is_checked)
{
  struct wire_frame in = HELLO_FRAME (0);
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

/* The peer's counter covers a write before the peer acknowledges that write. */
START_TEST (a_counter_may_overtake_an_acknowledgement)
{
  static const uint8_t page[BITMAPS_PAGE_BYTES];
  struct wire_frame in = HELLO_FRAME (0);
  struct wire_hello hello;
  struct core_event event = {
    .type = EV_FRAME, .frame = &in, .hello = &hello, .payload = page
  };

  begin (ME);
  link_up ();
  hello = peer_hello ();
  event.link = w.link;
  step (event);
  in = (struct wire_frame){ .type = WIRE_MARKS,
                            .arg = 1,
                            .payload_length = BITMAPS_PAGE_BYTES };
  step (event);
  frame (WIRE_PONG, w.ping);
  step ((struct core_event){ .type = EV_OPEN, .slot = 3 });
  ck_assert (try_write (1, 4096));
  in = (struct wire_frame){ .type = WIRE_COUNT, .arg = 10, .seq = 1 };
  step (event);
  ack (1);
  pass (DEAD / 2);
  ck_assert (linked ());
  ck_assert_uint_eq (write_counter_covered_ms (w.core), w.now);
  end ();
}
END_TEST

/* A write that is larger than a frame is acknowledged frame by frame. */
START_TEST (a_write_waits_for_the_ack_of_its_last_frame)
{
  struct gen_record record = member (ME);

  record.size = 2 * WIRE_PAYLOAD_MAX;
  w.now = 1000000;
  boot (&record, TAKEOVER_PROXY);
  join_up ();
  frame (WIRE_PONG, w.ping);
  step ((struct core_event){ .type = EV_OPEN, .slot = 3 });
  ck_assert (try_write (0, record.size));
  step ((struct core_event){ .type = EV_LOCAL_DONE });
  ack (1);
  ck_assert (!w.complete);
  ack (2);
  ck_assert (w.complete);
  ck_assert_int_eq (w.error, 0);
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-link");
  TCase *tests = tcase_create ("core-link");

  tcase_add_test (tests, received_bytes_keep_the_link_alive);
  tcase_add_test (tests, the_timeout_restarts_after_an_outage);
  tcase_add_test (tests, connect_timeout_depends_on_the_round_trip);
  tcase_add_test (tests, a_lease_keeps_the_queue_short);
  tcase_add_test (tests, a_restored_member_is_detected_on_every_link);
  tcase_add_test (tests, a_backup_keeps_its_counter_until_it_is_checked);
  tcase_add_test (tests, a_peer_before_the_oldest_release_is_refused);
  tcase_add_test (tests, a_counter_may_overtake_an_acknowledgement);
  tcase_add_test (tests, a_write_waits_for_the_ack_of_its_last_frame);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
