/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * running-nodes.h: lists the nodes that run on this machine.
 */
#ifndef DUET_RUNNING_NODES_H
#define DUET_RUNNING_NODES_H

#include "base/schema.h"
#include "conf/conf.h"

/* The unit duet@VOLUME creates its default socket below this folder. */
#define RUN_FOLDER "/run/duet/"

struct running_node {
  const char *volume; /* NULL if it is unknown */
  const char *socket;
  /* VOLUME.conf names the default socket of another volume. */
  bool is_alias;
};

VECTOR (running_nodes, struct running_node);
SCHEMA_DECLARE (running_nodes);

/* Lists the default sockets that exist, then those that a VOLUME.conf sets with
 * control=.  With a shell PATTERN, lists only the sockets that match.  ERROR
 * is empty if the list is complete.
 */
struct running_nodes running_nodes_list (const char *pattern,
                                         char error[CONF_ERROR]);

#endif /* DUET_RUNNING_NODES_H */
