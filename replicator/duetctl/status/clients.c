/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * clients.c: finds the clients of a volume, for "duetctl clients", and for
 * commands that would disconnect them.
 *
 * A node knows only its own connections.  A proxy can have clients that no node
 * knows, for example while no node serves.  So the node and the proxy of each
 * host are examined.
 */
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "clients.h"
#include "duetctl/host/files.h"
#include "duetctl/run/reach.h"
#include "duetctl/run/request.h"
#include "health/proxy-ask.h"

enum {
  LEAVE_MS = 2000, /* how long to wait for clients to disconnect */
  POLL_MS = 200,
};

size_t
clients_count_here (const char *volume)
{
  CLEANUP_FREE char *connections = proxy_ask_connections ();

  return proxy_ask_count_clients (connections, volume);
}

/* Is the descriptor at PATH in /proc a connection that the pidfd PROCESS has
 * accepted at SOCKET?  The close of another kind of file could block.
 */
static bool
is_connection (int process, const char *path, const char *socket)
{
  struct sockaddr_un own = { 0 }, other;
  char target[sizeof "socket:"] = "";

  if (readlink (path, target, sizeof target - 1) == -1 ||
      strcmp (target, "socket:") != 0)
    return false;
  CLEANUP_CLOSE int fd = (int) syscall (
    SYS_pidfd_getfd, process, strtol (strrchr (path, '/') + 1, NULL, 10), 0);

  if (getsockname (fd, (struct sockaddr *) &own, &(socklen_t){ sizeof own }))
    return false;
  if (own.sun_family != AF_UNIX ||
      strncmp (own.sun_path, socket, sizeof own.sun_path) != 0)
    return false;
  return getpeername (fd, (struct sockaddr *) &other,
                      &(socklen_t){ sizeof other }) == 0;
}

/* The kernel lists a connection only in the namespace of its client. */
bool
clients_exist_here (const char *volume)
{
  if (clients_count_here (volume) > 0)
    return true;
  long proxy = units_main_pid ("duetproxy", volume);

  if (proxy == 0)
    return false;
  CLEANUP_CLOSE int process = (int) syscall (SYS_pidfd_open, proxy, 0);
  CLEANUP_GLOB glob_t paths = { 0 };

  glob (files_text ("/proc/%ld/fd/*", proxy), 0, NULL, &paths);
  for (size_t i = 0; i < paths.gl_pathc; i++)
    if (is_connection (process, paths.gl_pathv[i],
                       files_text (PROXY_SOCKET, volume)))
      return true;
  return false;
}

#define SELF clients_of_host
static SCHEMA_STRUCT (
  clients_of_host, OBJECT, FIELD (host, "host", .always = true),
  FIELD (to_proxy, "proxy_connections", KNOWN_IF (knows_proxy),
         .or_null = true),
  FIELD (to_node, "node_connections", KNOWN_IF (knows_node), .or_null = true),
  FIELD_OF (strings, names, "node_clients", KNOWN_IF (knows_node),
            .or_null = true),
  FIELD (holder, "holder", .keeps_null = true, .or_null = true),
  FIELD (device, "device", .keeps_null = true));
#undef SELF
SCHEMA_VECTOR (clients, LIST, clients_of_host);

static void
add_this_host (struct clients *clients, const struct client_query *query)
{
  char name[CONF_HOST] = "this host";
  int me = query->conf != NULL ? conf_this_node (query->conf, name) : -1;
  AUTO (node_status, node) = volume_ask_status (query->volume, query->conf);
  struct clients_of_host host = {
    .host = lists_copy_text (me != -1 ? query->conf->nodes[me].name : name),
    .holder = node.holder.exists ? lists_copy_text (node.holder.host) : NULL,
    .device = nbd_device_path (query->volume),
    .to_proxy = clients_count_here (query->volume),
    .to_node = node.state.connections,
    .knows_proxy = true,
    .knows_node = node.exists,
  };

  strings_set (&host.names, &node.clients);
  /* A guest in a container may wait in the proxy while no node knows it. */
  if (host.to_proxy == 0 && geteuid () == 0 && units_has_systemd ())
    host.to_proxy = clients_exist_here (query->volume);
  vector_add (clients, host);
}

bool
clients_ask_host (struct clients *clients, const char *volume, const char *via,
                  const struct conf_node *node)
{
  AUTO (clients, answer) = {};
  struct clients_of_host host = {};
  bool answers = via != NULL &&
    request_ask (via, node, REQ_CLIENTS, SUBJECT (volume),
                 AS (clients, &answer));

  if (answer.count > 0) {
    host = answer.at[0];
    vector_remove (&answer, 0);
  }
  lists_set_text (&host.host, node->name);
  vector_add (clients, host);
  return answers;
}

struct clients
clients_find (const struct client_query *query)
{
  struct clients clients = { .count = 0 };

  add_this_host (&clients, query);
  if (query->conf != NULL && query->conf->key != 0) {
    volume_foreach_other (node, query->conf->pair)
      clients_ask_host (&clients, query->volume,
                        query->peer_via != NULL && reach_has_ssh (node)
                          ? query->peer_via
                          : NULL,
                        node);
  }
  else if (query->peer != NULL)
    clients_ask_host (&clients, query->volume, query->peer_via, query->peer);
  return clients;
}

static bool
are_known (const struct clients_of_host *host)
{
  return host->knows_proxy || host->knows_node;
}

static bool
has_clients (const struct clients *clients)
{
  for (size_t i = 0; i < clients->count; i++)
    if (clients->at[i].to_proxy > 0 || clients->at[i].to_node > 0)
      return true;
  return false;
}

static void
show_host (FILE *out, const struct clients_of_host *host)
{
  uint64_t proxy = host->to_proxy, node = host->to_node;
  CLEANUP_FREE char *names = lists_join (host->names, ", ");

  if (!are_known (host))
    fprintf (out, "  %s: its clients are unknown\n", host->host);
  else if (proxy == 0 && node == 0)
    fprintf (out, "  %s: no clients\n", host->host);
  if (proxy > 0)
    fprintf (out, "  %s: %" PRIu64 " client connection%s to the proxy\n",
             host->host, proxy, proxy == 1 ? "" : "s");
  if (node > 0)
    fprintf (out, "  %s: %" PRIu64 " client connection%s to the node: %s\n",
             host->host, node, node == 1 ? "" : "s", names);
}

static void
show_hosts (FILE *out, const struct clients *clients)
{
  const char *holder = NULL;

  /* Only the hosts with a node know the holder. */
  for (size_t i = 0; i < clients->count; i++) {
    show_host (out, &clients->at[i]);
    if (holder == NULL)
      holder = clients->at[i].holder;
  }
  if (holder != NULL)
    fprintf (out, "  The holder is %s.\n", holder);
}

void
clients_show (const struct client_query *query)
{
  AUTO (clients, clients) = clients_find (query);

  printf ("Clients of %s%s:\n", query->volume,
          has_clients (&clients) ? ", which is in use" : "");
  show_hosts (stdout, &clients);
}

/* Returns the holder if its clients are unknown, or else NULL. */
static const char *
silent_holder (const struct clients *clients)
{
  const struct clients_of_host *hosts = clients->at;

  for (size_t i = 0; i < clients->count; i++)
    for (size_t j = 0; j < clients->count; j++)
      if (!are_known (&hosts[i]) && hosts[j].holder != NULL &&
          names_is_holder (hosts[i].host, hosts[j].holder))
        return hosts[i].host;
  return NULL;
}

bool
clients_check_none (const struct client_query *query)
{
  uint64_t asked_ms = clock_ms (), until_ms = asked_ms + LEAVE_MS;
  AUTO (clients, hosts) = clients_find (query);

  /* A client that has just disconnected is still counted briefly.  If a host is
   * down, a query can take seconds, so the time of its start counts.
   */
  while (has_clients (&hosts) && asked_ms < until_ms) {
    clients_clear (&hosts);
    run_sleep_ms (POLL_MS);
    asked_ms = clock_ms ();
    hosts = clients_find (query);
  }
  if (has_clients (&hosts)) {
    complain ("%s is in use.  Disconnect its clients first:", query->volume);
    show_hosts (stderr, &hosts);
  }
  else if (!query->is_fenced && silent_holder (&hosts) != NULL)
    complain ("%s may be in use: %s is its holder, and cannot be asked for its "
              "clients.\n"
              "If that host is off, and you can lose what it has written "
              "alone, first run: duetctl take %s --fence",
              query->volume, silent_holder (&hosts), query->volume);
  else
    return true;
  return false;
}
