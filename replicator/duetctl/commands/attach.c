/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * attach.c: makes a volume a block device of this machine, /dev/duet/VOLUME.
 *
 * The unit duet-attach@VOLUME runs this command with --foreground, which keeps
 * the device connected (attach/attachment.h).  Without that option, the command
 * starts the unit and waits for the device.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "duetctl/host/files.h"
#include "base/clock.h"
#include "duetctl/commands.h"
#include "duetctl/attach/attachment.h"

/* A file in this folder tells the unit which /dev/nbdN the user has chosen. */
#define DEVICE_FOLDER      "/run/duet-attach"
/* The unit stores the cause of its failure here, for the waiting command. */
#define CAUSE_FILE(volume) files_text (DEVICE_FOLDER "/failed/%s", volume)

enum {
  POLL_MS = 100,
  /* After this time, tell the user what the command waits for. */
  REPORT_MS = 3000,
  LINK_MS = 30000, /* how long to wait for udev's symlink */
};

struct attach_failure {
  const char *cause;
};

SCHEMA_DECLARE (attach_failure);
#define SELF attach_failure
SCHEMA_STRUCT (attach_failure, OBJECT, FIELD (cause, "cause", .always = true));
#undef SELF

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
  return fail_with (
    DEVICE_NONE,
    "%s: this is not an NBD device of the kernel, such as /dev/nbd0.", text);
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
  char error[ATTACHMENT_ERROR];
  CLEANUP_FREE char *cause = NULL;
  struct driver driver;
  struct attachment attachment = {
    .volume = volume,
    .proxy = files_text (PROXY_SOCKET, volume),
    .devices = DEVICES,
    .index = index,
    .driver = &driver,
  };
  bool has_driver, attached = false;

  complain_collect (true);
  has_driver = nbd_device_open_driver (&driver);
  cause = complain_take ();
  complain_collect (false);
  if (has_driver) {
    prepare_process ();
    attached = attachment_keep (&attachment, error);
    driver_close (&driver);
  }
  if (attached)
    return EXIT_OK;
  struct attach_failure failure = { has_driver ? files_text ("%s.", error)
                                               : cause };

  complain ("%s: %s", volume, failure.cause);
  if (geteuid () == 0)
    files_save (CAUSE_FILE (volume), AS (attach_failure, &failure));
  return EXIT_REFUSED;
}

/* ------------------------------------------------------------- in the unit */

/* Writes the environment file that tells the unit which device to use.  Returns
 * false after printing an error.
 */
static bool
save_device (const char *volume, int index)
{
  const char *text = files_text ("DEVICE=/dev/nbd%d\n", index);

  return files_save_text (files_text (DEVICE_FOLDER "/%s", volume),
                          index != DEVICE_NONE ? text : NULL, 0644);
}

/* Prints why the unit of VOLUME has failed.  systemd would restart it forever,
 * so it is stopped, unless the user has enabled it.
 */
static void
report_failure (const char *volume)
{
  AUTO (attach_failure, failure) = {};

  if (files_load (CAUSE_FILE (volume), AS (attach_failure, &failure)))
    complain ("%s is not attached: %s", volume, failure.cause);
  else
    complain ("%s is not attached: journalctl -u duet-attach@%s shows why.",
              volume, volume);
  if (!units_is_enabled (ATTACH_UNIT (volume)))
    units_run_job ("stop", "duet-attach", volume);
}

/* If the unit fails quickly, its start fails too.  That is reported like a
 * later failure.
 */
static bool
start_unit (const char *volume)
{
  complain_silence (true);
  bool has_started = units_start_if_inactive (ATTACH_UNIT (volume));

  complain_silence (false);
  if (!has_started)
    report_failure (volume);
  return has_started;
}

/* Waits until VOLUME has a device, and returns it.  Returns DEVICE_NONE after
 * printing an error.
 */
static int
await_device (const char *volume, const char *name)
{
  uint64_t began_ms = clock_ms ();
  bool reported = false;
  int index;

  while ((index = device_find (DEVICES, name)) == DEVICE_NONE) {
    if (files_exists (CAUSE_FILE (volume)) ||
        !units_is_active (ATTACH_UNIT (volume))) {
      report_failure (volume);
      return DEVICE_NONE;
    }
    if (!reported && clock_ms () >= began_ms + REPORT_MS) {
      reported = true;
      complain ("waiting until a node serves %s.  If you press ctrl-C, the "
                "volume\nis attached later.",
                volume);
    }
    run_sleep_ms (POLL_MS);
  }
  return index;
}

/* udev updates a symlink some time after a change.  Until then, the symlink can
 * lead to the volume's previous device, which another volume may have now.
 */
static bool
leads_to_device (const char *link, int index)
{
  CLEANUP_FREE char *target = realpath (link, NULL);

  return target != NULL &&
    strcmp (target, files_text ("/dev/nbd%d", index)) == 0;
}

static int
show_device (const char *volume, const char *name, int index)
{
  const char *link = files_text ("/dev/%s", name);
  uint64_t until_ms = clock_ms () + LINK_MS;

  while (!leads_to_device (link, index)) {
    if (clock_ms () >= until_ms)
      return fail_with (
        EXIT_TIMEOUT,
        "%s is attached as /dev/nbd%d, but udev has not made %s a link to\n"
        "that device.  Before you use the link, run: udevadm trigger --settle "
        "/dev/nbd%d",
        volume, index, link, index);
    run_sleep_ms (POLL_MS);
  }
  printf ("%s is /dev/nbd%d, %s\n", link, index,
          SIZE_OF (device_size (DEVICES, index)));
  return EXIT_OK;
}

int
run_attach (const struct command_line *line)
{
  const char *volume = line->words[0];
  char name[ATTACHMENT_NAME];
  int index = DEVICE_NONE, found;

  if (line->words[1] != NULL) {
    index = read_device (line->words[1]);
    if (index == DEVICE_NONE)
      return EXIT_USAGE;
  }
  if (!files_exists (files_text (PROXY_SOCKET, volume)) &&
      !volume_check_exists (volume))
    return EXIT_NO_VOLUME;
  if (!nbd_device_check_usable (volume))
    return EXIT_REFUSED;
  if (is_given (line, OPTION_FOREGROUND))
    return keep_attached (volume, index);
  if (!units_has_systemd ())
    return fail_with (
      EXIT_USAGE,
      "systemd does not run here.  With --foreground, this command "
      "attaches\nthe volume, and keeps it attached until it ends.");
  attachment_name (volume, name);
  found = device_find (DEVICES, name);
  if (found != DEVICE_NONE && index != DEVICE_NONE && found != index)
    return fail_with (EXIT_REFUSED, "%s is attached already, as /dev/nbd%d.",
                      volume, found);
  outcome_note (found == DEVICE_NONE);
  /* If the proxy fails now, the unit waits for it. */
  units_start_proxy (volume);
  if (!save_device (volume, index) || !files_delete (CAUSE_FILE (volume)) ||
      !start_unit (volume))
    return EXIT_REFUSED;
  found = await_device (volume, name);
  return found != DEVICE_NONE ? show_device (volume, name, found)
                              : EXIT_REFUSED;
}

/* ------------------------------------------------------------------- detach */

int
run_detach (const struct command_line *line)
{
  const char *volume = line->words[0];
  const char *stop[] = { "systemctl", "stop", "--no-block",
                         ATTACH_UNIT (volume), NULL };
  int status = nbd_device_detach (volume, is_given (line, OPTION_FORCE));

  if (status == EXIT_NO_VOLUME &&
      (!units_has_systemd () || !units_is_active (ATTACH_UNIT (volume))))
    return fail_with (EXIT_REFUSED, "%s is not attached.", volume);
  if (status == EXIT_REFUSED)
    return status;
  /* The unit exits by itself unless it is still waiting for a node, so stop it
   * for that case.  Do not block: the unit itself may be running this command.
   */
  if (units_has_systemd ())
    run_program (stop);
  return EXIT_OK;
}
