/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * server-address.h: finds out where nbdkit listens.  nbdkit does not tell its
 * plugins.
 */
#ifndef DUET_SERVER_ADDRESS_H
#define DUET_SERVER_ADDRESS_H

/* Deletes the unix socket of a server that was killed.  Otherwise nbdkit would
 * not start.  Call this before nbdkit listens.
 */
void server_address_remove_old (void);

/* Finds the URIs at which clients on this machine reach nbdkit.  Call this in
 * .after_fork, when nbdkit listens.  If other machines can connect without a
 * key, logs a warning that begins with WHO.
 */
void server_address_find (const char *who);
/* Returns the URIs that server_address_find found, one per line.  Before that
 * call, returns an empty string.  The string stays valid as long as the process
 * runs.
 */
const char *server_address_uris (void);
/* The same for the warning, which is empty if there is none. */
const char *server_address_exposure (void);

#endif /* DUET_SERVER_ADDRESS_H */
