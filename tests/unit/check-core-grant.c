/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-grant.c: with write-back=yes, what a client causes while it waits
 * for the holder's backlog.  The simulator's modes whosts and wehosts have the
 * other rules.
 */
#include "check-etcd.h"
#include "check-suite.h"
#include "proxy/core/route.h"

enum { HOLDER = 33, OTHER = 44, SILENCE = DEAD + 3000, STEP = 50 };

/* Lets MS pass while the peer cannot be reached. */
static void
pass_alone (uint64_t ms)
{
  for (uint64_t i = 0; i < ms / STEP; i++) {
    step ((struct core_event){ .type = EV_CONNECT_FAILED });
    pass (STEP);
  }
}

static void
open_other (uint32_t slot)
{
  step ((struct core_event){ .type = EV_OPEN,
                             .slot = slot,
                             .open = { .proxied = true,
                                       .client = OTHER,
                                       .session = 1 + slot,
                                       .shown = { 5, 55 },
                                       .host = "there" } });
}

#define is_reserved() (core_record (w.core)->history[0].client == HOLDER)

/* The holder's proxy does not connect. */
static void
boot_solo (void)
{
  struct gen_record record = solo_primary ();

  record.history[0].client = HOLDER;
  record.history[0].session = 1;
  record.holder = (struct gen_holder){
    .turns = 2, .turn = 1, .client = HOLDER, .host = "here"
  };
  w.now = 1000000;
  w.no_etcd = w.flush = w.write_back = true;
  boot (&record, TAKEOVER_PROXY);
  pass_alone (DEAD);
}

/* The holder's proxy may not know this generation, and go to the peer.  Only a
 * generation that is reserved for it can be discarded then.
 */
START_TEST (a_waiting_client_causes_no_generation)
{
  boot_solo ();
  open_other (0);
  pass_alone (SILENCE / 4);
  ck_assert (is_reserved ());
  pass_alone (SILENCE);
  open_other (1);
  pass_alone (DEAD);
  ck_assert (!is_reserved ());
  end ();
}
END_TEST

/* A proxy takes a node that does not answer for unreachable. */
START_TEST (a_waiting_proxy_is_refused_before_its_timeout)
{
  boot_solo ();
  open_other (0);
  ck_assert (!w.opened);
  pass (ROUTE_OPEN_MS - STEP);
  ck_assert (w.opened);
  ck_assert_int_ne (w.open_error, 0);
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-grant");
  TCase *tests = tcase_create ("core-grant");

  tcase_add_test (tests, a_waiting_client_causes_no_generation);
  tcase_add_test (tests, a_waiting_proxy_is_refused_before_its_timeout);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
