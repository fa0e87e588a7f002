/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * detach.h: disconnects the device of an attached volume.
 */
#ifndef DUET_KERNEL_DETACH_H
#define DUET_KERNEL_DETACH_H

#include "driver.h"

/* Disconnects /dev/nbdINDEX as soon as nothing has it open.  DEVICES is
 * /sys/block, and BACKEND is the device's identifier.  Returns 0 or an errno.
 * If the device is still open after a few seconds, it stays attached, and the
 * result is EBUSY.
 */
int detach_unused (struct driver *driver, const char *devices, int index,
                   const char *backend);

#endif /* DUET_KERNEL_DETACH_H */
