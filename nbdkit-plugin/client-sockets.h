/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-sockets.h: the sockets of nbdkit's clients.
 */
#ifndef DUET_CLIENT_SOCKETS_H
#define DUET_CLIENT_SOCKETS_H

#include <sys/socket.h>

/* Remembers the listening sockets that were opened since the last call.  SERVER
 * is true if nbdkit has opened them for clients, and false if the plugin has
 * opened them for itself.  Call this in .get_ready and .after_fork, before the
 * plugin starts threads.
 */
void client_sockets_note (bool server);

/* Calls CALL with the address of each listening socket of nbdkit. */
void client_sockets_listeners (void (*call) (const struct sockaddr *address,
                                             void *opaque),
                               void *opaque);

/* Calls CALL for the socket of each client.  CALL may shut the socket down.
 * Any thread may call this.  Returns the number of clients.
 */
unsigned client_sockets_each (void (*call) (int fd, int argument),
                              int argument);
/* The same for the sockets on which nbdkit listens. */
void client_sockets_each_listener (void (*call) (int fd, int argument),
                                   int argument);

#endif /* DUET_CLIENT_SOCKETS_H */
