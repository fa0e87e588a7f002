/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-seal.c: a node seals its write counter at a clean stop, and its
 * peer then compares nothing.
 */
#include "check-etcd.h"
#include "check-suite.h"

enum { FIRST = 20, COUNTED = 23, SEALED = 24 }; /* the peer's counters */

static void
receive (struct wire_frame in, const struct wire_hello *hello,
         const uint8_t *payload)
{
  in.gen = gen_current (core_record (w.core));
  step ((struct core_event){ .type = EV_FRAME,
                             .link = w.link,
                             .frame = &in,
                             .hello = hello,
                             .payload = payload });
}

/* The peer connects with COUNTER.  SEALS is WIRE_SEALS, or 0 as in 0.8. */
static void
greet (const struct wire_hello *hello, uint64_t counter, uint64_t seals)
{
  struct wire_frame in = HELLO_FRAME (seals);

  in.seq = counter << 32;
  link_up ();
  receive (in, hello, NULL);
}

/* The peer has a dirty bit for the first region. */
static void
send_map (uint32_t counter)
{
  const uint8_t page[BITMAPS_PAGE_BYTES] = { 1 };

  receive ((struct wire_frame){ .type = WIRE_MARKS,
                                .seq = counter,
                                .arg = 1,
                                .payload_length = sizeof page },
           NULL, page);
}

static struct wire_hello
begin_pair (uint64_t primary, uint64_t seals)
{
  const uint8_t page[BITMAPS_PAGE_BYTES] = { 0 };

  w.flush = true;
  begin (primary);
  struct wire_hello hello = peer_hello ();

  greet (&hello, FIRST, seals);
  if (primary == ME)
    receive ((struct wire_frame){ .type = WIRE_MARKS,
                                  .seq = FIRST,
                                  .arg = 1,
                                  .payload_length = sizeof page },
             NULL, page);
  frame (WIRE_COUNT, COUNTED);
  frame (WIRE_PONG, w.ping);
  return hello;
}

static void
restart (struct wire_hello *hello, uint32_t counter)
{
  hello->boot++;
  hello->record.possibly_outdated = true;
  greet (hello, counter, WIRE_SEALS);
  send_map (counter);
}

static void
write_a_block (void)
{
  step ((struct core_event){ .type = EV_OPEN });
  step ((struct core_event){
    .type = EV_REQUEST,
    .request = { .kind = REQ_WRITE, .length = BITMAPS_BLOCK } });
  step ((struct core_event){ .type = EV_LOCAL_DONE });
}

static bool
is_sealed (void)
{
  return core_count (w.core).own % 2 == 0;
}

START_TEST (only_a_new_seal_saves_the_comparison)
{
  static const struct {
    uint64_t seals;
    uint32_t counter;
    uint64_t compared;
  } cases[] = {
    { WIRE_SEALS, SEALED, 0 },
    { WIRE_SEALS, COUNTED, BITMAPS_CHUNK },    /* a crash */
    { WIRE_SEALS, SEALED + 1, BITMAPS_CHUNK }, /* after another count */
    { 0, SEALED, BITMAPS_CHUNK },              /* 0.8 has any counter */
    { WIRE_SEALS, FIRST, 1 << 20 },            /* restored to the last stop */
  };
  struct wire_hello hello = begin_pair (ME, cases[_i].seals);

  link_down (true);
  restart (&hello, cases[_i].counter);
  ck_assert_uint_eq (view ().dirty_bytes, cases[_i].compared);
  end ();
}
END_TEST

/* The link ends before the peer has reported a counter, so the seal of its
 * previous stop is not too low.
 */
START_TEST (the_seal_of_an_earlier_stop_does_not_count)
{
  struct wire_hello hello = begin_pair (ME, WIRE_SEALS);

  link_down (true);
  restart (&hello, SEALED);
  link_down (true);
  restart (&hello, SEALED);
  ck_assert_uint_eq (view ().dirty_bytes, BITMAPS_CHUNK);
  end ();
}
END_TEST

/* The backup has written the first region, and takes over. */
START_TEST (a_former_backup_trusts_the_seal_but_finishes_a_full_resync)
{
  struct wire_hello hello = begin_pair (PEER, WIRE_SEALS);
  struct arbiter_value value = present ();

  receive (
    (struct wire_frame){ .type = WIRE_ZERO, .seq = 1, .length = BITMAPS_BLOCK },
    NULL, NULL);
  step ((struct core_event){ .type = EV_APPLIED, .link = w.link, .seq = 1 });
  answer (ARBITER_DONE, 30, &value);
  link_down (true);
  no_peer ();
  answer (ARBITER_DONE, 30, &value);
  ck_assert (w.swap);
  answer (ARBITER_DONE, 31, &w.asked);
  ck_assert_uint_eq (kind (), GEN_TAKEOVER);
  ck_assert_uint_eq (view ().dirty_bytes, BITMAPS_CHUNK);
  if (_i == 1)
    step ((struct core_event){ .type = EV_ADMIN,
                               .command = { .kind = ADMIN_RESYNC } });
  restart (&hello, SEALED);
  ck_assert_uint_eq (view ().dirty_bytes, _i == 1 ? core_size (w.core) : 0);
  end ();
}
END_TEST

START_TEST (a_primary_waits_a_moment_for_its_last_acknowledgement)
{
  begin_pair (ME, WIRE_SEALS);
  write_a_block ();
  ck_assert (!is_sealed ());
  step ((struct core_event){ .type = EV_STOP });
  ck_assert (!w.bye && core_awaits_last_acks (w.core));
  if (_i == 1)
    receive ((struct wire_frame){ .type = WIRE_RECEIVED, .seq = 1 }, NULL,
             NULL);
  else
    pass (BEAT);
  ck_assert (w.bye && !core_awaits_last_acks (w.core));
  ck_assert_int_eq (is_sealed (), _i == 1);
  end ();
}
END_TEST

START_TEST (only_a_completed_sync_seals_the_copy)
{
  begin_pair (PEER, WIRE_SEALS);
  w.sync_error = _i == 1 ? EIO : 0;
  w.hold_sync = _i == 2;
  step ((struct core_event){ .type = EV_STOP });
  w.sync_error = 0;
  ck_assert_int_eq (is_sealed (), _i == 0);
  end ();
}
END_TEST

/* It may have been restored, or have lost writes in an earlier crash. */
START_TEST (a_node_that_has_not_met_its_peer_keeps_its_counter)
{
  w.flush = true;
  begin (PEER);
  core_load_count (w.core, (struct meta_count){ .own = COUNTED });
  step ((struct core_event){ .type = EV_STOP });
  ck_assert_uint_eq (core_count (w.core).own, COUNTED);
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-seal");
  TCase *tests = tcase_create ("core-seal");

  tcase_add_loop_test (tests, only_a_new_seal_saves_the_comparison, 0, 5);
  tcase_add_test (tests, the_seal_of_an_earlier_stop_does_not_count);
  tcase_add_loop_test (
    tests, a_former_backup_trusts_the_seal_but_finishes_a_full_resync, 0, 2);
  tcase_add_loop_test (
    tests, a_primary_waits_a_moment_for_its_last_acknowledgement, 0, 2);
  tcase_add_loop_test (tests, only_a_completed_sync_seals_the_copy, 0, 3);
  tcase_add_test (tests, a_node_that_has_not_met_its_peer_keeps_its_counter);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
