/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * running-nodes.h: lists the nodes that run on this machine.
 */
#ifndef DUET_RUNNING_NODES_H
#define DUET_RUNNING_NODES_H

#include <glib.h>

#include "conf/conf.h"

/* The unit duet@VOLUME creates its default socket below this folder. */
#define RUN_FOLDER "/run/duet/"

struct running_node {
  char *volume; /* NULL if it is unknown */
  char *socket;
  /* VOLUME.conf names the default socket of another volume. */
  bool is_alias;
};

/* Lists the default sockets that exist, then those that a VOLUME.conf sets with
 * control=.  With a shell PATTERN, lists only the sockets that match.  Returns
 * an array of struct running_node.  ERROR is empty if it is complete.
 */
GPtrArray *running_nodes_list (const char *pattern, char error[CONF_ERROR]);

#endif /* DUET_RUNNING_NODES_H */
