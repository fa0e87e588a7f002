/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-follow.c: with primary=holder, when the backup requests an
 * automatic switchover, and when the primary denies it.
 */
#include "check-etcd.h"
#include "check-suite.h"

/* With this short primary-delay=, a holder's silence decides the back-off. */
enum { HOLDER = 33, READER = 44, BACKOFF = 2 * (DEAD + 3000) };

/* Lets MS pass while the peer answers heartbeats and etcd answers reads.
 * Returns the number of requests for a switchover.  The peer denies them.
 */
static unsigned
pass_linked (uint64_t ms)
{
  struct arbiter_value value = present ();
  unsigned requests = 0;

  for (uint64_t i = 0; i < ms / 5; i++) {
    if (i % 2 == 0)
      pass (10);
    else
      frame (WIRE_PONG, w.ping);
    if (w.read)
      answer (ARBITER_DONE, 30, &value);
    if (sent (WIRE_SWITCH_REQUEST)) {
      requests++;
      frame (WIRE_SWITCH_DENY, WIRE_DENY_BUSY);
    }
  }
  return requests;
}

static void
connect_peer (uint64_t settings)
{
  static const uint8_t page[BITMAPS_PAGE_BYTES];
  struct wire_frame map_frame = { .type = WIRE_MARKS,
                                  .arg = 1,
                                  .payload_length = BITMAPS_PAGE_BYTES };
  struct wire_frame in = HELLO_FRAME (settings);
  struct wire_hello hello = peer_hello ();

  link_up ();
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
  if (core_record (w.core)->primary != ME)
    return;
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &map_frame, .payload = page });
  frame (WIRE_HELD, 1);
}

/* Starts a pair in sync whose holder is on HOST. */
static void
pair_held (uint64_t primary, const char *host, uint64_t settings)
{
  struct gen_record record = member (primary);
  struct arbiter_value value;

  record.holder = (struct gen_holder){ .turns = 2, .turn = 1 };
  record.holder.client = HOLDER;
  strcpy (record.holder.host, host);
  w.now = 1000000;
  w.follows = true;
  boot (&record, TAKEOVER_PROXY);
  value = present ();
  answer (ARBITER_DONE, 30, &value);
  connect_peer (WIRE_CLIENTS_ONE | settings);
}

static void
open_proxy (uint64_t client, uint64_t turn)
{
  forget_actions ();
  step ((struct core_event){
    .type = EV_OPEN,
    .open = {
      .proxied = true, .client = client, .session = 1, .turn = turn } });
  ck_assert (w.opened && w.open_error == 0);
}

static bool
is_granted (void)
{
  frame (WIRE_SWITCH_REQUEST, WIRE_SWITCH_FOLLOW);
  ck_assert (sent (WIRE_SWITCH_GRANT) != sent (WIRE_SWITCH_DENY));
  return sent (WIRE_SWITCH_GRANT);
}

START_TEST (the_backup_asks_once_in_each_delay)
{
  pair_held (PEER, "here", WIRE_PRIMARY_HOLDER);
  ck_assert_uint_eq (pass_linked (PRIMARY_DELAY - 50), 0);
  ck_assert_uint_eq (pass_linked (PRIMARY_DELAY), 1);
  ck_assert_uint_eq (pass_linked (3 * PRIMARY_DELAY), 3);
  end ();
}
END_TEST

START_TEST (a_denied_request_does_not_keep_a_client_out)
{
  pair_held (PEER, "here", WIRE_PRIMARY_HOLDER);
  ck_assert_uint_eq (pass_linked (PRIMARY_DELAY + 50), 1);
  forget_actions ();
  step ((struct core_event){ .type = EV_OPEN,
                             .open = { .proxied = true,
                                       .client = HOLDER,
                                       .session = 1,
                                       .shown = present ().gen,
                                       .unreachable = true,
                                       .turn = 1 } });
  ck_assert (!w.opened);
  ck_assert_uint_eq (pass_linked (20), 1);
  end ();
}
END_TEST

START_TEST (a_peer_without_the_option_is_not_asked)
{
  pair_held (PEER, "here", 0);
  ck_assert_uint_eq (pass_linked (BACKOFF), 0);
  end ();
}
END_TEST

START_TEST (the_primary_stays_on_the_holders_host)
{
  pair_held (ME, "here", WIRE_PRIMARY_HOLDER);
  pass_linked (BACKOFF);
  ck_assert (!is_granted ());
  end ();
}
END_TEST

START_TEST (a_second_client_delays_the_switchover)
{
  pair_held (ME, "there", WIRE_PRIMARY_HOLDER);
  pass_linked (2 * PRIMARY_DELAY);
  open_proxy (READER, 2);
  ck_assert (!is_granted ());
  pass_linked (3 * PRIMARY_DELAY);
  ck_assert (is_granted ());
  end ();
}
END_TEST

START_TEST (a_slow_request_cancels_the_switchover)
{
  pair_held (ME, "there", WIRE_PRIMARY_HOLDER);
  pass_linked (2 * PRIMARY_DELAY);
  open_proxy (HOLDER, 1);
  step ((struct core_event){ .type = EV_REQUEST,
                             .request = { .kind = REQ_READ, .length = 512 } });
  frame (WIRE_SWITCH_REQUEST, WIRE_SWITCH_FOLLOW);
  ck_assert_int_eq (reason (), REASON_SYNC_SWITCHING);
  frame (WIRE_SWITCH_REQUEST, WIRE_SWITCH_FOLLOW); /* a repetition */
  ck_assert (!sent (WIRE_SWITCH_DENY));
  pass_linked (DEAD / 2);
  ck_assert_int_eq (reason (), REASON_SYNC_PRIMARY);
  step ((struct core_event){ .type = EV_LOCAL_DONE });
  pass_linked (BACKOFF - PRIMARY_DELAY);
  ck_assert (!is_granted ());
  pass_linked (PRIMARY_DELAY);
  ck_assert (is_granted ());
  end ();
}
END_TEST

START_TEST (an_offer_that_crosses_a_request_is_repeated)
{
  pair_held (ME, "there", WIRE_PRIMARY_HOLDER);
  pass_linked (2 * PRIMARY_DELAY);
  step ((struct core_event){
    .type = EV_ADMIN,
    .command = { .kind = ADMIN_SWITCH, .to = ADMIN_TO_PEER } });
  ck_assert (sent (WIRE_SWITCH_OFFER));
  ck_assert (!is_granted ());
  frame (WIRE_SWITCH_DENY, WIRE_DENY_BUSY);
  ck_assert (!w.told);
  pass (BEAT);
  ck_assert (sent (WIRE_SWITCH_OFFER));
  end ();
}
END_TEST

/* Lets MS pass while the peer is unreachable and etcd answers reads.  Returns
 * true if the node has asked etcd for a new generation.
 */
static bool
asks_within (uint64_t ms)
{
  struct arbiter_value value = present ();

  for (uint64_t i = 0; i < ms / 10 && !w.swap; i++) {
    if (w.read)
      answer (ARBITER_DONE, 30, &value);
    else if (i % 2 == 0)
      no_peer ();
    else
      pass (20);
  }
  return w.swap;
}

START_TEST (the_holders_host_asks_etcd_first)
{
  static const struct {
    const char *holder;
    bool closed, waits;
  } cases[] = {
    { "there", false, true },
    { "there", true, false },
    { "here", false, false },
  };

  pair_held (ME, cases[_i].holder, WIRE_PRIMARY_HOLDER);
  frame (WIRE_PING, 1);
  link_down (cases[_i].closed);
  ck_assert (asks_within (GRACE - BEAT) != cases[_i].waits);
  ck_assert (asks_within (2 * BEAT));
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-follow");
  TCase *tests = tcase_create ("core-follow");

  tcase_add_test (tests, the_backup_asks_once_in_each_delay);
  tcase_add_test (tests, a_denied_request_does_not_keep_a_client_out);
  tcase_add_test (tests, a_peer_without_the_option_is_not_asked);
  tcase_add_test (tests, the_primary_stays_on_the_holders_host);
  tcase_add_test (tests, a_second_client_delays_the_switchover);
  tcase_add_test (tests, a_slow_request_cancels_the_switchover);
  tcase_add_test (tests, an_offer_that_crosses_a_request_is_repeated);
  tcase_add_loop_test (tests, the_holders_host_asks_etcd_first, 0, 3);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
