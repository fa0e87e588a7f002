/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * preload-slow-sync.c: a disk that is slow while a test wants it to be.
 *
 * If the file $SLOW_SYNC_FILE contains a number, fsync and fdatasync take that
 * many milliseconds longer.  If it is negative, they hang until it changes.
 * Concurrent calls wait at the same time.  Each slow call appends one byte to
 * the file $SLOW_SYNC_COUNT, if that exists.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define EXPORT __attribute__ ((visibility ("default")))

static long
read_delay_ms (void)
{
  const char *path = getenv ("SLOW_SYNC_FILE");
  int fd = path == NULL ? -1 : open (path, O_RDONLY | O_CLOEXEC);
  char text[16] = "";
  ssize_t length;

  if (fd == -1)
    return 0;
  length = read (fd, text, sizeof text - 1);
  close (fd);
  return length > 0 ? atol (text) : 0;
}

static void
count_call (void)
{
  const char *path = getenv ("SLOW_SYNC_COUNT");
  int fd = path == NULL ? -1 : open (path, O_WRONLY | O_APPEND | O_CLOEXEC);

  if (fd != -1 && (write (fd, ".", 1) != 1 || close (fd) == -1))
    abort ();
}

static int
sync_slowly (long call, int fd)
{
  int saved = errno;
  long delay_ms = read_delay_ms ();
  struct timespec left = { delay_ms / 1000, delay_ms % 1000 * 1000000 };

  if (delay_ms > 0)
    count_call ();
  while (delay_ms > 0 && nanosleep (&left, &left) == -1 && errno == EINTR)
    continue;
  for (; delay_ms < 0; delay_ms = read_delay_ms ())
    usleep (10000);
  errno = saved;
  return (int) syscall (call, fd);
}

EXPORT int
fsync (int fd)
{
  return sync_slowly (SYS_fsync, fd);
}

EXPORT int
fdatasync (int fd)
{
  return sync_slowly (SYS_fdatasync, fd);
}
