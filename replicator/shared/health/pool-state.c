/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-state.c: reads the stored states of the pools.
 */
#include "pool-state.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "conf/pools.h"

/* Two checks are less than a minute apart. */
enum { AGE_MS = 3 * 60 * 1000 };

static const char *const names[POOL_STATES + 1] = {
  [POOL_IS_UNKNOWN] = "unknown", [POOL_IS_WORKING] = "working",
  [POOL_IS_FULL] = "full",       [POOL_IS_SLOW] = "slow",
  [POOL_IS_HUNG] = "hung",       [POOL_IS_MISSING] = "missing",
  [POOL_IS_FAILED] = "failed",
};

static const struct schema state_schema = { .kind = SCHEMA_CHOICE,
                                            .size = sizeof (enum pool_state),
                                            .names = names + 1 };

#define SELF pool_result
SCHEMA_STRUCT (pool_result, OBJECT,
               { .key = "state",
                 .offset = offsetof (struct SELF, state),
                 .type = &state_schema },
               FIELD (clock_ms, "clock_ms"), FIELD (cause, "cause"),
               FIELD (ignores_syncs, "ignores_syncs", .always = true));
#undef SELF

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
  struct pool_result result = {};

  schema_read_file (AS (pool_result, &result), path);
  return clock_ms () - result.clock_ms <= AGE_MS
    ? result
    : (struct pool_result){ .state = POOL_IS_UNKNOWN };
}

enum pool_state
pool_state_of (const char *pool)
{
  return pool_state_load (pool).state;
}
