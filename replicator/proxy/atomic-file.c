/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * atomic-file.c: replaces a small text file as a whole.
 *
 * The new text is written to PATH.new and synced.  Then PATH and PATH.new
 * exchange names, and the folder is synced.  The old file is kept as PATH.new,
 * and the next update overwrites it.  The update thus has room even if the disk
 * is full by then.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fileio.h"
#include "atomic-file.h"

ssize_t
atomic_file_read (const char *path, char *text, size_t size)
{
  int fd = open (path, O_RDONLY | O_CLOEXEC);
  ssize_t length;

  if (fd == -1)
    return -1;
  length = read (fd, text, size - 1);
  if (length >= 0)
    text[length] = '\0';
  close (fd);
  return length;
}

/* Makes the exchange of PATH and PATH.new durable.  If the sync fails, the old
 * file (now PATH.new) may still be named PATH on disk.  The next update must
 * not overwrite that file, so it is unlinked.
 */
int
atomic_file_sync_folder (const char *path)
{
  char *name;
  int error;

  if (fileio_sync_folder (path) == 0)
    return 0;
  error = errno;
  if (asprintf (&name, "%s.new", path) != -1) {
    unlink (name);
    free (name);
  }
  errno = error;
  return -1;
}

static int
write_synced (const char *path, const char *text, size_t length)
{
  int fd = open (path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  ssize_t written;
  int error = 0;

  if (fd == -1)
    return -1;
  written = write (fd, text, length);
  if (written != (ssize_t) length)
    error = written == -1 ? errno : ENOSPC;
  else if (ftruncate (fd, written) == -1 || fdatasync (fd) == -1)
    error = errno;
  if (close (fd) == -1 && error == 0)
    error = errno;
  errno = error;
  return error == 0 ? 0 : -1;
}

/* Exchanges the files NAME and PATH. */
static int
exchange (const char *name, const char *path, const char *text, size_t length)
{
  if (renameat2 (AT_FDCWD, name, AT_FDCWD, path, RENAME_EXCHANGE) == 0)
    return 0;
  /* The file system cannot exchange names, or PATH does not exist yet. */
  bool first = errno == ENOENT;
  if (rename (name, path) == -1)
    return -1;
  if (first && write_synced (name, text, length) == -1)
    unlink (name); /* the spare file is optional */
  return 0;
}

int
atomic_file_replace (const char *path, const char *text, size_t length)
{
  int result = -1;
  char *name;

  if (asprintf (&name, "%s.new", path) == -1)
    return -1;
  if (write_synced (name, text, length) == 0 &&
      exchange (name, path, text, length) == 0)
    result = atomic_file_sync_folder (path);
  free (name);
  return result;
}
