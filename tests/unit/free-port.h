/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * free-port.h: ports for the servers of unit tests.
 */
#ifndef DUET_FREE_PORT_H
#define DUET_FREE_PORT_H

#include <check.h>
#include <netinet/in.h>
#include <stdint.h>
#include <sys/socket.h>

/* Returns a port on which nothing listens.  Its socket stays open, so that the
 * kernel gives the port to no other process.  A server with SO_REUSEADDR can
 * still listen there.
 */
static inline uint16_t
free_port (void)
{
  struct sockaddr_in address = { .sin_family = AF_INET,
                                 .sin_addr.s_addr = htonl (INADDR_LOOPBACK) };
  socklen_t length = sizeof address;
  int fd = socket (AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;

  ck_assert_int_eq (bind (fd, (struct sockaddr *) &address, length), 0);
  ck_assert_int_eq (setsockopt (fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on),
                    0);
  ck_assert_int_eq (getsockname (fd, (struct sockaddr *) &address, &length), 0);
  return ntohs (address.sin_port);
}

#endif /* DUET_FREE_PORT_H */
