/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resolver.c: finds the addresses of a node.
 */
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "base/clock.h"
#include "resolver.h"

enum { POLL_MS = 5 };

struct resolver {
  struct paths paths; /* empty: the node has a unix socket */
  struct lookup_address socket;
  /* The node at the first address did not serve, so the next lookup moves that
   * address to the end of the list.
   */
  bool is_demoted;
};

void
resolver_set_socket (struct lookup_address *address, const char *path)
{
  struct sockaddr_un *un = (struct sockaddr_un *) &address->sockaddr;

  *address = (struct lookup_address){ .length = sizeof *un };
  un->sun_family = AF_UNIX;
  strncpy (un->sun_path, path, sizeof un->sun_path - 1);
}

struct resolver *
resolver_new (const struct uri *uri)
{
  struct resolver *resolver = calloc (1, sizeof *resolver);
  struct paths_text hosts = { 0 };

  if (resolver == NULL)
    return NULL;
  if (uri->socket != NULL)
    resolver_set_socket (&resolver->socket, uri->socket);
  else
    uri_hosts (uri, &hosts);
  for (size_t i = 0; i < hosts.count; i++)
    if (!paths_add (&resolver->paths, lookup_new (hosts.items[i], uri->port))) {
      resolver_free (resolver);
      return NULL;
    }
  paths_refresh (&resolver->paths);
  return resolver;
}

void
resolver_free (struct resolver *resolver)
{
  if (resolver == NULL)
    return;
  paths_free (&resolver->paths);
  free (resolver);
}

/* Waits until an address is known, or until each lookup has a result. */
static void
wait_for_answer (struct paths *paths, int cancel_fd, uint64_t until_ms,
                 struct resolver_result *result)
{
  struct pollfd cancel = { .fd = cancel_fd, .events = POLLIN };

  do {
    paths_refresh (paths);
    result->count = paths_addresses (paths, PATHS_ALL, result->addresses);
  } while (result->count == 0 && paths_first_is_pending (paths) &&
           clock_ms () < until_ms && poll (&cancel, 1, POLL_MS) == 0);
}

const char *
resolver_find (struct resolver *resolver, int cancel_fd, uint64_t until_ms,
               struct resolver_result *result)
{
  struct paths *paths = &resolver->paths;
  struct lookup_address first;
  const char *why;

  result->addresses[0] = resolver->socket;
  result->count = 1;
  if (paths->count == 0)
    return NULL;
  wait_for_answer (paths, cancel_fd, until_ms, result);
  if (result->count == 0) {
    why = paths_error (paths);
    return why != NULL ? why : "no name server has answered yet";
  }
  if (resolver->is_demoted && paths->count == 1) {
    first = result->addresses[0];
    memmove (result->addresses, result->addresses + 1,
             (result->count - 1) * sizeof first);
    result->addresses[result->count - 1] = first;
  }
  resolver->is_demoted = false;
  return NULL;
}

struct paths *
resolver_paths (struct resolver *resolver)
{
  return resolver != NULL && resolver->paths.count > 1 ? &resolver->paths
                                                       : NULL;
}

int
resolver_prefer (struct resolver *resolver,
                 const struct lookup_address *address)
{
  struct paths *paths = &resolver->paths;
  int path = paths_find (paths, address);
  uint64_t now_ms = clock_ms ();

  if (path == -1)
    return 0;
  lookup_prefer (paths->list[path].lookup, address);
  paths_tested (paths, path, true, now_ms);
  for (int i = 0; i < path; i++)
    paths_failed (paths, i, now_ms);
  return path;
}

void
resolver_demote (struct resolver *resolver)
{
  resolver->is_demoted = true;
}
