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
#include <string.h>
#include <sys/epoll.h>
#include <sys/uio.h>
#include <unistd.h>

#include "client-internal.h"
#include "net/keepalive.h"
#include "base/notice.h"
#include "proxy/program-id.h"

enum {
  VECTORS = 128,
  /* An answer normally shares a large receive buffer with other answers.  If an
   * answer up to this size must wait for a slow client, it is copied out, so
   * that it does not pin that buffer.
   */
  SHARED_MAX = 32 << 10,
  SILENT_US = 5000000,
};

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
  proxy_watch (client->clients->proxy, client->channel.fd, events,
               &client->source, true);
  client->events = events;
}

/* ---------------------------------------------------------------- the end */

void
client_close (struct client *client)
{
  struct task *task;
  bool waits;

  if (client->stage == CLIENT_DISCONNECTED)
    return;
  waits = client->stage == CLIENT_WAITS;
  if (client->stage == CLIENT_CLAIMS)
    proxy_cancel_claim (client->clients->proxy);
  client->stage = CLIENT_DISCONNECTED;
  client_cancel_export (client, waits);
  channel_close (&client->channel);
  buffer_input_free (&client->input);
  while ((task = STAILQ_FIRST (&client->answers)) != NULL) {
    STAILQ_REMOVE_HEAD (&client->answers, next);
    client_free_task (task);
  }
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

/* Copies short answers that are waiting for a slow client into buffers of their
 * own, so that they do not pin large receive buffers.
 */
static void
unshare (struct client *client)
{
  struct proxy_request *request;
  struct chunk *chunk;
  struct task *task;

  STAILQ_FOREACH (task, &client->answers, next) {
    request = &task->request;
    if (request->chunk == NULL || task->body_length > SHARED_MAX ||
        request->chunk->size <= SHARED_MAX)
      continue;
    chunk = buffer_chunk_new (proxy_pool (client->clients->proxy),
                              task->body_length);
    if (chunk == NULL)
      return;
    memcpy (chunk->bytes, task->body, task->body_length);
    buffer_chunk_unref (request->chunk);
    request->chunk = chunk;
    task->body = chunk->bytes;
  }
}

static int
gather (const struct client *client, struct iovec *vectors)
{
  size_t skip = client->written;
  const struct task *task;
  int count = 0;

  STAILQ_FOREACH (task, &client->answers, next) {
    if (count >= VECTORS - 1)
      break;
    if (skip < task->head_length) {
      vectors[count].iov_base = task->head + skip;
      vectors[count++].iov_len = task->head_length - skip;
      skip = 0;
    }
    else
      skip -= task->head_length;
    if (task->body_length > skip) {
      vectors[count].iov_base = (uint8_t *) task->body + skip;
      vectors[count++].iov_len = task->body_length - skip;
    }
    skip = 0;
  }
  return count;
}

static void
advance (struct client *client, size_t count)
{
  struct task *task;

  client->written += count;
  while ((task = STAILQ_FIRST (&client->answers)) != NULL &&
         client->written >= task->head_length + task->body_length) {
    client->written -= task->head_length + task->body_length;
    STAILQ_REMOVE_HEAD (&client->answers, next);
    client_free_task (task);
  }
}

/* Sends the answers, until the socket is full. */
static void
write_answers (struct client *client)
{
  struct iovec vectors[VECTORS];
  ssize_t count;

  while (!STAILQ_EMPTY (&client->answers) ||
         channel_has_unsent (&client->channel)) {
    count = channel_send (&client->channel, vectors, gather (client, vectors));
    if (count == -1 && errno == EINTR)
      continue;
    if (count == -1 && errno == EAGAIN) {
      unshare (client);
      client_watch (client, client->events | EPOLLOUT);
      return;
    }
    if (count == -1) {
      client_close (client);
      return;
    }
    advance (client, (size_t) count);
  }
  client_watch (client, client->events & ~(uint32_t) EPOLLOUT);
}

/* --------------------------------------------------------------- handshake */

/* Detects a client that is a kernel device set up by duetctl attach: its export
 * name contains a process id.  Only local clients may supply such an id.
 */
static void
identify_device (struct client *client, const struct nbd_query *query)
{
  char pid[16];
  unsigned long number;

  if (client->user.id.pid == 0 ||
      !nbd_server_opens (&client->nbd, query, EXPORTNAME_DEVICE, pid,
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
  struct nbd_query query = { .message = message,
                             .bytes = buffer_input_bytes (&client->input) };
  enum nbd_next next;
  size_t length;

  query.export = client_export (client, message, &query.snapshots);
  identify_device (client, &query);
  next = nbd_server_answer (&client->nbd, &query, bytes, &length);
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
  struct input *input = &client->input;
  struct nbd_message message;
  enum nbd_parsed parsed;

  if (client->clients->paused)
    return;
  while (client->stage == CLIENT_READS && input->chunk != NULL) {
    parsed = nbd_server_parse (&client->nbd, buffer_input_bytes (input),
                               buffer_input_count (input), &message);
    client->need = message.size;
    if (parsed == NBD_BROKEN) {
      notice_error (
        "a client broke the NBD protocol: its connection is closed");
      client_close (client);
      return;
    }
    if (parsed == NBD_PART)
      break;
    if (client_is_full (client, &message)) {
      client_watch (client,
                    client->events & ~(uint32_t) (EPOLLIN | EPOLLRDHUP));
      return;
    }
    if (client_take_claim (client, &message)) {
      if (client->stage != CLIENT_CLAIMS)
        continue;
      client_watch (client, (client->events & EPOLLOUT) | EPOLLRDHUP);
      return;
    }
    if (client_await_export (client, &message)) {
      client_watch (client, (client->events & EPOLLOUT) | EPOLLRDHUP);
      return;
    }
    if (client->nbd.phase == NBD_SERVING)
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
  struct input *input = &client->input;
  const char *why;
  size_t room;
  ssize_t count;

  do {
    if (buffer_input_reserve (input, client->need) == -1) {
      client_close (client);
      return;
    }
    room = buffer_input_space (input);
    count = channel_receive (&client->channel, input->chunk->bytes + input->end,
                             room, &why);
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
    input->end += (size_t) count;
    client_take_messages (client);
    /* With TLS, data may already be in memory, and poll does not report it. */
  } while (((size_t) count == room || client->channel.tls != NULL) &&
           (client->events & EPOLLIN) != 0 && client->stage == CLIENT_READS);
}

/* Begins or continues the TLS handshake, after STARTTLS was acknowledged. */
static void
secure (struct client *client)
{
  enum channel_progress progress = CHANNEL_ENDED;
  const char *why = "out of memory";

  if (client->channel.tls != NULL ||
      channel_start_tls (&client->channel, client->clients->keys, false))
    progress = channel_handshake (&client->channel, &why);
  if (progress == CHANNEL_ENDED) {
    notice_error ("a client's TLS handshake has failed: %s",
                  why != NULL ? why : "the connection ended");
    client_close (client);
    return;
  }
  client_watch (client,
                EPOLLIN | EPOLLRDHUP |
                  (channel_has_unsent (&client->channel) ? EPOLLOUT : 0));
  if (progress == CHANNEL_AGAIN)
    return;
  client->nbd.secure = true;
  client->stage = CLIENT_READS;
  client->need = 1;
  /* Requests may have arrived with the end of the handshake. */
  receive (client);
  buffer_input_trim (&client->input);
}

static void
on_ready (struct proxy_source *source, uint32_t events)
{
  struct client *client = (struct client *) source;

  if (client->stage == CLIENT_DISCONNECTED)
    return;
  if (client->stage == CLIENT_STARTS_TLS) {
    if (client->channel.tls != NULL)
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
    buffer_input_trim (&client->input);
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
  client->channel.fd = fd;
  client->nbd.tls = clients->tls;
  client->need = 1;
  client->input.pool = proxy_pool (clients->proxy);
  client->user.id = program_id_of_socket (fd);
  client->events = EPOLLIN | EPOLLRDHUP;
  client->connected_us = proxy_now_us (clients->proxy);
  keepalive_client (fd);
  TAILQ_INIT (&client->inflight);
  STAILQ_INIT (&client->answers);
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
  return client->knows_export && client->nbd.phase != NBD_SERVING &&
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
    if (client->knows_export && client->export.size_bytes < size_bytes) {
      client->export.size_bytes = size_bytes;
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
      keepalive_client (client->channel.fd);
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
      if (client->channel.tls != NULL && client->stage == CLIENT_READS &&
          (client->events & EPOLLIN))
        receive (client);
      /* Send the answers to any requests that were completed without a node. */
      if (client->is_scheduled && client->stage != CLIENT_DISCONNECTED)
        write_answers (client);
    }
    if (client->stage == CLIENT_STARTS_TLS && client->tasks == 0 &&
        client->channel.tls == NULL) {
      if (buffer_input_count (&client->input) > 0)
        /* The client has sent data before TLS has begun. */
        client_close (client);
      else
        secure (client);
    }
    if (client->stage == CLIENT_ENDS && client->tasks == 0 &&
        !channel_has_unsent (&client->channel))
      client_close (client);
    if (client->stage == CLIENT_DISCONNECTED && client->tasks == 0) {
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
        client->stage == CLIENT_STARTS_TLS)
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
