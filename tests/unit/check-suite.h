/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-suite.h: runs a test suite.  Each unit test's main () ends with this.
 */
#ifndef DUET_CHECK_SUITE_H
#define DUET_CHECK_SUITE_H

#include <check.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

/* Ends a test that cannot run on this machine.  libcheck counts it as passed,
 * but tests/run.sh finds the line and counts it as skipped.
 */
#define SKIP_TEST(why)                                   \
  do {                                                   \
    fprintf (stderr, "skip: %s: %s\n", __func__, (why)); \
    return;                                              \
  } while (0)

/* Returns the number of repetitions for `make check` or `make check-long`. */
static inline int
short_or_long (int short_count, int long_count)
{
  const char *wanted = getenv ("LONG");

  return wanted != NULL && wanted[0] != '\0' ? long_count : short_count;
}

/* Returns the number in an environment VARIABLE, or else FALLBACK. */
static inline uint64_t
number_from (const char *variable, uint64_t fallback)
{
  const char *text = getenv (variable);

  return text != NULL && text[0] != '\0' ? strtoull (text, NULL, 10) : fallback;
}

/* Runs SUITE and frees it.  Returns the exit status. */
static inline int
run_suite (Suite *suite)
{
  SRunner *runner = srunner_create (suite);
  int failed;

  srunner_run_all (runner, CK_NORMAL);
  failed = srunner_ntests_failed (runner);
  srunner_free (runner);
  return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

#endif /* DUET_CHECK_SUITE_H */
