/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * preload-no-holes.c: a file system that reports each file as all data, as NFS
 * does before version 4.2.  A long resync then needs no disk space.
 */
#include <sys/syscall.h>
#include <unistd.h>

__attribute__ ((visibility ("default"))) off_t
lseek (int fd, off_t offset, int whence)
{
  if (whence == SEEK_HOLE)
    return syscall (SYS_lseek, fd, 0, SEEK_END);
  return syscall (SYS_lseek, fd, offset,
                  whence == SEEK_DATA ? SEEK_SET : whence);
}
