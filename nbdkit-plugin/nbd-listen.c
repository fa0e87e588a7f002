/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-listen.c: makes nbdkit listen for clients on several addresses.
 *
 * nbdkit's options allow one address or all, and a plugin cannot add a socket.
 * But nbdkit accepts several sockets at its start (socket activation).  So the
 * plugin opens them, and executes the same command again in the same process.
 */
#include "nbd-listen.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "link/address.h"
#include "link/listener.h"
#include "net/paths.h"

/* This variable is set if the sockets are open already. */
#define OPENED "DUET_NBD_LISTENS"

enum {
  FIRST_FD = 3,     /* see sd_listen_fds(3) */
  SOCKETS_MAX = 16, /* nbdkit's limit */
};

/* Returns the number of sockets, or -1 with a message. */
static int
open_sockets (const char *addresses, int fds[SOCKETS_MAX], char *error,
              size_t error_size)
{
  struct paths_text list;
  int count = 0;

  paths_split (addresses, &list);
  for (size_t i = 0; i < list.count; i++) {
    struct addrinfo *found = address_resolve (list.items[i], 1, error,
                                              error_size);
    int opened;

    if (found == NULL)
      return -1;
    opened = listener_open_all (found, "nbd-listen", list.items[i],
                                list.count > 1, fds + count,
                                SOCKETS_MAX / list.count, error, error_size);
    freeaddrinfo (found);
    if (opened == -1)
      return -1;
    count += opened;
  }
  return count;
}

static bool
set_number (const char *variable, long number)
{
  char text[32];

  snprintf (text, sizeof text, "%ld", number);
  return setenv (variable, text, 1) == 0;
}

/* Puts the sockets where nbdkit expects them.  Their numbers ascend, so dup2
 * never overwrites a socket that is still needed.
 */
static bool
pass_sockets (const int *fds, int count)
{
  for (int i = 0; i < count; i++) {
    int fd = FIRST_FD + i;

    /* nbdkit's own sockets are blocking, and have the longest backlog. */
    if (dup2 (fds[i], fd) == -1 || fcntl (fd, F_SETFD, 0) == -1 ||
        fcntl (fd, F_SETFL, 0) == -1 || listen (fd, SOMAXCONN) == -1)
      return false;
  }
  return set_number ("LISTEN_FDS", count) &&
    set_number ("LISTEN_PID", getpid ()) && set_number (OPENED, 1);
}

/* Returns only after an error, with errno set. */
static void
execute_again (void)
{
  FILE *file = fopen ("/proc/self/cmdline", "re");
  char *program = realpath ("/proc/self/exe", NULL);
  char **words = NULL, **more;
  size_t count = 0;

  while (file != NULL && program != NULL &&
         (more = reallocarray (words, count + 1, sizeof *words)) != NULL) {
    size_t size = 0;

    words = more;
    words[count] = NULL;
    if (getdelim (&words[count], &size, '\0', file) == -1) {
      free (words[count]);
      words[count] = NULL;
      execv (program, words);
      break;
    }
    count++;
  }

  int failed = errno;

  while (count > 0)
    free (words[--count]);
  free (words);
  free (program);
  if (file != NULL)
    fclose (file);
  errno = failed;
}

int
nbd_listen (const char *addresses, char *error, size_t error_size)
{
  int fds[SOCKETS_MAX], count;

  if (getenv (OPENED) != NULL)
    return unsetenv (OPENED);
  count = open_sockets (addresses, fds, error, error_size);
  if (count == -1)
    return -1;
  if (pass_sockets (fds, count))
    execute_again ();
  snprintf (error, error_size,
            "nbd-listen=%s: nbdkit cannot be started with these sockets: %s",
            addresses, strerror (errno));
  return -1;
}
