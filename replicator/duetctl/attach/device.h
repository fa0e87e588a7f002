/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * device.h: the kernel's NBD devices.  FOLDER is /sys/block, or another folder
 * in a test.
 */
#ifndef DUET_KERNEL_DEVICE_H
#define DUET_KERNEL_DEVICE_H

#include <stdint.h>

enum { DEVICE_NONE = -1 };

/* Returns the device with this backend (driver.h), or DEVICE_NONE. */
int device_find (const char *folder, const char *backend);
bool device_exists (const char *folder, int index);
bool device_is_connected (const char *folder, int index);

/* Returns the size, or 0 if the device is not connected. */
uint64_t device_size (const char *folder, int index);
/* Returns the process that attached the device, or 0 if it is not connected. */
unsigned device_process (const char *folder, int index);
/* Sets queue/io_timeout.  After a reconnect, the kernel resends a request of
 * the old connection when this time has passed.  Call this only while the
 * device is not connected, because some kernels first wait for all requests.
 * Returns false and sets errno after an error.
 */
bool device_set_timeout (const char *folder, int index, unsigned ms);
/* Tells udev to read the device and its partitions again. */
void device_announce (const char *folder, int index);

#endif /* DUET_KERNEL_DEVICE_H */
