/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * listener.h: opens the sockets that listen for the peer or for HTTP clients.
 */
#ifndef DUET_LISTENER_H
#define DUET_LISTENER_H

#include <stdbool.h>
#include <stddef.h>

struct addrinfo;

/* Opens a socket in FDS for each of ADDRESSES, at most MAX.  They are the
 * addresses of NAME, the value of the option KEY.  Returns their number, or -1
 * with a message in ERROR; then none is open.
 *
 * With MAY_BE_ABSENT, this machine need not have the address yet.  So a node
 * with several paths starts even if one of its network cards is broken.
 */
int listener_open_all (const struct addrinfo *addresses, const char *key,
                       const char *name, bool may_be_absent, int fds[],
                       size_t max, char *error, size_t error_size);

#endif /* DUET_LISTENER_H */
