/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reach.c: finds a path on which a node's host answers.
 */
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/clock.h"
#include "duetctl/output/output.h"
#include "net/paths.h"
#include "reach.h"

enum {
  PORT_S = 5,
  SSH_S = 2,
  SSH_PORT = 22,
  /* One command may call ssh many times.  It must not wait for a dead path each
   * time.
   */
  REMEMBER_MS = 10000,
};

enum answer { SILENT, CLOSED, OPEN };

/* Tests PORT without completing the TCP handshake, so the server never gets the
 * connection.  OpenSSH 9.8 blocks hosts that connect and do not log in.
 */
static enum answer
probe (const char *address, unsigned port, time_t limit_s)
{
  struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found;
  struct timeval limit = { .tv_sec = limit_s };
  struct linger reset = { .l_onoff = 1 };
  CLEANUP_FREE char *service = format_text ("%u", port);
  enum answer answer = SILENT;
  int fd;

  if (getaddrinfo (address, service, &hints, &found) != 0)
    return SILENT;
  fd = socket (found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd != -1) {
    /* SO_SNDTIMEO also limits how long connect may take. */
    setsockopt (fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    /* Linux then delays the last ACK, and close sends a reset instead. */
    setsockopt (fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &(int){ 1 }, sizeof (int));
    setsockopt (fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    if (connect (fd, found->ai_addr, found->ai_addrlen) == 0)
      answer = OPEN;
    else if (errno == ECONNREFUSED)
      answer = CLOSED;
    close (fd);
  }
  freeaddrinfo (found);
  return answer;
}

bool
reach_is_open (const char *address, unsigned port)
{
  return probe (address, port, SSH_S) == OPEN;
}

bool
reach_check_port (const struct conf_node *node, unsigned port)
{
  struct paths_text list;

  paths_split (node->address, &list);
  for (size_t i = 0; i < list.count; i++)
    if (probe (list.items[i], port, PORT_S) == SILENT)
      return fail_with (
        false,
        "%s cannot be reached at %s, port %u.  Check the network and "
        "the firewall.",
        node->name, list.items[i], port);
  return true;
}

const char *
reach_address (const struct conf_node *node)
{
  static char tested[PATHS_MAX * PATHS_TEXT];
  static struct paths_text list;
  static const char *found;
  static uint64_t until_ms;

  if (strchr (node->address, ',') == NULL)
    return node->address;
  if (clock_ms () >= until_ms || strcmp (tested, node->address) != 0) {
    snprintf (tested, sizeof tested, "%s", node->address);
    paths_split (node->address, &list);
    found = NULL;
    for (size_t i = 0; i < list.count && found == NULL; i++)
      if (probe (list.items[i], SSH_PORT, SSH_S) != SILENT)
        found = list.items[i];
    until_ms = clock_ms () + REMEMBER_MS;
  }
  return found != NULL ? found : list.items[0];
}
