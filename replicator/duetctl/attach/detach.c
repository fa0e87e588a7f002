/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * detach.c: disconnects a device only if it is not in use.
 *
 * Only the kernel knows all users of a device and of its partitions.  An
 * exclusive open would detect mounts, but neither programs nor loop devices.
 * So the kernel is told to disconnect the device at its last close.
 */
#include "detach.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "device.h"

enum {
  /* Time for users that are about to close the device: a probe of udev, or the
   * mount of a container that has just stopped.
   */
  CLOSE_MS = 5000,
  POLL_MS = 20,
};

/* Returns 0 or an errno. */
static int
open_and_close (int index)
{
  char path[32];
  int fd;

  snprintf (path, sizeof path, "/dev/nbd%d", index);
  fd = open (path, O_RDONLY | O_CLOEXEC);
  if (fd == -1)
    return errno;
  close (fd);
  return 0;
}

static int
await_last_close (struct driver *driver, const char *devices, int index,
                  const char *backend)
{
  uint64_t until_ms = clock_ms () + CLOSE_MS;
  int status = open_and_close (index);

  while (status == 0 && device_find (devices, backend) == index &&
         clock_ms () < until_ms)
    poll (NULL, 0, POLL_MS);
  if (device_find (devices, backend) != index)
    return 0;
  driver_disconnect_on_close (driver, (uint32_t) index, backend, false);
  /* A last close may have just begun to disconnect the device.  The kernel
   * finishes that before it opens the device again.
   */
  open_and_close (index);
  if (device_find (devices, backend) != index)
    return 0;
  return status != 0 ? status : EBUSY;
}

int
detach_unused (struct driver *driver, const char *devices, int index,
               const char *backend)
{
  sigset_t all, before;
  int status;

  /* If ctrl-C ended this process, a later close would disconnect the device. */
  sigfillset (&all);
  sigprocmask (SIG_BLOCK, &all, &before);
  status = driver_disconnect_on_close (driver, (uint32_t) index, backend, true);
  if (status == 0)
    status = await_last_close (driver, devices, index, backend);
  sigprocmask (SIG_SETMASK, &before, NULL);
  return status;
}
