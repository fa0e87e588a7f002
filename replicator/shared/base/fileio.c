/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fileio.c: system calls for files.  A short transfer is continued, so that it
 * is never taken for a complete one.
 */
#include "fileio.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

enum {
  TRANSFER_MAX = 1 << 30, /* bytes in one system call */
  ZEROS = 64 * 1024,
};

static const uint8_t zeros[ZEROS];

static size_t
at_most (uint64_t length, size_t limit)
{
  return length < limit ? (size_t) length : limit;
}

int64_t
fileio_read_up_to (int fd, void *buffer, uint64_t length, uint64_t offset)
{
  uint8_t *to = buffer;
  uint64_t done = 0;

  assert (length <= INT64_MAX && offset <= INT64_MAX - length);
  while (done < length) {
    ssize_t r = pread (fd, to + done, at_most (length - done, TRANSFER_MAX),
                       (off_t) (offset + done));
    if (r == 0)
      break;
    if (r > 0)
      done += (uint64_t) r;
    else if (errno != EINTR)
      return -1;
  }
  return (int64_t) done;
}

int
fileio_read (int fd, void *buffer, uint64_t length, uint64_t offset)
{
  int64_t got = fileio_read_up_to (fd, buffer, length, offset);

  if (got == -1)
    return -1;
  if ((uint64_t) got != length) {
    errno = EIO;
    return -1;
  }
  return 0;
}

int
fileio_write (int fd, const void *buffer, uint64_t length, uint64_t offset)
{
  const uint8_t *from = buffer;
  uint64_t done = 0;

  assert (length <= INT64_MAX && offset <= INT64_MAX - length);
  while (done < length) {
    ssize_t r = pwrite (fd, from + done, at_most (length - done, TRANSFER_MAX),
                        (off_t) (offset + done));
    if (r > 0)
      done += (uint64_t) r;
    else if (r == 0) {
      errno = EIO;
      return -1;
    }
    else if (errno != EINTR)
      return -1;
  }
  return 0;
}

int
fileio_write_zeros (int fd, uint64_t length, uint64_t offset)
{
  while (length > 0) {
    size_t piece = at_most (length, ZEROS);

    if (fileio_write (fd, zeros, piece, offset) == -1)
      return -1;
    offset += piece;
    length -= piece;
  }
  return 0;
}

int
fileio_lock (int fd, uint64_t offset, uint64_t length)
{
  struct flock lock = {
    .l_type = F_WRLCK,
    .l_whence = SEEK_SET,
    .l_start = (off_t) offset,
    .l_len = (off_t) length,
    .l_pid = 0, /* F_OFD_SETLK requires 0 */
  };

  if (fcntl (fd, F_OFD_SETLK, &lock) == 0)
    return 0;
  if (errno == EAGAIN || errno == EACCES)
    errno = EBUSY;
  return -1;
}

int
fileio_sync (int fd)
{
  int r;

  do
    r = fdatasync (fd);
  while (r == -1 && errno == EINTR);
  return r;
}

bool
fileio_is_on_zfs (int fd)
{
  enum { ZFS_MAGIC = 0x2fc12fc1 }; /* linux/magic.h lacks it */
  struct statfs found;

  return fstatfs (fd, &found) == 0 && found.f_type == ZFS_MAGIC;
}

void
fileio_drop_cache (int fd, uint64_t offset, uint64_t length)
{
  if (length > 0) /* for the kernel, 0 means "up to the end" */
    posix_fadvise (fd, (off_t) offset, (off_t) length, POSIX_FADV_DONTNEED);
}

int
fileio_read_only_this (int fd, void *buffer, uint64_t length, uint64_t offset)
{
  enum { LARGEST_UNIT = 2 << 20 };
  uint64_t first = offset / LARGEST_UNIT,
           last = (offset + length) / LARGEST_UNIT;

  if (fileio_read (fd, buffer, length, offset) == 0)
    return 0;
  if (errno != EIO)
    return -1;
  /* The kernel fills the cache with single pages if a program asks for them. */
  fileio_drop_cache (fd, first * LARGEST_UNIT,
                     (last - first + 1) * LARGEST_UNIT);
  posix_fadvise (fd, (off_t) offset, (off_t) length, POSIX_FADV_WILLNEED);
  return fileio_read (fd, buffer, length, offset);
}

int
fileio_open_folder (const char *path, int flags)
{
  const char *slash = strrchr (path, '/');
  char *folder;

  if (slash == NULL)
    folder = strdup (".");
  else if (slash == path)
    folder = strdup ("/");
  else
    folder = strndup (path, (size_t) (slash - path));
  if (folder == NULL)
    return -1;

  int fd = open (folder, flags | O_CLOEXEC, 0600);
  int error = errno;
  free (folder);
  errno = error;
  return fd;
}

const char *
fileio_error (int error, const char *path)
{
  struct statvfs fs;
  bool no_inodes = false;
  int saved = errno;
  int fd = error == ENOSPC ? fileio_open_folder (path, O_RDONLY | O_DIRECTORY)
                           : -1;

  if (fd != -1) {
    no_inodes = fstatvfs (fd, &fs) == 0 && fs.f_files > 0 && fs.f_favail == 0;
    close (fd);
  }
  errno = saved;
  return no_inodes ? "No inodes left on the file system: delete files there, "
                     "or make it again with more"
                   : strerror (error);
}

char *
fileio_absolute_path (const char *path)
{
  char *folder, *whole = NULL;

  if (path[0] == '/')
    return strdup (path);
  folder = getcwd (NULL, 0);
  if (folder == NULL || asprintf (&whole, "%s/%s", folder, path) == -1)
    whole = NULL;
  free (folder);
  return whole;
}

int
fileio_sync_folder (const char *path)
{
  int fd = fileio_open_folder (path, O_RDONLY | O_DIRECTORY);

  if (fd == -1)
    return -1;
  int r = fsync (fd);
  int error = errno;
  close (fd);
  errno = error;
  return r;
}

/* -------------------------------------------------------- durable changes */

/* Some network file systems cannot sync a folder.  Their server makes a change
 * of the folder durable before it answers.
 */
static int
commit_entry (const char *path)
{
  return fileio_sync_folder (path) == 0 || errno == EINVAL ||
      errno == EOPNOTSUPP
    ? 0
    : -1;
}

/* Creates the file PATH.  Calls chown and chmod only if they are needed,
 * because some file systems refuse them.
 */
static int
write_synced (const char *path, const char *text, mode_t mode, gid_t group)
{
  int fd = open (path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

  if (fd == -1)
    return -1;
  bool written = (group == FILEIO_OWN_GROUP ||
                  fchown (fd, (uid_t) -1, group) == 0) &&
    (mode == 0600 || fchmod (fd, mode) == 0) &&
    fileio_write (fd, text, strlen (text), 0) == 0 && fsync (fd) == 0;
  int error = errno;
  close (fd);
  errno = error;
  return written ? 0 : -1;
}

int
fileio_commit (const char *path)
{
  int fd = open (path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);

  if (fd == -1)
    return -1;
  /* EINVAL: the file is in a file system that has nothing to write. */
  bool synced = fsync (fd) == 0 || errno == EINVAL;
  int error = errno;
  close (fd);
  errno = error;
  return synced ? commit_entry (path) : -1;
}

int
fileio_remove (const char *path)
{
  if (remove (path) == -1 && errno != ENOENT)
    return -1;
  /* An earlier deletion may not be durable yet.  The folder may be missing. */
  return commit_entry (path) == 0 || errno == ENOENT ? 0 : -1;
}

int
fileio_replace (const char *path, const char *text, mode_t mode, gid_t group)
{
  int result, error;
  char *new;

  if (asprintf (&new, "%s.new", path) == -1)
    return -1;
  unlink (new);
  if (text == NULL)
    result = fileio_remove (path);
  else if ((result = write_synced (new, text, mode, group)) == 0)
    result = fileio_rename (new, path);
  error = errno;
  if (result == -1)
    unlink (new);
  free (new);
  errno = error;
  return result;
}

int
fileio_rename (const char *from, const char *to)
{
  return rename (from, to) == 0 ? commit_entry (to) : -1;
}

int
fileio_make_folder (const char *path, mode_t mode)
{
  if (mkdir (path, mode) == 0 ? chmod (path, mode) == -1 : errno != EEXIST)
    return -1;
  return commit_entry (path);
}

/* The range is behind the end of any volume. */
int
fileio_take_writeback_error (int fd)
{
  return fd != -1 &&
      sync_file_range (fd, INT64_MAX / 2, 1, SYNC_FILE_RANGE_WAIT_BEFORE) == -1
    ? errno
    : 0;
}

int
fileio_reopen (int fd, int flags)
{
  char path[32];

  snprintf (path, sizeof path, "/proc/self/fd/%d", fd);
  return open (path, O_RDONLY | O_CLOEXEC | flags);
}

int
fileio_reopen_as (int fd, int flags, int number)
{
  int reopened = fileio_reopen (fd, flags);

  if (reopened == -1)
    return -1;
  int r = dup3 (reopened, number, O_CLOEXEC) == -1 ? -1 : 0;

  close (reopened);
  return r;
}
