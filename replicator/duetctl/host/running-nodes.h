/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * running-nodes.h: lists the nodes that run on this machine.
 */
#ifndef DUET_RUNNING_NODES_H
#define DUET_RUNNING_NODES_H

#include <stdbool.h>
#include <stddef.h>

#include "conf/conf.h"

/* The unit duet@VOLUME creates its default socket below this folder. */
#define RUN_FOLDER "/run/duet/"

struct running_node {
  char *volume; /* NULL if it is unknown */
  char *socket;
  /* VOLUME.conf names the default socket of another volume. */
  bool is_alias;
};

struct running_nodes {
  struct running_node *list;
  size_t count;
};

/* Lists the default sockets that exist, then those that a VOLUME.conf sets with
 * control=.  If the list is incomplete, returns false with a message in ERROR.
 * With a shell PATTERN, lists only the sockets that match.
 */
bool running_nodes_list (struct running_nodes *nodes, const char *pattern,
                         char error[CONF_ERROR]);

void running_nodes_free (struct running_nodes *nodes);

#endif /* DUET_RUNNING_NODES_H */
