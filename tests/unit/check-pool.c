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
}
END_TEST

static const struct {
  struct pool_copy copy;
  enum pool_loss loss;
} copies[] = {
  /* The old disk works. */
  { { POOL_PEER_CURRENT, .is_readable = true }, POOL_LOSES_NOTHING },
  { { POOL_PEER_CANDIDATE, .is_readable = true }, POOL_LOSES_NOTHING },
  { { POOL_PEER_NONE, .is_readable = true }, POOL_LOSES_VOLUME },
  { { POOL_PEER_STALE, .is_readable = true }, POOL_LOSES_VOLUME },
  { { POOL_PEER_UNKNOWN, .is_readable = true }, POOL_MAY_LOSE_VOLUME },
  { { POOL_PEER_CANDIDATE, .is_readable = true, .has_own_writes = true },
    POOL_MAY_LOSE_WRITES },
  { { POOL_PEER_CURRENT, .is_readable = true, .has_own_writes = true },
    POOL_MAY_LOSE_WRITES },
  { { POOL_PEER_CURRENT, .is_readable = true, .has_own_snapshots = true },
    POOL_LOSES_SNAPSHOTS },
  { { POOL_PEER_CURRENT, .is_readable = true, .has_own_blocks = true },
    POOL_MAY_LOSE_BLOCKS },
  /* It cannot be read. */
  { { .peer = POOL_PEER_CURRENT }, POOL_LOSES_NOTHING },
  { { POOL_PEER_CURRENT, .has_own_blocks = true }, POOL_LOSES_NOTHING },
  { { POOL_PEER_CANDIDATE, .is_known_to_peer = true }, POOL_LOSES_NOTHING },
  { { .peer = POOL_PEER_CANDIDATE }, POOL_MAY_LOSE_WRITES },
  { { .peer = POOL_PEER_STALE }, POOL_LOSES_VOLUME },
  /* The new disk is mounted already. */
  { { POOL_PEER_UNKNOWN, .is_blank = true }, POOL_LOSES_NOTHING },
  { { POOL_PEER_CANDIDATE, .is_blank = true }, POOL_MAY_LOSE_WRITES },
};

START_TEST (a_replacement_names_what_it_would_lose)
{
  ck_assert_int_eq (pool_weigh_loss (&copies[_i].copy), copies[_i].loss);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("pool");
  TCase *tcase = tcase_create ("pool");

  tcase_add_loop_test (tcase, a_probe_gives_a_state_and_spares_an_only_copy, 0,
                       sizeof probes / sizeof probes[0]);
  tcase_add_loop_test (tcase, a_replacement_names_what_it_would_lose, 0,
                       sizeof copies / sizeof copies[0]);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
