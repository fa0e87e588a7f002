/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * socketfile.c: deletes the socket file of a process that has ended.  If two
 * processes did this for the same path at the same time, one could delete the
 * socket of the other.  The callers prevent this with a lock.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "socketfile.h"

int
socketfile_connect (const char *path, unsigned wait_s)
{
  const struct timeval limit = { .tv_sec = wait_s };
  struct sockaddr_un address = { .sun_family = AF_UNIX };
  int fd, failed;

  if (strlen (path) >= sizeof address.sun_path) {
    errno = ENAMETOOLONG;
    return -1;
  }
  strcpy (address.sun_path, path);
  fd = socket (
    AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | (wait_s == 0 ? SOCK_NONBLOCK : 0), 0);
  if (fd == -1)
    return -1;
  if (wait_s > 0) {
    setsockopt (fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    setsockopt (fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  }
  if (connect (fd, (const struct sockaddr *) &address, sizeof address) == 0)
    return fd;
  failed = errno;
  close (fd);
  errno = failed;
  return -1;
}

bool
socketfile_remove_stale (const char *path, const char *option, char *error,
                         size_t error_size)
{
  struct stat found;
  int fd, failed;

  /* Check the file type first: connect() fails with the same error for a
   * regular file as for a stale socket.
   */
  if (lstat (path, &found) == 0 && !S_ISSOCK (found.st_mode)) {
    snprintf (error, error_size,
              "%s: this is not a socket: remove it, or choose another %s", path,
              option);
    return false;
  }
  fd = socketfile_connect (path, 0);
  failed = fd == -1 && errno != EAGAIN ? errno : 0;
  if (fd != -1)
    close (fd);
  if (failed == ECONNREFUSED)
    failed = unlink (path) == -1 && errno != ENOENT ? errno : ENOENT;
  if (failed == ENOENT)
    return true;
  if (failed == 0)
    snprintf (error, error_size,
              "%s: a running process listens there: stop it, or choose "
              "another %s",
              path, option);
  else
    snprintf (error, error_size, "%s: %s", path, strerror (failed));
  return false;
}
