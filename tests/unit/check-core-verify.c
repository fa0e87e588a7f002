/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-verify.c: a switchover or a disk failure during a verify.  The
 * simulator reaches these cases only rarely.
 */
#include "check-etcd.h"
#include "check-suite.h"

enum { HASHES_BYTES = BITMAPS_CHUNK / BITMAPS_BLOCK * WIRE_HASH };

/* Reports that the first block of the chunk differs. */
static void
report_difference (void)
{
  forget_actions ();
  step ((struct core_event){ .type = EV_CHUNK_DONE, .slot = 0, .blocks = 1 });
}

/* Neither node has a hole. */
static void
end_search_for_holes (void)
{
  static const uint8_t none[BITMAPS_PAGE_BYTES];
  struct wire_frame reply = { .type = WIRE_HOLES,
                              .payload_length = BITMAPS_PAGE_BYTES };

  step ((struct core_event){ .type = EV_HOLES, .version = 1, .payload = none });
  ck_assert (sent (WIRE_HOLES_REQUEST));
  ck_assert (!sent (WIRE_SWITCH_GRANT));
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &reply, .payload = none });
}

START_TEST (a_switchover_waits_for_the_repair)
{
  static const uint8_t hashes[HASHES_BYTES];
  struct wire_frame reply = { .type = WIRE_HASH_REPLY,
                              .length = BITMAPS_CHUNK,
                              .payload_length = HASHES_BYTES };
  struct wire_frame ack = { .type = WIRE_ACK, .seq = 1 };

  pair (ME);
  frame (WIRE_PONG, w.ping); /* grants the lease */
  step ((struct core_event){
    .type = EV_ADMIN, .command = { .kind = ADMIN_VERIFY, .repair = true } });
  step ((struct core_event){ .type = EV_TICK });
  end_search_for_holes ();
  ck_assert (sent (WIRE_HASH_REQUEST));
  frame (WIRE_SWITCH_REQUEST, 0);
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &reply, .payload = hashes });
  report_difference ();
  ck_assert (!sent (WIRE_SWITCH_GRANT));

  /* The resync reads the block again, and sends it. */
  report_difference ();
  ck_assert (sent (WIRE_WRITE));
  ck_assert (!sent (WIRE_SWITCH_GRANT));
  step ((struct core_event){ .type = EV_FRAME, .link = w.link, .frame = &ack });
  step ((struct core_event){ .type = EV_TICK });
  ck_assert (sent (WIRE_SWITCH_GRANT));
  end ();
}
END_TEST

START_TEST (a_switchover_waits_for_the_search)
{
  pair (ME);
  frame (WIRE_PONG, w.ping); /* grants the lease */
  step ((struct core_event){ .type = EV_ADMIN,
                             .command = { .kind = ADMIN_VERIFY } });
  step ((struct core_event){ .type = EV_TICK });
  frame (WIRE_SWITCH_REQUEST, 0);
  end_search_for_holes ();
  ck_assert (sent (WIRE_SWITCH_GRANT));
  end ();
}
END_TEST

/* The primary's disk fails while a chunk is being compared. */
START_TEST (a_comparison_with_a_failed_copy_does_not_count)
{
  static const uint8_t hashes[HASHES_BYTES];
  struct wire_frame reply = { .type = WIRE_HASH_REPLY,
                              .length = BITMAPS_CHUNK,
                              .payload_length = HASHES_BYTES };

  pair (ME);
  frame (WIRE_PONG, w.ping); /* grants the lease */
  step ((struct core_event){ .type = EV_ADMIN,
                             .command = { .kind = ADMIN_VERIFY } });
  step ((struct core_event){ .type = EV_TICK });
  end_search_for_holes ();
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &reply, .payload = hashes });
  w.hold_disk = true;
  step ((struct core_event){ .type = EV_STORE_SHORT });
  report_difference ();
  ck_assert_uint_eq (view ().verify.ended, REASON_VERIFY_FAILED);
  ck_assert_uint_eq (view ().verify.different_blocks, 0);
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-verify");
  TCase *tests = tcase_create ("core-verify");

  tcase_add_test (tests, a_switchover_waits_for_the_repair);
  tcase_add_test (tests, a_switchover_waits_for_the_search);
  tcase_add_test (tests, a_comparison_with_a_failed_copy_does_not_count);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
