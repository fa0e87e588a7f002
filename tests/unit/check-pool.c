/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-pool.c: the rules for a pool whose disk fails or is replaced.
 */
#include <errno.h>

#include "check-suite.h"
#include "duetctl/decide/pool.h"

#define ENDED(failure, where)                                      \
  {                                                                \
    .has_ended = true, .error = failure, .step = POOL_STEP_##where \
  }

static const struct {
  struct pool_probe probe;
  enum pool_state state;
  enum pool_action action; /* for a node in sync */
} probes[] = {
  { ENDED (0, READ), POOL_IS_WORKING, POOL_LEAVE_NODE },
  { { .has_ended = true, .took_ms = POOL_SLOW_MS },
    POOL_IS_SLOW,
    POOL_LEAVE_NODE },
  { { .has_progress = true }, POOL_IS_SLOW, POOL_LEAVE_NODE },
  { { .has_ended = false }, POOL_IS_HUNG, POOL_TEST_NODE },
  { ENDED (ENOMEDIUM, MOUNT), POOL_IS_MISSING, POOL_LEAVE_NODE },
  { ENDED (EMEDIUMTYPE, LABEL), POOL_IS_MISSING, POOL_LEAVE_NODE },
  { ENDED (ENOSPC, WRITE), POOL_IS_FULL, POOL_LEAVE_NODE },
  { ENDED (EDQUOT, WRITE), POOL_IS_FULL, POOL_LEAVE_NODE },
  { ENDED (ENOSPC, SYNC), POOL_IS_FULL, POOL_LEAVE_NODE },
  { ENDED (EROFS, WRITE), POOL_IS_FAILED, POOL_TEST_NODE },
  { ENDED (EIO, SYNC), POOL_IS_FAILED, POOL_TEST_NODE },
  { ENDED (EIO, READ), POOL_IS_FAILED, POOL_STOP_NODE },
  { ENDED (EBADMSG, READ), POOL_IS_FAILED, POOL_STOP_NODE },
};

START_TEST (a_probe_gives_a_state_and_spares_an_only_copy)
{
  const struct pool_probe *probe = &probes[_i].probe;

  ck_assert_int_eq (pool_judge (probe), probes[_i].state);
  ck_assert_int_eq (pool_choose_action (probe, true), probes[_i].action);
  ck_assert_int_eq (pool_choose_action (probe, false), POOL_LEAVE_NODE);
  ck_assert (
    pool_may_be_new (probe, true) ==
    (pool_may_be_new (probe, false) || probes[_i].state == POOL_IS_FULL));
  ck_assert (probes[_i].state < POOL_IS_HUNG || !pool_may_be_new (probe, true));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("pool");
  TCase *tcase = tcase_create ("pool");

  tcase_add_loop_test (tcase, a_probe_gives_a_state_and_spares_an_only_copy, 0,
                       sizeof probes / sizeof probes[0]);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
