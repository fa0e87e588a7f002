/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-client.h: the client side of NBD's transmission phase: creates requests
 * and parses replies.  This module makes no system calls.
 */
#ifndef DUET_NBD_CLIENT_H
#define DUET_NBD_CLIENT_H

#include <stddef.h>
#include <stdint.h>

#include "nbd-protocol.h"

struct nbd_request_header {
  enum nbd_command command;
  uint32_t flags; /* NBD_CMD_FLAG_* */
  uint64_t cookie, offset;
  uint32_t length;
};

/* These encode REQUEST, or an NBD_CMD_DISC request, into the buffer AT, which
 * must have room for NBD_REQUEST_BYTES.
 */
void nbd_client_request (uint8_t *at, const struct nbd_request_header *request);
void nbd_client_disconnect (uint8_t *at);

/* The header of a simple reply, or of a chunk of a structured reply. */
struct nbd_reply {
  uint64_t cookie;
  size_t header; /* bytes of the header */
  /* Bytes of the payload; 0 for a simple reply, which has no length field. */
  uint32_t length;
  uint32_t error; /* errno of a simple reply */
  uint16_t type;  /* NBD_REPLY_TYPE_* of a structured reply */
  bool structured;
  bool done; /* this is the last part of the reply */
};

/* Parses the header of a reply.  Returns 1 on success, 0 if the header is
 * incomplete, or -1 if it is invalid.
 */
int nbd_client_parse (const uint8_t *bytes, size_t count,
                      struct nbd_reply *reply);

/* Converts an error of the protocol to an errno, like libnbd. */
int nbd_client_errno (uint32_t error);

#endif /* DUET_NBD_CLIENT_H */
