/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-device.c: checks and removes the kernel's NBD device of a volume.
 */
#include <errno.h>
#include <unistd.h>

#include "host.h"
#include "duetctl/attach/attachment.h"
#include "duetctl/attach/detach.h"

enum { DEFAULT_IO_TIMEOUT_MS = 30000 }; /* the kernel's default */

bool
nbd_device_open_driver (struct driver *driver)
{
  static const char *const load[] = { "modprobe", "nbd", NULL };
  int status;

  if (geteuid () != 0)
    return fail_with (false, "only root can attach and detach devices.");
  status = driver_open (driver);
  if (status == ENOENT && run_program (load) == 0)
    status = driver_open (driver);
  if (status == ENOENT)
    complain ("this kernel has no module nbd, or does not load it.");
  else if (status != 0)
    complain ("the kernel's NBD driver does not answer: %s.",
              strerror (status));
  return status == 0;
}

char *
nbd_device_path (const char *volume)
{
  char name[ATTACHMENT_NAME];

  attachment_name (volume, name);
  int index = device_find (DEVICES, name);

  return index != DEVICE_NONE ? format_text ("/dev/nbd%d", index) : NULL;
}

/* After a forced detach, a device keeps its name until its last close.  It may
 * even belong to a deleted volume of the same name.
 */
bool
nbd_device_check_usable (const char *volume)
{
  char name[ATTACHMENT_NAME];
  struct driver driver;
  int index, status;

  attachment_name (volume, name);
  index = device_find (DEVICES, name);
  if (index == DEVICE_NONE)
    return true;
  if (!nbd_device_open_driver (&driver))
    return false;
  status = driver_check (&driver, (uint32_t) index, name);
  driver_close (&driver);
  if (status != EINVAL || device_find (DEVICES, name) != index)
    return true;
  return fail_with (false,
                    "%s: its previous device /dev/nbd%d was detached, but is "
                    "still open.\nUnmount it, and stop the programs that use "
                    "it.  Then attach the volume again.",
                    volume, index);
}

int
nbd_device_detach (const char *volume, bool force)
{
  char name[ATTACHMENT_NAME];
  struct driver driver;
  int index, status;

  attachment_name (volume, name);
  index = device_find (DEVICES, name);
  if (index == DEVICE_NONE)
    return EXIT_NO_VOLUME;
  if (!nbd_device_open_driver (&driver))
    return EXIT_REFUSED;
  status = force ? driver_disconnect (&driver, (uint32_t) index)
                 : detach_unused (&driver, DEVICES, index, name);
  driver_close (&driver);
  if (status == EBUSY)
    complain ("%s is in use, and stays attached.  Unmount it, and stop the "
              "programs and loop\ndevices that have it open.  These commands "
              "show them:\n"
              "  lsblk /dev/nbd%d; fuser -v /dev/nbd%d /dev/nbd%dp*; losetup",
              volume, index, index, index);
  else if (status != 0)
    complain ("%s: the kernel does not detach /dev/nbd%d: %s", volume, index,
              strerror (status));
  /* Another volume may have taken the device already. */
  else if (!device_is_connected (DEVICES, index)) {
    device_set_timeout (DEVICES, index, DEFAULT_IO_TIMEOUT_MS);
    /* The kernel notifies udev before it removes the device's name, so udev may
     * have kept the symlink.
     */
    device_announce (DEVICES, index);
  }
  return status == 0 ? EXIT_OK : EXIT_REFUSED;
}
