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
  json_auto_t *paths = files_glob (files_text ("/proc/%ld/fd/*", proxy));

  list_foreach (path, paths)
    if (is_connection (process, json_string_value (path),
                       files_text (PROXY_SOCKET, volume)))
      return true;
  return false;
}

/* Describes a host.  Takes over PROXY, the number of its proxy's connections.
 * STATUS is that of its node.  Both are NULL if they are unknown.
 */
static json_t *
host_json (const char *name, json_t *proxy, const json_t *status)
{
  json_t *names = json_object_get (status, "active_clients");

  return json_pack (
    "{s:s, s:o?, s:o?, s:O?, s:O?}", "host", name, "proxy_connections", proxy,
    "node_connections",
    names != NULL ? number_json (node_state_of (status).connections) : NULL,
    "node_clients", names, "holder",
    json_object_get (json_object_get (status, "holder"), "host"));
}

static json_t *
this_host (const struct client_query *query)
{
  char name[CONF_HOST] = "this host";
  json_auto_t *status = volume_ask_status (query->volume, query->conf);
  int me = query->conf != NULL ? conf_this_node (query->conf, name) : -1;
  size_t count = clients_count_here (query->volume);

  /* A guest in a container may wait in the proxy while no node knows it. */
  if (count == 0 && geteuid () == 0 && units_has_systemd ())
    count = clients_exist_here (query->volume);
  return host_json (me != -1 ? query->conf->nodes[me].name : name,
                    number_json (count), status);
}

static json_t *
other_host (const struct client_query *query)
{
  const char *clients[] = { "clients", query->volume, "--second", "--json",
                            NULL };
  json_auto_t *answer = query->peer_via != NULL
    ? remote_ask_quietly (query->peer_via, query->peer, clients)
    : NULL;
  json_t *host = json_incref (json_array_get (answer, 0));

  if (host == NULL)
    return host_json (query->peer->name, NULL, NULL);
  json_object_set_new (host, "host", json_string (query->peer->name));
  return host;
}

static json_t *
find_in_cluster (const struct client_query *query)
{
  json_t *hosts = json_pack ("[o]", this_host (query));
  struct client_query one = *query;

  volume_foreach_other (node, query->conf->pair) {
    one.peer = node;
    json_array_append_new (hosts,
                           query->peer_via != NULL && reach_has_ssh (node)
                             ? other_host (&one)
                             : host_json (node->name, NULL, NULL));
  }
  return hosts;
}

json_t *
clients_find (const struct client_query *query)
{
  if (query->conf != NULL && query->conf->key != 0)
    return find_in_cluster (query);
  return json_pack ("[o, o*]", this_host (query),
                    query->peer != NULL ? other_host (query) : NULL);
}

struct clients_of_host
clients_of_host (const json_t *host)
{
  return (struct clients_of_host){
    .host = text_at (host, "host"),
    .holder = string_at (host, "holder"),
    .are_known = json_is_integer (
                   json_object_get (host, "proxy_connections")) ||
      json_is_integer (json_object_get (host, "node_connections")),
    .to_proxy = number_at (host, "proxy_connections"),
    .to_node = number_at (host, "node_connections"),
    .names = json_object_get (host, "node_clients"),
  };
}

static bool
has_clients (const json_t *hosts)
{
  list_foreach (host, hosts)
    if (clients_of_host (host).to_proxy + clients_of_host (host).to_node > 0)
      return true;
  return false;
}

static void
show_host (FILE *out, const json_t *host)
{
  uint64_t proxy = clients_of_host (host).to_proxy;
  uint64_t node = clients_of_host (host).to_node;
  const char *name = format_get_text (host, "host");

  if (!clients_of_host (host).are_known)
    fprintf (out, "  %s: its clients are unknown\n", name);
  else if (proxy == 0 && node == 0)
    fprintf (out, "  %s: no clients\n", name);
  if (proxy > 0)
    fprintf (out, "  %s: %" PRIu64 " client connection%s to the proxy\n", name,
             proxy, proxy == 1 ? "" : "s");
  if (node > 0) {
    fprintf (out, "  %s: %" PRIu64 " client connection%s to the node: ", name,
             node, node == 1 ? "" : "s");
    format_names (out, clients_of_host (host).names);
    fprintf (out, "\n");
  }
}

static void
show_hosts (FILE *out, const json_t *hosts)
{
  const char *holder = NULL;

  /* Only the hosts with a node know the holder. */
  list_foreach (host, hosts) {
    show_host (out, host);
    if (holder == NULL)
      holder = clients_of_host (host).holder;
  }
  if (holder != NULL)
    fprintf (out, "  The holder is %s.\n", holder);
}

void
clients_show (const struct client_query *query)
{
  json_auto_t *hosts = clients_find (query);

  printf ("Clients of %s%s:\n", query->volume,
          has_clients (hosts) ? ", which is in use" : "");
  show_hosts (stdout, hosts);
}

/* Returns the holder if its clients are unknown, or else NULL. */
static const char *
silent_holder (const json_t *hosts)
{
  list_foreach (host, hosts)
    list_foreach (other, hosts)
      if (!clients_of_host (host).are_known &&
          names_is_holder (format_get_text (host, "host"),
                           format_get_text (other, "holder")))
        return clients_of_host (host).host;
  return NULL;
}

bool
clients_check_none (const struct client_query *query)
{
  uint64_t asked_ms = clock_ms (), until_ms = asked_ms + LEAVE_MS;
  json_auto_t *hosts = clients_find (query);

  /* A client that has just disconnected is still counted briefly.  If a host is
   * down, a query can take seconds, so the time of its start counts.
   */
  while (has_clients (hosts) && asked_ms < until_ms) {
    json_decref (hosts);
    run_sleep_ms (POLL_MS);
    asked_ms = clock_ms ();
    hosts = clients_find (query);
  }
  if (has_clients (hosts)) {
    complain ("%s is in use.  Disconnect its clients first:", query->volume);
    show_hosts (stderr, hosts);
  }
  else if (!query->is_fenced && silent_holder (hosts) != NULL)
    complain ("%s may be in use: %s is its holder, and cannot be asked for its "
              "clients.\n"
              "If that host is off, first run: duetctl take %s --fence",
              query->volume, silent_holder (hosts), query->volume);
  else
    return true;
  return false;
}
