/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * clients.h: the clients of a volume on both hosts.
 */
#ifndef DUET_DUETCTL_CLIENTS_H
#define DUET_DUETCTL_CLIENTS_H

#include <glib.h>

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
  const char *host, *holder; /* interned; the holder may be NULL */
  int64_t to_proxy, to_node; /* connections; -1: unknown */
  GStrv names;               /* of the node's clients; NULL: unknown */
};

/* This host comes first. */
struct clients {
  struct clients_of_host hosts[CONF_HOSTS + 1];
  size_t count;
};

#define CLEANUP_CLIENTS __attribute__ ((cleanup (clients_free)))

struct clients clients_find (const struct client_query *query);
void clients_free (struct clients *clients);
/* Prints the clients of each host. */
void clients_show (const struct client_query *query);
/* Checks that the volume has no client.  If the other host was not queried, or
 * does not answer, checks that it is not the holder.  Returns false after
 * printing an error.
 */
bool clients_check_none (const struct client_query *query);

/* ----------------------------------------------------------- clients-json.c */

/* These add to HOST what the node here says, or what the host NODE says.  The
 * second one returns false if there is no answer.
 */
void clients_ask_node (struct clients_of_host *host,
                       const struct client_query *query);
bool clients_ask_host (struct clients_of_host *host, const char *volume,
                       const char *peer_via, const struct conf_node *node);
void clients_show_json (const struct clients *clients);

#endif /* DUET_DUETCTL_CLIENTS_H */
