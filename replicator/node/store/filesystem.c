/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * filesystem.c: recognizes folders in which a data file must not be created.
 * For example, the typo file=/dev/sdbb must not create a regular file, because
 * /dev is a file system in RAM.
 */
#include "filesystem.h"

#include <linux/fs.h>
#include <linux/magic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>

enum { ZFS_MAGIC = 0x2fc12fc1 }; /* not in linux/magic.h */

/* Is PATH equal to ROOT, or below it? */
static bool
is_below (const char *path, const char *root)
{
  size_t length = strlen (root);

  return strncmp (path, root, length) == 0 &&
    (path[length] == '/' || path[length] == '\0');
}

const char *
filesystem_system_folder (const char *path)
{
  static const char *const roots[] = { "/dev", "/proc", "/sys", "/run" };
  const char *slash = strrchr (path, '/'), *found = NULL;
  char *folder, *real;
  size_t i;

  folder = slash == NULL ? strdup (".")
                         : strndup (path, (size_t) (slash - path) + 1);
  real = folder != NULL ? realpath (folder, NULL) : NULL;
  /* Files in /dev/shm are allowed. */
  for (i = 0; i < sizeof roots / sizeof roots[0] && real != NULL; i++)
    if (is_below (real, roots[i]) && !is_below (real, "/dev/shm"))
      found = roots[i];
  free (real);
  free (folder);
  return found;
}

bool
filesystem_is_memory (int fd)
{
  struct statfs fs;

  return fstatfs (fd, &fs) == 0 &&
    (fs.f_type == TMPFS_MAGIC || fs.f_type == RAMFS_MAGIC);
}

bool
filesystem_is_nfs (int fd)
{
  struct statfs fs;

  return fstatfs (fd, &fs) == 0 && fs.f_type == NFS_SUPER_MAGIC;
}

bool
filesystem_is_zfs (int fd)
{
  struct statfs fs;

  return fstatfs (fd, &fs) == 0 && fs.f_type == ZFS_MAGIC;
}

/* btrfs has none for a file that it overwrites in place. */
bool
filesystem_has_checksums (int fd)
{
  struct statfs fs;
  int flags = 0;

  return fstatfs (fd, &fs) == 0 &&
    (fs.f_type == ZFS_MAGIC ||
     ((uint32_t) fs.f_type == BTRFS_SUPER_MAGIC &&
      ioctl (fd, FS_IOC_GETFLAGS, &flags) == 0 && (flags & FS_NOCOW_FL) == 0));
}

bool
filesystem_shares_blocks (int fd)
{
  struct statfs fs;

  return fstatfs (fd, &fs) == 0 &&
    (fs.f_type == XFS_SUPER_MAGIC || (uint32_t) fs.f_type == BTRFS_SUPER_MAGIC);
}
