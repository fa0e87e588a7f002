/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-clearing.c: how fast the dirty bits of a large volume go, and
 * which requests need none.
 */
#include "check-etcd.h"
#include "check-suite.h"

enum { REGION = BITMAPS_CHUNK, REGIONS = 8 * WIRE_REGIONS_MAX };

static uint32_t peer_counter;

static void
begin_large_pair (void)
{
  struct gen_record record = member (ME);

  record.size = (uint64_t) REGIONS * REGION;
  w.now = 1000000;
  w.tx = 0;
  boot (&record, TAKEOVER_PROXY);
  join_up ();
  frame (WIRE_COUNT, peer_counter = 1);
  frame (WIRE_PONG, w.ping);
  step ((struct core_event){ .type = EV_OPEN });
  ck_assert (w.opened && w.open_error == 0);
}

static void
answer_with (struct wire_frame in)
{
  step ((struct core_event){ .type = EV_FRAME, .link = w.link, .frame = &in });
}

/* Trims COUNT regions from FIRST on.  Returns the frame for the peer. */
static struct wire_frame
trim (uint64_t first, uint64_t count, struct core_hole_edges holes)
{
  forget_actions ();
  step ((struct core_event){ .type = EV_REQUEST,
                             .request = { .kind = REQ_TRIM,
                                          .offset = first * REGION,
                                          .length = count * REGION,
                                          .holes = holes } });
  const struct wire_frame zero = w.sent;

  ck_assert_uint_eq (zero.type, WIRE_ZERO);
  step ((struct core_event){ .type = EV_LOCAL_DONE });
  answer_with ((struct wire_frame){ .type = WIRE_ACK, .seq = ++w.tx });
  ck_assert (w.complete && w.error == 0);
  answer_with ((struct wire_frame){
    .type = WIRE_COUNT, .seq = w.tx, .arg = peer_counter += 2 });
  return zero;
}

static void
trim_data (uint64_t first, uint64_t count)
{
  trim (first, count, (struct core_hole_edges){ 0 });
}

static uint64_t
marked_regions (void)
{
  return view ().marked_bytes / REGION;
}

static void
pass_with_peer (uint64_t ms)
{
  pass (ms);
  if (sent (WIRE_PING))
    frame (WIRE_PONG, w.ping);
}

static void
wait_for_first_clear (void)
{
  for (unsigned ms = 0; marked_regions () == REGIONS; ms++) {
    ck_assert_uint_lt (ms, 2 * CORE_REGION_IDLE_MS);
    pass_with_peer (1);
  }
}

START_TEST (the_bits_of_a_trim_go_at_once)
{
  begin_large_pair ();
  trim_data (0, REGIONS);
  wait_for_first_clear ();
  pass_with_peer (REGIONS / WIRE_REGIONS_MAX);
  ck_assert_uint_eq (marked_regions (), 0);
  ck_assert_uint_eq (core_cleared_regions (w.core), REGIONS);
  end ();
}
END_TEST

START_TEST (the_other_bits_stay_if_the_link_is_lost)
{
  begin_large_pair ();
  trim_data (0, REGIONS);
  wait_for_first_clear ();
  link_down (true);
  step ((struct core_event){ .type = EV_TICK });
  ck_assert_uint_eq (marked_regions (), REGIONS - WIRE_REGIONS_MAX);
  end ();
}
END_TEST

START_TEST (scattered_writes_keep_their_bits_longer)
{
  begin_large_pair ();
  trim_data (0, REGIONS);
  for (unsigned ms = 0; ms < CORE_REGION_IDLE_MS; ms++)
    pass_with_peer (1);
  for (unsigned i = 0; i <= WIRE_REGIONS_MAX; i++)
    trim_data (i, 1);
  wait_for_first_clear ();
  pass_with_peer (BEAT);
  ck_assert_uint_eq (marked_regions (), REGIONS - WIRE_REGIONS_MAX);
  end ();
}
END_TEST

START_TEST (only_the_part_between_the_holes_gets_bits)
{
  begin_large_pair ();
  struct core_hole_edges holes = { 2 * REGION, 3 * REGION, w.now };

  ck_assert_uint_eq (trim (0, 8, holes).arg, holes.head << 32 | holes.tail);
  ck_assert_uint_eq (marked_regions (), 3);

  /* These three regions are a hole now, but need not be a durable one. */
  holes.head = holes.tail = 8 * REGION;
  ck_assert_uint_eq (trim (0, 8, holes).arg,
                     (uint64_t) 2 * REGION << 32 | 3 * REGION);
  ck_assert_uint_eq (trim (8, 8, holes).arg, holes.head << 32);
  ck_assert_uint_eq (marked_regions (), 3);
  end ();
}
END_TEST

/* A write may have filled the hole, and its bit may be clear again. */
START_TEST (a_hole_that_was_found_long_ago_does_not_count)
{
  begin_large_pair ();
  trim (
    0, 1,
    (struct core_hole_edges){ REGION, REGION, w.now - CORE_REGION_IDLE_MS });
  ck_assert_uint_eq (marked_regions (), 1);
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-clearing");
  TCase *tests = tcase_create ("core-clearing");

  tcase_add_test (tests, the_bits_of_a_trim_go_at_once);
  tcase_add_test (tests, the_other_bits_stay_if_the_link_is_lost);
  tcase_add_test (tests, scattered_writes_keep_their_bits_longer);
  tcase_add_test (tests, only_the_part_between_the_holes_gets_bits);
  tcase_add_test (tests, a_hole_that_was_found_long_ago_does_not_count);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
