/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool.h: judges the check of a pool.
 * These functions are pure; tests/unit/check-pool.c has their tables.
 */
#ifndef DUET_DUETCTL_DECIDE_POOL_H
#define DUET_DUETCTL_DECIDE_POOL_H

#include <stdint.h>

#include "health/pool-state.h"

enum {
  POOL_SLOW_MS = 3000,
  POOL_WAIT_MS = 15000, /* the longest wait for a probe */
};

/* The steps of a probe, in their order. */
enum pool_step {
  POOL_STEP_MOUNT,
  POOL_STEP_LABEL, /* the file system does not belong to another pool */
  POOL_STEP_WRITE,
  POOL_STEP_SYNC,
  POOL_STEP_READ,
};

struct pool_probe {
  bool has_ended;
  bool has_progress; /* meanwhile, the disk has completed any request */
  int error;         /* 0: all steps have succeeded */
  enum pool_step step;
  uint64_t took_ms;
  bool ignores_syncs; /* a dataset of ZFS with sync=disabled */
};

enum pool_state pool_judge (const struct pool_probe *probe);
/* Can the disk of PROBE be the new one of "duetctl pool replace"?  If that
 * command HAS_BEGUN, the nodes may have filled the new disk already.
 */
bool pool_may_be_new (const struct pool_probe *probe, bool has_begun);

enum pool_action {
  POOL_LEAVE_NODE,
  POOL_TEST_NODE, /* it writes its metadata, and so meets the fault itself */
  POOL_STOP_NODE,
};

/* What happens to a node in the pool of PROBE?  IS_IN_SYNC means that its peer
 * has a current copy too.
 */
enum pool_action pool_choose_action (const struct pool_probe *probe,
                                     bool is_in_sync);

#endif /* DUET_DUETCTL_DECIDE_POOL_H */
