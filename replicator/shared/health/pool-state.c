/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-state.c: reads the stored states of the pools.
 */
#include "pool-state.h"

#include <string.h>

#include "base/clock.h"
#include "world-file.h"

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
static SCHEMA_STRUCT (pool_result, OBJECT, FIELD_KEY (pool),
                      { .key = "state",
                        .offset = offsetof (struct SELF, state),
                        .type = &state_schema },
                      FIELD (clock_ms, "clock_ms"), FIELD (cause, "cause"),
                      FIELD (ignores_syncs, "ignores_syncs", .always = true));
#undef SELF
SCHEMA_VECTOR (pool_results, MAP, pool_result);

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

struct pool_results
pool_state_load (void)
{
  struct pool_results all = {};

  world_file_load (WORLD_PROBES, AS (pool_results, &all));
  return all;
}

struct pool_result
pool_state_find (struct pool_results all, const char *pool)
{
  vector_foreach (result, all)
    if (strcmp (result->pool, pool) == 0 &&
        clock_ms () - result->clock_ms <= AGE_MS)
      return *result;
  return (struct pool_result){ .state = POOL_IS_UNKNOWN };
}

enum pool_state
pool_state_of (const char *pool)
{
  AUTO (pool_results, all) = pool_state_load ();

  return pool_state_find (all, pool).state;
}
