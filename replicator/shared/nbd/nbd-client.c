/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-client.c: the client side of NBD's transmission phase.
 */
#include <errno.h>
#include <string.h>

#include "nbd-client.h"

void
nbd_client_request (uint8_t *at, const struct nbd_request_header *request)
{
  at = nbd_put (at, NBD_REQUEST_MAGIC, 4);
  at = nbd_put (at, request->flags, 2);
  at = nbd_put (at, request->command, 2);
  at = nbd_put (at, request->cookie, 8);
  at = nbd_put (at, request->offset, 8);
  nbd_put (at, request->length, 4);
}

void
nbd_client_disconnect (uint8_t *at)
{
  const struct nbd_request_header request = { .command = NBD_CMD_DISC };

  nbd_client_request (at, &request);
}

int
nbd_client_parse (const uint8_t *bytes, size_t count, struct nbd_reply *reply)
{
  uint64_t magic;

  memset (reply, 0, sizeof *reply);
  if (count < 4)
    return 0;
  magic = nbd_get (bytes, 4);
  if (magic == NBD_SIMPLE_MAGIC) {
    if (count < NBD_SIMPLE_BYTES)
      return 0;
    reply->header = NBD_SIMPLE_BYTES;
    reply->error = (uint32_t) nbd_get (bytes + 4, 4);
    reply->cookie = nbd_get (bytes + 8, 8);
    reply->done = true;
    return 1;
  }
  if (magic != NBD_CHUNK_MAGIC)
    return -1;
  if (count < NBD_CHUNK_BYTES)
    return 0;
  reply->header = NBD_CHUNK_BYTES;
  reply->structured = true;
  reply->done = (nbd_get (bytes + 4, 2) & NBD_REPLY_FLAG_DONE) != 0;
  reply->type = (uint16_t) nbd_get (bytes + 6, 2);
  reply->cookie = nbd_get (bytes + 8, 8);
  reply->length = (uint32_t) nbd_get (bytes + 16, 4);
  return 1;
}

int
nbd_client_errno (uint32_t error)
{
  switch (error) {
  case 0:
  case EPERM:
  case EIO:
  case ENOMEM:
  case EINVAL:
  case ENOSPC:
  case EOVERFLOW:
  case ENOTSUP:
  case ESHUTDOWN: return (int) error;
  default: return EINVAL;
  }
}
