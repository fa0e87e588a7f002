/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tunnel.h: reaches the control socket of a node on another host.
 */
#ifndef DUET_DUETCTL_TUNNEL_H
#define DUET_DUETCTL_TUNNEL_H

#include "remote.h"

/* The first argument with which duetctl is the other end of a tunnel. */
#define TUNNEL_RELAY "--relay"

/* Returns a socket of this machine that leads to the control socket PATH on
 * NODE, or NULL.  The caller frees the result.
 */
char *tunnel_open (const char *peer_via, const struct conf_node *node,
                   const char *path);
/* Connects standard input and output to the socket PATH.  0.8 first calls
 * it with NULL, as a test.  Returns the exit status.
 */
int tunnel_relay (const char *path);

#endif /* DUET_DUETCTL_TUNNEL_H */
