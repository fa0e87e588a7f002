/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * driver.h: commands to the kernel's NBD driver, over generic netlink.
 *
 * The driver stores a string for each device, the backend identifier.  A
 * command that reconfigures a device includes the identifier that the caller
 * expects.  The driver refuses the command if the two identifiers differ.
 */
#ifndef DUET_KERNEL_DRIVER_H
#define DUET_KERNEL_DRIVER_H

#include <stdint.h>

struct nl_sock;

struct driver {
  struct nl_sock *requests;
  struct nl_sock *events; /* NULL: the driver does not report events */
  int family;
};

struct driver_device {
  uint32_t index; /* number N of /dev/nbdN */
  const char *backend;
  uint64_t size_bytes;
  uint32_t block_bytes; /* logical block size */
  uint16_t flags;       /* NBD_FLAG_* that the server has sent */
};

/* The commands return 0 or an errno.  driver_open returns ENOENT if the module
 * nbd is not loaded.
 */
int driver_open (struct driver *driver);
void driver_close (struct driver *driver);

/* Creates the device without connecting it.  device_exists shows the result. */
void driver_create (struct driver *driver, uint32_t index);
/* Connects the device to SOCKET, an NBD connection after its handshake.  If the
 * connection is lost later, requests wait for a new one for WAIT_S seconds.
 * Returns EBUSY if the device is connected, or if a program has it open.
 */
int driver_connect (struct driver *driver, const struct driver_device *device,
                    int socket, uint64_t wait_s);
/* Changes nothing.  Returns EINVAL if the device was disconnected, or if its
 * backend identifier is no longer BACKEND.
 */
int driver_check (struct driver *driver, uint32_t index, const char *backend);
/* Gives the device a new connection.  If the old one still works, the device
 * keeps using it, and the call succeeds.  Returns EINVAL if the device's
 * backend identifier is no longer BACKEND.
 */
int driver_reconnect (struct driver *driver, uint32_t index,
                      const char *backend, int socket);
/* Sets how long requests wait for a new connection before they fail. */
int driver_set_wait (struct driver *driver, uint32_t index, const char *backend,
                     uint64_t wait_s);
/* Resizes the device, which must be connected.  Otherwise, Linux 6.12 waits for
 * all requests first, and blocks all other commands meanwhile.
 */
int driver_resize (struct driver *driver, uint32_t index, const char *backend,
                   uint64_t size_bytes);
/* While this is enabled, the kernel disconnects the device when its last user
 * closes it.  The kernel first writes the device's cached data.
 */
int driver_disconnect_on_close (struct driver *driver, uint32_t index,
                                const char *backend, bool enabled);
/* Disconnects the device.  Any pending requests fail. */
int driver_disconnect (struct driver *driver, uint32_t index);

/* Returns a file descriptor that becomes readable when a device has lost its
 * connection, or -1 if the driver does not report this.
 */
int driver_events (const struct driver *driver);
/* Reads all pending events.  Returns true if one reports a dead connection of
 * this device, or if events may have been lost.
 */
bool driver_read_link_dead (struct driver *driver, uint32_t index);

#endif /* DUET_KERNEL_DRIVER_H */
