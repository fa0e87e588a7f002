/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * free-space.c: asks the file system for its free space, and follows the block
 * devices below it in sysfs to find thin pools.
 */
#include "free-space.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "textfile.h"

enum {
  SECTOR = 512,
  /* The monitor renews the status each minute. */
  STATUS_VALID_S = 300,
  /* A block of a pool's metadata maps 252 chunks, and may be half empty. */
  CHUNKS_PER_METADATA_BLOCK = 126,
  LAYERS_MAX = 16,
  /* The margin for the system is this part, up to MARGIN_MIB. */
  MARGIN_PART = 20,
  MARGIN_MIB = 4096,
};

struct usage {
  uint64_t used, total;
};

struct thin_pool {
  const char *name;
  uint64_t chunk_bytes;
  struct usage data;     /* in chunks */
  struct usage metadata; /* in blocks */
};

/* Parses the pool's line in STATUS, which has the form
 *   NAME: 0 SECTORS thin-pool ID USED/TOTAL USED/TOTAL ROOT MODE ...
 * The first pair is the metadata.  See thin-provisioning.rst of Linux.
 */
static bool
read_pool (const char *status, struct thin_pool *pool)
{
  const size_t length = strlen (pool->name);
  const char *line = status;
  uint64_t sectors;
  char mode[32];

  while (strncmp (line, pool->name, length) != 0 || line[length] != ':') {
    line = strchr (line, '\n');
    if (line++ == NULL)
      return false;
  }
  if (sscanf (line + length,
              ": 0 %" SCNu64 " thin-pool %*u %" SCNu64 "/%" SCNu64 " %" SCNu64
              "/%" SCNu64 " %*s %31s",
              &sectors, &pool->metadata.used, &pool->metadata.total,
              &pool->data.used, &pool->data.total, mode) != 6 ||
      pool->data.total == 0 || pool->metadata.total == 0)
    return false;
  pool->chunk_bytes = sectors / pool->data.total * SECTOR;
  /* A pool with full or damaged metadata is read-only. */
  if (strcmp (mode, "ro") == 0)
    pool->metadata.used = pool->metadata.total;
  else if (strcmp (mode, "out_of_data_space") == 0)
    pool->data.used = pool->data.total;
  return true;
}

/* One unit of USAGE provides room for UNIT_BYTES of data. */
static void
limit_by (struct free_space *space, const struct thin_pool *pool,
          enum free_space_part part, struct usage usage, uint64_t unit_bytes)
{
  const uint64_t free_bytes = (usage.total - usage.used) * unit_bytes;
  const unsigned percent = (unsigned) (usage.used * 100 / usage.total);

  if (free_bytes < space->free_bytes) {
    space->total_bytes -= space->free_bytes - free_bytes;
    space->free_bytes = free_bytes;
  }
  if (percent > space->used_percent) {
    space->fullest = part;
    space->used_percent = percent;
    snprintf (space->thin_pool, sizeof space->thin_pool, "%s", pool->name);
  }
}

/* DEVICE is an open folder of sysfs. */
static void
limit_if_pool (struct free_space *space, int device, const char *status)
{
  char name[FREE_SPACE_NAME + 1] = "";
  struct thin_pool pool = { .name = name };
  int fd = openat (device, "dm/name", O_RDONLY | O_CLOEXEC);

  if (fd == -1)
    return;
  bool named = read (fd, name, sizeof name - 1) > 0;

  close (fd);
  name[strcspn (name, "\n")] = '\0';
  if (!named || !read_pool (status, &pool))
    return;
  limit_by (space, &pool, FREE_SPACE_THIN_DATA, pool.data, pool.chunk_bytes);
  limit_by (space, &pool, FREE_SPACE_THIN_METADATA, pool.metadata,
            CHUNKS_PER_METADATA_BLOCK * pool.chunk_bytes);
}

/* Checks the device at PATH, relative to FOLDER, and all devices below it. */
static void
limit_by_stack (struct free_space *space, int folder, const char *path,
                const char *status, unsigned layers)
{
  int device = layers > 0 ? openat (folder, path, O_PATH | O_CLOEXEC) : -1;
  struct dirent **lower;
  int count;

  if (device == -1)
    return;
  limit_if_pool (space, device, status);
  if (faccessat (device, "partition", F_OK, 0) == 0)
    limit_by_stack (space, device, "..", status, layers - 1);
  count = scandirat (device, "slaves", &lower, NULL, NULL);
  for (int i = 0; i < count; i++) {
    char link[sizeof "slaves/" + NAME_MAX];

    snprintf (link, sizeof link, "slaves/%s", lower[i]->d_name);
    if (lower[i]->d_name[0] != '.')
      limit_by_stack (space, device, link, status, layers - 1);
    free (lower[i]);
  }
  if (count != -1)
    free (lower);
  close (device);
}

void
free_space_limit (struct free_space *space, const char *device,
                  const char *status)
{
  struct textfile file;
  struct stat st;

  if (stat (status, &st) == -1 ||
      imaxabs (time (NULL) - st.st_mtime) > STATUS_VALID_S ||
      textfile_read (status, &file) != NULL)
    return;
  limit_by_stack (space, AT_FDCWD, device, file.text, LAYERS_MAX);
  textfile_free (&file);
}

bool
free_space_is_system (int fd)
{
  static const char *const folders[] = { "/", "/var", "/var/lib",
                                         "/var/lib/duet-witness" };
  struct stat file, folder;

  if (fstat (fd, &file) == -1)
    return false;
  for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++)
    if (stat (folders[i], &folder) == 0 && folder.st_dev == file.st_dev)
      return true;
  return false;
}

uint64_t
free_space_margin (uint64_t total_bytes)
{
  const uint64_t part = total_bytes / MARGIN_PART;
  const uint64_t most = (uint64_t) MARGIN_MIB << 20;

  return part < most ? part : most;
}

static bool
ask_file_system (int fd, struct free_space *space)
{
  struct statvfs fs;

  if (fstatvfs (fd, &fs) == -1 || fs.f_blocks == 0)
    return false;
  const uint64_t used = fs.f_blocks > fs.f_bfree ? fs.f_blocks - fs.f_bfree : 0;

  *space = (struct free_space){
    .free_bytes = (uint64_t) fs.f_bavail * fs.f_frsize,
    .total_bytes = (uint64_t) fs.f_blocks * fs.f_frsize,
    /* As in df(1), space that is reserved for root does not count. */
    .used_percent = used > 0 ? (unsigned) (used * 100 / (used + fs.f_bavail))
                             : 0,
  };
  return true;
}

bool
free_space_of_file (int fd, struct free_space *space)
{
  char device[64];
  struct stat st;

  if (fstat (fd, &st) == -1)
    return false;
  const dev_t number = S_ISBLK (st.st_mode) ? st.st_rdev : st.st_dev;

  if (S_ISBLK (st.st_mode))
    *space = (struct free_space){ .free_bytes = UINT64_MAX,
                                  .total_bytes = UINT64_MAX };
  else if (!ask_file_system (fd, space))
    return false;
  snprintf (device, sizeof device, "/sys/dev/block/%u:%u", major (number),
            minor (number));
  free_space_limit (space, device, FREE_SPACE_THIN_STATUS);
  return space->free_bytes != UINT64_MAX;
}

bool
free_space_of_path (const char *path, struct free_space *space)
{
  int fd = open (path, O_PATH | O_CLOEXEC);
  bool known = fd != -1 && free_space_of_file (fd, space);

  if (known && free_space_is_system (fd)) {
    uint64_t margin = free_space_margin (space->total_bytes);

    space->margin_bytes = margin < space->free_bytes ? margin
                                                     : space->free_bytes;
  }
  if (fd != -1)
    close (fd);
  return known;
}
