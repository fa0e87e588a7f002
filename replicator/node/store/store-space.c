/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * store-space.c: the free space for the data file, and whether a disk that was
 * full has room again.
 *
 * A full ZFS refuses each write, also an overwrite of the metadata.  Two such
 * nodes cannot record which of them continues, so all requests would wait.  ZFS
 * cannot reserve space for a file either.  So there, a margin stays free, and a
 * write that needs new space fails before ZFS is full.
 *
 * A margin also stays free on a file system that the host or etcd needs.  The
 * reserve of ext4 is no help there, because a node has CAP_SYS_RESOURCE.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/fileio.h"
#include "base/free-space.h"
#include "filesystem.h"
#include "store-internal.h"
#include "store.h"

enum {
  /* A disk has room if this part of it is free, or ROOM_BYTES. */
  ROOM_PART = 16,
  ROOM_BYTES = 256 * 1024 * 1024,
  PROBE_BYTES = 64 * 1024,
  /* The margin is this part of the file system.  It must exceed the writes that
   * ZFS has accepted but not yet subtracted from the free space.  Near a quota,
   * OpenZFS 2.3 limits these to about 1/600 of the quota.
   */
  MARGIN_PART = 128,
  /* One measurement allows this part of the room, up to CREDIT_BYTES.  So even
   * a thousand nodes together use at most the room that they have seen.
   */
  CREDIT_PART = 1024,
  CREDIT_BYTES = 4 * 1024 * 1024,
};

/* Opens the folder that really has the data file: file= may be a link. */
static int
open_folder (const struct store *store, int flags)
{
  char *real = realpath (store->path, NULL);
  int fd = real != NULL ? fileio_open_folder (real, flags) : -1;

  free (real);
  return fd;
}

/* XFS reports a project quota only for a folder.  A file that is mounted by
 * itself is in another file system than its folder.
 */
static bool
measure (const struct store *store, dev_t device, struct free_space *space)
{
  int folder = open_folder (store, O_PATH | O_DIRECTORY);
  struct stat st;
  bool same = folder != -1 && fstat (folder, &st) == 0 && st.st_dev == device;
  bool known = free_space_of_file (same ? folder : store->fd, space);

  if (folder != -1)
    close (folder);
  return known;
}

enum store_margin
store_choose_margin (const struct store *store)
{
  if (store->is_device)
    return MARGIN_NONE;
  if (filesystem_is_zfs (store->fd))
    return MARGIN_ZFS;
  return free_space_is_system (store->fd) ? MARGIN_SYSTEM : MARGIN_NONE;
}

static uint64_t
smaller (uint64_t a, uint64_t b)
{
  return a < b ? a : b;
}

/* Returns the part of FREE_BYTES that is outside the margin. */
static uint64_t
without_margin (const struct store *store, uint64_t free_bytes,
                uint64_t total_bytes)
{
  uint64_t margin = 0;

  if (store->margin == MARGIN_ZFS)
    margin = total_bytes / MARGIN_PART;
  else if (store->margin == MARGIN_SYSTEM)
    margin = free_space_margin (total_bytes);
  return free_bytes - smaller (free_bytes, margin);
}

int
store_check_margin (struct store *store, uint64_t length)
{
  struct statvfs fs;

  if (store->margin == MARGIN_NONE ||
      (store->margin == MARGIN_SYSTEM &&
       atomic_fetch_sub (&store->credit_bytes, (int64_t) length) >=
         (int64_t) length) ||
      fstatvfs (store->fd, &fs) == -1 || fs.f_blocks == 0)
    return 0;
  uint64_t room = without_margin (store, (uint64_t) fs.f_bavail * fs.f_frsize,
                                  (uint64_t) fs.f_blocks * fs.f_frsize);

  store->credit_bytes = (int64_t) smaller (room / CREDIT_PART, CREDIT_BYTES);
  if (room >= length)
    return 0;
  errno = ENOSPC;
  return -1;
}

struct store_space
store_space (const struct store *store)
{
  struct store_space space = { 0 };
  struct free_space disk;
  struct stat st;

  if (store->is_device || fstat (store->fd, &st) == -1 ||
      !measure (store, st.st_dev, &disk))
    return space;
  space.used_bytes = (uint64_t) st.st_blocks * 512;
  space.free_bytes = without_margin (store, disk.free_bytes, disk.total_bytes);
  space.size_bytes = disk.total_bytes;
  return space;
}

bool
store_shares_disk (const struct store *store, const char *path)
{
  struct stat data, other;

  return !store->is_device && fstat (store->fd, &data) == 0 &&
    stat (path, &other) == 0 && data.st_dev == other.st_dev;
}

static bool
is_roomy (struct store_space space)
{
  return space.free_bytes >= space.size_bytes / ROOM_PART ||
    space.free_bytes >= ROOM_BYTES;
}

/* Writes an unnamed file, because the free space does not show a user's quota.
 * Returns false only if that fails for lack of room.
 */
static bool
probe_fits (const struct store *store)
{
  int fd = store->is_device ? -1 : open_folder (store, O_TMPFILE | O_RDWR);
  bool fits;

  if (fd == -1)
    return true;
  fits = fileio_write_zeros (fd, PROBE_BYTES, 0) == 0 ||
    !fileio_is_full (errno);
  close (fd);
  return fits;
}

void
store_fill_reserve (struct store *store, struct store_space space)
{
  if (is_roomy (space))
    metafile_fill_reserve (store->meta);
}

bool
store_metadata_lacks_room (struct store *store, int error)
{
  return fileio_is_full (error) && metafile_is_writable (store->meta);
}

bool
store_resume (struct store *store)
{
  sampler_writes_lost (store);
  if (store->checksums != NULL)
    checksums_doubt_recent (store->checksums);
  return is_roomy (store_space (store)) && probe_fits (store) &&
    commit_start_over (store->commit) == 0;
}
