/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * listen.c: listens for clients.
 */
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "listen.h"
#include "net/socketfile.h"
#include "base/notice.h"
#include "base/process.h"

enum {
  BACKLOG = SOMAXCONN,
  PAUSE_US = 200000,
};

static int
add (struct listeners *listeners, int fd)
{
  if (listeners->count == LISTEN_MAX) {
    notice_error ("more than %d sockets to listen at", LISTEN_MAX);
    close (fd);
    return -1;
  }
  listeners->sockets[listeners->count].fd = fd;
  listeners->sockets[listeners->count++].all = listeners;
  return 0;
}

int
listen_unix (struct listeners *listeners, const char *path)
{
  struct sockaddr_un address = { .sun_family = AF_UNIX };
  const struct sockaddr *any = (const struct sockaddr *) &address;
  char error[512];
  int fd, bound;

  if (strlen (path) >= sizeof address.sun_path) {
    notice_error (
      "-U %s: longer than %zu bytes, the limit for the path of a socket", path,
      sizeof address.sun_path - 1);
    return -1;
  }
  strcpy (address.sun_path, path);
  fd = socket (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  bound = fd != -1 ? bind (fd, any, sizeof address) : -1;
  if (bound == -1 && errno == EADDRINUSE) {
    if (!socketfile_remove_stale (path, "-U", error, sizeof error)) {
      notice_error ("-U %s", error);
      close (fd);
      return -1;
    }
    bound = bind (fd, any, sizeof address);
  }
  if (bound == -1 || listen (fd, BACKLOG) == -1) {
    notice_error ("-U %s: %m", path);
    if (fd != -1)
      close (fd);
    return -1;
  }
  return add (listeners, fd);
}

static int
listen_at (struct listeners *listeners, const struct addrinfo *address)
{
  int fd = socket (address->ai_family,
                   address->ai_socktype | SOCK_CLOEXEC | SOCK_NONBLOCK,
                   address->ai_protocol);
  int on = 1, error;

  if (fd == -1)
    return -1;
  setsockopt (fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (address->ai_family == AF_INET6)
    setsockopt (fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
  if (bind (fd, address->ai_addr, address->ai_addrlen) == 0 &&
      listen (fd, BACKLOG) == 0)
    return add (listeners, fd);
  error = errno;
  close (fd);
  errno = error;
  return -1;
}

int
listen_tcp (struct listeners *listeners, const char *host, const char *port)
{
  struct addrinfo hints = { .ai_flags = AI_PASSIVE,
                            .ai_socktype = SOCK_STREAM };
  struct addrinfo *found, *address;
  size_t before = listeners->count;
  int error = getaddrinfo (host, port, &hints, &found), last = 0;

  if (error != 0) {
    notice_error ("%s port %s: %s", host != NULL ? host : "any address", port,
                  gai_strerror (error));
    return -1;
  }
  for (address = found; address != NULL; address = address->ai_next)
    /* Skip addresses that this machine cannot use.  For example, a host name
     * can resolve to IPv6 addresses on a machine without IPv6.
     */
    if (listen_at (listeners, address) == -1 &&
        (errno != EAFNOSUPPORT && errno != EADDRNOTAVAIL))
      last = errno;
  freeaddrinfo (found);
  if (last == 0 && listeners->count > before)
    return 0;
  errno = last != 0 ? last : EADDRNOTAVAIL;
  notice_error ("cannot listen at %s port %s: %m",
                host != NULL ? host : "any address", port);
  return -1;
}

int
listen_activated (struct listeners *listeners)
{
  int count = sd_listen_fds (true);

  if (count < 0) {
    notice_error ("LISTEN_FDS: %s", strerror (-count));
    return -1;
  }
  for (int fd = SD_LISTEN_FDS_START; fd < SD_LISTEN_FDS_START + count; fd++) {
    fcntl (fd, F_SETFL, O_NONBLOCK);
    if (add (listeners, fd) == -1)
      return -1;
  }
  return 0;
}

void
listen_save (struct listeners *listeners, struct handover *handover)
{
  size_t i;

  handover_put (handover, listeners->count);
  for (i = 0; i < listeners->count; i++)
    handover_put_file (handover, listeners->sockets[i].fd);
}

int
listen_load (struct listeners *listeners, struct handover *handover)
{
  uint64_t count = handover_get (handover);

  while (count-- > 0 && !handover->failed)
    if (add (listeners, handover_get_file (handover)) == -1)
      return -1;
  return handover->failed ? -1 : 0;
}

/* ----------------------------------------------------------------- accept */

static void
watch_all (struct listeners *listeners, uint32_t events)
{
  size_t i;

  for (i = 0; i < listeners->count; i++)
    proxy_watch (listeners->clients->proxy, listeners->sockets[i].fd, events,
                 &listeners->sockets[i].source, true);
}

static void
on_ready (struct proxy_source *source, uint32_t events)
{
  const struct listener *listener = (struct listener *) source;
  struct listeners *all = listener->all;
  int fd, on = 1;

  (void) events;
  if (listener->fd == -1)
    return;
  errno = EMFILE;
  fd = process_is_at_client_limit ()
    ? -1
    : accept4 (listener->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (fd != -1) {
    /* Ignore the error for a unix socket: it needs no TCP_NODELAY. */
    setsockopt (fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    clients_add (all->clients, fd);
    return;
  }
  if (errno != EMFILE && errno != ENFILE && errno != ENOBUFS && errno != ENOMEM)
    return;
  /* The client stays in the backlog.  Pause accepting, or the loop would spin.
   */
  notice_error (
    "new clients must wait (%m): this process may have %llu file descriptors, "
    "and the last ones are reserved; disconnect some clients, or raise the "
    "limit (systemd: LimitNOFILE=)",
    (unsigned long long) process_descriptor_limit ());
  clients_end_silent (all->clients);
  all->pausing = true;
  all->until_us = proxy_now_us (all->clients->proxy) + PAUSE_US;
  watch_all (all, 0);
}

int
listen_start (struct listeners *listeners, struct clients *clients)
{
  size_t i;

  listeners->clients = clients;
  for (i = 0; i < listeners->count; i++) {
    listeners->sockets[i].source.ready = on_ready;
    if (proxy_watch (clients->proxy, listeners->sockets[i].fd, EPOLLIN,
                     &listeners->sockets[i].source, false) == -1)
      return -1;
  }
  return 0;
}

void
listen_pause (struct listeners *listeners, bool paused)
{
  size_t i;

  for (i = 0; i < listeners->count && !paused; i++)
    fcntl (listeners->sockets[i].fd, F_SETFD, FD_CLOEXEC);
  watch_all (listeners, paused ? 0 : EPOLLIN);
}

void
listen_step (struct listeners *listeners)
{
  if (!listeners->pausing ||
      proxy_now_us (listeners->clients->proxy) < listeners->until_us)
    return;
  listeners->pausing = false;
  watch_all (listeners, EPOLLIN);
}

void
listen_stop (struct listeners *listeners)
{
  size_t i;

  /* A socket of systemd stays open, so the loop would still see its clients. */
  watch_all (listeners, 0);
  for (i = 0; i < listeners->count; i++)
    if (listeners->sockets[i].fd != -1) {
      close (listeners->sockets[i].fd);
      listeners->sockets[i].fd = -1;
    }
  listeners->count = 0;
}
