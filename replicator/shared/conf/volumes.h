/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volumes.h: the volumes of this machine, for duetctl and for the status page
 * of each node.
 *
 *   volumes.c         finds them by their configuration
 *   volumes-status.c  asks their nodes for the status
 */
#ifndef DUET_VOLUMES_H
#define DUET_VOLUMES_H

#include <stddef.h>
#include <stddef.h>

#include "conf.h"
#include "pools.h"

/* The file PAIR_NAME.conf describes the two nodes for all volumes that use it.
 */
#define PAIR_NAME "pair"

/* The socket for the clients of a volume, as a format for printf. */
#define PROXY_SOCKET "/run/duetproxy/%s.sock"

struct volume {
  char *name;
  struct volume_conf *conf; /* NULL: ERROR says why it cannot be read */
  char error[CONF_ERROR];
};

struct volumes {
  struct volume *list; /* sorted by name */
  size_t count;
};

/* Is this the shared file pair.conf rather than a volume?  A real volume may
 * also be named "pair"; its file is recognized by a size= or file= line.
 */
bool volume_is_pair_conf (const char *name, const struct volume_conf *conf);

/* Lists the volumes that have a configuration file.  On failure, returns false
 * with a message in ERROR.
 */
bool volumes_read (struct volumes *volumes, char error[CONF_ERROR]);
void volumes_free (struct volumes *volumes);

/* Returns the path of the volume's data.  The caller frees it. */
char *volume_file (const char *name, const struct volume_conf *conf);
/* The same for a volume in POOL, which CONF defines. */
char *volume_file_in_pool (const char *name, const struct volume_conf *conf,
                           const char *pool);
/* Returns the folder of the volume's snapshots.  The caller frees it. */
char *volume_snapshots (const char *name, const struct volume_conf *conf);
/* Returns the path of the control socket of the volume's node on this machine.
 * The caller frees it.
 */
char *volume_control (const char *name, const struct volume_conf *conf);

enum { VOLUMES_MS = 2000 }; /* time limit for the answers of all nodes */

#endif /* DUET_VOLUMES_H */
