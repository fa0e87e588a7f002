/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-throttle.c: how many chunks of a resync may be on their way
 * beside clients that do not wait for them, on modelled machines: each chunk
 * makes their writes longer, or does not.
 */
#include <check.h>
#include <stdlib.h>

#include "core/throttle.h"
#include "check-suite.h"

enum { START_MS = 1000 };

static struct throttle throttle;
static uint64_t now_ms;

struct machine {
  uint32_t calm_us;     /* a client's write */
  uint32_t chunk_us;    /* longer for each chunk that is on its way */
  uint32_t chunk_ms;    /* that one takes */
  uint32_t base_rtt_ms; /* of that, the round trip */
};

static void
set_up (void)
{
  now_ms = START_MS;
  throttle_new (&throttle, now_ms);
}

/* A client writes for so long, while nobody resyncs. */
static void
alone (const struct machine *machine, uint64_t ms)
{
  for (; ms > 0; ms--)
    throttle_wrote (&throttle, ++now_ms, machine->calm_us, false);
}

/* A resync for so long, and a write every EVERY_MS (0: none); how many chunks
 * there were.
 */
static uint64_t
resync (const struct machine *machine, uint64_t ms, uint32_t every_ms)
{
  uint32_t ends[PACE_MAX] = { 0 }, moving = 0, i;
  uint64_t chunks = 0;

  for (; ms > 0; ms--) {
    now_ms++;
    for (i = 0; i < PACE_MAX; i++)
      if (ends[i] > 0 && --ends[i] == 0) {
        moving--;
        chunks++;
        throttle_moved (&throttle, now_ms, machine->base_rtt_ms);
      }
    for (i = 0; i < PACE_MAX; i++)
      if (ends[i] == 0 && moving < throttle_window (&throttle, now_ms)) {
        ends[i] = machine->chunk_ms;
        moving++;
      }
    if (every_ms > 0 && ms % every_ms == 0)
      throttle_wrote (&throttle, now_ms,
                      machine->calm_us + moving * machine->chunk_us,
                      moving > 0);
  }
  return chunks;
}

START_TEST (all_chunks_while_no_client_writes)
{
  const struct machine machine = { 200, 200, 1, 0 };

  throttle_start (&throttle);
  ck_assert_uint_eq (throttle_window (&throttle, now_ms), PACE_MAX);
  alone (&machine, 100);
  ck_assert_uint_lt (throttle_window (&throttle, now_ms), PACE_MAX);
  now_ms += THROTTLE_CLIENT_MS;
  ck_assert_uint_eq (throttle_window (&throttle, now_ms), PACE_MAX);
}
END_TEST

/* Both copies are on one disk. */
START_TEST (few_where_clients_feel_each)
{
  const struct machine shared = { 200, 300, 1, 0 }, wider = { 200, 70, 1, 0 };

  alone (&shared, 100);
  throttle_start (&throttle);
  resync (&shared, 500, 1);
  ck_assert_uint_eq (throttle_window (&throttle, now_ms), THROTTLE_LEAST);
  resync (&wider, 500, 1);
  ck_assert_uint_ge (throttle_window (&throttle, now_ms), 3);
  ck_assert_uint_le (throttle_window (&throttle, now_ms), 6);
}
END_TEST

/* A distant peer with a slow disk is no reason to send one at a time. */
START_TEST (all_where_clients_feel_nothing)
{
  const struct machine distant = { 200, 0, 50, 0 };

  alone (&distant, 100);
  throttle_start (&throttle);
  resync (&distant, 500, 1);
  ck_assert_uint_eq (throttle_window (&throttle, now_ms), PACE_MAX);
}
END_TEST

/* Chunks that are only on their way are felt by nobody. */
START_TEST (a_distance_does_not_make_it_slow)
{
  const struct machine near = { 200, 1000, 1, 0 };
  const struct machine far = { 200, 1000, 41, 40 };
  uint64_t chunks;

  alone (&near, 100);
  throttle_start (&throttle);
  chunks = resync (&near, 1000, 1);
  ck_assert_uint_eq (throttle_window (&throttle, now_ms), THROTTLE_LEAST);
  ck_assert_uint_gt (resync (&far, 1000, 1), chunks / 10);
}
END_TEST

/* A client that begins when the resync runs is felt, too: calm is looked at. */
START_TEST (calm_is_found_while_chunks_are_held_back)
{
  const struct machine shared = { 200, 300, 1, 0 };

  throttle_start (&throttle);
  resync (&shared, 500, 0);
  ck_assert_uint_eq (throttle_window (&throttle, now_ms), PACE_MAX);
  resync (&shared, 500, 1);
  ck_assert_uint_eq (throttle_window (&throttle, now_ms), THROTTLE_LEAST);
}
END_TEST

/* One who writes more than before is not taken for one who is disturbed. */
START_TEST (calm_is_of_today)
{
  const struct machine light = { 200, 0, 5, 0 }, heavy = { 3000, 0, 5, 0 };

  alone (&light, 100);
  throttle_start (&throttle);
  resync (&heavy, 500, 1);
  ck_assert_uint_eq (throttle_window (&throttle, now_ms), THROTTLE_LEAST);
  resync (&heavy, 3 * PACE_PERIOD_MS, 1);
  ck_assert_uint_eq (throttle_window (&throttle, now_ms), PACE_MAX);
}
END_TEST

/* Also beside one who writes so rarely that a look at calm finds nothing. */
START_TEST (little_time_is_lost)
{
  const struct machine shared = { 200, 1000, 1, 0 };
  const uint32_t every_ms[] = { 1, 10, 30, 90 };
  enum { LONG_MS = 60000 };
  uint32_t i;

  for (i = 0; i < 4; i++) {
    set_up ();
    throttle_start (&throttle);
    ck_assert_uint_ge (resync (&shared, LONG_MS, every_ms[i]),
                       2 * (LONG_MS - LONG_MS / 20));
  }
}
END_TEST

/* As in tests that tell no time. */
START_TEST (what_is_not_known_says_nothing)
{
  throttle_start (&throttle);
  throttle_wrote (&throttle, now_ms, 0, false);
  ck_assert_uint_eq (throttle_window (&throttle, now_ms), PACE_MAX);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-throttle");
  TCase *tcase = tcase_create ("core-throttle");

  tcase_add_checked_fixture (tcase, set_up, NULL);
  tcase_add_test (tcase, all_chunks_while_no_client_writes);
  tcase_add_test (tcase, few_where_clients_feel_each);
  tcase_add_test (tcase, all_where_clients_feel_nothing);
  tcase_add_test (tcase, a_distance_does_not_make_it_slow);
  tcase_add_test (tcase, calm_is_found_while_chunks_are_held_back);
  tcase_add_test (tcase, calm_is_of_today);
  tcase_add_test (tcase, little_time_is_lost);
  tcase_add_test (tcase, what_is_not_known_says_nothing);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
