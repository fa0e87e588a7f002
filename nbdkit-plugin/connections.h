/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * connections.h: connection handling that nbdkit does not have: ends dead and
 * idle connections, and reserves file descriptors.
 */
#ifndef DUET_CONNECTIONS_H
#define DUET_CONNECTIONS_H

#include <stdatomic.h>

#include "engine.h"

/* Does the server stop?  It then admits no client. */
bool connections_are_stopping (void);

/* nbdkit's .preconnect: refuses a client while few descriptors are left. */
int connections_preconnect (int readonly);

/* Fills in what is known of the client that is connecting. */
void connection_client (struct engine_client *client);

/* Records which connection this thread is serving.  CLOSED points to the
 * connection's flag, in which connection_check_closed caches its result.  Pass
 * NULL if the thread is not serving a connection.
 */
void connection_enter (atomic_bool *closed);
/* Returns true if this thread's client (see connection_enter) has disconnected,
 * or if the server is shutting down.  A true result is cached in the
 * connection's flag.
 */
bool connection_check_closed (void);

/* Can nbdkit process several requests of a connection at a time? */
bool connections_can_be_parallel (void);

/* Closes the connection of this thread, whose request has failed with
 * ESHUTDOWN.  If the server is stopping, the request gets no answer, so that
 * the client can repeat it after the restart.
 */
void connection_end (void);

/* Starts a thread that closes the connections of dead clients.  It calls CHECK
 * every KEEPALIVE_CHECK_S.  The thread also handles the
 * signals that stop nbdkit: it closes all connections, and calls END_REQUESTS
 * after a grace period to abort the remaining requests.  Call this in
 * .after_fork.  Returns 0, or -1 with errno set.
 */
int connections_start (void (*check) (void), void (*end_requests) (void));
/* Stops the thread that connections_start created.  Call this in .unload, not
 * in .cleanup: nbdkit may have just accepted a connection, and would wait for
 * it with no thread left to close it.
 */
void connections_stop (void);

#endif /* DUET_CONNECTIONS_H */
