/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * control-query.h: one request to the control socket of a node, and its answer.
 * Each of them is a JSON object in one line.
 */
#ifndef DUET_CONTROL_QUERY_H
#define DUET_CONTROL_QUERY_H

#include <jansson.h>
#include <stddef.h>

#include "base/schema.h"

struct control_query {
  int fd;     /* -1: not connected */
  char *text; /* the part of the answer that has arrived */
  size_t length;
};

/* Connects to the socket PATH.  This and each later call for QUERY block for at
 * most WAIT_S, which may be 0, and then fail with EAGAIN.  Returns false with
 * errno set after an error.
 */
bool control_query_connect (struct control_query *query, const char *path,
                            unsigned wait_s);

/* Returns false with errno set after an error. */
bool control_query_send (struct control_query *query, const json_t *request);

/* Returns the answer, or NULL with errno set:
 *
 *   EAGAIN      the answer is incomplete; the caller may call again
 *   EPROTO      the answer is invalid, so the server is probably no node
 *   ECONNRESET  the node has closed the connection
 */
json_t *control_query_receive (struct control_query *query);

/* The same two for structs.  The ANSWER is also parsed into ALSO. */
bool control_query_put (struct control_query *query, struct schema_ref request);
bool control_query_get (struct control_query *query, struct schema_ref answer,
                        struct schema_ref also);

/* Closes the connection, if there is one. */
void control_query_end (struct control_query *query);

#endif /* DUET_CONTROL_QUERY_H */
