/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * loop.c: duetctl attach --loop and detach --loop.  nbdfuse makes a file of a
 * snapshot or volume, and a loop device makes a block device of that file.
 * This needs no module nbd.
 *
 * A transient unit mounts and unmounts the file, because the caller may have a
 * mount namespace of its own, as vzdump and the hooks of containers have.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "duetctl/commands.h"
#include "duetctl/host/files.h"
#include "duetctl/volume/volumes.h"

#define FOLDERS "/run/duet-files"
/* A name with these characters is also valid in a unit name and in a URI. */
#define NAME_CHARACTERS \
  "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.:-"

enum { POLL_MS = 100, WAIT_MS = 10000, NAME = 100, TEXT = 512 };

struct mapping {
  const char *volume;
  const char *snapshot;    /* NULL: the volume itself */
  char name[2 * NAME + 2]; /* VOLUME or VOLUME@SNAPSHOT */
  char folder[TEXT / 2], file[TEXT], unit[TEXT / 2];
  char device[TEXT]; /* set by has_device */
};

static bool
is_name (const char *text)
{
  size_t length = strspn (text, NAME_CHARACTERS);

  if (text[length] == '\0' && length > 0 && length <= NAME && text[0] != '.')
    return true;
  complain ("%s: this is not the name of a volume or snapshot.", text);
  return false;
}

/* Returns false after printing an error. */
static bool
describe (struct mapping *mapping, const char *volume, const char *snapshot)
{
  const char *second = snapshot != NULL ? snapshot : "";

  if (!is_name (volume) || (snapshot != NULL && !is_name (snapshot)))
    return false;
  *mapping = (struct mapping){ .volume = volume, .snapshot = snapshot };
  snprintf (mapping->name, sizeof mapping->name, "%s%s%s", volume,
            snapshot != NULL ? "@" : "", second);
  snprintf (mapping->unit, sizeof mapping->unit, "duet-file-%s%s%s.service",
            volume, snapshot != NULL ? ":" : "", second);
  snprintf (mapping->folder, sizeof mapping->folder, FOLDERS "/%s",
            mapping->name);
  snprintf (mapping->file, sizeof mapping->file, "%s/nbd", mapping->folder);
  return true;
}

/* ------------------------------------------------------------- conditions */

static bool
has_file (struct mapping *mapping)
{
  return access (mapping->file, F_OK) == 0;
}

static bool
has_device (struct mapping *mapping)
{
  struct stat file;
  struct loop_info64 info;

  if (stat (mapping->file, &file) == -1)
    return false;

  /* A partition has the same file, and comes after its device. */
  AUTO (strings, devices) = files_glob ("/dev/loop[0-9]*");
  vector_foreach (device, devices) {
    snprintf (mapping->device, TEXT, "%s", *device);

    CLEANUP_CLOSE int fd = open (mapping->device, O_RDONLY | O_CLOEXEC);
    if (fd != -1 && ioctl (fd, LOOP_GET_STATUS64, &info) == 0 &&
        info.lo_device == file.st_dev && info.lo_inode == file.st_ino)
      return true;
  }
  return false;
}

static bool
has_no_device (struct mapping *mapping)
{
  return !has_device (mapping);
}

/* An exclusive open fails if the device is mounted in any namespace. */
static bool
is_unmounted (struct mapping *mapping)
{
  int fd;

  if (!has_device (mapping))
    return true;
  fd = open (mapping->device, O_RDONLY | O_EXCL | O_CLOEXEC);
  return fd != -1 && close (fd) == 0;
}

static bool
wait_until (bool (*condition) (struct mapping *), struct mapping *mapping)
{
  for (uint64_t until_ms = clock_ms () + WAIT_MS; !condition (mapping);
       run_sleep_ms (POLL_MS))
    if (clock_ms () > until_ms)
      return false;
  return true;
}

/* ----------------------------------------------------------------- attach */

static bool
mount_file (struct mapping *mapping)
{
  const char *snapshot = mapping->snapshot;
  const char *export = snapshot != NULL ? files_text ("snapshot/%s", snapshot)
                                        : "";
  const char *const *words = WORDS (
    "systemd-run", "--quiet", "--collect", "--no-block", "--unit",
    mapping->unit,
    files_text ("--property=After=duetproxy@%s.service", mapping->volume),
    "--property=Before=pve-storage.target pve-ha-lrm.service",
    "--property=Before=pve-guests.service libvirt-guests.service",
    files_text ("--property=ExecStopPost=-/bin/umount --quiet --lazy %s",
                mapping->folder),
    "nbdfuse", snapshot != NULL ? "--readonly" : "--", mapping->file,
    files_text ("nbd+unix:///%s?socket=" PROXY_SOCKET, export,
                mapping->volume));

  if ((mkdir (FOLDERS, 0755) == -1 && errno != EEXIST) ||
      (mkdir (mapping->folder, 0755) == -1 && errno != EEXIST))
    return fail_with (false, "%s: %s.  Run the command as root.",
                      mapping->folder, strerror (errno));
  units_start_proxy (mapping->volume);
  if (run_program (words) == 0 && wait_until (has_file, mapping))
    return true;
  complain ("%s: nbdfuse (package libnbd-bin) cannot open it: journalctl -u %s "
            "shows why.",
            mapping->name, mapping->unit);
  return false;
}

static bool
add_device (struct mapping *mapping)
{
  const char *mode = mapping->snapshot != NULL ? "--read-only" : "--";
  const char *words[] = { "losetup", "--find", mode, mapping->file, NULL };

  if (run_program (words) == 0 && has_device (mapping))
    return true;
  complain ("%s has got no loop device.  See: losetup --list", mapping->name);
  return false;
}

/* Stops nbdfuse, also if it still waits for a node. */
static bool
remove_file (struct mapping *mapping)
{
  if (access (mapping->folder, F_OK) == -1 && errno == ENOENT)
    return true;
  if (!units_stop_if_active (mapping->unit))
    return false;
  rmdir (mapping->folder);
  return true;
}

int
run_loop_attach (const struct command_line *line)
{
  struct mapping mapping;

  if (!describe (&mapping, line->words[0], line->words[1]))
    return EXIT_USAGE;
  if (!volume_check_exists (mapping.volume))
    return EXIT_NO_VOLUME;
  if ((!has_file (&mapping) && !mount_file (&mapping)) ||
      (!has_device (&mapping) && !add_device (&mapping))) {
    remove_file (&mapping);
    return EXIT_REFUSED;
  }
  puts (mapping.device);
  return EXIT_OK;
}

/* ----------------------------------------------------------------- detach */

/* The kernel detaches a device when its last user has closed it. */
static bool
detach (struct mapping *mapping)
{
  const char *words[] = { "losetup", "--detach", mapping->device, NULL };

  if (wait_until (is_unmounted, mapping) &&
      (!has_device (mapping) ||
       (run_program (words) == 0 && wait_until (has_no_device, mapping))))
    return remove_file (mapping);
  complain ("%s is in use as %s.  Unmount this device, and stop the programs "
            "that have it open.",
            mapping->name, mapping->device);
  return false;
}

static bool
detach_unmounted_snapshots (const struct mapping *volume)
{
  AUTO (strings, folders) = files_glob (files_text ("%s@*", volume->folder));
  struct mapping mapping;
  bool done = true;

  vector_foreach (folder, folders)
    if (describe (&mapping, volume->volume, strchr (*folder, '@') + 1) &&
        is_unmounted (&mapping))
      done &= detach (&mapping);
  return done;
}

int
loop_detach_all (const char *volume)
{
  struct mapping mapping;

  if (!describe (&mapping, volume, NULL))
    return EXIT_USAGE;
  return detach (&mapping) && detach_unmounted_snapshots (&mapping)
    ? EXIT_OK
    : EXIT_REFUSED;
}

int
run_loop_detach (const struct command_line *line)
{
  struct mapping mapping;

  if (!describe (&mapping, line->words[0], line->words[1]))
    return EXIT_USAGE;
  if (is_given (line, OPTION_SNAPSHOTS))
    return detach_unmounted_snapshots (&mapping) ? EXIT_OK : EXIT_REFUSED;
  return detach (&mapping) ? EXIT_OK : EXIT_REFUSED;
}
