/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * clients.h: the clients of a volume on both hosts.
 */
#ifndef DUET_DUETCTL_CLIENTS_H
#define DUET_DUETCTL_CLIENTS_H

#include "duetctl/host/host.h"

/* The hosts of a volume that are to be queried. */
struct client_query {
  const char *volume;
  const struct volume_conf *conf; /* NULL: missing or invalid */
  const struct conf_node *peer;   /* NULL: none; unused in a cluster */
  const char *peer_via;           /* NULL: the other host is not queried */
  bool is_fenced; /* a host that does not answer has no client */
};

/* Returns the number of connections to the volume's proxy on this host, from
 * this network namespace.
 */
size_t clients_count_here (const char *volume);
/* Has that proxy a client in any network namespace?  Needs root and systemd. */
bool clients_exist_here (const char *volume);

struct clients_of_host {
  const char *host;
  const char *holder;         /* may be NULL */
  const char *device;         /* /dev/nbdN, or NULL */
  uint64_t to_proxy, to_node; /* connections */
  struct strings names;       /* of the node's clients */
  bool knows_proxy, knows_node;
};

/* This host comes first. */
VECTOR (clients, struct clients_of_host);
SCHEMA_DECLARE (clients);

struct clients clients_find (const struct client_query *query);
/* Adds the host NODE.  VIA may be NULL.  Returns false without an answer. */
bool clients_ask_host (struct clients *clients, const char *volume,
                       const char *via, const struct conf_node *node);
/* Prints the clients of each host. */
void clients_show (const struct client_query *query);
/* Checks that the volume has no client.  If the other host was not queried, or
 * does not answer, checks that it is not the holder.  Returns false after
 * printing an error.
 */
bool clients_check_none (const struct client_query *query);

#endif /* DUET_DUETCTL_CLIENTS_H */
