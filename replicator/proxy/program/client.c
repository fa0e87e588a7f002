/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client.c: a connection of a client, from the greeting to the last answer.
 *
 *   data --> input --> client-request.c --> queue of answers --> data
 *
 * If a client has too many requests in progress, nothing more is read from it.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "client-internal.h"
#include "net/keepalive.h"
#include "base/notice.h"
#include "proxy/program-id.h"

enum { SILENT_US = 5000000 };

/* ----------------------------------------------------------------- common */

void
clients_init (struct clients *clients, struct proxy *proxy, bool read_only)
{
  *clients = (struct clients){ .proxy = proxy, .read_only = read_only };
  TAILQ_INIT (&clients->all);
  TAILQ_INIT (&clients->scheduled);
  STAILQ_INIT (&clients->spare);
}

void
client_schedule (struct client *client)
{
  if (client->is_scheduled)
    return;
  client->is_scheduled = true;
  TAILQ_INSERT_TAIL (&client->clients->scheduled, client, scheduled);
}

void
client_watch (struct client *client, uint32_t events)
{
  if (events == client->events || client->stage == CLIENT_DISCONNECTED)
    return;
  proxy_watch (client->clients->proxy, client->conn.channel.fd, events,
               &client->source, true);
  client->events = events;
}

/* ---------------------------------------------------------------- the end */

void
client_close (struct client *client)
{
  bool waits;

  if (client->stage == CLIENT_DISCONNECTED)
    return;
  waits = client->stage == CLIENT_WAITS;
  if (client->stage == CLIENT_CLAIMS)
    proxy_cancel_claim (client->clients->proxy);
  client->stage = CLIENT_DISCONNECTED;
  client_cancel_export (client, waits);
  channel_close (&client->conn.channel);
  buffer_input_free (&client->conn.input);
  nbd_conn_drop (&client->conn);
  /* clients_flush frees the client when its last task has ended. */
  client_schedule (client);
}

static void
free_client (struct client *client)
{
  TAILQ_REMOVE (&client->clients->all, client, all);
  client->clients->count--;
  proxy_end_user (client->clients->proxy, &client->user, client->closes);
  free (client);
}

/* ---------------------------------------------------------------- answers */

/* Sends the answers, until the socket is full. */
static void
write_answers (struct client *client)
{
  int error = nbd_conn_send (&client->conn);

  if (error == 0)
    client_watch (client, client->events & ~(uint32_t) EPOLLOUT);
  else if (error == EAGAIN)
    client_watch (client, client->events | EPOLLOUT);
  else
    client_close (client);
}

/* --------------------------------------------------------------- handshake */

/* Detects a client that is a kernel device set up by duetctl attach: its export
 * name contains a process id.  Only local clients may supply such an id.
 */
static void
identify_device (struct client *client, const struct nbd_message *option)
{
  const struct nbd_query query = {
    .message = option, .bytes = buffer_input_bytes (&client->conn.input)
  };
  char pid[16];
  unsigned long number;

  if (!program_is_local (client->user.id) ||
      !nbd_server_opens (&client->conn.nbd, &query, EXPORTNAME_DEVICE, pid,
                         sizeof pid))
    return;
  number = strtoul (pid, NULL, 10);
  if (number > 0 && number <= INT32_MAX)
    client->user.id = program_id_of_device ((uint32_t) number);
}

/* Processes an option.  MESSAGE is at the beginning of the receive buffer. */
static void
take_option (struct client *client, const struct nbd_message *message)
{
  static uint8_t bytes[NBD_ANSWER_MAX];
  struct nbd_query query = {
    .message = message, .bytes = buffer_input_bytes (&client->conn.input)
  };
  enum nbd_next next;
  size_t length;

  query.export = client_export (client, message, &query.snapshots);
  next = nbd_server_answer (&client->conn.nbd, &query, bytes, &length);
  client_answered (client, message);
  if (length > 0 && !client_send (client, bytes, length))
    next = NBD_HANG_UP;
  if (next == NBD_HANG_UP)
    client->stage = CLIENT_ENDS;
  if (next == NBD_START_TLS)
    client->stage = CLIENT_STARTS_TLS;
}

/* ------------------------------------------------------------------ bytes */

void
client_take_messages (struct client *client)
{
  struct input *input = &client->conn.input;
  struct nbd_message message;
  enum nbd_parsed parsed;

  if (client->clients->paused)
    return;
  while (client->stage == CLIENT_READS) {
    parsed = nbd_conn_parse (&client->conn, &message);
    if (parsed == NBD_BROKEN) {
      notice_error (
        "a client broke the NBD protocol: its connection is closed");
      client_close (client);
      return;
    }
    if (parsed == NBD_PART)
      break;
    if (nbd_conn_is_full (&client->conn, &message)) {
      client_watch (client,
                    client->events & ~(uint32_t) (EPOLLIN | EPOLLRDHUP));
      return;
    }
    if (client_take_claim (client, &message)) {
      if (client->stage == CLIENT_READS)
        continue;
      client_watch (client, (client->events & EPOLLOUT) | EPOLLRDHUP);
      return;
    }
    if (client->conn.nbd.phase != NBD_SERVING)
      identify_device (client, &message);
    if (client_await_export (client, &message)) {
      client_watch (client, (client->events & EPOLLOUT) | EPOLLRDHUP);
      return;
    }
    if (client->conn.nbd.phase == NBD_SERVING)
      client_take_request (client, &message);
    else
      take_option (client, &message);
    input->begin += message.size;
  }
  if (client->stage == CLIENT_ENDS)
    client_schedule (client);
  client_watch (client,
                (client->events & EPOLLOUT) |
                  (client->stage == CLIENT_READS ? EPOLLIN | EPOLLRDHUP : 0));
}

void
client_end_reading (struct client *client)
{
  client->stage = CLIENT_ENDS;
  client_watch (client, client->events & EPOLLOUT);
  client_schedule (client);
}

/* Handles end of file without NBD_CMD_DISC: cancels the client's requests. */
static void
on_end (struct client *client)
{
  struct task *task;

  TAILQ_FOREACH (task, &client->inflight, inflight)
    proxy_drop (&task->request);
  client_end_reading (client);
}

static void
receive (struct client *client)
{
  bool is_filled;

  do {
    ssize_t count = nbd_conn_receive (&client->conn);

    if (count == 0)
      return;
    if (count == -1 && errno == 0) {
      on_end (client);
      return;
    }
    if (count == -1) {
      client_close (client);
      return;
    }
    is_filled = buffer_input_space (&client->conn.input) == 0;
    client_take_messages (client);
    /* With TLS, data may already be in memory, and poll does not report it. */
  } while ((is_filled || client->conn.channel.tls != NULL) &&
           (client->events & EPOLLIN) != 0 && client->stage == CLIENT_READS);
}

/* Begins or continues the TLS handshake, after STARTTLS was acknowledged. */
static void
secure (struct client *client)
{
  enum channel_progress progress = CHANNEL_ENDED;
  const char *why = "out of memory";

  if (client->conn.channel.tls != NULL ||
      channel_start_tls (&client->conn.channel, client->clients->keys, false))
    progress = channel_handshake (&client->conn.channel, &why);
  if (progress == CHANNEL_ENDED) {
    notice_error ("a client's TLS handshake has failed: %s",
                  why != NULL ? why : "the connection ended");
    client_close (client);
    return;
  }
  client_watch (client,
                EPOLLIN | EPOLLRDHUP |
                  (channel_has_unsent (&client->conn.channel) ? EPOLLOUT : 0));
  if (progress == CHANNEL_AGAIN)
    return;
  client->conn.nbd.secure = true;
  client->stage = CLIENT_READS;
  client->conn.need = 1;
  /* Requests may have arrived with the end of the handshake. */
  receive (client);
  buffer_input_trim (&client->conn.input);
}

static void
on_ready (struct proxy_source *source, uint32_t events)
{
  struct client *client = (struct client *) source;

  if (client->stage == CLIENT_DISCONNECTED)
    return;
  if (client->stage == CLIENT_STARTS_TLS) {
    if (client->conn.channel.tls != NULL)
      secure (client);
    else
      client_schedule (client);
    return;
  }
  if (events & EPOLLOUT)
    client_schedule (client);
  if (client->stage == CLIENT_READS && (client->events & EPOLLIN) &&
      (events & (EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR))) {
    receive (client);
    buffer_input_trim (&client->conn.input);
  }
  else if (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR))
    client_close (client);
}

/* -------------------------------------------------------------- all clients */

struct client *
client_new (struct clients *clients, int fd)
{
  struct client *client = calloc (1, sizeof *client);

  if (client == NULL) {
    close (fd);
    return NULL;
  }
  client->source.ready = on_ready;
  client->clients = clients;
  nbd_conn_init (&client->conn, fd, proxy_pool (clients->proxy),
                 client_free_task);
  client->conn.nbd.tls = clients->tls;
  client->user.id = program_id_of_socket (fd);
  client->events = EPOLLIN | EPOLLRDHUP;
  client->connected_us = proxy_now_us (clients->proxy);
  keepalive_client (fd);
  TAILQ_INIT (&client->inflight);
  TAILQ_INSERT_TAIL (&clients->all, client, all);
  clients->count++;
  if (proxy_watch (clients->proxy, fd, client->events, &client->source,
                   false) == -1)
    client_close (client);
  return client;
}

void
clients_add (struct clients *clients, int fd)
{
  struct client *client = client_new (clients, fd);
  uint8_t greeting[NBD_GREETING_BYTES];

  if (client == NULL || client->stage == CLIENT_DISCONNECTED)
    return;
  nbd_server_greeting (greeting);
  if (!client_send (client, greeting, sizeof greeting))
    client_close (client);
}

void
clients_end_silent (struct clients *clients)
{
  uint64_t now_us = proxy_now_us (clients->proxy);
  struct client *client;

  TAILQ_FOREACH (client, &clients->all, all)
    if (!client->knows_export && client->snapshot == NULL &&
        client->stage != CLIENT_WAITS && client->stage != CLIENT_CLAIMS &&
        now_us >= client->connected_us + SILENT_US)
      client_close (client);
}

/* Returns true if the client asked for the size but did not open the volume.
 * attach/attachment.c keeps such a connection open to learn of a resize: the
 * proxy closes the connection when the volume grows.
 */
static bool
waits_for_growth (const struct client *client)
{
  return client->knows_export && client->conn.nbd.phase != NBD_SERVING &&
    client->stage == CLIENT_READS;
}

void
clients_grow (struct clients *clients)
{
  uint64_t size_bytes = proxy_size_bytes (clients->proxy);
  struct client *client;

  if (size_bytes == clients->size_bytes)
    return;
  clients->size_bytes = size_bytes;
  TAILQ_FOREACH (client, &clients->all, all)
    if (client->knows_export && client->conn.export.size_bytes < size_bytes) {
      client->conn.export.size_bytes = size_bytes;
      if (waits_for_growth (client))
        client_end_reading (client);
    }
}

void
clients_end_dead (struct clients *clients)
{
  uint64_t now_us = proxy_now_us (clients->proxy);
  const struct client *client;

  if (now_us < clients->keepalive_us)
    return;
  clients->keepalive_us = now_us + KEEPALIVE_CHECK_S * UINT64_C (1000000);
  TAILQ_FOREACH (client, &clients->all, all)
    if (client->stage != CLIENT_DISCONNECTED)
      keepalive_client (client->conn.channel.fd);
}

void
clients_flush (struct clients *clients)
{
  struct client_list scheduled = TAILQ_HEAD_INITIALIZER (scheduled);
  struct client *client;

  TAILQ_CONCAT (&scheduled, &clients->scheduled, scheduled);
  while ((client = TAILQ_FIRST (&scheduled)) != NULL) {
    TAILQ_REMOVE (&scheduled, client, scheduled);
    client->is_scheduled = false;
    if (client->stage != CLIENT_DISCONNECTED)
      write_answers (client);
    if (client->stage == CLIENT_READS && !(client->events & EPOLLIN) &&
        !clients->paused) {
      client_take_messages (client);
      if (client->conn.channel.tls != NULL && client->stage == CLIENT_READS &&
          (client->events & EPOLLIN))
        receive (client);
      /* Send the answers to any requests that were completed without a node. */
      if (client->is_scheduled && client->stage != CLIENT_DISCONNECTED)
        write_answers (client);
    }
    if (client->stage == CLIENT_STARTS_TLS && client->conn.tasks == 0 &&
        client->conn.channel.tls == NULL) {
      if (buffer_input_count (&client->conn.input) > 0)
        /* The client has sent data before TLS has begun. */
        client_close (client);
      else
        secure (client);
    }
    if (client->stage == CLIENT_ENDS && client->conn.tasks == 0 &&
        !channel_has_unsent (&client->conn.channel))
      client_close (client);
    if (client->stage == CLIENT_DISCONNECTED && client->conn.tasks == 0) {
      if (client->is_scheduled)
        TAILQ_REMOVE (&clients->scheduled, client, scheduled);
      free_client (client);
    }
  }
}

void
clients_hang_up (struct clients *clients)
{
  struct client *client;

  TAILQ_FOREACH (client, &clients->all, all)
    if (client->stage == CLIENT_WAITS || client->stage == CLIENT_CLAIMS ||
        client->stage == CLIENT_DISMISSES || client->stage == CLIENT_STARTS_TLS)
      client_close (client);
    else if (client->stage == CLIENT_READS)
      client_end_reading (client);
}

void
clients_free (struct clients *clients)
{
  struct client *client;
  struct task *task;

  TAILQ_FOREACH (client, &clients->all, all)
    client_close (client);
  clients_flush (clients);
  while ((task = STAILQ_FIRST (&clients->spare)) != NULL) {
    STAILQ_REMOVE_HEAD (&clients->spare, next);
    free (task);
  }
}
