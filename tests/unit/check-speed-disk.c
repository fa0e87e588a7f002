/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-speed-disk.c: how many resync chunks may be in flight while clients'
 * writes wait only for the local disk.  The machines are modelled: each chunk
 * in flight adds a fixed time, possibly zero, to a client's write.
 */
#include <check.h>
#include <stdlib.h>

#include "core/structures/resync-window-disk.h"
#include "check-suite.h"

enum { START_MS = 1000 };

static struct disk_window window;
static uint64_t now_ms;

struct machine {
  uint32_t write_us;    /* latency of a client's write without a resync */
  uint32_t chunk_us;    /* added latency per chunk in flight */
  uint32_t chunk_ms;    /* duration of one chunk */
  uint32_t base_rtt_ms; /* the round trip's part of chunk_ms */
};

static void
set_up (void)
{
  now_ms = START_MS;
  resync_window_disk_new (&window, now_ms);
}

/* A client writes for MS milliseconds, without a resync. */
static void
write_without_resync (const struct machine *machine, uint64_t ms)
{
  for (; ms > 0; ms--)
    resync_window_disk_wrote (&window, ++now_ms, machine->write_us, false);
}

/* Runs a resync for MS milliseconds, with a client's write every EVERY_MS (0:
 * no writes).  Returns the number of finished chunks.
 */
static uint64_t
resync (const struct machine *machine, uint64_t ms, uint32_t every_ms)
{
  uint32_t ends[CORE_CHUNKS_MAX] = { 0 }, in_flight = 0, i;
  uint64_t chunks = 0;

  for (; ms > 0; ms--) {
    now_ms++;
    for (i = 0; i < CORE_CHUNKS_MAX; i++)
      if (ends[i] > 0 && --ends[i] == 0) {
        in_flight--;
        chunks++;
        resync_window_disk_chunk_done (&window, now_ms, machine->base_rtt_ms);
      }
    for (i = 0; i < CORE_CHUNKS_MAX; i++)
      if (ends[i] == 0 &&
          in_flight < resync_window_disk_chunks (&window, now_ms)) {
        ends[i] = machine->chunk_ms;
        in_flight++;
      }
    if (every_ms > 0 && ms % every_ms == 0)
      resync_window_disk_wrote (
        &window, now_ms, machine->write_us + in_flight * machine->chunk_us,
        in_flight > 0);
  }
  return chunks;
}

START_TEST (all_chunks_while_no_client_writes)
{
  const struct machine machine = { 200, 200, 1, 0 };

  resync_window_disk_start (&window);
  ck_assert_uint_eq (resync_window_disk_chunks (&window, now_ms),
                     CORE_CHUNKS_MAX);
  write_without_resync (&machine, 100);
  ck_assert_uint_lt (resync_window_disk_chunks (&window, now_ms),
                     CORE_CHUNKS_MAX);
  now_ms += DISK_WINDOW_IDLE_MS;
  ck_assert_uint_eq (resync_window_disk_chunks (&window, now_ms),
                     CORE_CHUNKS_MAX);
}
END_TEST

/* Both copies are on one disk. */
START_TEST (few_chunks_if_each_delays_clients)
{
  const struct machine shared = { 200, 300, 1, 0 }, wider = { 200, 70, 1, 0 };

  write_without_resync (&shared, 100);
  resync_window_disk_start (&window);
  resync (&shared, 500, 1);
  ck_assert_uint_eq (resync_window_disk_chunks (&window, now_ms),
                     DISK_WINDOW_MIN);
  resync (&wider, 500, 1);
  ck_assert_uint_ge (resync_window_disk_chunks (&window, now_ms), 3);
  ck_assert_uint_le (resync_window_disk_chunks (&window, now_ms), 6);
}
END_TEST

/* A distant peer with a slow disk is no reason to send one at a time. */
START_TEST (all_chunks_if_none_delays_clients)
{
  const struct machine distant = { 200, 0, 50, 0 };

  write_without_resync (&distant, 100);
  resync_window_disk_start (&window);
  resync (&distant, 500, 1);
  ck_assert_uint_eq (resync_window_disk_chunks (&window, now_ms),
                     CORE_CHUNKS_MAX);
}
END_TEST

/* Chunks on a long link do not delay clients. */
START_TEST (a_long_round_trip_widens_the_window)
{
  const struct machine near = { 200, 1000, 1, 0 };
  const struct machine far = { 200, 1000, 41, 40 };
  uint64_t chunks;

  write_without_resync (&near, 100);
  resync_window_disk_start (&window);
  chunks = resync (&near, 1000, 1);
  ck_assert_uint_eq (resync_window_disk_chunks (&window, now_ms),
                     DISK_WINDOW_MIN);
  ck_assert_uint_gt (resync (&far, 1000, 1), chunks / 10);
}
END_TEST

/* The client begins to write during the resync. */
START_TEST (the_baseline_is_measured_in_a_pause)
{
  const struct machine shared = { 200, 300, 1, 0 };

  resync_window_disk_start (&window);
  resync (&shared, 500, 0);
  ck_assert_uint_eq (resync_window_disk_chunks (&window, now_ms),
                     CORE_CHUNKS_MAX);
  resync (&shared, 500, 1);
  ck_assert_uint_eq (resync_window_disk_chunks (&window, now_ms),
                     DISK_WINDOW_MIN);
}
END_TEST

/* Writes become slower because the client writes more. */
START_TEST (the_baseline_follows_the_load)
{
  const struct machine light = { 200, 0, 5, 0 }, heavy = { 3000, 0, 5, 0 };

  write_without_resync (&light, 100);
  resync_window_disk_start (&window);
  resync (&heavy, 500, 1);
  ck_assert_uint_eq (resync_window_disk_chunks (&window, now_ms),
                     DISK_WINDOW_MIN);
  resync (&heavy, 3 * BASELINE_PERIOD_MS, 1);
  ck_assert_uint_eq (resync_window_disk_chunks (&window, now_ms),
                     CORE_CHUNKS_MAX);
}
END_TEST

/* The pauses for measuring cost at most 5 % of the resync's time.  This also
 * holds if the client writes too rarely to give a median during a pause.
 */
START_TEST (pauses_cost_little_time)
{
  const struct machine shared = { 200, 1000, 1, 0 };
  const uint32_t every_ms[] = { 1, 10, 30, 90 };
  enum { LONG_MS = 60000 };
  uint32_t i;

  for (i = 0; i < 4; i++) {
    set_up ();
    resync_window_disk_start (&window);
    ck_assert_uint_ge (resync (&shared, LONG_MS, every_ms[i]),
                       2 * (LONG_MS - LONG_MS / 20));
  }
}
END_TEST

START_TEST (an_unknown_latency_is_ignored)
{
  resync_window_disk_start (&window);
  resync_window_disk_wrote (&window, now_ms, 0, false);
  ck_assert_uint_eq (resync_window_disk_chunks (&window, now_ms),
                     CORE_CHUNKS_MAX);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("speed-disk");
  TCase *tcase = tcase_create ("speed-disk");

  tcase_add_checked_fixture (tcase, set_up, NULL);
  tcase_add_test (tcase, all_chunks_while_no_client_writes);
  tcase_add_test (tcase, few_chunks_if_each_delays_clients);
  tcase_add_test (tcase, all_chunks_if_none_delays_clients);
  tcase_add_test (tcase, a_long_round_trip_widens_the_window);
  tcase_add_test (tcase, the_baseline_is_measured_in_a_pause);
  tcase_add_test (tcase, the_baseline_follows_the_load);
  tcase_add_test (tcase, pauses_cost_little_time);
  tcase_add_test (tcase, an_unknown_latency_is_ignored);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
