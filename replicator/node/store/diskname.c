/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * diskname.c: finds the permanent name of a disk or partition.  The name of a
 * disk comes from sysfs.  The name of a partition comes from the partition
 * table.  Names such as sdb or loop0 must not be used, because they may belong
 * to another disk after the next boot.
 */
#include "diskname.h"

#include <blkid.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <xxhash.h>

enum { TEXT = 4096, HASH_DIGITS = 17 };

/* The sysfs attributes that may name a disk, in order of preference.  The dm
 * entries come first, so that a device-mapper device is identified by its own
 * name rather than by that of the underlying disk.
 */
static const struct {
  const char *kind, *attribute;
} sources[] = {
  { "dm-uuid", "dm/uuid" }, { "dm-name", "dm/name" },
  { "md-uuid", "md/uuid" }, { "loop", "loop/backing_file" },
  { "wwid", "wwid" },       { "wwid", "device/wwid" },
  { "serial", "serial" },   { "serial", "device/serial" },
};

/* Reads a one-line sysfs attribute of DEVICE.  Returns false if it does not
 * exist or is empty.
 */
static bool
read_attribute (dev_t device, const char *attribute, char text[TEXT])
{
  char path[128];
  ssize_t length;

  snprintf (path, sizeof path, "/sys/dev/block/%u:%u/%s", major (device),
            minor (device), attribute);
  int fd = open (path, O_RDONLY | O_CLOEXEC);
  if (fd == -1)
    return false;
  length = read (fd, text, TEXT - 1);
  close (fd);
  text[length > 0 ? length : 0] = '\0';
  text[strcspn (text, "\n")] = '\0';
  return text[strspn (text, " ")] != '\0';
}

/* Reads the id of the partition in the partition table. */
static bool
read_partition (int fd, char text[TEXT])
{
  blkid_probe probe = blkid_new_probe ();
  const char *value = NULL;

  if (probe == NULL)
    return false;
  if (blkid_probe_set_device (probe, fd, 0, 0) == 0 &&
      blkid_probe_enable_superblocks (probe, 0) == 0 &&
      blkid_probe_enable_partitions (probe, 1) == 0 &&
      blkid_probe_set_partitions_flags (probe, BLKID_PARTS_ENTRY_DETAILS) ==
        0 &&
      blkid_do_safeprobe (probe) >= 0)
    blkid_probe_lookup_value (probe, "PART_ENTRY_UUID", &value, NULL);
  snprintf (text, TEXT, "%s", value != NULL ? value : "");
  blkid_free_probe (probe);
  return text[0] != '\0';
}

/* Combines KIND and TEXT.  If the name is too long, a hash replaces its end. */
static void
put_name (const char *kind, char text[TEXT], char name[META_DISK_NAME])
{
  const size_t room = META_DISK_NAME - strlen (kind) - 2;
  size_t length = strlen (text), i;

  while (length > 0 && text[length - 1] == ' ')
    text[--length] = '\0';
  if (length > room)
    snprintf (text + room - HASH_DIGITS, HASH_DIGITS + 1, "~%016" PRIx64,
              XXH3_64bits (text, length));
  memset (name, 0, META_DISK_NAME);
  snprintf (name, META_DISK_NAME, "%s %s", kind, text + strspn (text, " "));
  for (i = 0; name[i] != '\0'; i++)
    if (name[i] < ' ' || name[i] > '~')
      name[i] = '_';
}

void
diskname_read (int fd, char name[META_DISK_NAME])
{
  char text[TEXT];
  struct stat st;
  size_t i;

  memset (name, 0, META_DISK_NAME);
  if (fstat (fd, &st) == -1 || !S_ISBLK (st.st_mode))
    return;
  if (read_attribute (st.st_rdev, "partition", text)) {
    if (read_partition (fd, text))
      put_name ("partuuid", text, name);
    return;
  }
  for (i = 0; i < sizeof sources / sizeof sources[0]; i++)
    if (read_attribute (st.st_rdev, sources[i].attribute, text)) {
      put_name (sources[i].kind, text, name);
      return;
    }
}

bool
diskname_has_write_zeroes (int fd)
{
  char text[TEXT];
  struct stat st;

  if (fstat (fd, &st) == -1)
    return true;
  /* For a partition, the attribute is in the parent disk's folder. */
  return (!read_attribute (st.st_rdev, "queue/write_zeroes_max_bytes", text) &&
          !read_attribute (st.st_rdev, "../queue/write_zeroes_max_bytes",
                           text)) ||
    strcmp (text, "0") != 0;
}
