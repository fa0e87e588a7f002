/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-speed-link.c: how many resync chunks may be in flight while clients'
 * writes queue behind them.  The queue is modelled: an ack takes the path's
 * base latency, plus the time to write the queued bytes at the disk's rate.
 */
#include <check.h>
#include <stdlib.h>

#include "core/structures/resync-window-link.h"
#include "core/structures/bitmaps.h"
#include "check-suite.h"

enum { KIB = 1024, MIB = 1024 * KIB };

static struct link_window window;
static uint64_t now_ms;

/* A path to the peer's disk, and the bytes that clients have queued on it. */
struct path {
  uint64_t base_ms;
  uint64_t bytes_per_ms;
  uint64_t client_bytes;
};

static uint64_t
ack_latency_ms (const struct path *path, uint64_t chunks)
{
  return path->base_ms +
    (path->client_bytes + chunks * BITMAPS_CHUNK) / path->bytes_per_ms;
}

/* Sends and acknowledges a full window of chunks, COUNT times. */
static void
rounds (const struct path *path, unsigned count)
{
  uint32_t i, chunks;

  while (count-- > 0) {
    chunks = window.chunks;
    now_ms += ack_latency_ms (path, chunks);
    for (i = 0; i < chunks; i++) {
      resync_window_link_acked (&window, now_ms, ack_latency_ms (path, chunks),
                                path->client_bytes);
      ck_assert_uint_ge (window.chunks, 1);
      ck_assert_uint_le (window.chunks, CORE_CHUNKS_MAX);
    }
  }
}

static void
set_up (void)
{
  now_ms = 1000;
  resync_window_link_start (&window, now_ms);
}

START_TEST (a_fast_path_is_filled)
{
  const struct path flash = { 0, 1024 * KIB, 0 };

  rounds (&flash, CORE_CHUNKS_MAX);
  ck_assert_uint_eq (window.chunks, CORE_CHUNKS_MAX);
}
END_TEST

/* A round trip of 50 ms must not shrink the window. */
START_TEST (a_distant_peer_gets_the_full_window)
{
  const struct path distant = { 50, 1024 * KIB, 0 };

  rounds (&distant, CORE_CHUNKS_MAX);
  ck_assert_uint_eq (window.chunks, CORE_CHUNKS_MAX);
}
END_TEST

/* Each chunk takes 128 ms: a larger window would only make clients wait. */
START_TEST (a_slow_disk_gets_two_chunks_at_most)
{
  const struct path slow = { 5, 2 * KIB, 4 * KIB };
  unsigned i, wide = 0;

  rounds (&slow, 10);
  for (i = 0; i < 100; i++) {
    rounds (&slow, 1);
    wide += window.chunks > 2;
  }
  ck_assert_uint_eq (wide, 0);
}
END_TEST

/* Clients keep 4 MiB in flight, so they mostly wait for their own writes. */
START_TEST (busy_clients_leave_a_share)
{
  struct path idle = { 2, 100 * KIB, 0 }, busy = { 2, 10 * KIB, 4 * MIB };
  unsigned i;

  rounds (&idle, 4); /* the baseline is small */
  rounds (&busy, 10);
  for (i = 0; i < 20; i++) {
    rounds (&busy, 1);
    ck_assert_uint_ge (window.chunks, 4 * MIB / 2 / BITMAPS_CHUNK);
  }
}
END_TEST

/* The disk takes 2 ms, and 1 ms for each chunk.  The window is small while a
 * client writes, and has its full size afterwards.
 */
START_TEST (writing_clients_wait_twice_as_long_at_most)
{
  const struct path small = { 2, 256 * KIB, 4 * KIB };
  const struct path quiet = { 2, 256 * KIB, 0 };
  unsigned i;

  rounds (&quiet, CORE_CHUNKS_MAX);
  ck_assert_uint_eq (window.chunks, CORE_CHUNKS_MAX);
  for (i = 0; i < 30; i++) {
    resync_window_link_client (&window, now_ms);
    rounds (&small, 1);
    if (i > 4)
      ck_assert_uint_le (ack_latency_ms (&small, window.chunks),
                         2 * (2 + 1) + 1);
  }
  now_ms += LINK_WINDOW_IDLE_MS;
  rounds (&quiet, CORE_CHUNKS_MAX);
  ck_assert_uint_eq (window.chunks, CORE_CHUNKS_MAX);
}
END_TEST

/* The resync has at least a fifth of the queue.  If the queue is slow, the
 * resync has at most half as much as the clients.
 */
START_TEST (the_resync_gets_its_share_of_the_queue)
{
  uint64_t client, chunks;
  unsigned i;

  for (client = 0; client <= 8 * MIB; client += 12 * KIB) {
    struct path path = { 1, 1 * KIB, client };

    set_up ();
    resync_window_link_acked (&window, now_ms, 1, 0); /* the baseline */
    for (i = 0; i < 2 * CORE_CHUNKS_MAX; i++) {
      now_ms = 1000; /* so that the baseline stays */
      rounds (&path, 1);
    }
    chunks = window.chunks * (uint64_t) BITMAPS_CHUNK;
    ck_assert_uint_ge (chunks * 5, client + chunks);
    if (window.chunks > 1)
      ck_assert_uint_le (chunks * 2, client);
  }
}
END_TEST

/* A machine that has become slower gets a new baseline. */
START_TEST (an_old_baseline_expires)
{
  const struct path fast = { 1, 1024 * KIB, 0 }, later = { 300, 1024 * KIB, 0 };

  rounds (&fast, 4);
  rounds (&later, 10);
  ck_assert_uint_eq (window.chunks, 1);
  rounds (&later, 3 * BASELINE_PERIOD_MS / 300);
  ck_assert_uint_gt (window.chunks, 1);
  rounds (&later, CORE_CHUNKS_MAX);
  ck_assert_uint_eq (window.chunks, CORE_CHUNKS_MAX);
}
END_TEST

/* One round of good acks adds one, one slow ack halves. */
START_TEST (up_by_one_and_down_by_half)
{
  uint32_t chunks, i;

  for (chunks = 2; chunks < 13; chunks++)
    for (i = 0; i < chunks; i++) {
      ck_assert_uint_eq (window.chunks, chunks);
      resync_window_link_acked (&window, now_ms,
                                10 + (i > 0 ? LINK_WINDOW_SLOW_MS : 0), 0);
    }
  ck_assert_uint_eq (window.chunks, 13);
  for (chunks = 6; chunks > 0; chunks /= 2) {
    resync_window_link_acked (&window, now_ms, 11 + LINK_WINDOW_SLOW_MS, 0);
    ck_assert_uint_eq (window.chunks, chunks);
  }
  resync_window_link_acked (&window, now_ms, UINT64_MAX, 0);
  ck_assert_uint_eq (window.chunks, 1);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("speed-link");
  TCase *tcase = tcase_create ("speed-link");

  tcase_add_checked_fixture (tcase, set_up, NULL);
  tcase_add_test (tcase, a_fast_path_is_filled);
  tcase_add_test (tcase, a_distant_peer_gets_the_full_window);
  tcase_add_test (tcase, a_slow_disk_gets_two_chunks_at_most);
  tcase_add_test (tcase, busy_clients_leave_a_share);
  tcase_add_test (tcase, writing_clients_wait_twice_as_long_at_most);
  tcase_add_test (tcase, the_resync_gets_its_share_of_the_queue);
  tcase_add_test (tcase, an_old_baseline_expires);
  tcase_add_test (tcase, up_by_one_and_down_by_half);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
