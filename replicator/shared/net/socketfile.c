/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * socketfile.c: unix sockets with a file.  The file of a process that has ended
 * is deleted.  If two processes did this for the same path at the same time,
 * one could delete the other's socket.  The callers prevent this with a lock.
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

bool
socketfile_listen (struct socketfile *listener, const char *path,
                   const char *option, char *error, size_t error_size)
{
  enum { BACKLOG = 16 };
  const struct sockaddr *address = (const struct sockaddr *) &listener->address;
  int failed;

  *listener = (struct socketfile){ .fd = -1, .address.sun_family = AF_UNIX };
  if (path[0] == '\0' || strlen (path) >= sizeof listener->address.sun_path) {
    snprintf (error, error_size,
              "%s%s: the path of a socket has 1 to %zu bytes", option, path,
              sizeof listener->address.sun_path - 1);
    return false;
  }
  strcpy (listener->address.sun_path, path);
  listener->fd = socket (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK,
                         0);
  /* The socket file gets this mode when bind creates it. */
  if (listener->fd == -1 || fchmod (listener->fd, S_IRUSR | S_IWUSR) == -1)
    goto fail;
  failed = bind (listener->fd, address, sizeof listener->address);
  if (failed == -1 && errno == EADDRINUSE) {
    if (!socketfile_remove_stale (path, option, error, error_size))
      return false;
    failed = bind (listener->fd, address, sizeof listener->address);
  }
  if (failed == -1)
    goto fail;
  listener->is_bound = lstat (path, &listener->made) == 0;
  /* No client can connect before this call. */
  if (listen (listener->fd, BACKLOG) == 0)
    return true;

fail:
  snprintf (error, error_size, "%s: %s", path, strerror (errno));
  return false;
}

void
socketfile_close (struct socketfile *listener)
{
  struct stat found;

  if (listener->is_bound && lstat (listener->address.sun_path, &found) == 0 &&
      found.st_dev == listener->made.st_dev &&
      found.st_ino == listener->made.st_ino)
    unlink (listener->address.sun_path);
  listener->is_bound = false;
  if (listener->fd != -1)
    close (listener->fd);
  listener->fd = -1;
}

void
socketfile_widen (int fd)
{
  const int bytes = 4 << 20; /* the kernel reduces it to net.core.wmem_max */
  int domain;
  socklen_t length = sizeof domain;

  if (getsockopt (fd, SOL_SOCKET, SO_DOMAIN, &domain, &length) == 0 &&
      domain == AF_UNIX)
    setsockopt (fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes);
}
