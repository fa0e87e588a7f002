/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue.h: decides which moves of the cluster's queue begin, wait or end.  The
 * function is pure; tests/unit/check-queue.c has its cases.
 */
#ifndef DUET_DUETCTL_DECIDE_QUEUE_H
#define DUET_DUETCTL_DECIDE_QUEUE_H

#include "rebalance.h"

enum { QUEUE_ATTEMPTS = 3 };

enum queue_verdict {
  QUEUE_READY,
  QUEUE_RUNS,
  /* The move leaves the queue. */
  QUEUE_DONE,
  QUEUE_OBSOLETE,
  QUEUE_HAS_GUEST, /* on the host that the copy would leave */
  QUEUE_NO_PLACE,
  QUEUE_FAILED,
  /* The move waits. */
  QUEUE_PAUSED,
  QUEUE_MAINTENANCE,
  QUEUE_REMOVAL,
  QUEUE_REBUILD,
  QUEUE_HOST_AWAY,
  QUEUE_POOL_DOWN,
  QUEUE_VOLUME_PAUSED,
  QUEUE_DIRECT_CLIENT,
  QUEUE_NOT_IN_SYNC,
  QUEUE_TURN,
  QUEUE_VERDICTS
};

#define queue_has_ended(verdict) \
  ((verdict) >= QUEUE_DONE && (verdict) <= QUEUE_FAILED)

struct queue_move {
  const struct place_volume *volume; /* NULL: it was deleted */
  int from, to;                      /* NO_HOST: that host was removed */
  enum rebalance_reason reason;
  unsigned attempts; /* that have begun */
  bool is_claimed;   /* by the host "from", which runs the move */

  /* The result of queue_judge, and what the move waits for. */
  enum queue_verdict verdict;
  int awaited_host;
  const struct place_volume *awaited_volume;
};

struct queue {
  struct queue_move *moves; /* in the order of the plan */
  size_t count;
  bool is_paused;
  bool has_rebuilds; /* rebuild-after= is not 0 */
};

/* Sets the verdict of each move.  All that are QUEUE_READY may begin together.
 */
void queue_judge (const struct place_view *view, struct queue *queue);

#endif /* DUET_DUETCTL_DECIDE_QUEUE_H */
