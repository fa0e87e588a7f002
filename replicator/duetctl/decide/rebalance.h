/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rebalance.h: plans the moves of "duetctl rebalance".  The functions are pure;
 * tests/unit/check-rebalance.c has their properties.
 */
#ifndef DUET_DUETCTL_REBALANCE_H
#define DUET_DUETCTL_REBALANCE_H

#include "place.h"

enum {
  ALL_POOLS = -1,
  /* Pools count as equally full if they differ by at most so many points. */
  REBALANCE_SPREAD_PERCENT = 10,
};

enum rebalance_reason {
  REBALANCE_EMPTY,    /* the user empties the host that the copy leaves */
  REBALANCE_REBUILD,  /* a rebuild or a resync would not fit */
  REBALANCE_GUEST,    /* the guest runs on the new host */
  REBALANCE_TOGETHER, /* the guest's other disks are there */
  REBALANCE_ROOM,     /* the disk of a guest needs the room */
  REBALANCE_FILL,     /* the new host's pool is emptier */
  REBALANCE_APART,    /* both copies are in one room */
  REBALANCE_REASONS
};

struct rebalance_move {
  struct place_volume *volume; /* in the view */
  int from, to;
  enum rebalance_reason reason;
};

/* Each move fits if the earlier ones are complete. */
struct rebalance_plan {
  struct rebalance_move *moves; /* the caller frees them */
  size_t count;
};

/* May a plan move a copy of VOLUME? */
bool rebalance_can_move (const struct place_view *view,
                         const struct place_volume *volume);
/* Would this move leave a guest without the copy on its own host? */
bool rebalance_takes_local_copy (const struct place_volume *volume, int from,
                                 int to);
/* Returns a host that could have a local copy of VOLUME but lacks one, or
 * NO_HOST.
 */
int rebalance_find_remote_guest (const struct place_volume *volume);
/* Does each host take part in a plan? */
bool rebalance_has_all_hosts (const struct place_view *view);

/* These functions leave VIEW as it will be after the plan.  The first one has
 * these aims, and gives up none of them for a later one:
 *
 *   1. The copies of each volume are in different rooms.
 *   2. Each outdated copy has space for its resync, and the copies of each host
 *      can be rebuilt.
 *   3. Each guest has a copy of its disks on its own host.
 *   4. The disks of a guest share their hosts.
 *   5. The pools are about equally full.
 */
struct rebalance_plan rebalance_plan (struct place_view *view);
/* Has only the first aim, for the volumes that need no command for that, and
 * that have no move in the queue.
 */
struct rebalance_plan rebalance_separate (struct place_view *view);
/* Takes as many copies as possible from POOL, or ALL_POOLS, of HOST. */
struct rebalance_plan rebalance_empty (struct place_view *view, int host,
                                       int pool);

/* Returns a bit for each host whose copies could not all be rebuilt. */
unsigned rebalance_find_shortages (const struct place_view *view);

#endif /* DUET_DUETCTL_REBALANCE_H */
