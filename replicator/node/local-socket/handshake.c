/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * handshake.c: answers the options of a client.  Each handshake has a thread,
 * because the engine may need seconds to accept or refuse a client.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/notice.h"
#include "base/process.h"
#include "exportname.h"
#include "local-internal.h"
#include "net/descriptors.h"

enum {
  SILENT_S = 5,
  BLOCK_PREFERRED = 4096,
  BLOCK_MAX = 32 << 20,
  MESSAGE = 1024,
};

struct handshake {
  struct local_client *client;
  bool was_refused;
  int fd; /* the last descriptor that the client has sent, or -1 */
  char refusal[MESSAGE];
  char description[EXPORTNAME_DESCRIPTION_MAX];
  uint8_t received[2 * NBD_OPTION_MAX], answer[NBD_ANSWER_MAX];
};

/* The answer that opens the volume carries the descriptors for local reads. */
static bool
send_answer (const struct handshake *handshake, size_t length)
{
  const struct local_client *client = handshake->client;
  struct read_files files = client->opened != NULL
    ? engine_lend_copy (client->opened)
    : READ_FILES_NONE;
  bool is_sent = length == 0 ||
    read_page_send (client->conn.channel.fd, handshake->answer, length,
                    files) == (ssize_t) length;

  read_page_close_files (&files);
  return is_sent;
}

/* Receives exactly one message, so that the loop gets all requests. */
static bool
receive_message (struct handshake *handshake, struct nbd_message *message)
{
  const struct local_client *client = handshake->client;
  enum nbd_parsed parsed;
  size_t count = 0;

  while ((parsed = nbd_server_parse (&client->conn.nbd, handshake->received,
                                     count, message)) == NBD_PART) {
    ssize_t got = descriptors_receive (
      client->conn.channel.fd, handshake->received + count,
      message->size - count, &handshake->fd, 1);

    if (got <= 0)
      return false;
    count += (size_t) got;
  }
  return parsed == NBD_WHOLE;
}

static void
open_volume (struct handshake *handshake, const char *name)
{
  struct local_client *client = handshake->client;
  struct engine_client who = { .is_local = true,
                               .socket = client->conn.channel.fd };
  struct ucred peer;
  socklen_t length = sizeof peer;

  if (getsockopt (client->conn.channel.fd, SOL_SOCKET, SO_PEERCRED, &peer,
                  &length) == 0 &&
      peer.pid > 0) {
    who.process = (uint64_t) peer.pid;
    process_name (peer.pid, who.name, sizeof who.name);
  }
  client->opened = engine_open_for (client->local->engine, name, &who,
                                    handshake->refusal, MESSAGE);
  handshake->was_refused = client->opened == NULL;
  if (client->opened == NULL) {
    notice_error ("%s", handshake->refusal);
    client->conn.export.refusal = handshake->refusal;
    return;
  }
  engine_conn_describe (client->opened, handshake->description);
  client->conn.export.description = handshake->description;
  client->conn.export.size_bytes = engine_conn_size (client->opened);
}

/* Fills in what the answer to QUERY needs to know about the volume. */
static void
prepare_answer (struct handshake *handshake, struct nbd_query *query)
{
  struct local_client *client = handshake->client;
  uint32_t option = query->message->option;
  char name[EXPORTNAME_MAX + 1];

  client->conn.export.refusal = client->conn.export.description = NULL;
  if (nbd_server_opens (&client->conn.nbd, query, "", name, sizeof name) &&
      exportname_snapshot (name) == NULL)
    open_volume (handshake, name);
  else if (option == NBD_OPT_GO || option == NBD_OPT_INFO ||
           option == NBD_OPT_EXPORT_NAME)
    client->conn.export
      .refusal = "local-socket= is only for a proxy: use the node's NBD port";
  else if (option == NBD_OPT_DUET_ARENA) {
    arena_view_unmap (&client->arena);
    client->conn.nbd.has_arena = arena_view_map (&client->arena, handshake->fd);
  }
  else if (option == NBD_OPT_LIST) {
    /* This thread may have refused another client before. */
    (handshake->was_refused ? engine_describe_list : engine_describe) (
      client->local->engine, handshake->description);
    query->listed = handshake->description;
  }
}

static bool
negotiate (struct handshake *handshake)
{
  struct local_client *client = handshake->client;

  nbd_server_greeting (handshake->answer);
  if (!send_answer (handshake, NBD_GREETING_BYTES))
    return false;
  while (client->opened == NULL) {
    struct nbd_message message;
    struct nbd_query query = { .message = &message,
                               .bytes = handshake->received,
                               .export = &client->conn.export };
    enum nbd_next next;
    size_t length;

    if (!receive_message (handshake, &message))
      return false;
    prepare_answer (handshake, &query);
    next = nbd_server_answer (&client->conn.nbd, &query, handshake->answer,
                              &length);
    if (!send_answer (handshake, length) || next != NBD_GO_ON)
      return false;
  }
  return client->conn.nbd.phase == NBD_SERVING;
}

bool
local_handshake (struct local_client *client)
{
  const struct timeval limit = { .tv_sec = SILENT_S };
  struct handshake *handshake = malloc (sizeof *handshake);
  bool is_open;

  if (handshake == NULL)
    return false;
  handshake->client = client;
  handshake->was_refused = false;
  handshake->fd = -1;
  client->conn.export = (struct nbd_export){
    .flags = NBD_FLAG_HAS_FLAGS | NBD_FLAG_SEND_FLUSH | NBD_FLAG_SEND_FUA |
      NBD_FLAG_SEND_TRIM | NBD_FLAG_SEND_WRITE_ZEROES | NBD_FLAG_SEND_DF |
      NBD_FLAG_SEND_FAST_ZERO | NBD_FLAG_SEND_CACHE | NBD_FLAG_CAN_MULTI_CONN,
    .extents = true,
    .block_preferred = BLOCK_PREFERRED,
    .block_max = BLOCK_MAX,
  };
  setsockopt (client->conn.channel.fd, SOL_SOCKET, SO_RCVTIMEO, &limit,
              sizeof limit);
  setsockopt (client->conn.channel.fd, SOL_SOCKET, SO_SNDTIMEO, &limit,
              sizeof limit);
  socketfile_widen (client->conn.channel.fd);
  is_open = negotiate (handshake) &&
    fcntl (client->conn.channel.fd, F_SETFL, O_NONBLOCK) == 0;
  client->conn.export.refusal = client->conn.export.description = NULL;
  if (handshake->fd != -1)
    close (handshake->fd);
  free (handshake);
  return is_open;
}
