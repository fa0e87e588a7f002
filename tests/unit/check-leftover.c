/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-leftover.c: which data "create" and "delete" may erase without --data.
 */
#include "check-suite.h"
#include "duetctl/decide/leftover.h"

#define VALID .exists = true, .is_valid = true

enum { HERE = 1, BOTH = 2, FIRST = 4, SECOND = 8 };

static const struct {
  struct leftover found;
  /* "delete" erases it HERE or on BOTH hosts.  "create" replaces it on the
   * FIRST or SECOND host.
   */
  int allowed;
} cases[] = {
  { { .use = USE_SERVED }, 0 },
  { { .is_begun = true, .use = USE_IMPORTED }, HERE | FIRST | SECOND },
  { { .exists = true, .is_begun = true }, HERE },
  { { VALID }, HERE | FIRST | SECOND },
  { { VALID, .is_recorded = true }, HERE | SECOND },
  { { VALID, .use = USE_CONNECTED }, SECOND },
  { { VALID, .use = USE_CONNECTED, .is_connected = true }, 0 },
  { { VALID, .use = USE_IMPORTED }, 0 },
  { { VALID, .use = USE_SERVED }, 0 },
  { { VALID, .is_begun = true, .use = USE_IMPORTED },
    HERE | BOTH | FIRST | SECOND },
  { { VALID, .is_begun = true, .use = USE_SERVED }, 0 },
  /* With --keep, a create replaces only the configuration. */
  { { VALID, .keeps = true, .is_begun = true, .use = USE_IMPORTED },
    FIRST | SECOND },
  { { VALID, .keeps = true, .use = USE_SERVED }, 0 },
  { { VALID, .keeps = true, .has_same_port = true, .use = USE_SERVED },
    SECOND },
  /* A guest may wait in the proxy while its node restarts. */
  { { VALID, .keeps = true, .has_same_port = true, .is_in_use = true,
      .use = USE_SERVED },
    0 },
  { { VALID, .keeps = true, .is_begun = true, .is_in_use = true,
      .use = USE_SERVED },
    0 },
  { { VALID, .keeps = true, .has_same_port = true, .is_in_charge = true,
      .use = USE_SERVED },
    0 },
};

START_TEST (only_unused_data_is_erased)
{
  const struct leftover *found = &cases[_i].found;
  struct leftover_erasure erasure = leftover_choose_erasure (found, NULL);

  ck_assert_int_eq (HERE * leftover_is_disposable (found) +
                      BOTH * erasure.erases +
                      FIRST * leftover_is_unfinished (found, false) +
                      SECOND * leftover_is_unfinished (found, true),
                    cases[_i].allowed);
  ck_assert (erasure.only_unused == erasure.erases);
}
END_TEST

START_TEST (an_earlier_deletion_does_not_erase_a_newer_volume)
{
  struct leftover deleted = { .use = USE_SERVED };
  struct leftover newer = { VALID, .use = USE_SERVED };
  struct leftover unfinished = { VALID, .is_begun = true };
  struct leftover_erasure with_data = { true, false },
                          without = { false, false };

  ck_assert (leftover_choose_erasure (&deleted, &with_data).erases);
  ck_assert (!leftover_choose_erasure (&newer, &with_data).erases);
  ck_assert (!leftover_choose_erasure (&unfinished, &without).erases);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("leftover");
  TCase *tcase = tcase_create ("leftover");

  tcase_add_loop_test (tcase, only_unused_data_is_erased, 0,
                       sizeof cases / sizeof cases[0]);
  tcase_add_test (tcase, an_earlier_deletion_does_not_erase_a_newer_volume);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
