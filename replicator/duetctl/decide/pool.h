/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool.h: judges the check of a pool, and what the loss of its disk would cost.
 * These functions are pure; tests/unit/check-pool.c has their tables.
 */
#ifndef DUET_DUETCTL_DECIDE_POOL_H
#define DUET_DUETCTL_DECIDE_POOL_H

#include <stdint.h>

#include "health/pool-state.h"

/* ---------------------------------------------------------------- the check */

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
};

enum pool_state pool_judge (const struct pool_probe *probe);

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

/* ---------------------------------------------------------- the replacement */

enum pool_peer {
  POOL_PEER_NONE,    /* the volume has no other node */
  POOL_PEER_UNKNOWN, /* it does not answer */
  POOL_PEER_STALE,
  POOL_PEER_CANDIDATE, /* it was in sync when it lost the link */
  POOL_PEER_CURRENT,
};

/* A copy in the pool, compared with the other one. */
struct pool_copy {
  enum pool_peer peer;
  bool is_blank;         /* the pool works, and has no data of the volume */
  bool is_readable;      /* its metadata was read, and has a generation */
  bool is_known_to_peer; /* the last generation that its node has reported */
  bool has_own_writes, has_own_snapshots;
  bool has_own_blocks; /* the peer cannot read some of its copy */
};

enum pool_loss {
  POOL_LOSES_NOTHING,
  POOL_LOSES_VOLUME,
  POOL_MAY_LOSE_VOLUME,
  POOL_MAY_LOSE_WRITES,
  POOL_MAY_LOSE_BLOCKS,
  POOL_LOSES_SNAPSHOTS,
};

enum pool_loss pool_weigh_loss (const struct pool_copy *copy);

#endif /* DUET_DUETCTL_DECIDE_POOL_H */
