/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-rollback.c: how both nodes record a rollback to a snapshot, also
 * during a switchover.
 */
#include "check-etcd.h"
#include "check-suite.h"

enum { SNAPSHOT = 7 };

/* Connects two nodes that support snapshots and have no rollback recorded. */
static void
pair_with_snapshots (void)
{
  static const uint8_t page[BITMAPS_PAGE_BYTES];
  struct wire_frame map_frame = { .type = WIRE_MARKS,
                                  .arg = 1,
                                  .payload_length = BITMAPS_PAGE_BYTES };
  struct wire_frame in = HELLO_FRAME (0);
  struct arbiter_value value;
  struct wire_hello hello;

  begin (ME);
  value = present ();
  answer (ARBITER_DONE, 30, &value);
  link_up ();
  hello = peer_hello ();
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &map_frame, .payload = page });
  frame (WIRE_SNAPSHOTS, 0);
}

static void
ask_for_rollback (void)
{
  forget_actions ();
  step ((struct core_event){ .type = EV_ADMIN,
                             .command = { .kind = ADMIN_SNAPSHOT,
                                          .snapshot = WIRE_SNAPSHOT_ROLLBACK,
                                          .id = SNAPSHOT } });
}

START_TEST (both_nodes_record_the_rollback)
{
  pair_with_snapshots ();
  ask_for_rollback ();
  ck_assert (sent (WIRE_SNAPSHOT));
  ck_assert (!w.told);
  step ((struct core_event){
    .type = EV_SNAPSHOT, .slot = SNAPSHOT_FOR_ME, .seq = SNAPSHOT });
  ck_assert (!w.told);
  frame (WIRE_SNAPSHOT_DONE, SNAPSHOT);
  ck_assert (w.told);
  ck_assert_int_eq (w.error, 0);
  end ();
}
END_TEST

/* A solo node records the rollback during the handshake with its peer. */
START_TEST (a_peer_that_connects_meanwhile_gets_the_rollback)
{
  struct wire_frame in = HELLO_FRAME (0);
  struct gen_record solo = member (ME);
  struct wire_hello hello;

  begin (ME);
  hello = peer_hello ();
  solo.both = false;
  solo.answered = true;
  solo.history[1] = solo.history[0];
  solo.history[0] = (struct generation){ .gen = { 6, 66 }, .kind = GEN_SOLO };
  boot (&solo, TAKEOVER_PROXY);
  link_up ();
  ask_for_rollback ();
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
  frame (WIRE_SNAPSHOTS, 0);
  step ((struct core_event){ .type = EV_SNAPSHOTS, .seq = SNAPSHOT });
  ck_assert (!sent (WIRE_SNAPSHOT));
  step ((struct core_event){
    .type = EV_SNAPSHOT, .slot = SNAPSHOT_FOR_ME, .seq = SNAPSHOT });
  ck_assert (w.told);
  ck_assert_int_eq (w.error, 0);
  step ((struct core_event){ .type = EV_TICK });
  ck_assert (sent (WIRE_SNAPSHOT));
  end ();
}
END_TEST

static void
end_rollback (uint64_t size)
{
  forget_actions ();
  step ((struct core_event){ .type = EV_ADMIN,
                             .command = { .kind = ADMIN_SNAPSHOT,
                                          .snapshot = WIRE_SNAPSHOT_ROLLBACK,
                                          .size = size } });
}

/* Reports that this node's store has recorded the size limit LIMIT. */
static void
report_size_limit (uint64_t limit)
{
  step ((struct core_event){ .type = EV_SNAPSHOTS, .bytes = limit });
}

/* The data files keep their size.  The size limit is also sent to the peer. */
START_TEST (the_volume_has_the_size_of_the_snapshot)
{
  struct core_view view;
  uint64_t all;

  pair_with_snapshots ();
  all = core_size (w.core);
  end_rollback (all / 2);
  ck_assert (sent (WIRE_SNAPSHOT));
  ck_assert_uint_eq (core_size (w.core), all);
  report_size_limit (all / 2);
  ck_assert_uint_eq (core_size (w.core), all / 2);
  ck_assert_uint_eq (core_record (w.core)->size, all);
  step ((struct core_event){ .type = EV_SNAPSHOT, .slot = SNAPSHOT_FOR_ME });
  frame (WIRE_SNAPSHOT_DONE, 0);
  ck_assert (w.told);
  ck_assert_int_eq (w.error, 0);

  /* A resize to the old size only has to remove the limit. */
  forget_actions ();
  step ((struct core_event){
    .type = EV_ADMIN, .command = { .kind = ADMIN_RESIZE, .size = all } });
  ck_assert_int_eq (w.error, 0);
  ck_assert (sent (WIRE_SNAPSHOT));
  ck_assert (!sent (WIRE_RESIZE));
  report_size_limit (0);
  ck_assert_uint_eq (core_size (w.core), all);

  /* The resize needs no further event to end. */
  frame (WIRE_SNAPSHOT_DONE, 0);
  step ((struct core_event){ .type = EV_SNAPSHOT, .slot = SNAPSHOT_FOR_ME });
  core_view (w.core, &view);
  ck_assert (!view.resize.active);
  ck_assert_int_eq (view.resize.ended, REASON_NONE);
  end ();
}
END_TEST

/* The peer was disconnected, or its store has lost the size limit. */
START_TEST (a_peer_with_another_size_is_corrected)
{
  pair_with_snapshots ();
  forget_actions ();
  report_size_limit (4096);
  ck_assert (sent (WIRE_SNAPSHOT));
  end ();
}
END_TEST

/* A rollback must not start during a switchover.  The new primary would have no
 * record of the rollback, and would erase the record on this node.
 */
START_TEST (a_rollback_waits_during_a_switchover)
{
  struct wire_frame in = { .type = WIRE_ADOPT, .arg = GEN_SWITCH };
  struct wire_hello hello;

  pair_with_snapshots ();
  frame (WIRE_SWITCH_REQUEST, 0);
  ck_assert (sent (WIRE_SWITCH_GRANT));
  ask_for_rollback ();
  ck_assert (!sent (WIRE_SNAPSHOT));
  ck_assert (!w.told);
  hello = peer_hello ();
  hello.record.primary = PEER;
  memmove (&hello.record.history[1], &hello.record.history[0],
           2 * sizeof hello.record.history[0]);
  hello.record.history[0] = (struct generation){ .gen = { 6, 66 },
                                                 .kind = GEN_SWITCH };
  hello.record.history_count = 3;
  in.gen = gen_current (&hello.record);
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
  ck_assert_uint_eq (core_record (w.core)->primary, PEER);
  ck_assert (!sent (WIRE_SNAPSHOT));
  ck_assert (w.told);
  ck_assert_int_eq (w.error, EPERM);
  end ();
}
END_TEST

START_TEST (a_rollback_waits_for_an_earlier_peer_command)
{
  struct wire_frame in = { .type = WIRE_SNAPSHOT,
                           .offset = WIRE_SNAPSHOT_ROLLBACK };

  pair_with_snapshots ();
  in.gen = gen_current (core_record (w.core));
  step ((struct core_event){ .type = EV_FRAME, .link = w.link, .frame = &in });
  ask_for_rollback ();
  ck_assert (!sent (WIRE_SNAPSHOT));
  step ((struct core_event){
    .type = EV_SNAPSHOT, .slot = SNAPSHOT_FOR_PEER, .link = w.link });
  ck_assert (sent (WIRE_SNAPSHOT));
  end ();
}
END_TEST

/* The peer was away during a rollback, and has missed no write. */
START_TEST (a_resync_ends_after_the_peer_has_the_rollback)
{
  static const uint8_t page[BITMAPS_PAGE_BYTES];
  struct wire_frame in = HELLO_FRAME (0);
  struct gen_record solo = solo_primary ();
  struct wire_hello hello;
  struct core_event event = {
    .type = EV_FRAME, .frame = &in, .hello = &hello, .payload = page
  };

  w.no_etcd = true;
  begin (ME);
  hello = peer_hello ();
  hello.features = 0;
  boot (&solo, TAKEOVER_PROXY);
  step ((struct core_event){ .type = EV_SNAPSHOTS, .seq = SNAPSHOT });
  link_up ();
  event.link = w.link;
  step (event);
  in = (struct wire_frame){ .type = WIRE_MARKS,
                            .arg = 1,
                            .payload_length = BITMAPS_PAGE_BYTES };
  step (event);
  frame (WIRE_SNAPSHOTS, 0);
  ck_assert (sent (WIRE_SNAPSHOT));
  ck_assert_uint_eq (kind (), GEN_SOLO);
  frame (WIRE_SNAPSHOTS, SNAPSHOT);
  frame (WIRE_SNAPSHOT_DONE, SNAPSHOT);
  ck_assert_uint_eq (kind (), GEN_JOIN);
  w.no_etcd = false;
  end ();
}
END_TEST

/* The backup has not confirmed the rollback, and could take over without it. */
START_TEST (a_rollback_fails_if_the_link_is_lost)
{
  pair_with_snapshots ();
  ask_for_rollback ();
  link_down (false);
  step ((struct core_event){
    .type = EV_SNAPSHOT, .slot = SNAPSHOT_FOR_ME, .seq = SNAPSHOT });
  ck_assert (w.told);
  ck_assert_int_ne (w.error, 0);
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-rollback");
  TCase *tests = tcase_create ("core-rollback");

  tcase_add_test (tests, both_nodes_record_the_rollback);
  tcase_add_test (tests, a_rollback_waits_during_a_switchover);
  tcase_add_test (tests, the_volume_has_the_size_of_the_snapshot);
  tcase_add_test (tests, a_peer_with_another_size_is_corrected);
  tcase_add_test (tests, a_rollback_waits_for_an_earlier_peer_command);
  tcase_add_test (tests, a_peer_that_connects_meanwhile_gets_the_rollback);
  tcase_add_test (tests, a_resync_ends_after_the_peer_has_the_rollback);
  tcase_add_test (tests, a_rollback_fails_if_the_link_is_lost);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
