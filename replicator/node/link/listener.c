/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * listener.c: opens the sockets that listen for the peer or for HTTP clients.
 */
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "listener.h"

enum { BACKLOG = 64 };

/* Opens a socket that listens on ADDRESS.  Returns -1 with errno if that fails.
 */
static int
listen_on (const struct addrinfo *address, bool may_be_absent)
{
  int one = 1;
  int fd = socket (address->ai_family,
                   SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

  if (fd == -1)
    return -1;
  setsockopt (fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
  if (may_be_absent)
    setsockopt (fd, IPPROTO_IP, IP_FREEBIND, &one, sizeof one);
  if (bind (fd, address->ai_addr, address->ai_addrlen) == -1 ||
      listen (fd, BACKLOG) == -1) {
    int error = errno;

    close (fd);
    errno = error;
    return -1;
  }
  return fd;
}

/* Does this machine lack the address family, for example IPv6?  Then an address
 * of another family is enough.
 */
static bool
is_foreign (int error)
{
  return error == EAFNOSUPPORT || error == EADDRNOTAVAIL;
}

int
listener_open_all (const struct addrinfo *addresses, const char *key,
                   const char *name, bool may_be_absent, int fds[], size_t max,
                   char *error, size_t error_size)
{
  const struct addrinfo *a;
  size_t count = 0;
  int failed = 0;

  for (a = addresses; a != NULL && count < max; a = a->ai_next) {
    int fd = listen_on (a, may_be_absent);

    if (fd != -1)
      fds[count++] = fd;
    else if (failed == 0 || !is_foreign (errno))
      failed = errno;
  }
  if (count > 0 && (failed == 0 || is_foreign (failed)))
    return (int) count;
  while (count > 0)
    close (fds[--count]);
  snprintf (error, error_size, "%s=%s: cannot listen there: %s", key, name,
            strerrordesc_np (failed));
  return -1;
}
