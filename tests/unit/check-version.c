/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-version.c: a version converts to a number for the link, and back.  A
 * newer version has a higher number.  An invalid version converts to 0.
 */
#include <check.h>
#include <stdlib.h>

#include "version.h"
#include "check-suite.h"

/* From old to new. */
static const char *const versions[] = {
  "0.1.0",
  "0.1.0+20261223.000905",
  "0.1.0+20261223.123905",
  "0.1.0+20270101.000000",
  "0.1.1",
  "0.2.0+20261223.123905",
  "1.0.0",
  "31.127.63+29991231.235959",
};

START_TEST (versions_round_trip)
{
  uint64_t number = version_number (versions[_i]);
  char text[VERSION_TEXT];

  ck_assert_str_eq (version_text (number, text), versions[_i]);
  ck_assert_uint_le (number, INT64_MAX);
  if (_i > 0)
    ck_assert_uint_gt (number, version_number (versions[_i - 1]));
}
END_TEST

static const char *const invalid[] = { "",       "duet",    "1",         "1.2",
                                       "32.0.0", "0.128.0", "0.1.0+2026" };

START_TEST (invalid_versions_convert_to_zero)
{
  char text[VERSION_TEXT];

  ck_assert_uint_eq (version_number (invalid[_i]), 0);
  ck_assert_str_eq (version_text (0, text), "");
}
END_TEST

START_TEST (this_program_has_a_version_and_is_not_replaced)
{
  ck_assert_uint_gt (version_number (duet_version), 0);
  ck_assert (!version_is_replaced ());
}
END_TEST

#define COUNT(a) ((int) (sizeof (a) / sizeof (a)[0]))

int
main (void)
{
  Suite *suite = suite_create ("version");
  TCase *tcase = tcase_create ("version");

  suite_add_tcase (suite, tcase);
  tcase_add_loop_test (tcase, versions_round_trip, 0, COUNT (versions));
  tcase_add_loop_test (tcase, invalid_versions_convert_to_zero, 0,
                       COUNT (invalid));
  tcase_add_test (tcase, this_program_has_a_version_and_is_not_replaced);
  return run_suite (suite);
}
