/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * address.c: HOST:PORT and [V6]:PORT.  No sockets are opened here.
 */
#include <arpa/inet.h>
#include <ctype.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "address.h"
#include "link.h"

enum { PORT_MAX = 65535, PORT_DIGITS = LOOKUP_PORT_MAX };

struct address {
  char host[ADDRESS_HOST_MAX + 1];
  char port[PORT_DIGITS + 1];
  int numeric; /* the host was in brackets, so it is a number and not a name */
};

/* Is TEXT a number from 1 to 65535, with digits only? */
static int
is_port (const char *text)
{
  size_t length = strlen (text);

  if (length == 0 || length > PORT_DIGITS)
    return 0;
  for (size_t i = 0; i < length; i++)
    if (!isdigit ((unsigned char) text[i]))
      return 0;

  long port = strtol (text, NULL, 10);
  return port >= 1 && port <= PORT_MAX;
}

/* Splits TEXT into host and port.  Returns NULL, or what is wrong with it. */
static const char *
split (const char *text, struct address *address)
{
  const char *host = text;
  const char *colon = strrchr (text, ':');
  size_t length;

  if (colon == NULL)
    return "a port is missing, write HOST:PORT";
  length = (size_t) (colon - text);
  address->numeric = text[0] == '[';
  if (address->numeric) {
    if (length < 2 || colon[-1] != ']')
      return "write an IPv6 address and its port as [ADDRESS]:PORT";
    host++;
    length -= 2;
    if (length > 0 && memchr (host, ':', length) == NULL)
      return "only an IPv6 address may be in brackets";
  }
  else if (memchr (text, ':', length) != NULL)
    return "write an IPv6 address and its port as [ADDRESS]:PORT";
  if (length == 0)
    return "the host is missing, write HOST:PORT";
  if (length > ADDRESS_HOST_MAX)
    return "the host name is too long";
  if (!is_port (colon + 1))
    return "the port must be a number from 1 to 65535";

  memcpy (address->host, host, length);
  address->host[length] = '\0';
  strcpy (address->port, colon + 1);
  return NULL;
}

int
link_check_address (const char *text, char *error, size_t error_size)
{
  struct address address;
  const char *wrong = split (text, &address);

  if (wrong == NULL)
    return 0;
  snprintf (error, error_size, "%s: %s", text, wrong);
  return -1;
}

int
link_check_addresses (const char *text, char *error, size_t error_size)
{
  struct paths_text list;

  if (!paths_split (text, &list)) {
    snprintf (error, error_size, "%s: give at most %d addresses", text,
              PATHS_MAX);
    return -1;
  }
  if (list.count == 1)
    return link_check_address (text, error, error_size);
  for (size_t i = 0; i < list.count; i++)
    if (link_check_address (list.items[i], error, error_size) == -1)
      return -1;
  return 0;
}

void
address_host (const char *text, char host[ADDRESS_HOST_MAX + 1])
{
  struct address address = { 0 };

  split (text, &address);
  memcpy (host, address.host, sizeof address.host);
}

bool
address_is_local (const struct sockaddr *sockaddr)
{
  const struct sockaddr_in *v4 = (const struct sockaddr_in *) sockaddr;
  const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *) sockaddr;

  if (sockaddr->sa_family == AF_INET)
    return ntohl (v4->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
  if (IN6_IS_ADDR_V4MAPPED (&v6->sin6_addr))
    return v6->sin6_addr.s6_addr[12] == IN_LOOPBACKNET;
  return IN6_IS_ADDR_LOOPBACK (&v6->sin6_addr);
}

bool
address_is_loopback (const struct addrinfo *addresses)
{
  for (const struct addrinfo *a = addresses; a != NULL; a = a->ai_next)
    if (!address_is_local (a->ai_addr))
      return false;
  return true;
}

struct addrinfo *
address_resolve (const char *text, int listen, char *error, size_t error_size)
{
  struct addrinfo hints = {
    .ai_family = AF_UNSPEC,
    .ai_socktype = SOCK_STREAM,
    .ai_flags = AI_NUMERICSERV | (listen ? AI_PASSIVE : 0),
  };
  struct address address;
  struct addrinfo *found;

  if (link_check_address (text, error, error_size) == -1)
    return NULL;
  split (text, &address);
  if (address.numeric) {
    hints.ai_family = AF_INET6;
    hints.ai_flags |= AI_NUMERICHOST;
  }

  int failed = getaddrinfo (address.host, address.port, &hints, &found);
  if (failed != 0) {
    snprintf (error, error_size, "%s: %s", text, gai_strerror (failed));
    return NULL;
  }
  return found;
}

bool
link_address_is_exposed (const char *addresses)
{
  char error[ADDRESS_TEXT + 256];
  struct paths_text list;
  bool out = false;

  paths_split (addresses, &list);
  for (size_t i = 0; i < list.count && !out; i++) {
    struct addrinfo *found = address_resolve (list.items[i], 1, error,
                                              sizeof error);

    out = found != NULL && !address_is_loopback (found);
    if (found != NULL)
      freeaddrinfo (found);
  }
  return out;
}

struct lookup *
address_lookup (const char *text)
{
  struct address address;

  split (text, &address);
  return lookup_new (address.host, address.port);
}

void
address_format (const struct sockaddr *sockaddr, socklen_t length,
                char text[ADDRESS_TEXT])
{
  char host[ADDRESS_TEXT - PORT_DIGITS - 4];
  char port[PORT_DIGITS + 1];

  if (getnameinfo (sockaddr, length, host, sizeof host, port, sizeof port,
                   NI_NUMERICHOST | NI_NUMERICSERV) != 0)
    snprintf (text, ADDRESS_TEXT, "unknown");
  else if (sockaddr->sa_family == AF_INET6)
    snprintf (text, ADDRESS_TEXT, "[%s]:%s", host, port);
  else
    snprintf (text, ADDRESS_TEXT, "%s:%s", host, port);
}
