/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-listen.h: makes nbdkit listen for clients on several addresses.
 */
#ifndef DUET_NBD_LISTEN_H
#define DUET_NBD_LISTEN_H

#include <stddef.h>

/* Opens ADDRESSES, the value of nbd-listen=, and executes nbdkit again with
 * these sockets.  Call this before the plugin opens a file or starts a thread.
 * Returns 0 in the new program, or -1 with a message in ERROR.
 */
int nbd_listen (const char *addresses, char *error, size_t error_size);

#endif /* DUET_NBD_LISTEN_H */
