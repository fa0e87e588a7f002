/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * attach.c: makes a volume a block device of this machine, /dev/duet/VOLUME.
 *
 * The unit duet-attach@VOLUME runs this command with --foreground, which keeps
 * the device connected (kernel/attachment.h).  Without that option, the command
 * starts the unit and waits for the device.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "delete.h"
#include "duetctl/commands.h"
#include "kernel/attachment.h"
#include "kernel/detach.h"
#include "duetctl/run.h"
#include "volumes.h"
#include "duetctl/duetctl.h"

#define DEVICES       "/sys/block"
/* A file in this folder tells the unit which /dev/nbdN the user has chosen. */
#define DEVICE_FOLDER "/run/duet-attach"

enum {
  POLL_MS = 100,
  UNIT_NAME = CONF_VOLUME + 32,
  /* After this time, tell the user what the command waits for. */
  REPORT_MS = 3000,
  LINK_MS = 10000,               /* how long to wait for udev's symlink */
  DEFAULT_IO_TIMEOUT_MS = 30000, /* the kernel's default */
};

/* Returns the number in /dev/nbdN or nbdN, or DEVICE_NONE after printing an
 * error.
 */
static int
read_device (const char *text)
{
  const char *name = strncmp (text, "/dev/", 5) == 0 ? text + 5 : text;
  int index = DEVICE_NONE, length = 0;

  if (sscanf (name, "nbd%5d%n", &index, &length) == 1 && index >= 0 &&
      name[length] == '\0')
    return index;
  complain ("%s: this is not an NBD device of the kernel, such as /dev/nbd0.",
            text);
  return DEVICE_NONE;
}

/* Returns false after printing an error. */
static bool
open_driver (struct driver *driver)
{
  static const char *const load[] = { "modprobe", "nbd", NULL };
  int status;

  if (geteuid () != 0) {
    complain ("only root can attach and detach devices.");
    return false;
  }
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

/* ---------------------------------------------------------- in this process */

/* Locks this process into memory.  While the device has no connection, the
 * kernel may be unable to free memory.  So this process must not depend on
 * paging to reconnect the device.
 */
static void
prepare_process (void)
{
#ifdef PR_SET_IO_FLUSHER
  prctl (PR_SET_IO_FLUSHER, 1, 0, 0, 0);
#endif
  mlockall (MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT);
}

static int
keep_attached (const char *volume, int index)
{
  char proxy[CONF_VOLUME + 64], error[ATTACHMENT_ERROR];
  struct driver driver;
  struct attachment attachment = {
    .volume = volume,
    .proxy = proxy,
    .devices = DEVICES,
    .index = index,
    .driver = &driver,
  };
  bool attached;

  if (!open_driver (&driver))
    return EXIT_REFUSED;
  snprintf (proxy, sizeof proxy, "/run/duetproxy/%s.sock", volume);
  prepare_process ();
  attached = attachment_keep (&attachment, error);
  if (!attached)
    complain ("%s: %s.", volume, error);
  driver_close (&driver);
  return attached ? EXIT_OK : EXIT_REFUSED;
}

/* ------------------------------------------------------------- in the unit */

static const char *
unit_of (const char *volume, char unit[UNIT_NAME])
{
  snprintf (unit, UNIT_NAME, "duet-attach@%s.service", volume);
  return unit;
}

/* Writes the environment file that tells the unit which device to use.  Returns
 * false after printing an error.
 */
static bool
save_device (const char *volume, int index)
{
  char path[CONF_VOLUME + 64];
  FILE *file;

  snprintf (path, sizeof path, "%s/%s", DEVICE_FOLDER, volume);
  if (index == DEVICE_NONE) {
    unlink (path);
    return true;
  }
  mkdir (DEVICE_FOLDER, 0755);
  file = fopen (path, "we");
  if (file != NULL && fprintf (file, "DEVICE=/dev/nbd%d\n", index) > 0 &&
      fclose (file) == 0)
    return true;
  complain ("%s: %s", path, strerror (errno));
  return false;
}

/* Waits until VOLUME has a device, and returns it.  Returns DEVICE_NONE after
 * printing an error.
 */
static int
await_device (const char *volume, const char *name)
{
  uint64_t began_ms = clock_ms ();
  char unit[UNIT_NAME];
  bool reported = false;
  int index;

  while ((index = device_find (DEVICES, name)) == DEVICE_NONE) {
    if (!units_is_active (unit_of (volume, unit))) {
      complain ("%s is not attached: journalctl -u duet-attach@%s shows why.",
                volume, volume);
      return DEVICE_NONE;
    }
    if (!reported && clock_ms () >= began_ms + REPORT_MS) {
      reported = true;
      complain ("waiting until a node serves %s.  If you press ctrl-C, the "
                "volume\nis attached later.",
                volume);
    }
    duetctl_sleep_ms (POLL_MS);
  }
  return index;
}

static int
show_device (const char *volume, const char *name, int index)
{
  char link[ATTACHMENT_NAME + 8], size[SIZE_TEXT];
  uint64_t until_ms = clock_ms () + LINK_MS;

  snprintf (link, sizeof link, "/dev/%s", name);
  while (access (link, F_OK) == -1 && clock_ms () < until_ms)
    duetctl_sleep_ms (POLL_MS);
  if (access (link, F_OK) == -1) {
    complain ("%s is attached as /dev/nbd%d, but udev has not made %s.", volume,
              index, link);
    return EXIT_TIMEOUT;
  }
  printf ("%s is /dev/nbd%d, %s\n", link, index,
          format_size (device_size (DEVICES, index), size));
  return EXIT_OK;
}

static bool
has_proxy (const char *volume)
{
  char socket[CONF_VOLUME + 64];

  snprintf (socket, sizeof socket, "/run/duetproxy/%s.sock", volume);
  return access (socket, F_OK) == 0;
}

int
run_attach (const struct command_line *line)
{
  const char *volume = line->words[0];
  char name[ATTACHMENT_NAME], unit[UNIT_NAME];
  int index = DEVICE_NONE, found;

  if (line->words[1] != NULL) {
    index = read_device (line->words[1]);
    if (index == DEVICE_NONE)
      return EXIT_USAGE;
  }
  if (!is_volume (volume) && !has_proxy (volume)) {
    volume_report_missing (volume);
    return EXIT_NO_VOLUME;
  }
  if (is_given (line, OPTION_FOREGROUND))
    return keep_attached (volume, index);
  if (!units_has_systemd ()) {
    complain ("systemd does not run here.  With --foreground, this command "
              "attaches\nthe volume, and keeps it attached until it ends.");
    return EXIT_USAGE;
  }
  attachment_name (volume, name);
  found = device_find (DEVICES, name);
  if (found != DEVICE_NONE && index != DEVICE_NONE && found != index) {
    complain ("%s is attached already, as /dev/nbd%d.", volume, found);
    return EXIT_REFUSED;
  }
  /* If the proxy fails now, the unit waits for it. */
  units_start_proxy (volume);
  if (!save_device (volume, index) ||
      !units_start_if_inactive (unit_of (volume, unit)))
    return EXIT_REFUSED;
  found = await_device (volume, name);
  return found != DEVICE_NONE ? show_device (volume, name, found)
                              : EXIT_REFUSED;
}

/* ------------------------------------------------------------------- detach */

/* Disconnects the device.  Returns the exit status. */
static int
disconnect (struct driver *driver, const char *volume, int index, bool force)
{
  char name[ATTACHMENT_NAME];
  int status;

  attachment_name (volume, name);
  status = force ? driver_disconnect (driver, (uint32_t) index)
                 : detach_unused (driver, DEVICES, index, name);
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
  else if (!device_is_connected (DEVICES, index))
    device_set_timeout (DEVICES, index, DEFAULT_IO_TIMEOUT_MS);
  return status == 0 ? EXIT_OK : EXIT_REFUSED;
}

int
run_detach (const struct command_line *line)
{
  const char *volume = line->words[0];
  char name[ATTACHMENT_NAME], unit[UNIT_NAME];
  const char *stop[] = { "systemctl", "stop", "--no-block",
                         unit_of (volume, unit), NULL };
  struct driver driver;
  int index, status = EXIT_OK;

  attachment_name (volume, name);
  index = device_find (DEVICES, name);
  if (index == DEVICE_NONE &&
      (!units_has_systemd () || !units_is_active (unit))) {
    complain ("%s is not attached.", volume);
    return EXIT_REFUSED;
  }
  if (index != DEVICE_NONE) {
    if (!open_driver (&driver))
      return EXIT_REFUSED;
    status = disconnect (&driver, volume, index, is_given (line, OPTION_FORCE));
    driver_close (&driver);
  }
  /* The unit exits by itself unless it is still waiting for a node, so stop it
   * for that case.  Do not block: the unit itself may be running this command.
   */
  if (status == EXIT_OK && units_has_systemd ())
    run_program (stop);
  return status;
}

void
attach_force_detach (const char *volume)
{
  char name[ATTACHMENT_NAME];
  struct driver driver;
  int index;

  attachment_name (volume, name);
  index = device_find (DEVICES, name);
  if (index == DEVICE_NONE || !open_driver (&driver))
    return;
  disconnect (&driver, volume, index, true);
  driver_close (&driver);
}
