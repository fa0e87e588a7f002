/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-verify.c: a verify that repairs a block while the peer requests a
 * switchover.  The simulator reaches this case only rarely.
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

int
main (void)
{
  Suite *suite = suite_create ("core-verify");
  TCase *tests = tcase_create ("core-verify");

  tcase_add_test (tests, a_switchover_waits_for_the_repair);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
