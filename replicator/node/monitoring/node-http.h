/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-http.h: the HTTP server of a node, with its web page, metrics, status
 * and health (docs/metrics.md).
 */
#ifndef DUET_NODE_HTTP_H
#define DUET_NODE_HTTP_H

#include <stdbool.h>
#include <stddef.h>

struct engine;
struct node_http;

/* Opens the socket at ADDRESS (HOST:PORT).  EXPOSE: other machines may connect.
 * Returns NULL with a message in ERROR if it fails.
 */
struct node_http *node_http_new (const char *address, bool expose, char *error,
                                 size_t error_size);
/* Starts the thread.  Call this after the start of ENGINE.  Returns -1 with
 * errno if it fails.
 */
int node_http_start (struct node_http *node, struct engine *engine);
/* Call this before engine_stop. */
void node_http_stop (struct node_http *node);
void node_http_free (struct node_http *node);

#endif /* DUET_NODE_HTTP_H */
