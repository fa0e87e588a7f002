/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-copies.h: the copies in a pool of this host, and what the volumes would
 * lose with its disk.  PAIR is pair.conf, or NULL.
 */
#ifndef DUET_DUETCTL_POOL_COPIES_H
#define DUET_DUETCTL_POOL_COPIES_H

#include "duetctl/decide/pool.h"
#include "duetctl/host/host.h"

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

/* Returns an object that describes each copy that POOL stores here, by name, or
 * NULL after printing an error.  The keys of a copy:
 *
 *   state, unreadable  from its node, if that answers
 *   generation         likewise
 *   pool_down          see pool_health_is_down
 *   blank              it has no data
 *   node, history      ids from its metadata, if that has a generation
 *   kept, ended        the ids of its snapshots
 */
json_t *pool_copies_describe (const struct volume_conf *pair, const char *pool);
/* Asks the hosts of the other copies.  Returns an object with a sentence for
 * each volume that would lose something, or NULL after printing an error.
 * GENERATIONS has the last "generation" of the nodes of the old disk, by name.
 */
json_t *pool_copies_find_losses (const struct volume_conf *pair,
                                 const char *pool, const json_t *generations);

#endif /* DUET_DUETCTL_POOL_COPIES_H */
