/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * image-file.c: facts about one file of a disk image.
 */
#include "image-file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/fileio.h"
#include "duetctl/host/files.h"
#include "store/contents.h"

/* --------------------------------------------------------------- in use */

/* Is the file on a local disk?  On a network file system, F_SETLEASE cannot be
 * used to find out whether the file is being written.
 */
static bool
is_local (int fd)
{
  struct statfs found;
  uint32_t type;

  if (fstatfs (fd, &found) == -1)
    return false;
  type = (uint32_t) found.f_type;
  return type != NFS_SUPER_MAGIC && type != CIFS_SUPER_MAGIC &&
    type != SMB2_SUPER_MAGIC;
}

bool
image_file_is_being_written (const char *path)
{
  struct stat stat;
  CLEANUP_CLOSE int fd = open (path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  bool in_use = false;

  if (fd == -1)
    return false;
  /* The kernel grants a read lease only if no program has opened the file for
   * writing.  For a block device, an open with O_EXCL fails if the device is
   * mounted or belongs to another device (md, LVM).
   */
  if (fstat (fd, &stat) == 0 && S_ISBLK (stat.st_mode)) {
    CLEANUP_CLOSE int alone = open (path, O_RDONLY | O_EXCL | O_CLOEXEC);

    in_use = alone == -1 && errno == EBUSY;
  }
  else if (is_local (fd)) {
    in_use = fcntl (fd, F_SETLEASE, F_RDLCK) == -1 && errno == EAGAIN;
    fcntl (fd, F_SETLEASE, F_UNLCK);
  }
  return in_use;
}

/* --------------------------------------------------------------- format */

bool
image_file_ends_with (const char *path, const char *end)
{
  size_t length = strlen (path), cut = strlen (end);

  return length > cut && strcasecmp (path + length - cut, end) == 0;
}

const char *
image_file_format (const char *path)
{
  static const char *const formats[][2] = {
    { ".qcow2", "qcow2" },
    { ".qcow", "qcow2" },
    { ".qed", "qed" },
    { ".vmdk", "vmdk" },
    { ".vdi", "vdi" },
    { ".vhd", "vpc" },
    { ".avhd", "vpc" },
    { ".vpc", "vpc" },
    { ".vhdx", "vhdx" },
    { ".avhdx", "vhdx" },
    { ".dmg", "dmg" },
    { ".hds", "parallels" },
    { ".parallels", "parallels" },
  };

  for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++)
    if (image_file_ends_with (path, formats[i][0]))
      return formats[i][1];
  return "raw";
}

/* By default, QEMU takes the size of many VHDs from their geometry, which is
 * rounded down.
 */
char *
image_file_options (const char *path, const char *format)
{
  char *options = format_text (
    "driver=%s,%sfile.filename=", format,
    strcmp (format, "vpc") == 0 ? "force_size_calc=current_size," : "");

  for (; *path != '\0'; path++)
    format_append (&options, *path == ',' ? "%c," : "%c", *path);
  return options;
}

bool
image_file_is_wrapped (const char *path, char what[IMAGE_CONTENTS])
{
  struct contents contents;
  CLEANUP_CLOSE int fd = open (path, O_RDONLY | O_CLOEXEC);
  off_t size = fd != -1 ? lseek (fd, 0, SEEK_END) : -1;
  bool wrapped = size > 0 &&
    contents_probe (fd, (uint64_t) size, &contents) == 0 && contents.wrapped;

  if (wrapped)
    snprintf (what, IMAGE_CONTENTS, "%s", contents.what);
  return wrapped;
}
