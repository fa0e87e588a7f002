/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * local.h: a node's NBD server on a unix socket, for the proxy on the same
 * machine.  Only the node's own user and root can connect, and both can read
 * the keys anyway.  It serves the volume, and no snapshots.
 */
#ifndef DUET_LOCAL_H
#define DUET_LOCAL_H

#include "engine.h"

struct local;

/* Listens at PATH, but starts no thread.  Returns NULL with a message in ERROR
 * if it fails.
 */
struct local *local_new (const char *path, struct engine *engine, char *error,
                         size_t error_size);
/* Call this after engine_start.  Returns -1 with errno set if it fails. */
int local_start (struct local *local);
/* Gives requests in progress a moment to finish, and closes all connections.
 * Call this before engine_stop.
 */
void local_stop (struct local *local);
/* Call this after engine_stop.  LOCAL may be NULL. */
void local_free (struct local *local);

#endif /* DUET_LOCAL_H */
