/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-slow-disk.c: a primary with durability=flush whose flushes take
 * long.  A flush ends only when a test says so.
 */
#include "check-etcd.h"
#include "check-suite.h"
#include "core/state/disk.h"
#include "core/structures/flush-window.h"

enum { LIMIT = CORE_STALL_FACTOR * DEAD, BLOCK = 4096 };

static uint64_t writes;

/* Lets MS pass.  The peer answers heartbeats, and reports progress if asked. */
static void
pass_linked (uint64_t ms, bool peer_advances, bool disk_advances)
{
  uint64_t frames = 0;

  for (uint64_t end_ms = w.now + ms; w.now < end_ms && view ().linked;) {
    pass (BEAT);
    if (disk_advances)
      step ((struct core_event){ .type = EV_STORE_PROGRESS });
    frames |= w.frames;
    frame (WIRE_PONG, w.ping);
    if (peer_advances)
      frame (WIRE_PROGRESS, 0);
  }
  w.frames = frames;
}

static void
end_flush (void)
{
  frame (WIRE_FLUSHED, w.peer_flush);
  step ((struct core_event){ .type = EV_STORE_FLUSHED, .version = w.flushing });
}

static void
start_pair (uint64_t primary)
{
  static const uint8_t page[BITMAPS_PAGE_BYTES];
  struct wire_frame map = { .type = WIRE_MARKS,
                            .arg = 1,
                            .payload_length = BITMAPS_PAGE_BYTES };
  struct wire_frame in = HELLO_FRAME (0);
  struct wire_hello hello;

  w.flush = w.no_etcd = true;
  begin (primary);
  hello = peer_hello ();
  hello.features = WIRE_CACHED;
  link_up ();
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
  if (primary != ME)
    return;
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &map, .payload = page });
  step ((struct core_event){
    .type = EV_OPEN,
    .open = {
      .proxied = true, .client = 1, .session = 1, .shown = { 5, 55 } } });
  ck_assert (w.opened && w.open_error == 0);
}

/* Sends a scattered write, and completes it.  Returns false if it must wait. */
static bool
write_block (void)
{
  struct wire_frame received = { .type = WIRE_RECEIVED, .seq = ++writes };

  forget_actions ();
  step ((struct core_event){ .type = EV_REQUEST,
                             .request = { .kind = REQ_WRITE,
                                          .offset = writes % 64 * 2 * BLOCK,
                                          .length = BLOCK } });
  if (w.local == 0)
    return false;
  step ((struct core_event){ .type = EV_LOCAL_DONE });
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &received });
  ck_assert (w.complete && w.error == 0);
  return true;
}

START_TEST (scattered_writes_wait_for_the_flush)
{
  enum { WINDOW = FLUSH_WINDOW_START / FLUSH_WINDOW_SEEK };

  start_pair (ME);
  while (write_block ())
    ck_assert_uint_le (writes, 2 * WINDOW);
  ck_assert_uint_gt (writes, WINDOW);
  end_flush ();
  ck_assert_uint_ne (w.local, 0);
  end ();
}
END_TEST

START_TEST (disks_that_advance_keep_the_pair)
{
  start_pair (ME);
  write_block ();
  pass_linked (3 * LIMIT, true, true);
  ck_assert (view ().linked && view ().state == STATE_PRIMARY);
  pass_linked (LIMIT + DEAD, false, true);
  ck_assert (!view ().linked);
  end ();
}
END_TEST

START_TEST (a_backup_reports_its_progress)
{
  start_pair (PEER);
  frame (WIRE_FLUSH, 1);
  pass_linked (3 * LIMIT, false, true);
  ck_assert (view ().linked && sent (WIRE_PROGRESS));
  pass_linked (LIMIT + DEAD, false, false);
  ck_assert (!view ().linked);
  end ();
}
END_TEST

/* Lets MS pass, while the disk completes only the requests of other volumes. */
static void
pass_busy (uint64_t ms)
{
  uint64_t frames = 0;

  for (uint64_t end_ms = w.now + ms; w.now < end_ms && view ().linked;) {
    pass_linked (DEAD / 2, true, false);
    step ((struct core_event){ .type = EV_STORE_BUSY });
    frames |= w.frames;
  }
  w.frames = frames;
}

START_TEST (a_busy_disk_has_an_upper_limit)
{
  start_pair (ME);
  write_block ();
  pass_busy ((CORE_BUSY_FACTOR - 2) * DEAD);
  ck_assert (view ().linked && view ().state == STATE_PRIMARY);
  ck_assert_uint_gt (view ().disk_late_ms, LIMIT);
  pass_busy (4 * DEAD);
  ck_assert_int_eq (reason (), REASON_DISK_HANGS);
  end ();
}
END_TEST

START_TEST (a_busy_disk_that_stops_is_given_up_in_the_usual_time)
{
  start_pair (ME);
  write_block ();
  pass_busy (2 * LIMIT);
  pass_linked (LIMIT - DEAD, true, false);
  ck_assert_int_eq (view ().state, STATE_PRIMARY);
  pass_linked (2 * DEAD, true, false);
  ck_assert_int_eq (reason (), REASON_DISK_HANGS);
  end ();
}
END_TEST

START_TEST (a_backup_reports_a_busy_disk_only_while_it_waits_for_it)
{
  start_pair (PEER);
  pass_busy (LIMIT);
  ck_assert (!sent (WIRE_PROGRESS));
  frame (WIRE_FLUSH, 1);
  pass_busy ((CORE_BUSY_FACTOR - 2) * DEAD);
  ck_assert (view ().linked && sent (WIRE_PROGRESS));
  pass_busy (4 * DEAD);
  ck_assert (!view ().linked);
  end ();
}
END_TEST

START_TEST (a_busy_disk_does_not_hide_a_silent_peer)
{
  start_pair (ME);
  write_block ();
  pass_busy (2 * LIMIT);
  for (int i = 0; i < 3; i++) {
    pass (DEAD / 2);
    step ((struct core_event){ .type = EV_STORE_BUSY });
  }
  ck_assert (!view ().linked);
  end ();
}
END_TEST

/* In the second run, the late flush fails. */
START_TEST (a_slow_primary_returns_unless_its_disk_fails)
{
  start_pair (ME);
  write_block ();
  pass_linked (LIMIT + 2 * DEAD, true, false);
  ck_assert_int_eq (reason (), REASON_DISK_HANGS);
  link_down (true);
  step ((struct core_event){
    .type = EV_STORE_FLUSHED, .version = w.flushing, .error = _i * EIO });
  ck_assert_int_eq (core_awaits_store (w.core),
                    _i == 0 ? SETBACK_SLOW : SETBACK_NONE);
  step ((struct core_event){ .type = EV_STORE_BACK });
  ck_assert (core_takes_data (w.core) == (_i == 0));
  ck_assert (!serving ());
  end ();
}
END_TEST

/* In the second run, the late write fails. */
START_TEST (only_a_stall_without_an_error_loses_nothing)
{
  start_pair (ME);
  write_block ();
  end_flush ();
  step ((struct core_event){
    .type = EV_REQUEST, .request = { .kind = REQ_WRITE, .length = BLOCK } });
  pass_linked (LIMIT + 2 * DEAD, true, false);
  ck_assert_int_eq (reason (), REASON_DISK_HANGS);
  link_down (true);
  step ((struct core_event){ .type = EV_LOCAL_DONE, .error = _i * EIO });
  ck_assert (disk_has_lost_nothing (w.core) == (_i == 0));
  end ();
}
END_TEST

START_TEST (requests_continue_during_the_first_flush_of_a_switchover)
{
  start_pair (ME);
  write_block ();
  frame (WIRE_SWITCH_REQUEST, 0);
  ck_assert (sent (WIRE_FLUSH));
  ck_assert (write_block ());
  end_flush ();
  ck_assert (!sent (WIRE_SWITCH_GRANT));
  ck_assert (!write_block ());
  end_flush ();
  pass (1);
  ck_assert_uint_eq (w.granted, core_write_verifier (w.core));
  end ();
}
END_TEST

START_TEST (a_slow_first_flush_denies_the_switchover)
{
  start_pair (ME);
  write_block ();
  frame (WIRE_SWITCH_REQUEST, 0);
  pass_linked (LIMIT + DEAD, true, true);
  ck_assert (sent (WIRE_SWITCH_DENY));
  ck_assert (view ().linked && write_block ());
  end ();
}
END_TEST

START_TEST (the_new_primary_knows_which_writes_are_flushed)
{
  struct wire_frame grant = { .type = WIRE_SWITCH_GRANT, .seq = 77 };

  start_pair (PEER);
  frame (WIRE_SWITCH_OFFER, 0);
  step (
    (struct core_event){ .type = EV_FRAME, .link = w.link, .frame = &grant });
  frame (WIRE_ADOPTED, 0);
  ck_assert_uint_eq (core_flushed_verifier (w.core), 77);
  link_down (true);
  ck_assert_uint_eq (core_flushed_verifier (w.core), 0);
  end ();
}
END_TEST

START_TEST (a_busy_peer_gets_time_to_record_a_generation)
{
  struct wire_frame grant = { .type = WIRE_SWITCH_GRANT };

  start_pair (PEER);
  frame (WIRE_SWITCH_OFFER, 0);
  step (
    (struct core_event){ .type = EV_FRAME, .link = w.link, .frame = &grant });
  pass_linked (LIMIT - DEAD, false, false);
  ck_assert (view ().linked);
  pass_linked (2 * DEAD, false, false);
  ck_assert (!view ().linked);
  end ();
}
END_TEST

START_TEST (a_switchover_continues_while_the_new_primary_advances)
{
  start_pair (ME);
  write_block ();
  frame (WIRE_SWITCH_REQUEST, 0);
  end_flush ();
  pass (1);
  ck_assert_uint_eq (w.granted, core_write_verifier (w.core));
  pass_linked (3 * LIMIT, true, false);
  ck_assert (view ().linked);
  pass_linked (LIMIT + DEAD, false, false);
  ck_assert (!view ().linked);
  end ();
}
END_TEST

START_TEST (a_switchover_continues_while_the_former_primary_advances)
{
  start_pair (PEER);
  frame (WIRE_SWITCH_OFFER, 0);
  pass_linked (3 * LIMIT, true, false);
  frame (WIRE_SWITCH_GRANT, 0);
  pass_linked (3 * LIMIT, true, false);
  frame (WIRE_ADOPTED, 0);
  ck_assert (view ().linked && view ().state == STATE_PRIMARY);
  end ();
}
END_TEST

static void
read_block (uint32_t slot)
{
  step ((struct core_event){
    .type = EV_REQUEST,
    .slot = slot,
    .request = { .kind = REQ_READ, .offset = slot * BLOCK, .length = BLOCK } });
}

/* The outdated peer connects, and sends its hello. */
static void
peer_returns (void)
{
  struct wire_frame in = HELLO_FRAME (0);
  struct wire_hello hello = peer_hello ();

  hello.record = member (ME);
  hello.record.node = PEER;
  hello.record.peer = ME;
  hello.features = WIRE_CACHED;
  link_up ();
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
}

/* A read of a solo node is running when the peer returns.  The link ends after
 * LINK_MS, and another read arrives.
 */
static void
lose_link_while_reading (uint64_t link_ms)
{
  struct gen_record record = solo_primary ();

  w.flush = w.no_etcd = true;
  w.now = 1000000;
  boot (&record, TAKEOVER_ANY);
  pass (2 * DEAD);
  step ((struct core_event){ .type = EV_CONNECT_FAILED });
  step ((struct core_event){ .type = EV_OPEN });
  read_block (0);
  ck_assert_uint_eq (w.local, 1);
  peer_returns ();
  pass (link_ms);
  ck_assert (!w.hello);
  step ((struct core_event){ .type = EV_LINK_DOWN, .link = w.link });
  read_block (1);
}

START_TEST (a_busy_solo_node_gets_to_its_handshake)
{
  lose_link_while_reading (DEAD);
  ck_assert_uint_eq (w.local, 0);
  pass (CORE_RETRY_MS);
  step ((struct core_event){ .type = EV_LOCAL_DONE, .slot = 0 });
  ck_assert (w.complete && w.local == 0);
  peer_returns ();
  ck_assert (view ().linked);
  ck_assert_uint_eq (w.local, 2);
  end ();
}
END_TEST

START_TEST (requests_do_not_wait_for_a_peer_that_has_left)
{
  lose_link_while_reading (_i == 0 ? BEAT : DEAD);
  if (_i == 1)
    pass (2 * CORE_RETRY_MS);
  ck_assert_uint_eq (w.local, 2);
  end ();
}
END_TEST

/* Each save is a flush of the disk. */
START_TEST (the_peers_counters_share_one_save_in_a_second)
{
  start_pair (PEER);
  pass_linked (2000, false, false);
  w.map_saves = 0;
  for (uint64_t counter = 1; counter <= 20; counter++) {
    frame (WIRE_COUNT, counter);
    pass_linked (500, false, false);
  }
  ck_assert (view ().linked);
  ck_assert_uint_ge (w.map_saves, 9);
  ck_assert_uint_le (w.map_saves, 11);
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-slow-disk");
  TCase *tests = tcase_create ("core-slow-disk");

  tcase_add_test (tests, scattered_writes_wait_for_the_flush);
  tcase_add_test (tests, disks_that_advance_keep_the_pair);
  tcase_add_test (tests, a_backup_reports_its_progress);
  tcase_add_loop_test (tests, a_slow_primary_returns_unless_its_disk_fails, 0,
                       2);
  tcase_add_loop_test (tests, only_a_stall_without_an_error_loses_nothing, 0,
                       2);
  tcase_add_test (tests,
                  requests_continue_during_the_first_flush_of_a_switchover);
  tcase_add_test (tests, a_slow_first_flush_denies_the_switchover);
  tcase_add_test (tests, the_new_primary_knows_which_writes_are_flushed);
  tcase_add_test (tests, a_busy_peer_gets_time_to_record_a_generation);
  tcase_add_test (tests, a_busy_disk_has_an_upper_limit);
  tcase_add_test (tests, a_busy_disk_that_stops_is_given_up_in_the_usual_time);
  tcase_add_test (tests,
                  a_backup_reports_a_busy_disk_only_while_it_waits_for_it);
  tcase_add_test (tests, a_busy_disk_does_not_hide_a_silent_peer);
  tcase_add_test (tests, a_switchover_continues_while_the_new_primary_advances);
  tcase_add_test (tests,
                  a_switchover_continues_while_the_former_primary_advances);
  tcase_add_test (tests, a_busy_solo_node_gets_to_its_handshake);
  tcase_add_test (tests, the_peers_counters_share_one_save_in_a_second);
  tcase_add_loop_test (tests, requests_do_not_wait_for_a_peer_that_has_left, 0,
                       2);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
