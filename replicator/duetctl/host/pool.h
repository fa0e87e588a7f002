/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool.h: the pools of this host (conf/pools.h).
 */
#ifndef DUET_DUETCTL_POOL_H
#define DUET_DUETCTL_POOL_H

#include "conf/pools.h"
#include "health/items.h"

/* In all functions, CONF is pair.conf or a volume's configuration, or NULL. */

/* Returns false after printing an error if POOL is missing. */
bool pool_check_mounted (const struct volume_conf *conf, const char *pool);
/* Returns the names of all pools, the default one first. */
struct strings pool_list (const struct volume_conf *conf);
/* Writes the mount point of POOL to PATH, and returns PATH.  For a default pool
 * on the system disk, that is its folder, or the parent of a missing one.
 */
const char *pool_root (const struct volume_conf *conf, const char *pool,
                       char path[POOL_PATH]);
/* Sets errno if it returns false. */
bool pool_folder_is_writable (const char *folder);
/* False if POOL is read-only, for example after an error of its file system.
 * Also false if its last check has failed or hung.
 */
bool pool_is_writable (const struct volume_conf *conf, const char *pool);
/* Returns the facts about POOL on this machine, which is called HOST.  STATE is
 * from its last check.
 */
struct pool_facts pool_measure (const struct volume_conf *conf,
                                const char *pool, const char *host,
                                enum pool_state state);
/* Checks that POOL is mounted, and gives the user duet a folder in it.  Returns
 * false after printing an error.
 */
bool pool_prepare_folder (const struct volume_conf *conf, const char *pool);
/* If the pool's folder was deleted under the node of the volume NAME, creates
 * it again, and lets that node write there.  Returns false after printing an
 * error.
 */
bool pool_restore_folder (const char *name);

/* The file system of a pool is labelled with its name, in an extended attribute
 * of the mount point.  Does POOL have the label of another pool of this host?
 * If so, writes a message for the user to WHY, which may be NULL.
 */
bool pool_has_other_label (const struct volume_conf *conf, const char *pool,
                           char *why);
void pool_set_label (const struct volume_conf *conf, const char *pool);

/* Does the node of VOLUME need the file system at MOUNT? */
bool pool_has_node (const char *mount, const struct volume *volume);
/* Prepares the pool of VOLUME, and ties the node's unit to the pool's mount.
 * Call this before the unit starts.  Returns false after printing an error.
 */
bool pool_prepare_unit (const char *volume);
/* The second half of pool_prepare_unit, for a pool that does not work. */
bool pool_guard_named (const char *volume, const struct volume_conf *conf);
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

#endif /* DUET_DUETCTL_POOL_H */
