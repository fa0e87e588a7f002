/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * address.h: HOST:PORT and [V6]:PORT, from text to socket addresses and
 * back.
 */
#ifndef DUET_ADDRESS_H
#define DUET_ADDRESS_H

#include <netdb.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

#include "net/lookup.h"

enum {
  ADDRESS_HOST_MAX = LOOKUP_HOST_MAX,
  ADDRESS_TEXT = 80, /* enough for a numeric HOST:PORT */
};

/* Copies the host of TEXT without its brackets.  link_check_address has
 * accepted TEXT.
 */
void address_host (const char *text, char host[ADDRESS_HOST_MAX + 1]);

/* Does the address, or does each address, belong to this machine's loopback
 * interface?
 */
bool address_is_local (const struct sockaddr *sockaddr);
bool address_is_loopback (const struct addrinfo *addresses);

/* Returns the addresses of TEXT in the order of getaddrinfo.  The caller frees
 * them with freeaddrinfo.  LISTEN is 1 if they are for bind, 0 if they are for
 * connect.  May ask a name server, and blocks until that answers.  Returns NULL
 * with a message in ERROR if there is none.
 */
struct addrinfo *address_resolve (const char *text, int listen, char *error,
                                  size_t error_size);

/* Begins to look up the host of TEXT in the background.  Returns NULL if there
 * is no memory.
 */
struct lookup *address_lookup (const char *text);

/* Writes SOCKADDR as a numeric HOST:PORT. */
void address_format (const struct sockaddr *sockaddr, socklen_t length,
                     char text[ADDRESS_TEXT]);

#endif /* DUET_ADDRESS_H */
