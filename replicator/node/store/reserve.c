/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reserve.c: disk space that keeps the metadata file writable on a full disk.
 *
 * If the file shares its blocks with a reflink copy or a snapshot, overwriting
 * it needs new blocks.  So some blocks are allocated behind the end of the
 * file, where no copy shares them.  If a write finds the disk full, they are
 * freed in slices, because another program may take a freed slice first.
 */
#include "reserve.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <sys/stat.h>

#include "base/fileio.h"
#include "filesystem.h"

enum { SLICE = 256 * 1024, SLICES = 4 };

void
reserve_fill (int fd)
{
  struct stat st;

  if (filesystem_shares_blocks (fd) && fstat (fd, &st) == 0 &&
      st.st_blocks * 512 < st.st_size + (off_t) SLICE * SLICES)
    fallocate (fd, FALLOC_FL_KEEP_SIZE, st.st_size, (off_t) SLICE * SLICES);
}

/* Frees a slice, and gives the whole file its own blocks if possible. */
static void
free_slice (int fd, unsigned slice)
{
  struct stat st;

  if (fstat (fd, &st) == -1)
    return;
  fallocate (fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
             st.st_size + (off_t) slice * SLICE, SLICE);
  fallocate (fd, FALLOC_FL_UNSHARE_RANGE | FALLOC_FL_KEEP_SIZE, 0, st.st_size);
}

int
reserve_write (int fd, const void *buffer, uint64_t length, uint64_t offset)
{
  for (unsigned slice = 0; fileio_write (fd, buffer, length, offset) == -1;
       slice++) {
    int error = errno;

    if (!fileio_is_full (error) || slice == SLICES ||
        !filesystem_shares_blocks (fd)) {
      errno = error;
      return -1;
    }
    free_slice (fd, slice);
  }
  return 0;
}
