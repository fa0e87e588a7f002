/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-sockets.c: finds the sockets of clients among the file descriptors of
 * this process.
 *
 * nbdkit does not tell a plugin which socket a connection uses, but a client's
 * socket has the same local address as the socket on which nbdkit listens.  The
 * search must skip the plugin's own sockets, because the link to the peer has
 * to stay open until the node has stopped.
 */
#include "client-sockets.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>

enum { LISTENERS_MAX = 64 };

union address {
  struct sockaddr any;
  struct sockaddr_in in;
  struct sockaddr_in6 in6;
  struct sockaddr_un un;
  struct sockaddr_storage room;
};

static struct listener {
  union address address;
  socklen_t length;
  bool server;
} listeners[LISTENERS_MAX];
static unsigned listener_count;

/* ---------------------------------------------------------- addresses */

static bool
get_address (int fd, union address *address, socklen_t *length)
{
  *length = sizeof *address;
  memset (address, 0, sizeof *address);
  return getsockname (fd, &address->any, length) == 0;
}

/* Returns true if a connection with the address LOCAL was accepted by LISTENER.
 */
static bool
was_accepted_by (const union address *local, socklen_t length,
                 const struct listener *listener)
{
  const union address *a = &listener->address;

  if (local->any.sa_family != a->any.sa_family)
    return false;
  switch (local->any.sa_family) {
  case AF_INET:
    return local->in.sin_port == a->in.sin_port &&
      (a->in.sin_addr.s_addr == htonl (INADDR_ANY) ||
       local->in.sin_addr.s_addr == a->in.sin_addr.s_addr);
  case AF_INET6:
    return local->in6.sin6_port == a->in6.sin6_port &&
      (IN6_IS_ADDR_UNSPECIFIED (&a->in6.sin6_addr) ||
       IN6_ARE_ADDR_EQUAL (&local->in6.sin6_addr, &a->in6.sin6_addr));
  default:
    return length == listener->length && length > sizeof (sa_family_t) &&
      memcmp (local, a, length) == 0;
  }
}

/* Returns the listening socket that accepted the connection, or NULL. */
static const struct listener *
find (const union address *address, socklen_t length)
{
  unsigned i;

  for (i = 0; i < listener_count; i++)
    if (was_accepted_by (address, length, &listeners[i]))
      return &listeners[i];
  return NULL;
}

/* -------------------------------------------------------- descriptors */

static bool
is_listening (int fd)
{
  int listening = 0;
  socklen_t length = sizeof listening;

  return getsockopt (fd, SOL_SOCKET, SO_ACCEPTCONN, &listening, &length) == 0 &&
    listening != 0;
}

static void
add_listener (int fd, bool server)
{
  struct listener *listener = &listeners[listener_count];

  if (listener_count == LISTENERS_MAX || !is_listening (fd) ||
      !get_address (fd, &listener->address, &listener->length) ||
      find (&listener->address, listener->length) != NULL)
    return;
  listener->server = server;
  listener_count++;
}

/* Is FD a listening socket of nbdkit, or a connection that it has accepted? */
static bool
is_server_socket (int fd, bool listens)
{
  const struct listener *listener;
  union address address;
  socklen_t length;

  if (!get_address (fd, &address, &length))
    return false;
  listener = find (&address, length);
  return listener != NULL && listener->server && is_listening (fd) == listens;
}

/* Returns the next descriptor in /proc/self/fd, or -1 at the end. */
static int
next_descriptor (DIR *folder)
{
  const struct dirent *entry;

  while ((entry = readdir (folder)) != NULL)
    if (entry->d_name[0] != '.')
      return atoi (entry->d_name);
  return -1;
}

void
client_sockets_note (bool server)
{
  DIR *folder = opendir ("/proc/self/fd");
  int fd;

  if (folder == NULL)
    return;
  while ((fd = next_descriptor (folder)) != -1)
    add_listener (fd, server);
  closedir (folder);
}

void
client_sockets_listeners (void (*call) (const struct sockaddr *address,
                                        void *opaque),
                          void *opaque)
{
  for (unsigned i = 0; i < listener_count; i++)
    if (listeners[i].server)
      call (&listeners[i].address.any, opaque);
}

/* nbdkit may close a descriptor at any time, and its number may be reused for
 * another file.  So duplicate the descriptor, check that the duplicate is still
 * such a socket, and pass that to CALL.
 */
static unsigned
for_each (bool listens, void (*call) (int fd, int argument), int argument)
{
  DIR *folder = opendir ("/proc/self/fd");
  unsigned count = 0;
  int fd, copy;

  if (folder == NULL)
    return 0;
  while ((fd = next_descriptor (folder)) != -1) {
    if (!is_server_socket (fd, listens))
      continue;
    count++;
    copy = fcntl (fd, F_DUPFD_CLOEXEC, 0);
    if (copy == -1)
      continue;
    if (is_server_socket (copy, listens))
      call (copy, argument);
    close (copy);
  }
  closedir (folder);
  return count;
}

unsigned
client_sockets_each (void (*call) (int fd, int argument), int argument)
{
  return for_each (false, call, argument);
}

void
client_sockets_each_listener (void (*call) (int fd, int argument), int argument)
{
  for_each (true, call, argument);
}
