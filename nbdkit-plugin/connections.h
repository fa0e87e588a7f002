/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * connections.h: connection handling that nbdkit does not have: ends dead and
 * idle connections, and reserves file descriptors.
 */
#ifndef DUET_CONNECTIONS_H
#define DUET_CONNECTIONS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* nbdkit's .preconnect: refuses a client while few descriptors are left. */
int connections_preconnect (int readonly);

/* Sets NAME to the address or the process of the client that is connecting, or
 * to "" if that is unknown.  Returns true if the client uses a unix socket.
 */
bool connection_client (char *name, size_t size);
/* Returns the process id of the client that is connecting, or 0 if the client
 * does not use a unix socket.
 */
int64_t connection_process (void);

/* Sets the connection that this thread works for.  CLOSED is that connection's
 * flag for connection_check_closed; NULL: no connection.
 */
void connection_enter (atomic_bool *closed);
/* Returns true if the client of the connection that connection_enter has set
 * has disconnected, or if the server is shutting down.  Remembers a true result
 * in the connection's flag.
 */
bool connection_check_closed (void);

/* Ends connections of dead clients from now on, and idle ones when the server
 * shuts down.  If requests are still in progress then, another thread calls
 * END_REQUESTS.  Call this in .after_fork.  Returns 0, or -1 with errno set.
 */
int connections_start (void (*end_requests) (void));
/* Stops the thread of connections_start.  Call it in .unload.  In .cleanup it
 * would be too early: nbdkit may have just accepted a connection, and then
 * waits for its end.
 */
void connections_stop (void);

#endif /* DUET_CONNECTIONS_H */
