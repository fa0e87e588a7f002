/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pools.h: a pool is a file system on each host that stores volumes.  pair.conf
 * names its mount points with pool=, and VOLUME.conf selects it with in-pool=.
 */
#ifndef DUET_POOLS_H
#define DUET_POOLS_H

#include "conf.h"

/* The default pool needs no pool= line.  Its volumes are in DATA_FOLDER. */
#define POOL_DEFAULT         "default"
#define DATA_FOLDER          "/var/lib/duet"
/* If this drop-in exists, DATA_FOLDER must be a mount point. */
#define POOL_DEFAULT_DROP_IN "/etc/systemd/system/duet@.service.d/pool.conf"

enum { POOL_NAME = 64, POOL_PATH = 256, POOL_WHY = 640 };

/* If LINE is a pool= line, copies the pool's name to NAME and returns true. */
bool pools_get_name (const struct conf_line *line, char name[POOL_NAME]);
/* Returns the line that defines the pool NAME, or NULL if there is none. */
const struct conf_line *pools_find (const struct volume_conf *conf,
                                    const char *name);
/* Returns the words of the pool= LINE after the name. */
const char *pools_folders (const struct conf_line *line);
/* Returns the name of a volume's pool.  CONF may be NULL. */
const char *pools_of_volume (const struct volume_conf *conf);

/* Finds the mount point of the pool NAME on this machine.  Returns false if
 * CONF does not define the pool.  CONF may be NULL.
 */
bool pools_mount_point (const struct volume_conf *conf, const char *name,
                        char path[POOL_PATH]);
/* The same on HOST.  Also returns false if the pool's line omits that host. */
bool pools_mount_point_on (const struct volume_conf *conf, const char *name,
                           const char *host, char path[POOL_PATH]);
/* Writes the folder with the pool's volumes on this machine to PATH, and
 * returns PATH.  CONF may be NULL.
 */
const char *pools_data_folder (const struct volume_conf *conf, const char *name,
                               char path[POOL_PATH]);

bool pools_is_mount_point (const char *path);
/* Does the pool NAME have a file system of its own, which is not mounted?  If
 * so, writes a message for the user to WHY.  CONF and WHY may be NULL.
 */
bool pools_is_missing (const struct volume_conf *conf, const char *name,
                       char *why);
/* The same for the pool of the volume that CONF describes. */
#define pools_is_missing_for(conf, why) \
  pools_is_missing (conf, pools_of_volume (conf), why)

/* Checks pool= and in-pool=.  CONF must have its nodes already.  Returns NULL,
 * or a wrong line with the reason in WRONG.
 */
const struct conf_line *pools_check (const struct volume_conf *conf,
                                     char wrong[CONF_ERROR / 2]);

#endif /* DUET_POOLS_H */
