/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-state.h: the result of the last check of a pool on this host.
 *
 * "duetctl pool --scheduled" stores it in the world's file.  Other code reads
 * that instead of touching a disk that may hang.
 */
#ifndef DUET_POOL_STATE_H
#define DUET_POOL_STATE_H

#include "base/schema.h"
#include "conf/pools.h"

enum { POOL_CAUSE = 512 };

/* The states from POOL_IS_HUNG on cannot store a copy. */
enum pool_state {
  POOL_IS_UNKNOWN, /* no recent check */
  POOL_IS_WORKING,
  POOL_IS_FULL,
  POOL_IS_SLOW,
  POOL_IS_HUNG,
  POOL_IS_MISSING,
  POOL_IS_FAILED,
  POOL_STATES
};

struct pool_result {
  char pool[POOL_NAME];
  enum pool_state state;
  char cause[POOL_CAUSE]; /* why the pool is down, or "" */
  bool ignores_syncs;
  uint64_t clock_ms;
};

VECTOR (pool_results, struct pool_result);
SCHEMA_DECLARE (pool_results);

/* Returns a word such as "working", which appears in JSON and in metrics. */
const char *pool_state_name (enum pool_state state);
enum pool_state pool_state_parse (const char *name);
/* Returns the stored results. */
struct pool_results pool_state_load (void);
/* Returns that of POOL, or zeros if it is missing or outdated. */
struct pool_result pool_state_find (struct pool_results all, const char *pool);
/* Reads the state afresh, for a step that is about to touch the disk. */
enum pool_state pool_state_of (const char *pool);

#endif /* DUET_POOL_STATE_H */
