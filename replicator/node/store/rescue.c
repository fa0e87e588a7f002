/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rescue.c: copies an open file to a new one, and puts that in its place.
 *
 * A deleted file lives until its last descriptor is closed, but Linux cannot
 * give it a name again.  A file that was only moved away is copied too, so that
 * the moved file stops changing.  No file of another program is deleted.
 *
 * The copy stays on the file system of the original.  If that was unmounted,
 * the copy would fill the file system below, and be hidden at the next mount.
 */
#include "rescue.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "base/fileio.h"
#include "base/free-space.h"
#include "format/zeros.h"

enum {
  HOLE = 4096,           /* the smallest hole in the new file */
  SYNC_BYTES = 16 << 20, /* so the clients' flushes wait only briefly */
};

static _Atomic uint64_t progress;

uint64_t
rescue_progress (void)
{
  return progress;
}

bool
rescue_is_missing (int fd, const char *path)
{
  struct stat named, opened;

  if (stat (path, &named) == -1)
    return errno == ENOENT || errno == ENOTDIR;
  return fstat (fd, &opened) == 0 &&
    (named.st_dev != opened.st_dev || named.st_ino != opened.st_ino);
}

/* ------------------------------------------------------------ the new file */

/* On overlayfs, a file and its folder can have different device numbers. */
static bool
shares_file_system (int fd, const char *folder, const struct stat *found)
{
  static const fsid_t unknown;
  struct statfs ours, theirs;
  struct stat st;

  if (fstat (fd, &st) == 0 && st.st_dev == found->st_dev)
    return true;
  return fstatfs (fd, &ours) == 0 && statfs (folder, &theirs) == 0 &&
    memcmp (&ours.f_fsid, &unknown, sizeof unknown) != 0 &&
    memcmp (&ours.f_fsid, &theirs.f_fsid, sizeof unknown) == 0;
}

/* Creates the missing folders above PATH, which is changed meanwhile. */
static int
make_folder_of (int fd, char *path)
{
  char *slash = strrchr (path, '/');
  const char *folder = slash == NULL ? "." : slash == path ? "/" : path;
  struct stat st;
  int r;

  if (folder == path)
    *slash = '\0';
  r = stat (folder, &st);
  if (r == 0 && !shares_file_system (fd, folder, &st)) {
    errno = EXDEV;
    r = -1;
  }
  else if (r == -1 && errno == ENOENT && folder == path &&
           make_folder_of (fd, path) == 0)
    r = fileio_make_folder (path, 0700);
  if (folder == path)
    *slash = '/';
  return r;
}

/* Other volumes need room too, so the copy must not take the last bytes. */
static bool
has_room (int fd, const struct stat *st)
{
  uint64_t bytes = (uint64_t) st->st_blocks * 512;
  struct free_space space;

  return !free_space_of_file (fd, &space) ||
    space.free_bytes >= bytes + bytes / 8;
}

/* btrfs accepts this flag only for an empty file. */
static void
copy_nocow (const struct rescue *rescue)
{
  int flags;

  if (ioctl (rescue->from, FS_IOC_GETFLAGS, &flags) == 0 &&
      (flags & FS_NOCOW_FL) != 0 &&
      ioctl (rescue->to, FS_IOC_GETFLAGS, &flags) == 0) {
    flags |= FS_NOCOW_FL;
    ioctl (rescue->to, FS_IOC_SETFLAGS, &flags);
  }
}

/* Has another node opened the file at PATH? */
static bool
is_in_use (const char *path)
{
  struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
  int fd = open (path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
  bool is_locked = fd != -1 && fcntl (fd, F_OFD_GETLK, &lock) == 0 &&
    lock.l_type == F_WRLCK;

  if (fd != -1)
    close (fd);
  return is_locked;
}

int
rescue_begin (struct rescue *rescue, int fd, const char *path)
{
  struct stat st;

  *rescue = (struct rescue){ .from = fd, .to = -1, .path = path };
  if (asprintf (&rescue->temporary, "%s.saving", path) == -1) {
    rescue->temporary = NULL;
    return -1;
  }
  rescue->buffer = malloc (RESCUE_STEP);
  if (rescue->buffer == NULL || fstat (fd, &st) == -1 ||
      make_folder_of (fd, rescue->temporary) == -1)
    return -1;
  if (is_in_use (path)) {
    errno = EBUSY;
    return -1;
  }
  unlink (rescue->temporary);
  if (!has_room (fd, &st)) {
    errno = ENOSPC;
    return -1;
  }
  rescue->size = (uint64_t) st.st_size;
  rescue->to = open (rescue->temporary,
                     O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOCTTY, 0600);
  if (rescue->to == -1)
    return -1;
  copy_nocow (rescue);
  /* A node that runs as root keeps the owner.  Any other node is the owner. */
  if (fchown (rescue->to, st.st_uid, st.st_gid) == 0)
    fchmod (rescue->to, st.st_mode & 0666);
  return ftruncate (rescue->to, st.st_size);
}

void
rescue_end (struct rescue *rescue)
{
  int saved = errno;

  if (rescue->to != -1) {
    close (rescue->to);
    unlink (rescue->temporary);
  }
  free (rescue->temporary);
  free (rescue->buffer);
  errno = saved;
}

/* ----------------------------------------------------------------- copying */

/* Returns the end of the run from AT on whose blocks are all, or all not,
 * zeros.
 */
static uint64_t
end_of_run (const uint8_t *bytes, uint64_t at, uint64_t length, bool zeros)
{
  while (at < length) {
    uint64_t step = length - at < HOLE ? length - at : HOLE;

    if (is_zeros (bytes + at, step) != zeros)
      break;
    at += step;
  }
  return at;
}

int
rescue_copy (struct rescue *rescue, uint64_t offset, uint64_t length)
{
  const uint8_t *bytes = rescue->buffer;

  assert (length <= RESCUE_STEP);
  if (fileio_read (rescue->from, rescue->buffer, length, offset) == -1)
    return -1;
  for (uint64_t at = end_of_run (bytes, 0, length, true), end; at < length;
       at = end_of_run (bytes, end, length, true)) {
    end = end_of_run (bytes, at, length, false);
    if (fileio_write (rescue->to, bytes + at, end - at, offset + at) == -1)
      return -1;
    rescue->unsynced += end - at;
  }
  progress++;
  return 0;
}

int
rescue_pace (struct rescue *rescue)
{
  if (rescue->unsynced < SYNC_BYTES)
    return 0;
  rescue->unsynced = 0;
  if (fileio_sync (rescue->to) == -1)
    return -1;
  fileio_drop_cache (rescue->to, 0, INT64_MAX);
  return 0;
}

int
rescue_copy_range (struct rescue *rescue, uint64_t offset, uint64_t end)
{
  while (offset < end) {
    off_t data = lseek (rescue->from, (off_t) offset, SEEK_DATA);

    if (data == -1 && errno == ENXIO)
      break;
    if (data != -1)
      offset = (uint64_t) data;
    if (offset >= end)
      break;
    uint64_t length = end - offset < RESCUE_STEP ? end - offset : RESCUE_STEP;

    if (rescue_copy (rescue, offset, length) == -1 ||
        rescue_pace (rescue) == -1)
      return -1;
    offset += length;
  }
  return 0;
}

int
rescue_copy_small (struct rescue *rescue)
{
  for (uint64_t at = 0; at < rescue->size; at += RESCUE_STEP) {
    int64_t length = fileio_read_up_to (rescue->from, rescue->buffer,
                                        RESCUE_STEP, at);

    if (length == -1 ||
        fileio_write (rescue->to, rescue->buffer, (uint64_t) length, at) == -1)
      return -1;
  }
  return 0;
}

/* --------------------------------------------------------------- the switch */

int
rescue_switch (struct rescue *rescue)
{
  if (fsync (rescue->to) == -1 ||
      dup3 (rescue->to, rescue->from, O_CLOEXEC) == -1)
    return -1;
  close (rescue->to);
  rescue->to = -1;
  return 0;
}

static int
set_aside (const char *path)
{
  struct stat st;
  char *aside;
  int r = 0;

  if (lstat (path, &st) == -1)
    return errno == ENOENT ? 0 : -1;
  for (long long second = time (NULL); r == 0; second++) {
    if (asprintf (&aside, "%s.replaced-%lld", path, second) == -1)
      return -1;
    r = lstat (aside, &st) == 0 ? 0 : rename (path, aside) == 0 ? 1 : -1;
    free (aside);
  }
  return r == 1 ? 0 : -1;
}

int
rescue_rename (struct rescue *rescue)
{
  return set_aside (rescue->path) == -1
    ? -1
    : fileio_rename (rescue->temporary, rescue->path);
}
