/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * server-address.h: finds out where nbdkit listens.  nbdkit does not tell its
 * plugins.
 */
#ifndef DUET_SERVER_ADDRESS_H
#define DUET_SERVER_ADDRESS_H

/* Call this in .config_complete.  Deletes the unix socket of a server that was
 * killed, because nbdkit would not start otherwise.  Unless INSECURE, refuses a
 * port that other machines could use without a key, and then returns -1.
 */
int server_address_prepare (bool insecure);
void server_address_free (void);

/* With a key but without --tls, nbdkit also accepts clients without TLS.  Logs
 * an error and returns false for such a client.
 */
bool server_address_admits (bool is_tls);

/* Finds the URIs at which clients on this machine reach nbdkit.  Call this in
 * .after_fork, when nbdkit listens.  Refuses the same ports as
 * server_address_prepare.  If one is allowed, logs a warning.
 */
int server_address_find (void);
/* Returns the URIs that server_address_find found, one per line.  Before that
 * call, returns an empty string.  The string stays valid as long as the process
 * runs.
 */
const char *server_address_uris (void);
/* The same for the warning, which is empty if there is none. */
const char *server_address_exposure (void);

#endif /* DUET_SERVER_ADDRESS_H */
