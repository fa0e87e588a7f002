/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-verify.c: a switchover or a disk failure during a verify, which
 * the simulator reaches only rarely.  Also the search for holes in a volume
 * that is larger than the simulator's.
 */
#include "check-etcd.h"
#include "check-suite.h"

enum { HASHES_BYTES = BITMAPS_CHUNK / BITMAPS_BLOCK * WIRE_HASH };
enum {
  CHUNK = BITMAPS_CHUNK,
  REGION = 16 * CHUNK,
  SEARCHED = BITMAPS_PAGE_BYTES * 8, /* chunks */
  LARGE = 3 * SEARCHED,              /* chunks */
};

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
                              .length = 4,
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

static void
pair_large (uint64_t primary)
{
  struct gen_record record = member (primary);

  record.size = (uint64_t) LARGE * CHUNK;
  record.region_size = REGION;
  w.now = 1000000;
  boot (&record, TAKEOVER_PROXY);
  struct arbiter_value value = present ();

  answer (ARBITER_DONE, 30, &value);
  join_up ();
}

static void
begin_large_verify (void)
{
  pair_large (ME);
  frame (WIRE_PONG, w.ping); /* grants the lease */
  step ((struct core_event){ .type = EV_ADMIN,
                             .command = { .kind = ADMIN_VERIFY } });
  step ((struct core_event){ .type = EV_TICK });
}

/* Returns a map in which each bit is a hole, except for DATA. */
static const uint8_t *
holes_except (unsigned data)
{
  static uint8_t bits[BITMAPS_PAGE_BYTES];

  memset (bits, UINT8_MAX, sizeof bits);
  if (data < SEARCHED)
    bits[data / 8] ^= (uint8_t) (1 << data % 8);
  return bits;
}

static void
find_no_data_before (uint64_t chunk)
{
  step ((struct core_event){ .type = EV_HOLES,
                             .version = w.search.version,
                             .payload = holes_except (SEARCHED),
                             .bytes = chunk * CHUNK });
}

static void
receive_holes (struct wire_frame reply, unsigned data)
{
  reply.type = WIRE_HOLES;
  reply.payload_length = BITMAPS_PAGE_BYTES;
  step ((struct core_event){ .type = EV_FRAME,
                             .link = w.link,
                             .frame = &reply,
                             .payload = holes_except (data) });
}

START_TEST (the_search_goes_on_at_the_next_data_of_either_node)
{
  enum { NEAR = SEARCHED + 5, FAR = 2 * SEARCHED + 7 };

  begin_large_verify ();
  find_no_data_before (_i == 0 ? NEAR : FAR);
  w.sent.seq = _i == 0 ? FAR : NEAR;
  receive_holes (w.sent, SEARCHED);
  ck_assert_uint_eq (w.search.offset, (uint64_t) NEAR * CHUNK);
  ck_assert_uint_eq (view ().verify.checked_bytes, w.search.offset);
  ck_assert (!sent (WIRE_HASH_REQUEST));

  find_no_data_before (LARGE);
  receive_holes (w.sent, 9);
  ck_assert_uint_eq (w.sent.type, WIRE_HASH_REQUEST);
  ck_assert_uint_eq (w.sent.offset, (uint64_t) (NEAR + 9) * CHUNK);
  end ();
}
END_TEST

START_TEST (release_0_8_answers_by_regions)
{
  begin_large_verify ();
  for (unsigned i = 0; i < 2; i++) {
    find_no_data_before (LARGE);
    ck_assert_uint_eq (w.sent.type, WIRE_HOLES_REQUEST);
    receive_holes ((struct wire_frame){ .offset = 0 }, 9);
  }
  ck_assert_uint_eq (w.search.blocks, REGION / BITMAPS_BLOCK);
  ck_assert_uint_eq (w.sent.type, WIRE_HASH_REQUEST);
  ck_assert_uint_eq (w.sent.offset, 9 * REGION);
  end ();
}
END_TEST

START_TEST (release_0_8_asks_by_regions)
{
  pair_large (PEER);
  frame (WIRE_HOLES_REQUEST, 0);
  ck_assert_uint_eq (w.search.blocks, REGION / BITMAPS_BLOCK);
  ck_assert_uint_eq (w.search.length, (uint64_t) LARGE * CHUNK);
  find_no_data_before (LARGE);
  ck_assert_uint_eq (w.sent.type, WIRE_HOLES);
  ck_assert_uint_eq (w.sent.length, 0);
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
  tcase_add_loop_test (
    tests, the_search_goes_on_at_the_next_data_of_either_node, 0, 2);
  tcase_add_test (tests, release_0_8_answers_by_regions);
  tcase_add_test (tests, release_0_8_asks_by_regions);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
