/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-slow.c: where "duetctl top" says that a slow volume spends its time.
 */
#include <check.h>

#include "check-suite.h"
#include "duetctl/decide/slow.h"

static const struct {
  const char *name;
  struct slow_times times;
  enum slow_place place;
  unsigned percent;
} cases[] = {
  { "reads of a hard disk", { .read_us = 16000000 }, SLOW_DISK, 100 },
  { "commits, and the backup's disk is slow",
    { .write_us = 1000000, .disk_us = 20000, .other_disk_us = 950000 },
    SLOW_OTHER_DISK,
    95 },
  { "32 writes at a time wait for the same syncs",
    { .write_us = 32000000, .disk_us = 1000000, .other_disk_us = 400000 },
    SLOW_DISK,
    100 },
  { "a rare commit on a slow disk",
    { .write_us = 30000, .disk_us = 60000 },
    SLOW_DISK,
    100 },
  { "both disks are idle while writes wait",
    { .write_us = 8000000, .disk_us = 50000, .other_disk_us = 100000 },
    SLOW_NETWORK,
    90 },
  { "the guest's own path is slow",
    { .guest_us = 1000000, .read_us = 100000 },
    SLOW_NETWORK,
    90 },
  { "no request has ended", { .disk_us = 1000000 }, SLOW_DISK, 0 },
};

START_TEST (the_largest_part_of_the_time_is_named)
{
  struct slow_cause cause = slow_find_cause (&cases[_i].times);

  ck_assert_msg (
    cause.place == cases[_i].place && cause.percent == cases[_i].percent,
    "%s: place %d, %u %%", cases[_i].name, cause.place, cause.percent);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("slow");
  TCase *tcase = tcase_create ("slow");

  tcase_add_loop_test (tcase, the_largest_part_of_the_time_is_named, 0,
                       sizeof cases / sizeof cases[0]);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
