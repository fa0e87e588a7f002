/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reach.c: finds a path on which a node's host answers.
 */
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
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
   * time, and sshd logs each test.
   */
  REMEMBER_MS = 10000,
};

/* Does the host with ADDRESS accept or refuse a connection to PORT? */
static bool
answers (const char *address, unsigned port, time_t limit_s)
{
  struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found;
  struct timeval limit = { .tv_sec = limit_s };
  bool reached = false;
  char service[16];
  int fd;

  snprintf (service, sizeof service, "%u", port);
  if (getaddrinfo (address, service, &hints, &found) != 0)
    return false;
  fd = socket (found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd != -1) {
    setsockopt (fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    reached = connect (fd, found->ai_addr, found->ai_addrlen) == 0 ||
      errno == ECONNREFUSED;
    close (fd);
  }
  freeaddrinfo (found);
  return reached;
}

bool
reach_check_port (const struct conf_node *node, unsigned port)
{
  struct paths_text list;

  paths_split (node->address, &list);
  for (size_t i = 0; i < list.count; i++)
    if (!answers (list.items[i], port, PORT_S)) {
      complain ("%s cannot be reached at %s, port %u.  Check the network and "
                "the firewall.",
                node->name, list.items[i], port);
      return false;
    }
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
      if (answers (list.items[i], SSH_PORT, SSH_S))
        found = list.items[i];
    until_ms = clock_ms () + REMEMBER_MS;
  }
  return found != NULL ? found : list.items[0];
}
