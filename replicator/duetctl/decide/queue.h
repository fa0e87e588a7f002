/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue.h: decides which moves of the cluster's jobs begin, wait or end, and
 * which host runs them.  The functions are pure; tests/unit/check-queue.c has
 * their cases.
 */
#ifndef DUET_DUETCTL_DECIDE_QUEUE_H
#define DUET_DUETCTL_DECIDE_QUEUE_H

#include "rebalance.h"

enum { QUEUE_ATTEMPTS = 3 }; /* a separation has no limit */

/* The kinds of jobs.  The moves of an earlier kind go first. */
enum queue_kind {
  QUEUE_FOR_MOVE,
  QUEUE_FOR_REMOVAL,
  QUEUE_FOR_REBUILD,
  QUEUE_FOR_REBALANCE,
  QUEUE_FOR_SEPARATION, /* of copies in one room; the timers queue it */
  QUEUE_KINDS
};

/* The moves of these jobs give way to all other work, and harm no client. */
#define queue_is_planned(kind) \
  ((kind) == QUEUE_FOR_REBALANCE || (kind) == QUEUE_FOR_SEPARATION)

enum queue_verdict {
  QUEUE_READY,
  QUEUE_RUNS,
  QUEUE_FILLS, /* the nodes fill the new copy */
  /* The move leaves the queue. */
  QUEUE_DONE,
  QUEUE_OBSOLETE,
  QUEUE_HAS_GUEST, /* on the host that the copy would leave */
  QUEUE_NO_PLACE,
  QUEUE_FAILED,
  /* The move waits. */
  QUEUE_PAUSED,
  QUEUE_CANCELLED, /* a rebuild; it would otherwise be queued again */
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
  uint64_t job, number;
  enum queue_kind kind;
  bool is_paused, is_cancelled;      /* its job */
  const struct place_volume *volume; /* NULL: it was deleted */
  /* NO_HOST: that host was removed.  A volume with one copy has no "from". */
  int from, to;
  bool chooses;  /* it has no "to", and takes the best host when it begins */
  bool gives_up; /* the copy on "from" need not be current */
  bool has_reached_pool; /* that copy is in the pool that the move names */
  enum rebalance_reason reason;
  unsigned attempts; /* that have begun */
  bool has_failed;   /* and is not tried again */
  bool is_claimed;
  int claimant;
  /* The result of queue_judge, and what the move waits for. */
  enum queue_verdict verdict;
  int runner; /* of a move that is ready or runs */
  int awaited_host;
  const struct place_volume *awaited_volume;
};

struct queue {
  struct queue_move *moves; /* by kind, and then in the order of their jobs */
  size_t count;
  uint64_t rebuild_after_ms; /* 0: never */
};

#define queue_foreach(one, queue)               \
  for (struct queue_move *one = (queue)->moves; \
       one < (queue)->moves + (queue)->count; one++)

/* Has the outdated copy of MOVE caught up?  Then its job may not give that copy
 * up any more, because a later pause may be meant to keep its data.
 */
#define queue_has_caught_up(move)                                             \
  ((move)->gives_up && (move)->verdict != QUEUE_RUNS &&                       \
   !queue_has_ended ((move)->verdict) && (move)->kind != QUEUE_FOR_REBUILD && \
   (move)->volume->has_two_members)

/* Returns the pause after a planned move of KIND has failed its last ATTEMPTS.
 */
uint64_t queue_retry_s (enum queue_kind kind, uint64_t attempts);

/* Sets the verdict of each move.  All that are QUEUE_READY may begin together.
 */
void queue_judge (const struct place_view *view, struct queue *queue);

#endif /* DUET_DUETCTL_DECIDE_QUEUE_H */
