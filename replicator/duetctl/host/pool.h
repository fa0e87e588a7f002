/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool.h: the pools of this host (conf/pools.h).
 */
#ifndef DUET_DUETCTL_POOL_H
#define DUET_DUETCTL_POOL_H

#include <jansson.h>

#include "conf/pools.h"

/* In all functions, CONF is pair.conf or a volume's configuration, or NULL. */

/* Is the file system of POOL mounted?  True for the default pool. */
bool pool_is_mounted (const struct volume_conf *conf, const char *pool);
/* Like pool_is_mounted, but returns false after printing an error. */
bool pool_check_mounted (const struct volume_conf *conf, const char *pool);
/* Returns the state of POOL on this machine, which is called HOST. */
json_t *pool_measure (const struct volume_conf *conf, const char *pool,
                      const char *host);
/* Checks that POOL is mounted, and gives the user duet a folder in it.  Returns
 * false after printing an error.
 */
bool pool_prepare_folder (const struct volume_conf *conf, const char *pool);

/* Prepares the pool of VOLUME, and ties the node's unit to the pool's mount.
 * Call this before the unit starts.  Returns false after printing an error.
 */
bool pool_prepare_unit (const char *volume);
/* Undoes pool_prepare_unit.  Call this after the unit was disabled. */
void pool_remove_from_unit (const char *volume);

#endif /* DUET_DUETCTL_POOL_H */
