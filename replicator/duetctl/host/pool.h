/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool.h: the pools of this host (conf/pools.h).
 */
#ifndef DUET_DUETCTL_POOL_H
#define DUET_DUETCTL_POOL_H

#include <jansson.h>

#include "conf/pools.h"

/* In all functions, CONF is pair.conf or a volume's configuration, or NULL. */

/* Returns false after printing an error if POOL is missing. */
bool pool_check_mounted (const struct volume_conf *conf, const char *pool);
/* False if POOL is read-only, for example after an error of its file system. */
bool pool_is_writable (const struct volume_conf *conf, const char *pool);
/* Returns the state of POOL on this machine, which is called HOST. */
json_t *pool_measure (const struct volume_conf *conf, const char *pool,
                      const char *host);
/* Checks that POOL is mounted, and gives the user duet a folder in it.  Returns
 * false after printing an error.
 */
bool pool_prepare_folder (const struct volume_conf *conf, const char *pool);
/* If the pool's folder was deleted under the node of the volume NAME, creates it
 * again, and lets that node write there.  Returns false after printing an error.
 */
bool pool_restore_folder (const char *name);

/* Prepares the pool of VOLUME, and ties the node's unit to the pool's mount.
 * Call this before the unit starts.  Returns false after printing an error.
 */
bool pool_prepare_unit (const char *volume);
/* Undoes pool_prepare_unit.  Call this after the unit was disabled. */
void pool_remove_from_unit (const char *volume);
/* Disables the unit that starts the nodes of POOL, which has no volumes. */
void pool_forget (const struct volume_conf *conf, const char *pool);

/* These functions return false after printing an error. */

/* From now on, the default pool must be mounted. */
bool pool_guard_default (void);
/* Calls pool_guard_default if that pool is a mount point now. */
bool pool_guard_default_if_mounted (void);
/* Ties the units of VOLUMES in named pools to these pools, even if missing. */
bool pool_guard_named_all (const struct volumes *volumes);
/* Starts the enabled nodes of the pool at MOUNT, and does not wait for them. */
bool pool_start_nodes (const char *mount);
/* Repairs a host that an older release has set up (pool-repair.c). */
bool pool_repair_host (void);

#endif /* DUET_DUETCTL_POOL_H */
