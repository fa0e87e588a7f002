/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-limit.c: saves the size of a snapshot that is smaller than the data
 * file.  After a rollback to a snapshot from before a resize, the volume is
 * smaller than its data file, and so are new snapshots.
 *
 * The file ID.limit has the size as a decimal number and a newline.  Earlier
 * releases ignore this file, and show the snapshot padded with zeros.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "snapshot-internal.h"

static char *
limit_path (const struct snapshots *snapshots, uint64_t id)
{
  char *path;

  if (asprintf (&path, "%s/%016" PRIx64 ".limit", snapshots->folder, id) == -1)
    abort ();
  return path;
}

int
snapshot_limit_write (const struct snapshots *snapshots,
                      const struct snapshot *snapshot)
{
  char *path;
  int fd;
  bool written;

  if (snapshot->limit == 0)
    return 0;
  path = limit_path (snapshots, snapshot->label.id);
  fd = open (path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOCTTY, 0600);
  free (path);
  if (fd == -1)
    return -1;
  written = dprintf (fd, "%" PRIu64 "\n", snapshot->limit) > 0 &&
    fsync (fd) == 0;
  if (close (fd) == -1)
    written = false;
  return written ? 0 : -1;
}

void
snapshot_limit_read (const struct snapshots *snapshots,
                     struct snapshot *snapshot)
{
  char *path = limit_path (snapshots, snapshot->label.id);
  FILE *file = fopen (path, "re");

  free (path);
  if (file == NULL)
    return;
  if (fscanf (file, "%" SCNu64, &snapshot->limit) != 1 ||
      snapshot->limit >= snapshot->size)
    snapshot->limit = 0;
  fclose (file);
}

void
snapshot_limit_remove (const struct snapshots *snapshots, uint64_t id)
{
  char *path = limit_path (snapshots, id);
  int saved = errno;

  unlink (path);
  free (path);
  errno = saved;
}
