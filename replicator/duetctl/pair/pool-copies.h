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

/* A copy that a pool stores.  node_state_of reads the state of its node. */
struct pool_copy {
  /* Ids from its metadata; NULL if that has no generation or cannot be read. */
  const char *node;
  json_t *history;
  json_t *generation;        /* from its node; NULL if that does not answer */
  json_t *kept, *ended;      /* the ids of its snapshots */
  bool is_blank;             /* it has no data */
  bool is_pool_down;         /* see pool_health_is_down */
  uint64_t unreadable_bytes; /* 0.8 reports at most 1 */
  uint64_t bytes;            /* on its disk, with the snapshots; 0.8: 0 */
};

/* COPY is an item of pool_copies_describe, from any host. */
struct pool_copy pool_copies_parse (const json_t *copy);
/* Returns an object with each copy that POOL stores here, by name, or NULL
 * after printing an error.
 */
json_t *pool_copies_describe (const struct volume_conf *pair, const char *pool);
/* Returns by how many bytes the copies below MOUNT are smaller than those on
 * the other hosts.
 */
uint64_t pool_copies_count_missing (const struct volumes *volumes,
                                    const char *pool, const char *mount);
/* Asks the hosts of the other copies.  Returns an object with a sentence for
 * each volume that would lose something, or NULL after printing an error.
 * While the copies are still to be read, IGNORES_BLOCKS is true.
 */
json_t *pool_copies_find_losses (const struct volume_conf *pair,
                                 const char *pool,
                                 const struct pool_replacement *progress,
                                 bool ignores_blocks);

#endif /* DUET_DUETCTL_POOL_COPIES_H */
