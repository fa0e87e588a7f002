/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * lookup.c: looks up the addresses of a host in the background.
 *
 * getaddrinfo_a does this in a thread of the C library.  duet avoids using its
 * own thread, because it would be unable to stop that thread during a wait for
 * a name server.  getaddrinfo_a offers no descriptor to wait on, so the caller
 * has to poll for the result.  If the system refuses that thread and no address
 * is known, the caller's thread waits for the name server.
 */
#include <netdb.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "lookup.h"

enum { PAUSE_MS = 2000 /* minimum interval between two lookups */ };

struct lookup {
  char host[LOOKUP_HOST_MAX + 1];
  char port[LOOKUP_PORT_MAX + 1];
  struct addrinfo hints;
  struct gaicb request;
  bool fixed;       /* the host is an IP address */
  bool pending;     /* "request" is in progress */
  bool answered;    /* at least one request has finished */
  uint64_t next_ms; /* time of the next request */
  const char *error;
  /* See lookup_prefer; the length is 0 if no address is preferred. */
  struct lookup_address preferred;
  struct lookup_address addresses[LOOKUP_ADDRESSES];
  size_t count;
};

/* Returns the next address in FOUND whose bit is not set in the mask TAKEN,
 * preferring an address family other than LAST.
 */
static const struct addrinfo *
next_address (const struct addrinfo *found, uint64_t taken, int last)
{
  const struct addrinfo *any = NULL;
  uint64_t bit = 1;

  for (const struct addrinfo *a = found; a != NULL && bit != 0;
       a = a->ai_next, bit <<= 1) {
    if ((taken & bit) != 0 || a->ai_addrlen > sizeof (struct sockaddr_storage))
      continue;
    if (a->ai_family != last)
      return a;
    if (any == NULL)
      any = a;
  }
  return any;
}

static uint64_t
bit_of (const struct addrinfo *found, const struct addrinfo *address)
{
  uint64_t bit = 1;

  for (; found != address; found = found->ai_next)
    bit <<= 1;
  return bit;
}

static void
store_addresses (struct lookup *lookup, const struct addrinfo *found)
{
  const struct addrinfo *a;
  uint64_t taken = 0;
  int last = AF_UNSPEC;

  lookup->count = 0;
  while (lookup->count < LOOKUP_ADDRESSES &&
         (a = next_address (found, taken, last)) != NULL) {
    struct lookup_address *address = &lookup->addresses[lookup->count++];

    memset (address, 0, sizeof *address);
    memcpy (&address->sockaddr, a->ai_addr, a->ai_addrlen);
    address->length = a->ai_addrlen;
    taken |= bit_of (found, a);
    last = a->ai_family;
  }
}

/* Processes the result of the request, or its ERROR. */
static void
on_answer (struct lookup *lookup, int error, struct addrinfo *found)
{
  lookup->answered = true;
  lookup->error = error != 0 ? gai_strerror (error) : NULL;
  if (error == 0) {
    store_addresses (lookup, found);
    freeaddrinfo (found);
  }
}

struct lookup *
lookup_new (const char *host, const char *port)
{
  struct lookup *lookup = calloc (1, sizeof *lookup);
  struct addrinfo *found;

  if (lookup == NULL)
    return NULL;
  strncpy (lookup->host, host, LOOKUP_HOST_MAX);
  strncpy (lookup->port, port, LOOKUP_PORT_MAX);
  lookup->hints = (struct addrinfo){
    .ai_family = AF_UNSPEC,
    .ai_socktype = SOCK_STREAM,
    .ai_flags = AI_NUMERICSERV | AI_NUMERICHOST,
  };
  if (getaddrinfo (lookup->host, lookup->port, &lookup->hints, &found) == 0) {
    on_answer (lookup, 0, found);
    lookup->fixed = true;
  }
  lookup->hints.ai_flags = AI_NUMERICSERV;
  lookup->request = (struct gaicb){ .ar_name = lookup->host,
                                    .ar_service = lookup->port,
                                    .ar_request = &lookup->hints };
  return lookup;
}

void
lookup_free (struct lookup *lookup)
{
  if (lookup == NULL)
    return;
  if (lookup->pending && gai_cancel (&lookup->request) == EAI_NOTCANCELED)
    return; /* The request cannot be cancelled, so its memory must stay. */
  if (lookup->request.ar_result != NULL)
    freeaddrinfo (lookup->request.ar_result);
  free (lookup);
}

static void
fetch_answer (struct lookup *lookup)
{
  int error = gai_error (&lookup->request);

  if (error == EAI_INPROGRESS)
    return;
  lookup->pending = false;
  on_answer (lookup, error, lookup->request.ar_result);
  lookup->request.ar_result = NULL;
}

/* Blocks until the name server has answered. */
static void
look_up_here (struct lookup *lookup)
{
  struct addrinfo *found = NULL;
  int error = getaddrinfo (lookup->host, lookup->port, &lookup->hints, &found);

  on_answer (lookup, error, found);
}

void
lookup_refresh (struct lookup *lookup)
{
  struct gaicb *list[] = { &lookup->request };
  uint64_t now_ms = clock_ms ();

  if (lookup->fixed)
    return;
  if (lookup->pending)
    fetch_answer (lookup);
  if (!lookup->pending && now_ms >= lookup->next_ms) {
    lookup->pending = getaddrinfo_a (GAI_NOWAIT, list, 1, NULL) == 0;
    /* At a limit of tasks, the last known addresses stay in use. */
    if (!lookup->pending && lookup->count == 0)
      look_up_here (lookup);
    lookup->next_ms = clock_ms () + PAUSE_MS;
  }
}

bool
lookup_is_fixed (const struct lookup *lookup)
{
  return lookup->fixed;
}

bool
lookup_first_is_pending (const struct lookup *lookup)
{
  return lookup->pending && !lookup->answered;
}

static bool
is_same (const struct lookup_address *a, const struct lookup_address *b)
{
  const struct sockaddr_in *a4 = (const struct sockaddr_in *) &a->sockaddr;
  const struct sockaddr_in *b4 = (const struct sockaddr_in *) &b->sockaddr;
  const struct sockaddr_in6 *a6 = (const struct sockaddr_in6 *) &a->sockaddr;
  const struct sockaddr_in6 *b6 = (const struct sockaddr_in6 *) &b->sockaddr;

  if (a->sockaddr.ss_family != b->sockaddr.ss_family)
    return false;
  if (a->sockaddr.ss_family == AF_INET)
    return a4->sin_addr.s_addr == b4->sin_addr.s_addr;
  return a->sockaddr.ss_family == AF_INET6 &&
    a6->sin6_scope_id == b6->sin6_scope_id &&
    memcmp (&a6->sin6_addr, &b6->sin6_addr, sizeof a6->sin6_addr) == 0;
}

size_t
lookup_addresses (const struct lookup *lookup,
                  struct lookup_address addresses[LOOKUP_ADDRESSES])
{
  size_t first = 0, count = 0;

  while (first < lookup->count &&
         !is_same (&lookup->addresses[first], &lookup->preferred))
    first++;
  if (first < lookup->count)
    addresses[count++] = lookup->addresses[first];
  else if (lookup->count == 0 && lookup->preferred.length > 0)
    addresses[count++] = lookup->preferred;
  for (size_t i = 0; i < lookup->count; i++)
    if (i != first)
      addresses[count++] = lookup->addresses[i];
  return count;
}

bool
lookup_has (const struct lookup *lookup, const struct lookup_address *address)
{
  for (size_t i = 0; i < lookup->count; i++)
    if (is_same (&lookup->addresses[i], address))
      return true;
  return false;
}

void
lookup_prefer (struct lookup *lookup, const struct lookup_address *address)
{
  in_port_t port = htons ((in_port_t) strtoul (lookup->port, NULL, 10));
  struct sockaddr_storage *sockaddr = &lookup->preferred.sockaddr;

  lookup->preferred = *address;
  if (sockaddr->ss_family == AF_INET)
    ((struct sockaddr_in *) sockaddr)->sin_port = port;
  else if (sockaddr->ss_family == AF_INET6)
    ((struct sockaddr_in6 *) sockaddr)->sin6_port = port;
}

const char *
lookup_error (const struct lookup *lookup)
{
  return lookup->error;
}
