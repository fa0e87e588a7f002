/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resolver.c: finds the addresses of a node.
 */
#include <poll.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "base/clock.h"
#include "resolver.h"

enum { POLL_MS = 5 };

struct resolver {
  struct lookup *lookup; /* NULL: the node has a unix socket */
  struct lookup_address socket;
  /* The node at the first address did not serve, so the next lookup moves that
   * address to the end of the list.
   */
  bool is_demoted;
};

static void
set_socket (struct lookup_address *address, const char *path)
{
  struct sockaddr_un *un = (struct sockaddr_un *) &address->sockaddr;

  address->length = sizeof *un;
  un->sun_family = AF_UNIX;
  strncpy (un->sun_path, path, sizeof un->sun_path - 1);
}

struct resolver *
resolver_new (const struct uri *uri)
{
  struct resolver *resolver = calloc (1, sizeof *resolver);

  if (resolver == NULL)
    return NULL;
  if (uri->socket != NULL)
    set_socket (&resolver->socket, uri->socket);
  else {
    resolver->lookup = lookup_new (uri->host, uri->port);
    if (resolver->lookup == NULL) {
      free (resolver);
      return NULL;
    }
    lookup_refresh (resolver->lookup);
  }
  return resolver;
}

void
resolver_free (struct resolver *resolver)
{
  if (resolver == NULL)
    return;
  lookup_free (resolver->lookup);
  free (resolver);
}

/* Waits for the first result of the lookup. */
static void
wait_for_answer (struct lookup *lookup, int cancel_fd, uint64_t until_ms)
{
  struct pollfd cancel = { .fd = cancel_fd, .events = POLLIN };

  lookup_refresh (lookup);
  while (lookup_first_is_pending (lookup) && clock_ms () < until_ms &&
         poll (&cancel, 1, POLL_MS) == 0)
    lookup_refresh (lookup);
}

const char *
resolver_find (struct resolver *resolver, int cancel_fd, uint64_t until_ms,
               struct resolver_result *result)
{
  struct lookup *lookup = resolver->lookup;
  struct lookup_address first;
  const char *why;

  result->addresses[0] = resolver->socket;
  result->count = 1;
  if (lookup == NULL)
    return NULL;
  wait_for_answer (lookup, cancel_fd, until_ms);
  result->count = lookup_addresses (lookup, result->addresses);
  if (result->count == 0) {
    why = lookup_error (lookup);
    return why != NULL ? why : "no name server has answered yet";
  }
  if (resolver->is_demoted) {
    first = result->addresses[0];
    memmove (result->addresses, result->addresses + 1,
             (result->count - 1) * sizeof first);
    result->addresses[result->count - 1] = first;
  }
  resolver->is_demoted = false;
  return NULL;
}

void
resolver_prefer (struct resolver *resolver,
                 const struct lookup_address *address)
{
  if (resolver->lookup != NULL)
    lookup_prefer (resolver->lookup, address);
}

void
resolver_demote (struct resolver *resolver)
{
  resolver->is_demoted = true;
}
