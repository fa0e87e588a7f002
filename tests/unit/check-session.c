/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-session.c: which of a client's sessions a node accepts, and which proxy
 * it serves if two proxies have the same client id (clones).
 */
#include <check.h>
#include <stdlib.h>

#include "check-suite.h"
#define OWNED
#include "core/internal.h"

enum { ME = 7, OTHER = 8 };

static struct core *core;
static uint64_t newest;

static void
setup (void)
{
  core = calloc (1, sizeof *core);
  ck_assert_ptr_nonnull (core);
  core->now_ms = 1000;
}

static void
teardown (void)
{
  free (core);
}

static struct core_open
make_open (uint64_t client, uint64_t count, uint32_t started_s)
{
  return (struct core_open){
    .proxied = true,
    .client = client,
    .session = count << 32 | started_s,
  };
}

/* Opens a session.  Returns the reason for a refusal, or REASON_NONE if the
 * session is now served.
 */
static enum reason
open_session (uint64_t client, uint64_t count, uint32_t started_s)
{
  struct core_open open = make_open (client, count, started_s);
  enum reason reason = client_sessions_note (core, &open, &newest);

  if (reason == REASON_NONE)
    client_sessions_served (core, &open);
  return reason;
}

START_TEST (older_sessions_are_refused)
{
  ck_assert_uint_eq (open_session (ME, 5, 100), REASON_NONE);
  /* A second connection of the same session. */
  ck_assert_uint_eq (open_session (ME, 5, 100), REASON_NONE);
  ck_assert_uint_eq (open_session (ME, 4, 100), REASON_SESSION_OLD);
  ck_assert_uint_eq (newest, UINT64_C (5) << 32 | 100);
  ck_assert_uint_eq (open_session (OTHER, 1, 100), REASON_NONE);
  ck_assert_uint_eq (open_session (ME, 6, 100), REASON_NONE);
  ck_assert (!client_sessions_is_cloned (core));
}
END_TEST

/* After each restart, the proxy has the same client id and a new start time. */
START_TEST (a_proxy_may_be_restarted)
{
  for (uint32_t i = 1; i < 50; i++) {
    ck_assert_uint_eq (open_session (ME, 2 * i, 100 + i), REASON_NONE);
    ck_assert_uint_eq (open_session (ME, 2 * i + 1, 100 + i), REASON_NONE);
  }
  /* A delayed handshake from the previous process arrives after its exit. */
  ck_assert_uint_eq (open_session (ME, 97, 148), REASON_SESSION_OLD);
  ck_assert_uint_eq (open_session (ME, 100, 149), REASON_NONE);
  ck_assert (!client_sessions_is_cloned (core));
}
END_TEST

START_TEST (the_first_of_two_clones_is_served)
{
  ck_assert_uint_eq (open_session (ME, 1, 100), REASON_NONE);
  /* This looks like a restart, but the first proxy is still running. */
  ck_assert_uint_eq (open_session (ME, 2, 200), REASON_NONE);
  ck_assert_uint_eq (open_session (ME, 3, 100), REASON_NONE);
  ck_assert_uint_eq (open_session (ME, 4, 200), REASON_SESSION_CLONE);
  ck_assert (client_sessions_is_cloned (core));
  ck_assert_uint_eq (open_session (ME, 3, 100), REASON_NONE);
  ck_assert_uint_eq (open_session (ME, 5, 100), REASON_NONE);
  ck_assert_uint_eq (open_session (ME, 9, 200), REASON_SESSION_CLONE);

  /* The first proxy has been absent for longer than CLONE_MS. */
  core->now_ms += 100000;
  ck_assert_uint_eq (open_session (ME, 10, 200), REASON_NONE);
  ck_assert (!client_sessions_is_cloned (core));
}
END_TEST

/* The proxy that was started later connects first, as after a failover. */
START_TEST (the_older_clone_wins_in_any_order)
{
  ck_assert_uint_eq (open_session (ME, 1, 200), REASON_NONE);
  ck_assert_uint_eq (open_session (ME, 2, 100), REASON_NONE);
  ck_assert_uint_eq (open_session (ME, 3, 200), REASON_SESSION_CLONE);
  ck_assert_uint_eq (open_session (ME, 4, 100), REASON_NONE);
}
END_TEST

/* Proxies of the first release put no start time into the session number. */
START_TEST (sessions_without_a_start_time_are_not_clones)
{
  for (uint64_t i = 1; i < 20; i++) {
    struct core_open open = { .proxied = true, .client = ME, .session = i };

    ck_assert_uint_eq (client_sessions_note (core, &open, &newest),
                       REASON_NONE);
    client_sessions_served (core, &open);
  }
  ck_assert (!client_sessions_is_cloned (core));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("session");
  TCase *tcase = tcase_create ("session");

  tcase_add_checked_fixture (tcase, setup, teardown);
  tcase_add_test (tcase, older_sessions_are_refused);
  tcase_add_test (tcase, a_proxy_may_be_restarted);
  tcase_add_test (tcase, the_first_of_two_clones_is_served);
  tcase_add_test (tcase, the_older_clone_wins_in_any_order);
  tcase_add_test (tcase, sessions_without_a_start_time_are_not_clones);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
