/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-flush-window.c: the window against a disk with a time for each flush,
 * each seek and each byte.  The client writes whatever the window allows.
 */
#include "core/structures/flush-window.h"
#include "check-suite.h"

enum { BLOCK = 4096, MIB = 1 << 20 };

struct disk {
  uint64_t flush_us, seek_us, mib_us;
};

static const struct disk hard_disk = { 20000, 10000, 10000 };
static const struct disk ssd = { 2000, 50, 2000 };
static const struct disk far_away = { 600000, 50, 2000 };

static struct flush_window window;
static uint64_t now_ms, offset, writes;

static void
begin (void)
{
  flush_window_init (&window);
  now_ms = 1000000;
}

/* Fills the window with writes of BYTES, and flushes it.  Returns the duration
 * of the flush.
 */
static uint64_t
fill_and_flush (const struct disk *disk, uint64_t bytes, bool is_scattered)
{
  uint64_t began_ms = now_ms, us = disk->flush_us;

  for (writes = 0; !flush_window_is_full (&window, window.flushed); writes++) {
    offset += is_scattered ? 2 * bytes : bytes;
    flush_window_add (&window, offset, bytes, now_ms);
    us += (is_scattered ? disk->seek_us : 0) + disk->mib_us * bytes / MIB;
  }
  now_ms += us / 1000;
  flush_window_flushed (&window, window.added, began_ms, now_ms);
  return now_ms - began_ms;
}

static uint64_t
after_rounds (unsigned rounds, const struct disk *disk, uint64_t bytes,
              bool is_scattered)
{
  while (--rounds > 0)
    fill_and_flush (disk, bytes, is_scattered);
  return fill_and_flush (disk, bytes, is_scattered);
}

START_TEST (a_hard_disk_flushes_in_the_target_time)
{
  begin ();
  ck_assert_uint_lt (fill_and_flush (&hard_disk, BLOCK, true), 1000);
  for (unsigned round = 0; round < 200; round++) {
    uint64_t took_ms = fill_and_flush (&hard_disk, BLOCK, true);

    ck_assert_uint_ge (took_ms, FLUSH_WINDOW_TARGET_MS / 2);
    ck_assert_uint_le (took_ms, 3 * FLUSH_WINDOW_TARGET_MS);
  }
}
END_TEST

/* Each second flush finds its writes stored by the one before. */
START_TEST (alternating_flushes_keep_the_window_steady)
{
  static const struct disk twice = { 20000, 20000, 0 },
                           stored = { 20000, 0, 0 };

  begin ();
  for (unsigned round = 0; round < 200; round++) {
    fill_and_flush (round % 2 == 0 ? &twice : &stored, BLOCK, true);
    ck_assert (round < 4 || writes * 10 <= 2 * FLUSH_WINDOW_TARGET_MS);
  }
}
END_TEST

START_TEST (a_fast_disk_soon_gets_a_large_window)
{
  begin ();
  after_rounds (6, &ssd, BLOCK, true);
  ck_assert_uint_gt (writes, 1500);
}
END_TEST

START_TEST (seeks_after_a_sequential_phase_still_fit)
{
  begin ();
  after_rounds (10, &hard_disk, MIB, false);
  ck_assert_uint_lt (fill_and_flush (&hard_disk, BLOCK, true), 1000);
}
END_TEST

START_TEST (a_disk_that_becomes_slow_has_one_long_flush)
{
  begin ();
  after_rounds (10, &ssd, BLOCK, true);
  ck_assert_uint_le (after_rounds (2, &hard_disk, BLOCK, true),
                     2 * FLUSH_WINDOW_TARGET_MS);
}
END_TEST

START_TEST (an_unused_window_expires)
{
  begin ();
  after_rounds (10, &ssd, BLOCK, true);
  now_ms += FLUSH_WINDOW_VALID_MS + 1;
  ck_assert_uint_lt (fill_and_flush (&hard_disk, BLOCK, true), 1000);
}
END_TEST

/* The smallest window would allow 13 writes in a second. */
START_TEST (a_long_base_time_does_not_close_the_window)
{
  uint64_t total = 0, began_ms;

  begin ();
  began_ms = now_ms;
  for (unsigned round = 0; round < 500; round++) {
    fill_and_flush (&far_away, BLOCK, true);
    total += writes;
  }
  ck_assert_uint_gt (total * 1000 / (now_ms - began_ms), 1000);
}
END_TEST

START_TEST (one_slow_flush_is_forgotten)
{
  begin ();
  flush_window_add (&window, MIB, BLOCK, now_ms);
  flush_window_flushed (&window, window.added, now_ms, now_ms + 5000);
  now_ms += 5000;
  for (unsigned round = 0; round < 200; round++)
    ck_assert_uint_lt (fill_and_flush (&hard_disk, BLOCK, true), 2500);
  ck_assert_uint_le (fill_and_flush (&hard_disk, BLOCK, true),
                     2 * FLUSH_WINDOW_TARGET_MS);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("flush-window");
  TCase *tests = tcase_create ("flush-window");

  tcase_add_test (tests, a_hard_disk_flushes_in_the_target_time);
  tcase_add_test (tests, alternating_flushes_keep_the_window_steady);
  tcase_add_test (tests, a_fast_disk_soon_gets_a_large_window);
  tcase_add_test (tests, seeks_after_a_sequential_phase_still_fit);
  tcase_add_test (tests, a_disk_that_becomes_slow_has_one_long_flush);
  tcase_add_test (tests, an_unused_window_expires);
  tcase_add_test (tests, a_long_base_time_does_not_close_the_window);
  tcase_add_test (tests, one_slow_flush_is_forgotten);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
