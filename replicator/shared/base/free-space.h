/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * free-space.h: the free space of a file system.  If the file system is on a
 * thin volume of LVM, the thin pool can get full first.
 */
#ifndef DUET_FREE_SPACE_H
#define DUET_FREE_SPACE_H

#include <stdint.h>

/* Only root can query a thin pool.  So duetctl saves the output of
 * `dmsetup status` in this file, where the nodes can read it too.
 */
#define FREE_SPACE_THIN_STATUS "/run/duet-thin-pools"

enum { FREE_SPACE_NAME = 128 }; /* for the name of a device-mapper device */

enum free_space_part {
  FREE_SPACE_FILE_SYSTEM,
  FREE_SPACE_THIN_DATA,
  FREE_SPACE_THIN_METADATA,
};

struct free_space {
  uint64_t free_bytes;   /* what an unprivileged user can still write */
  uint64_t total_bytes;  /* without the room that a thin pool cannot provide */
  uint64_t margin_bytes; /* of free_bytes, for the system; only for a path */

  enum free_space_part fullest;
  unsigned used_percent;           /* of the fullest part */
  char thin_pool[FREE_SPACE_NAME]; /* if that part belongs to a thin pool */
};

/* Measures the file system of the open file FD, or of PATH.  For a block
 * device, measures only the thin pool below it.  Returns false if the space is
 * unknown.
 */
bool free_space_of_file (int fd, struct free_space *space);
bool free_space_of_path (const char *path, struct free_space *space);

/* Does the file share its file system with the operating system or etcd? */
bool free_space_is_system (int fd);
/* Returns how much of such a file system the volumes leave free. */
uint64_t free_space_margin (uint64_t total_bytes);

/* Limits SPACE by each thin pool below a block device.  DEVICE is the device's
 * folder in sysfs.  STATUS is a file like FREE_SPACE_THIN_STATUS, and is
 * ignored if it is some minutes old.  Public for the unit test.
 */
void free_space_limit (struct free_space *space, const char *device,
                       const char *status);

#endif /* DUET_FREE_SPACE_H */
