/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-state.c: reads the stored states of the pools.
 */
#include "pool-state.h"

#include <stdio.h>

#include "base/clock.h"
#include "base/json-values.h"
#include "conf/pools.h"

/* Two checks are less than a minute apart. */
enum { AGE_MS = 3 * 60 * 1000 };

static const char *const names[POOL_STATES] = {
  [POOL_IS_UNKNOWN] = "unknown", [POOL_IS_WORKING] = "working",
  [POOL_IS_FULL] = "full",       [POOL_IS_SLOW] = "slow",
  [POOL_IS_HUNG] = "hung",       [POOL_IS_MISSING] = "missing",
  [POOL_IS_FAILED] = "failed",
};

const char *
pool_state_name (enum pool_state state)
{
  return names[state];
}

enum pool_state
pool_state_parse (const char *name)
{
  for (enum pool_state state = 0; state < POOL_STATES; state++)
    if (strcmp (names[state], name) == 0)
      return state;
  return POOL_IS_UNKNOWN;
}

struct pool_result
pool_state_load (const char *pool)
{
  char path[sizeof POOL_STATE_FOLDER + POOL_NAME + sizeof "/.json"];

  snprintf (path, sizeof path, POOL_STATE_FOLDER "/%s.json", pool);
  json_auto_t *stored = json_load_file (path, 0, NULL);
  struct pool_result result = {
    .state = pool_state_parse (text_at (stored, "state")),
    .ignores_syncs = is_true (stored, "ignores_syncs"),
    .clock_ms = number_at (stored, "clock_ms"),
  };

  if (clock_ms () - result.clock_ms > AGE_MS)
    return (struct pool_result){ .state = POOL_IS_UNKNOWN };
  snprintf (result.cause, sizeof result.cause, "%s", text_at (stored, "cause"));
  return result;
}

enum pool_state
pool_state_of (const char *pool)
{
  return pool_state_load (pool).state;
}
