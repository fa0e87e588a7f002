/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * preload-eio.c: a disk that breaks when a test says so.
 *
 * Preloaded into nbdkit.  While the file $EIO_FILE.eio exists, calls on
 * the file $EIO_FILE whose names it contains ("pread", which is preadv2,
 * too, "pwrite", "fallocate", "fdatasync") fail with EIO and do nothing; but
 * fdatasync leaves the pages clean, as the kernel does.  All others are
 * libc's.  While $EIO_FILE.nfs exists, the file is on NFS.  With the word
 * "full", the error is ENOSPC.
 *
 * Calls that $EIO_FILE.hang names, which may also be "lseek", wait until that
 * file is gone.  A call that waits creates $EIO_FILE.hangs.
 *
 * The folder $EIO_FILE.bad, if it is there, has a file for each block of 4 KiB
 * with a bad sector, whose name is the block's number.  As below a page cache,
 * such a block can be neither read nor written in part; written as a whole, it
 * is well again, and its file is gone.
 *
 * A proxy reads the files of both nodes.  $EIO_OTHER names the second one.
 */
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#define EXPORT __attribute__ ((visibility ("default")))

static bool
is_the_file (int fd, const char *file)
{
  char link[64], path[PATH_MAX], target[PATH_MAX];
  ssize_t n;

  snprintf (link, sizeof link, "/proc/self/fd/%d", fd);
  n = readlink (link, path, sizeof path - 1);
  path[n > 0 ? n : 0] = 0;
  return strcmp (path, realpath (file, target) != NULL ? target : file) == 0;
}

static const char *
file_of (int fd)
{
  const char *other = getenv ("EIO_OTHER");

  return other != NULL && is_the_file (fd, other) ? other : getenv ("EIO_FILE");
}

/* Does the range meet a bad sector that is in the way? */
static bool
is_bad (int fd, off_t offset, size_t length, bool writes)
{
  enum { BLOCK = 4096 };
  const char *file = file_of (fd);
  off_t end = offset + (off_t) length, at;
  const struct dirent *entry;
  char path[PATH_MAX];
  bool bad = false;
  DIR *folder;

  if (file == NULL)
    return false;
  snprintf (path, sizeof path, "%s.bad", file);
  folder = opendir (path);
  if (folder == NULL)
    return false;
  while (is_the_file (fd, file) && (entry = readdir (folder)) != NULL) {
    at = atoll (entry->d_name) * BLOCK;
    if (entry->d_name[0] == '.' || at >= end || at + BLOCK <= offset)
      continue;
    if (writes && at >= offset && at + BLOCK <= end)
      unlinkat (dirfd (folder), entry->d_name, 0);
    else
      bad = true;
  }
  closedir (folder);
  return bad;
}

/* Is FD the file, and does $EIO_FILE.ENDING name CALL? */
static bool
is_named (int fd, const char *call, const char *ending)
{
  const char *file = file_of (fd);
  char path[PATH_MAX], words[256];
  ssize_t n;
  int trigger;

  if (file == NULL)
    return false;
  snprintf (path, sizeof path, "%s.%s", file, ending);
  trigger = open (path, O_RDONLY | O_CLOEXEC);
  if (trigger == -1)
    return false;
  n = read (trigger, words, sizeof words - 1);
  close (trigger);
  words[n > 0 ? n : 0] = 0;
  if (strstr (words, call) == NULL)
    return false;
  return is_the_file (fd, file);
}

/* Must CALL on FD fail now?  First waits while CALL must hang. */
static bool
is_broken (int fd, const char *call)
{
  char path[PATH_MAX];

  if (is_named (fd, call, "hang")) {
    snprintf (path, sizeof path, "%s.hangs", file_of (fd));
    close (creat (path, 0600));
    while (is_named (fd, call, "hang"))
      usleep (10000);
  }
  return is_named (fd, call, "eio");
}

static int
error_of (int fd)
{
  return is_broken (fd, "full") ? ENOSPC : EIO;
}

/* libc's own, whose type is that of TO. */
#define FIND(to, name) (*(void **) &(to) = dlsym (RTLD_NEXT, name))

EXPORT ssize_t
pread (int fd, void *buffer, size_t length, off_t offset)
{
  ssize_t (*real) (int, void *, size_t, off_t);
  int saved = errno;

  if (is_broken (fd, "pread") || is_bad (fd, offset, length, false)) {
    errno = error_of (fd);
    return -1;
  }
  errno = saved;
  FIND (real, "pread");
  return real (fd, buffer, length, offset);
}

EXPORT ssize_t
preadv2 (int fd, const struct iovec *iov, int count, off_t offset, int flags)
{
  ssize_t (*real) (int, const struct iovec *, int, off_t, int);
  int saved = errno;

  if (is_broken (fd, "pread") || is_bad (fd, offset, iov->iov_len, false)) {
    errno = error_of (fd);
    return -1;
  }
  errno = saved;
  FIND (real, "preadv2");
  return real (fd, iov, count, offset, flags);
}

EXPORT ssize_t
pwrite (int fd, const void *buffer, size_t length, off_t offset)
{
  ssize_t (*real) (int, const void *, size_t, off_t);
  int saved = errno;

  if (is_broken (fd, "pwrite") || is_bad (fd, offset, length, true)) {
    errno = error_of (fd);
    return -1;
  }
  errno = saved;
  FIND (real, "pwrite");
  return real (fd, buffer, length, offset);
}

EXPORT int
fallocate (int fd, int mode, off_t offset, off_t length)
{
  int (*real) (int, int, off_t, off_t);
  int saved = errno;

  if (is_broken (fd, "fallocate") ||
      is_bad (fd, offset, (size_t) length, true)) {
    errno = error_of (fd);
    return -1;
  }
  errno = saved;
  FIND (real, "fallocate");
  return real (fd, mode, offset, length);
}

EXPORT off_t
lseek (int fd, off_t offset, int whence)
{
  off_t (*real) (int, off_t, int);
  int saved = errno;

  if (is_broken (fd, "lseek")) {
    errno = error_of (fd);
    return -1;
  }
  errno = saved;
  FIND (real, "lseek");
  return real (fd, offset, whence);
}

EXPORT int
fstatfs (int fd, struct statfs *fs)
{
  int (*real) (int, struct statfs *);
  char path[PATH_MAX];
  int r;

  FIND (real, "fstatfs");
  r = real (fd, fs);
  snprintf (path, sizeof path, "%s.nfs", getenv ("EIO_FILE"));
  if (r == 0 && access (path, F_OK) == 0)
    fs->f_type = NFS_SUPER_MAGIC;
  return r;
}

EXPORT int
fdatasync (int fd)
{
  int (*real) (int);
  int saved = errno;

  FIND (real, "fdatasync");
  if (is_broken (fd, "fdatasync")) {
    real (fd);
    errno = error_of (fd);
    return -1;
  }
  errno = saved;
  return real (fd);
}
