/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * probe.c: tests whether TCP ports are open, unnoticed by their servers.
 */
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "probe.h"

/* Returns a socket, or -1 if ADDRESS is unknown or has no route. */
static int
start (const char *address, unsigned port)
{
  struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found;
  struct linger reset = { .l_onoff = 1 };
  char service[16];
  int fd;

  snprintf (service, sizeof service, "%u", port);
  if (getaddrinfo (address, service, &hints, &found) != 0)
    return -1;
  fd = socket (found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd != -1) {
    /* Linux then delays the last ACK, and close sends a reset instead. */
    setsockopt (fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &(int){ 1 }, sizeof (int));
    setsockopt (fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    if (connect (fd, found->ai_addr, found->ai_addrlen) == -1 &&
        errno != EINPROGRESS) {
      close (fd);
      fd = -1;
    }
  }
  freeaddrinfo (found);
  return fd;
}

static enum probe_answer
read_answer (int fd)
{
  int error = ETIMEDOUT;

  getsockopt (fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){ sizeof error });
  if (error == 0)
    return PROBE_OPEN;
  return error == ECONNREFUSED ? PROBE_CLOSED : PROBE_SILENT;
}

static void
end (struct pollfd *polled)
{
  if (polled->fd != -1)
    close (polled->fd);
  *polled = (struct pollfd){ .fd = -1 };
}

/* Each socket is closed at once, before its last ACK is due. */
static void
take_answer (struct probe *probes, struct pollfd *polled, size_t count,
             size_t which)
{
  probes[which].answer = read_answer (polled[which].fd);
  end (&polled[which]);
  for (size_t i = 0; i < count && probes[which].answer == PROBE_OPEN; i++)
    if (probes[i].group == probes[which].group)
      end (&polled[i]);
}

static bool
is_any_pending (const struct pollfd *polled, size_t count)
{
  for (size_t i = 0; i < count; i++)
    if (polled[i].fd != -1)
      return true;
  return false;
}

void
probe_all (struct probe *probes, size_t count, unsigned limit_ms)
{
  struct pollfd polled[PROBES_MAX];
  uint64_t until_ms, now_ms;

  for (size_t i = 0; i < count; i++) {
    probes[i].answer = PROBE_SILENT;
    polled[i] = (struct pollfd){
      .fd = start (probes[i].address, probes[i].port), .events = POLLOUT
    };
  }
  until_ms = clock_ms () + limit_ms;
  while (is_any_pending (polled, count) && (now_ms = clock_ms ()) < until_ms) {
    poll (polled, count, (int) (until_ms - now_ms));
    for (size_t i = 0; i < count; i++)
      if (polled[i].revents != 0)
        take_answer (probes, polled, count, i);
  }
  for (size_t i = 0; i < count; i++)
    end (&polled[i]);
}
