/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fuzz-nbd.c: parses arbitrary bytes as the NBD stream from a client of the
 * proxy, and as the replies of a node (nbd-server.c, nbd-handshake.c,
 * nbd-client.c).  The input is:
 *
 *   0  u8  0x01 read-only, 0x02 extents, 0x0c TLS: off, on, required, 0x10
 *          there is no such export
 *   1  the client's bytes
 *
 * The bytes after a complete message must not affect how it is parsed.  The
 * client's parser must accept each reply that the server builds.
 */
#include <errno.h>

#include "fuzz.h"
#include "nbd/nbd-client.h"
#include "nbd/nbd-handshake.h"
#include "nbd/nbd-server.h"

enum { ALL_FLAGS = 0xdff };

static struct nbd_list list; /* the exports that the node has listed */

static void
try_request (const struct nbd_server *server, const struct nbd_message *request,
             const struct nbd_export *export)
{
  int error = nbd_server_check (server, request, export);
  uint8_t head[NBD_HEAD_MAX];
  size_t length = nbd_server_reply (server, request, error, 1, head);
  struct nbd_reply reply;

  assert (length <= sizeof head);
  assert (nbd_client_parse (head, length, &reply) == 1);
  assert (reply.cookie == request->cookie);
  assert (reply.done);
  if (!reply.structured)
    assert (nbd_client_errno (reply.error) == error);
  if (error != 0)
    return;
  assert (request->command <= NBD_CMD_BLOCK_STATUS);
  if (request->command != NBD_CMD_FLUSH)
    assert (request->offset + request->length <= export->size_bytes);
}

static void
try_client (const uint8_t *bytes, size_t size, unsigned how)
{
  struct nbd_export export = {
    .size_bytes = 1 << 20,
    .flags = (uint16_t) (ALL_FLAGS & ~(how & 1 ? 0 : NBD_FLAG_READ_ONLY)),
    .extents = (how & 2) != 0,
    .block_preferred = 4096,
    .block_max = 32 << 20,
    .refusal = how & 16 ? "there is none" : NULL,
  };
  struct nbd_server server = { .tls = (how >> 2 & 3) % 3,
                               .has_arena = how & 128 };
  static uint8_t answer[NBD_ANSWER_MAX];
  struct nbd_message message, again;
  enum nbd_next next = NBD_GO_ON;
  size_t length;

  while (next != NBD_HANG_UP &&
         nbd_server_parse (&server, bytes, size, &message) == NBD_WHOLE) {
    assert (message.size > 0);
    assert (message.size <= size);
    assert (nbd_server_parse (&server, bytes, message.size, &again) ==
            NBD_WHOLE);
    assert (memcmp (&message, &again, sizeof message) == 0);
    assert (nbd_server_parse (&server, bytes, message.size - 1, &again) ==
            NBD_PART);
    if (server.phase == NBD_SERVING)
      try_request (&server, &message, &export);
    else {
      struct nbd_query query = { &message, bytes, NULL, &list, NULL };

      if (nbd_server_needs_export (&server, &message))
        query.export = &export;
      next = nbd_server_answer (&server, &query, answer, &length);
      assert (length <= sizeof answer);
      if (next == NBD_START_TLS)
        server.secure = true;
    }
    assert (server.phase != NBD_SERVING || server.tls != NBD_TLS_REQUIRE ||
            server.secure);
    bytes += message.size;
    size -= message.size;
  }
}

/* Parses BYTES as a node's replies to NBD_OPT_GO. */
static void
try_node (const uint8_t *bytes, size_t size)
{
  struct nbd_handshake handshake = { .option = NBD_OPT_GO, .list = &list };
  enum nbd_handshake_progress progress = NBD_HANDSHAKE_NEXT;
  size_t length;

  nbd_handshake_greeting (bytes, size);
  while (progress == NBD_HANDSHAKE_NEXT) {
    progress = nbd_handshake_parse (&handshake, bytes, size, &length);
    if (progress == NBD_HANDSHAKE_PART || progress == NBD_HANDSHAKE_BROKEN)
      return;
    assert (length > 0);
    assert (length <= size);
    assert (length <= NBD_HANDSHAKE_ANSWER_MAX);
    assert (memchr (handshake.description, '\0',
                    sizeof handshake.description) != NULL);
    bytes += length;
    size -= length;
  }
}

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  struct nbd_reply reply;

  if (size < 1)
    return 0;
  list.count = 0;
  try_node (data + 1, size - 1);
  try_client (data + 1, size - 1, data[0]);
  if (nbd_client_parse (data + 1, size - 1, &reply) == 1)
    assert (reply.header <= size - 1);
  return 0;
}
