/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-compare.c: rare situations in which the copies must be compared.
 * The simulator needs too many seeds to reach them.
 */
#include "check-etcd.h"
#include "check-suite.h"

/* The peer connects.  REGIONS is the first byte of its region map. */
static void
connect_peer (struct wire_hello hello, uint8_t regions)
{
  uint8_t page[BITMAPS_PAGE_BYTES] = { regions };
  struct wire_frame in = HELLO_FRAME (0);
  struct wire_frame map_frame = { .type = WIRE_MARKS,
                                  .arg = 1,
                                  .payload_length = BITMAPS_PAGE_BYTES };

  link_up ();
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &map_frame, .payload = page });
}

/* A clone may have replaced the peer for a while, with a similar counter. */
START_TEST (a_possibly_outdated_peer_is_compared_completely)
{
  struct wire_hello hello;

  begin (ME);
  hello = peer_hello ();
  hello.record.possibly_outdated = _i == 1;
  connect_peer (hello, 0);
  ck_assert_uint_eq (view ().dirty_bytes, _i == 1 ? core_size (w.core) : 0);
  end ();
}
END_TEST

/* A clone of the peer was resynced, and the original returns. */
START_TEST (a_copy_from_before_a_resync_is_compared_completely)
{
  struct gen_record record = member (ME);
  struct wire_hello hello;

  record.both = false;
  record.history[2] = record.history[1];
  record.history[2].kind = GEN_JOIN;
  record.history[1] = record.history[0];
  record.history[0] = (struct generation){ .gen = { 6, 66 }, .kind = GEN_SOLO };
  record.history_count = 3;
  w.now = 1000000;
  boot (&record, TAKEOVER_PROXY);
  hello = peer_hello ();
  hello.record.both = true;
  hello.record.history[0] = record.history[1 + _i];
  hello.record.history_count = 1;
  connect_peer (hello, 0);
  ck_assert_uint_eq (view ().dirty_bytes, _i == 1 ? core_size (w.core) : 0);
  end ();
}
END_TEST

/* Clones have the same files, but each process has its own boot id. */
START_TEST (clones_get_different_write_counters)
{
  uint32_t counters[2];

  for (int i = 0; i < 2; i++) {
    w.boots = (uint64_t) i;
    begin (ME);
    connect_peer (peer_hello (), 0);
    counters[i] = core_count (w.core).own;
  }
  ck_assert_uint_ne (counters[0], counters[1]);
  w.boots = 0;
  end ();
}
END_TEST

/* The node was interrupted in a switchover, and a clone has taken its place. */
START_TEST (a_refusal_during_a_request_to_etcd_is_recorded_afterwards)
{
  struct gen_record record = member (PEER);

  record.attempt = (struct generation){ .gen = { 6, 66 }, .kind = GEN_SWITCH };
  record.attempt_revision = 30;
  w.now = 1000000;
  boot (&record, TAKEOVER_PROXY);
  pass (BEAT);
  step ((struct core_event){ .type = EV_CONNECT_FAILED, .replaced = _i == 1 });
  answer (ARBITER_DONE, 31, NULL);
  ck_assert_uint_eq (kind (), GEN_SWITCH);
  ck_assert_int_eq (w.record.possibly_outdated, _i == 1);
  end ();
}
END_TEST

START_TEST (a_full_resync_is_confirmed_when_the_map_is_durable)
{
  primary_asks ();
  answer (ARBITER_DONE, 31, NULL);
  w.hold_map = true;
  step ((struct core_event){ .type = EV_ADMIN, .command.kind = ADMIN_RESYNC });
  step ((struct core_event){ .type = EV_TICK });
  ck_assert (!w.told);
  step ((struct core_event){ .type = EV_MAP_DURABLE });
  ck_assert (w.told);
  ck_assert_int_eq (w.error, 0);
  end ();
}
END_TEST

/* The link is lost while a read fetches a bad block from the peer.  If the peer
 * restarts with the region's dirty bit set, the read waits for the reconcile.
 */
START_TEST (a_repeated_read_waits_for_the_reconcile)
{
  w.flush = true;
  pair (ME);
  frame (WIRE_PONG, w.ping);
  step ((struct core_event){ .type = EV_OPEN });
  step ((struct core_event){
    .type = EV_REQUEST,
    .request = { .kind = REQ_READ, .length = BITMAPS_BLOCK } });
  ck_assert_uint_ne (w.local, 0);
  link_down (false);
  step (
    (struct core_event){ .type = EV_LOCAL_DONE, .error = EIO, .again = true });
  struct wire_hello restarted = peer_hello ();

  restarted.boot++;
  connect_peer (restarted, (uint8_t) _i);
  frame (WIRE_PONG, w.ping);
  ck_assert (serving ());
  ck_assert_int_eq (w.local != 0, _i == 0);
  end ();
}
END_TEST

static void
send_counting_hello (struct wire_hello hello)
{
  struct wire_frame in = HELLO_FRAME (0);

  link_up ();
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
}

/* The peer sends its write counter OWN, and the counter KNOWN that it remembers
 * of this node.
 */
static void
send_counters (uint32_t own, uint32_t known)
{
  static const uint8_t page[BITMAPS_PAGE_BYTES];
  struct wire_frame in = { .type = WIRE_MARKS,
                           .arg = 1,
                           .seq = own,
                           .length = known,
                           .payload_length = BITMAPS_PAGE_BYTES };

  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &in, .payload = page });
}

static void
connect_counting (struct wire_hello hello, uint32_t own, uint32_t known)
{
  send_counting_hello (hello);
  send_counters (own, known);
}

/* The primary's disk fails before the backup's counters arrive. */
START_TEST (a_restored_primary_stays_failed)
{
  begin (ME);
  core_load_count (w.core, (struct meta_count){ .own = 3, .peer = 9 });
  w.sync_error = EIO;
  send_counting_hello (peer_hello ());
  w.sync_error = 0;
  ck_assert (gen_is_intact (&w.record));
  send_counters (9, 4);
  ck_assert_int_eq (w.record.data, DATA_FAILED);
  ck_assert (!gen_is_intact (&w.record));
  end ();
}
END_TEST

/* The backup remembers a higher write counter, so the primary was restored. */
START_TEST (a_restored_primary_is_outdated)
{
  begin (ME);
  core_load_count (w.core, (struct meta_count){ .own = 3, .peer = 9 });
  connect_counting (peer_hello (), 9, _i == 1 ? 4 : 3);
  ck_assert_int_eq (w.record.data, _i == 1 ? DATA_SYNCING : DATA_CURRENT);
  end ();
}
END_TEST

/* The store has reset the primary's counter, which the backup does not know.
 * With _i 0, the primary has only died before it saved its first counter.
 */
START_TEST (a_changed_primary_is_outdated)
{
  struct gen_record record = member (ME);

  if (_i == 1)
    gen_distrust (&record, GEN_EVIDENCE_WEAK);
  w.now = 1000000;
  boot (&record, TAKEOVER_PROXY);
  connect_counting (peer_hello (), 9, 0);
  ck_assert_int_eq (w.record.doubt.given_up, _i == 1);
  ck_assert_int_eq (w.record.data, DATA_CURRENT);
  end ();
}
END_TEST

/* The backup has no write counter either, so only the primary's record shows
 * the change: it names no page cache.  With _i 0, the primary only had a power
 * cut.  The backup had one in both cases.
 */
START_TEST (a_changed_primary_is_outdated_without_counters)
{
  struct gen_record record = member (ME);

  record.cached = true;
  record.cache_id = _i == 1 ? 0 : 77;
  w.now = 1000000;
  w.flush = true;
  boot (&record, TAKEOVER_PROXY);
  connect_counting (peer_hello (), 0, 0);
  ck_assert_int_eq (w.record.data, _i == 1 ? DATA_SYNCING : DATA_CURRENT);
  w.flush = false;
  end ();
}
END_TEST

/* The backup has acknowledged a write that its counter does not cover.  If it
 * restarts, it may have been restored to a state without that write.
 */
START_TEST (an_uncounted_write_is_sent_again_after_a_restart)
{
  struct wire_frame ack = { .type = WIRE_ACK, .seq = 1 };
  struct wire_hello hello;

  begin (ME);
  hello = peer_hello ();
  connect_counting (hello, 0, 0);
  frame (WIRE_COUNT, 10);
  frame (WIRE_PONG, w.ping);
  step ((struct core_event){ .type = EV_OPEN });
  step ((struct core_event){
    .type = EV_REQUEST,
    .request = { .kind = REQ_WRITE, .length = BITMAPS_BLOCK } });
  step ((struct core_event){ .type = EV_LOCAL_DONE });
  step ((struct core_event){ .type = EV_FRAME, .link = w.link, .frame = &ack });
  ck_assert (w.complete);
  link_down (true);
  hello.boot += (uint64_t) _i;
  connect_counting (hello, 10, 0);
  ck_assert_uint_eq (view ().dirty_bytes, _i == 1 ? BITMAPS_BLOCK : 0);
  end ();
}
END_TEST

/* The former primary returns as outdated, with an empty region map.  It may
 * have lost the writes that the backup has received.
 */
START_TEST (a_backup_that_becomes_the_source_compares_its_regions)
{
  struct wire_frame in = HELLO_FRAME (0);
  struct wire_hello hello;

  begin (PEER);
  hello = peer_hello ();
  link_up ();
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
  frame (WIRE_COUNT, 10);
  in = (struct wire_frame){ .type = WIRE_ZERO,
                            .gen = gen_current (&w.record),
                            .seq = 1,
                            .length = BITMAPS_BLOCK };
  step ((struct core_event){ .type = EV_FRAME, .link = w.link, .frame = &in });
  step ((struct core_event){ .type = EV_APPLIED, .link = w.link, .seq = 1 });
  link_down (true);
  hello.record.outdated = true;
  connect_counting (hello, 10, 0);
  ck_assert_uint_eq (view ().dirty_bytes, BITMAPS_CHUNK);
  end ();
}
END_TEST

/* A clone of this node has granted a switchover, and may have written since. */
START_TEST (a_suspect_copy_stays_so_until_it_adopts_a_switchover)
{
  struct gen_record record = member (ME);

  w.no_etcd = record.cached = true;
  w.now = 1000000;
  boot (&record, TAKEOVER_PROXY);
  struct wire_hello hello = peer_hello ();

  hello.record.cached = hello.record.possibly_outdated = false;
  gen_advance (&hello.record, GEN_SWITCH, 77, 0, 0);
  hello.record.primary = PEER;
  link_up ();
  say_hello (hello);
  ck_assert (view ().linked);
  link_down (true);
  ck_assert (core_record (w.core)->possibly_outdated);
  end ();
}
END_TEST

/* This node has completed a switchover that it had begun before a clone took
 * its place.  The peer may have written with the clone meanwhile.
 */
START_TEST (a_suspect_primary_loses_to_its_backup)
{
  struct gen_record record = member (PEER);

  w.no_etcd = true;
  w.now = 1000000;
  boot (&record, TAKEOVER_PROXY);
  struct wire_hello hello = peer_hello ();

  gen_advance (&record, GEN_SWITCH, 77, 0, 0);
  record.primary = ME;
  record.cached = _i == 1;
  boot (&record, TAKEOVER_PROXY);
  core_load_count (w.core, (struct meta_count){ .own = 3, .peer = 9 });
  struct wire_frame in = HELLO_FRAME (0);
  const uint8_t page[BITMAPS_PAGE_BYTES] = { 0 };
  struct wire_frame marks = { .type = WIRE_MARKS,
                              .seq = 9,
                              .length = 3,
                              .arg = 1,
                              .gen = gen_current (&record),
                              .payload_length = sizeof page };

  in.seq = UINT64_C (9) << 32;
  link_up ();
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &marks, .payload = page });
  ck_assert_int_eq (w.record.data, _i == 1 ? DATA_SYNCING : DATA_CURRENT);
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-compare");
  TCase *tests = tcase_create ("core-compare");

  tcase_add_loop_test (tests, a_possibly_outdated_peer_is_compared_completely,
                       0, 2);
  tcase_add_loop_test (
    tests, a_copy_from_before_a_resync_is_compared_completely, 0, 2);
  tcase_add_test (tests, clones_get_different_write_counters);
  tcase_add_loop_test (
    tests, a_refusal_during_a_request_to_etcd_is_recorded_afterwards, 0, 2);
  tcase_add_test (tests, a_full_resync_is_confirmed_when_the_map_is_durable);
  tcase_add_loop_test (tests, a_repeated_read_waits_for_the_reconcile, 0, 2);
  tcase_add_test (tests, a_restored_primary_stays_failed);
  tcase_add_loop_test (tests, a_restored_primary_is_outdated, 0, 2);
  tcase_add_loop_test (tests, a_changed_primary_is_outdated, 0, 2);
  tcase_add_loop_test (tests, a_changed_primary_is_outdated_without_counters, 0,
                       2);
  tcase_add_loop_test (tests, an_uncounted_write_is_sent_again_after_a_restart,
                       0, 2);
  tcase_add_test (tests, a_backup_that_becomes_the_source_compares_its_regions);
  tcase_add_test (tests, a_suspect_copy_stays_so_until_it_adopts_a_switchover);
  tcase_add_loop_test (tests, a_suspect_primary_loses_to_its_backup, 0, 2);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
