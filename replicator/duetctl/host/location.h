/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * location.h: where a volume is: the hosts of its copies, the way to each node,
 * and the room there.  Commands use this instead of local files or "the peer",
 * because a host of a cluster may have no copy, or one that is being rebuilt.
 *
 * A copy is its index in "hosts".  Only location_is_empty may print an error.
 */
#ifndef DUET_DUETCTL_LOCATION_H
#define DUET_DUETCTL_LOCATION_H

#include "host.h"

struct location {
  const char *volume;
  struct volume_conf *conf; /* NULL: missing or invalid */
  const struct conf_node *hosts[CONF_NODES];
  int count;
  bool is_here;       /* this host has a copy, which is the first one */
  bool is_in_cluster; /* ssh leads to the control socket of each node */
};

#define CLEANUP_LOCATION __attribute__ ((cleanup (location_free)))

struct location location_find (const char *volume);
void location_free (struct location *location);

/* Returns the copy on the host NAME, or -1. */
int location_copy_on (const struct location *location, const char *name);
/* Returns the copy whose node has sent STATUS, or -1.  STATUS is from the node
 * of this host, or from location_choose.
 */
int location_copy_of (const struct location *location,
                      const struct node_status *status);
#define location_is_local(location, copy) ((location)->is_here && (copy) == 0)
/* Returns the index of COPY in conf->nodes. */
#define location_index(location, copy) \
  ((int) ((location)->hosts[copy] - (location)->conf->nodes))

/* Returns a socket of this machine that leads to the node of VOLUME on the host
 * NODE, or NULL.  The caller frees the result.
 */
char *location_reach (const char *volume, const struct volume_conf *conf,
                      const struct conf_node *node);
/* Chooses the node that acts for the whole volume.  In a pair, or if its copy
 * is in sync, that is the node of this host.  Otherwise it is the one that
 * serves, or else any that answers.  Returns its socket, or NULL.  Replaces
 * *STATUS.  The caller frees both.
 */
char *location_choose (const struct location *location,
                       struct node_status *status);

/* Copies the id of a cluster's volume to ID, also if no node runs. */
bool location_read_id (const struct location *location, char id[ID_TEXT]);
/* Sets *FREE_BYTES to the room of the disk that has COPY.  Returns false if
 * that is unknown.  VIA reaches another host, or is NULL.
 */
bool location_read_room (const struct location *location, int copy,
                         const char *via, uint64_t *free_bytes);
/* Is it certain that the data file of COPY has only holes?  The used bytes in
 * a node's status cannot prove that, because they are some seconds old.
 */
bool location_is_empty (const struct location *location, int copy);

#endif /* DUET_DUETCTL_LOCATION_H */
