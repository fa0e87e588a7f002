/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * device-progress.h: do the block devices below the store complete requests?
 */
#ifndef DUET_DEVICE_PROGRESS_H
#define DUET_DEVICE_PROGRESS_H

#include <stdint.h>
#include <sys/types.h>

enum { DEVICE_PROGRESS_DEVICES = 2 }; /* of the data and of the metadata */

/* A call that takes so long has not been answered from a cache. */
enum { DEVICE_PROGRESS_WAIT_MS = 250 };

struct device_progress {
  dev_t devices[DEVICE_PROGRESS_DEVICES];
  uint64_t completed[DEVICE_PROGRESS_DEVICES];
};

/* DATA and META are the open files.  DATA may be a block device. */
void device_progress_start (struct device_progress *progress, int data,
                            int meta);

/* Returns true if a device has completed a request since the last call, and no
 * device stands still with requests in flight.  Reads only sysfs.  If the data
 * is in a file system without a device, SEEMS_TO_WORK takes its place.
 */
bool device_progress_poll (struct device_progress *progress,
                           bool seems_to_work);

#endif /* DUET_DEVICE_PROGRESS_H */
