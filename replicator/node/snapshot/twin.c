/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * twin.c: writes the twin of a file, and repairs the file from it.  Only whole
 * blocks are written, because a bad sector refuses a part of one.
 */
#include "twin.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fileio.h"
#include "store/store.h"

enum { BLOCK = STORE_BLOCK, FLAGS = O_CLOEXEC | O_NOCTTY };

void
twin_remove (const char *twin)
{
  if (unlink (twin) == 0)
    fileio_sync_folder (twin);
}

static bool
copy_blocks (int from, int to, uint64_t offset, uint64_t end)
{
  uint8_t block[BLOCK];

  for (offset -= offset % BLOCK; offset < end; offset += BLOCK)
    if (fileio_read_only_this (from, block, BLOCK, offset) == -1 ||
        fileio_write (to, block, BLOCK, offset) == -1)
      return false;
  return fileio_sync (to) == 0;
}

static bool
is_current (int fd, const char *twin, uint64_t length)
{
  uint8_t ours[BLOCK], theirs[BLOCK];
  uint64_t size = (length + BLOCK - 1) / BLOCK * BLOCK;
  int other = open (twin, O_RDONLY | FLAGS);
  struct stat st;

  if (other == -1)
    return false;
  bool is_same = fstat (other, &st) == 0 && (uint64_t) st.st_size == size;

  for (uint64_t at = 0; is_same && at < size; at += BLOCK)
    is_same = fileio_read (fd, ours, BLOCK, at) == 0 &&
      fileio_read (other, theirs, BLOCK, at) == 0 &&
      memcmp (ours, theirs, BLOCK) == 0;
  /* A killed process may have written the twin without syncing it. */
  is_same = is_same && fileio_sync (other) == 0;
  close (other);
  return is_same;
}

void
twin_renew (int fd, const char *twin, uint64_t length)
{
  char *draft;

  if (twin == NULL || is_current (fd, twin, length))
    return;
  twin_remove (twin);
  if (asprintf (&draft, "%.*s/twin.new", (int) (strrchr (twin, '/') - twin),
                twin) == -1)
    return;
  /* An empty twin is complete as soon as it exists. */
  const char *path = length > 0 ? draft : twin;
  int to = open (path, O_WRONLY | O_CREAT | O_TRUNC | FLAGS, 0600);

  if (to != -1 && length > 0) {
    if (copy_blocks (fd, to, 0, length) && rename (draft, twin) == 0)
      fileio_sync_folder (twin);
    else
      unlink (draft);
  }
  if (to != -1)
    close (to);
  free (draft);
}

void
twin_update (int fd, const char *twin, uint64_t offset, uint64_t length)
{
  if (twin == NULL)
    return;
  int to = open (twin, O_WRONLY | FLAGS);

  if (to == -1 || !copy_blocks (fd, to, offset, offset + length))
    twin_remove (twin);
  if (to != -1)
    close (to);
}

bool
twin_repair (int fd, const char *twin, uint64_t offset, uint64_t length)
{
  int saved = errno;
  int from = twin != NULL ? open (twin, O_RDONLY | FLAGS) : -1;
  uint64_t end = offset + length;
  bool has_repaired = false;
  uint8_t block[BLOCK];

  for (offset -= offset % BLOCK; from != -1 && offset < end; offset += BLOCK) {
    if (fileio_read_only_this (fd, block, BLOCK, offset) == 0 ||
        !store_is_medium_error (errno))
      continue;
    /* Behind the end of its twin, a journal has no records. */
    memset (block, 0, BLOCK);
    has_repaired |= fileio_read_up_to (from, block, BLOCK, offset) != -1 &&
      fileio_write (fd, block, BLOCK, offset) == 0;
  }
  if (from != -1)
    close (from);
  errno = saved;
  return has_repaired;
}

bool
twin_read (const char *twin, void *buffer, uint64_t length, uint64_t offset)
{
  int fd = twin != NULL ? open (twin, O_RDONLY | O_CLOEXEC | O_NOCTTY) : -1;

  if (fd == -1)
    return false;
  bool is_read = pread (fd, buffer, length, (off_t) offset) == (ssize_t) length;

  close (fd);
  return is_read;
}
