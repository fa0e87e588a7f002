/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool.c: the rules for a pool whose disk fails.
 */
#include "pool.h"

#include <errno.h>

enum pool_state
pool_judge (const struct pool_probe *probe)
{
  if (!probe->has_ended)
    return probe->has_progress ? POOL_IS_SLOW : POOL_IS_HUNG;
  if (probe->error == 0)
    return probe->took_ms >= POOL_SLOW_MS ? POOL_IS_SLOW : POOL_IS_WORKING;
  if (probe->step <= POOL_STEP_LABEL)
    return POOL_IS_MISSING;
  return probe->error == ENOSPC || probe->error == EDQUOT ? POOL_IS_FULL
                                                          : POOL_IS_FAILED;
}

bool
pool_may_be_new (const struct pool_probe *probe, bool has_begun)
{
  return (probe->has_ended && probe->error == 0) ||
    (has_begun && pool_judge (probe) == POOL_IS_FULL);
}

/* The node's own write has the last word.  A full thin pool can refuse the new
 * block of a probe with EIO, and still store the metadata.  But a write would
 * not reveal a disk that fails only to read.
 */
enum pool_action
pool_choose_action (const struct pool_probe *probe, bool is_in_sync)
{
  enum pool_state state = pool_judge (probe);

  if (!is_in_sync || (state != POOL_IS_FAILED && state != POOL_IS_HUNG))
    return POOL_LEAVE_NODE;
  return state == POOL_IS_FAILED && probe->step == POOL_STEP_READ
    ? POOL_STOP_NODE
    : POOL_TEST_NODE;
}
