/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-copies.h: the copies in a pool of this host, and what the volumes would
 * lose with its disk.  PAIR is pair.conf, or NULL.
 */
#ifndef DUET_DUETCTL_POOL_COPIES_H
#define DUET_DUETCTL_POOL_COPIES_H

#include "duetctl/decide/pool.h"
#include "duetctl/host/host.h"
#include "duetctl/host/pool-replacement.h"

/* Finds the MOUNT point of POOL, and the VOLUMES whose nodes need it.  Returns
 * false after printing an error.
 */
bool pool_copies_list (const struct volume_conf *pair, const char *pool,
                       char mount[POOL_PATH], struct volumes *volumes);
/* Is the data of VOLUME below MOUNT?  Its file= may name another place. */
bool pool_copies_is_stored_in (const char *mount, const struct volume *volume);
/* Stops the node of VOLUME, after a switchover if its peer can serve.  Returns
 * false after printing an error.
 */
bool pool_copies_stop_node (const struct volume *volume);

/* A copy that a pool stores.  Another host may have described it. */
struct pool_copy {
  const char *name;                    /* of its volume */
  const char *state_name, *generation; /* NULL if its node does not answer */
  bool has_metadata; /* with a generation; else the next four are empty */
  const char *node;
  struct strings history;     /* the ids of its generations */
  struct strings kept, ended; /* the ids of its snapshots */
  bool is_blank;              /* it has no data */
  bool is_pool_down;          /* see pool_health_is_down */
  bool is_unreadable;         /* in a part */
  uint64_t unreadable_bytes;  /* 0.8: 0 */
  uint64_t bytes;             /* on its disk, with the snapshots; 0.8: 0 */
};

VECTOR (pool_copies, struct pool_copy);

SCHEMA_DECLARE (pool_copy);
SCHEMA_DECLARE (pool_copies);

/* Adds each copy that POOL stores here to COPIES.  Returns false after printing
 * an error.
 */
bool pool_copies_describe (const struct volume_conf *pair, const char *pool,
                           struct pool_copies *copies);
/* Returns by how many bytes the copies below MOUNT are smaller than those on
 * the other hosts.
 */
uint64_t pool_copies_count_missing (const struct volumes *volumes,
                                    const char *pool, const char *mount);
/* Asks the hosts of the other copies.  Adds a sentence to LOSSES for each
 * volume that would lose something.  Returns false after printing an error.
 * While the copies are still to be read, IGNORES_BLOCKS is true.
 */
bool pool_copies_find_losses (const struct volume_conf *pair, const char *pool,
                              const struct pool_replacement *progress,
                              bool ignores_blocks, struct pairs *losses);

#endif /* DUET_DUETCTL_POOL_COPIES_H */
