/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * attachment.h: makes a volume a block device of this machine.  While the proxy
 * is away, requests to the device wait.  The device grows with the volume.
 */
#ifndef DUET_KERNEL_ATTACHMENT_H
#define DUET_KERNEL_ATTACHMENT_H

#include <stddef.h>

#include "device.h"
#include "driver.h"

enum { ATTACHMENT_NAME = 300, ATTACHMENT_ERROR = 512 };

struct attachment {
  const char *volume;
  const char *proxy;   /* path of the proxy's socket */
  const char *devices; /* the folder /sys/block */
  int index;           /* number of the device; DEVICE_NONE: any free one */
  struct driver *driver;
};

/* Returns the name of the device of VOLUME: its backend identifier (driver.h),
 * which is also its symlink in /dev.
 */
void attachment_name (const char *volume, char name[ATTACHMENT_NAME]);

/* Attaches the volume, if it is not attached yet, and keeps its device
 * connected until a user detaches it.  Reports on standard output.  Returns
 * false with a message in ERROR if the volume could not be attached.
 *
 * The process must not use the device: it would deadlock, because requests wait
 * until this function reconnects.
 */
bool attachment_keep (struct attachment *attachment,
                      char error[ATTACHMENT_ERROR]);

#endif /* DUET_KERNEL_ATTACHMENT_H */
