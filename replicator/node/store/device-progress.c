/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * device-progress.c: reads the kernel's counters of a block device.
 *
 * If many volumes share a disk, one request can wait long in its queue.  The
 * counters include the requests of all volumes, and no hit in the page cache.
 * ZFS, btrfs and NFS have no such device.  There, the sign of progress is a
 * call of any node that has waited for the disk, and has then succeeded.
 */
#include "device-progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

struct counters {
  uint64_t completed, in_flight;
};

static dev_t
device_of (int fd)
{
  struct stat st;

  if (fstat (fd, &st) == -1)
    return 0;
  return S_ISBLK (st.st_mode) ? st.st_rdev : st.st_dev;
}

/* The kernel's Documentation/block/stat.rst lists the fields.  A flush counts
 * as a write.  Returns zeros if DEVICE has no counters.
 */
static struct counters
read_counters (dev_t device)
{
  uint64_t reads = 0, writes = 0, in_flight = 0, discards = 0;
  char path[64];

  snprintf (path, sizeof path, "/sys/dev/block/%u:%u/stat", major (device),
            minor (device));
  FILE *file = fopen (path, "re");

  if (file == NULL)
    return (struct counters){ 0, 0 };
  int fields = fscanf (file,
                       "%" SCNu64 " %*s %*s %*s %" SCNu64
                       " %*s %*s %*s %" SCNu64 " %*s %*s %" SCNu64,
                       &reads, &writes, &in_flight, &discards);

  fclose (file);
  return fields < 3 ? (struct counters){ 0, 0 }
                    : (struct counters){ reads + writes + discards, in_flight };
}

void
device_progress_start (struct device_progress *progress, int data, int meta)
{
  *progress = (struct device_progress){ .devices = { device_of (data),
                                                     device_of (meta) } };
}

bool
device_progress_poll (struct device_progress *progress, bool seems_to_work)
{
  unsigned count = progress->devices[0] == progress->devices[1] ? 1 : 2;
  bool advances = seems_to_work && major (progress->devices[0]) == 0;
  bool stands_still = false;

  for (unsigned i = 0; i < count; i++) {
    struct counters now = read_counters (progress->devices[i]);

    if (now.completed != progress->completed[i])
      advances = true;
    else if (now.in_flight > 0)
      stands_still = true;
    progress->completed[i] = now.completed;
  }
  return advances && !stands_still;
}
