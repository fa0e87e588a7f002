/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * lookup.h: looks up the addresses of a host in the background.  The caller
 * never waits for a name server: it uses the addresses that are known.  This is
 * important if the machine's own disk is on the volume.
 *
 * Only one thread at a time may use a lookup.
 */
#ifndef DUET_LOOKUP_H
#define DUET_LOOKUP_H

#include <stddef.h>
#include <sys/socket.h>

enum {
  LOOKUP_HOST_MAX = 255, /* length of a host name */
  LOOKUP_PORT_MAX = 5,   /* digits of a port */
  LOOKUP_ADDRESSES = 8,  /* any further addresses are ignored */
};

struct lookup_address {
  struct sockaddr_storage sockaddr;
  socklen_t length;
};

struct lookup;

/* Creates a lookup.  HOST is a name or an IP address, PORT a number.  Returns
 * NULL if there is no memory.
 */
struct lookup *lookup_new (const char *host, const char *port);
void lookup_free (struct lookup *lookup);

/* Reads the result of the last request.  Begins a new one at most every 2
 * seconds.  Never blocks.  Call this only after fork, because it starts a
 * thread.
 */
void lookup_refresh (struct lookup *lookup);

/* Is the host an IP address? */
bool lookup_is_fixed (const struct lookup *lookup);

/* Is the first request still in progress? */
bool lookup_first_is_pending (const struct lookup *lookup);

/* Copies the addresses and returns their number.  The preferred one is first.
 * Then IPv4 and IPv6 alternate (RFC 8305); otherwise the order is that of the
 * system (RFC 6724).
 */
size_t lookup_addresses (const struct lookup *lookup,
                         struct lookup_address addresses[LOOKUP_ADDRESSES]);

/* Is ADDRESS one of the host's addresses?  Its port is ignored. */
bool lookup_has (const struct lookup *lookup,
                 const struct lookup_address *address);

/* Makes ADDRESS, which is known to work, the preferred address.  The port in
 * ADDRESS is ignored.  ADDRESS also serves as the fallback if the name was
 * never resolved.
 */
void lookup_prefer (struct lookup *lookup,
                    const struct lookup_address *address);

/* Returns why the last request has failed, as static text, or NULL.  Older
 * addresses may still be known.
 */
const char *lookup_error (const struct lookup *lookup);

#endif /* DUET_LOOKUP_H */
