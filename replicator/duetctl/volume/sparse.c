/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sparse.c: see sparse.h.
 */
#include "sparse.h"

#include <sys/param.h>

#include "base/fileio.h"
#include "format/zeros.h"

int
sparse_write (int fd, const void *buffer, uint64_t length, uint64_t offset)
{
  enum { BLOCK = 4096 };
  const char *bytes = buffer;
  uint64_t begin = 0; /* of the data that is not written yet */

  for (uint64_t at = 0, end; at < length; at = end) {
    end = MIN (at + BLOCK - (offset + at) % BLOCK, length);
    if (!is_zeros (bytes + at, end - at))
      continue;
    if (fileio_write (fd, bytes + begin, at - begin, offset + begin) == -1)
      return -1;
    begin = end;
  }
  return fileio_write (fd, bytes + begin, length - begin, offset + begin);
}
