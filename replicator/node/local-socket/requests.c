/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * requests.c: turns requests into calls of the engine, and sends the answers.
 *
 * The data of a write stays where it was received.  The thread that finishes a
 * call sends its answer, so that the loop need not wake up.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "local-internal.h"

enum {
  TASKS_MAX = 256,       /* requests in progress, for each client */
  BYTES_MAX = 64 << 20,  /* their payload; a single request may exceed it */
  SHARED_MAX = 64 << 10, /* a longer read gets a chunk of its own */
  ALIGNMENT = UNCACHED_ALIGN,
  EXTENTS_MAX = 8192,
  VECTORS = 128,
};

struct local_task {
  struct engine_call call; /* must be the first field */
  struct local_client *client;
  struct nbd_message message;
  struct chunk *chunk; /* holds "body", or the data of a write */
  uint8_t head[NBD_HEAD_MAX], *body;
  size_t head_length, body_length;
  STAILQ_ENTRY (local_task) next;
};

static uint64_t
payload_bytes (const struct nbd_message *message)
{
  return message->command == NBD_CMD_READ || message->command == NBD_CMD_WRITE
    ? message->length
    : 0;
}

/* ----------------------------------------------------------------- answers */

static void
free_first_answer (struct local_client *client)
{
  struct local_task *task = STAILQ_FIRST (&client->answers);

  STAILQ_REMOVE_HEAD (&client->answers, next);
  client->tasks--;
  client->bytes -= payload_bytes (&task->message);
  buffer_chunk_unref (task->chunk);
  free (task);
}

void
local_drop (struct local_client *client)
{
  client->stage = LOCAL_GONE;
  shutdown (client->fd, SHUT_RDWR);
  while (!STAILQ_EMPTY (&client->answers))
    free_first_answer (client);
}

/* Adds the bytes after the first *SKIP of them to MESSAGE. */
static void
add_bytes (struct msghdr *message, uint8_t *bytes, size_t length, size_t *skip)
{
  if (length > *skip)
    message->msg_iov[message->msg_iovlen++] = (struct iovec){ bytes + *skip,
                                                              length - *skip };
  *skip -= length < *skip ? length : *skip;
}

void
local_send (struct local_client *client)
{
  struct iovec vectors[VECTORS];
  struct local_task *task;

  client->is_full = false;
  while (client->stage != LOCAL_GONE && !STAILQ_EMPTY (&client->answers)) {
    struct msghdr message = { .msg_iov = vectors };
    size_t skip = client->sent;
    ssize_t count;

    for (task = STAILQ_FIRST (&client->answers);
         task != NULL && message.msg_iovlen < VECTORS - 1;
         task = STAILQ_NEXT (task, next)) {
      add_bytes (&message, task->head, task->head_length, &skip);
      add_bytes (&message, task->body, task->body_length, &skip);
    }
    count = sendmsg (client->fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (count == -1) {
      client->is_full = errno == EAGAIN;
      if (!client->is_full)
        local_drop (client);
      return;
    }
    client->sent += (size_t) count;
    while ((task = STAILQ_FIRST (&client->answers)) != NULL &&
           client->sent >= task->head_length + task->body_length) {
      client->sent -= task->head_length + task->body_length;
      free_first_answer (client);
    }
  }
}

static void
queue_answer (struct local_task *task, int error)
{
  struct local_client *client = task->client;

  if (error != 0)
    task->body_length = 0;
  task->head_length = nbd_server_reply (&client->nbd, &task->message, error,
                                        task->body_length / NBD_EXTENT_BYTES,
                                        task->head);
  STAILQ_INSERT_TAIL (&client->answers, task, next);
  if (client->stage == LOCAL_GONE)
    free_first_answer (client);
  /* The engine no longer serves this connection. */
  else if (error == ESHUTDOWN)
    client->stage = LOCAL_ENDING;
}

void
local_on_done (void *opaque, struct engine_call *list)
{
  struct local *local = opaque;
  uint32_t answered = 0; /* a bit for each client */
  bool needs_loop = false;

  _Static_assert(LOCAL_CLIENTS_MAX <= 32, "each client has a bit");
  pthread_mutex_lock (&local->mutex);
  while (list != NULL) {
    struct local_task *task = (struct local_task *) list;
    int error = list->error;

    list = list->next;
    /* add_extent cancels the call if the answer is full. */
    if (error == ECANCELED && task->call.kind == ENGINE_EXTENTS)
      error = 0;
    answered |= 1U << (task->client - local->clients);
    queue_answer (task, error);
  }
  for (; answered != 0; answered &= answered - 1) {
    struct local_client *client = &local->clients[__builtin_ctz (answered)];

    if (!client->is_full) {
      local_send (client);
      needs_loop |= client->is_full;
    }
    needs_loop |= client->is_stalled || client->stage != LOCAL_READING;
  }
  pthread_mutex_unlock (&local->mutex);
  if (needs_loop)
    eventfd_write (local->kick, 1);
}

/* ---------------------------------------------------------------- requests */

static int
add_extent (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  struct local_task *task = opaque;
  uint64_t left = task->message.offset + task->message.length - offset;
  size_t room = task->message.flags & NBD_CMD_FLAG_REQ_ONE ? 1 : EXTENTS_MAX;
  uint8_t *at = task->body + task->body_length;

  if (task->body_length == room * NBD_EXTENT_BYTES) {
    errno = ECANCELED;
    return -1;
  }
  at = nbd_put (at, length < left ? length : left, 4);
  nbd_put (at, hole ? NBD_STATE_HOLE | NBD_STATE_ZERO : 0, 4);
  task->body_length += NBD_EXTENT_BYTES;
  return 0;
}

/* Gives TASK memory for the LENGTH bytes of its answer. */
static bool
allocate_body (struct local *local, struct local_task *task, size_t length)
{
  size_t size = length + ALIGNMENT, used = 0;

  if (length > SHARED_MAX)
    task->chunk = buffer_chunk_new (&local->pool,
                                    size > BUFFER_CHUNK ? size : BUFFER_CHUNK);
  else {
    if (local->reads != NULL && local->reads->refs == 1)
      local->reads_used = 0;
    if (local->reads == NULL || local->reads_used + size > BUFFER_CHUNK) {
      buffer_chunk_unref (local->reads);
      local->reads = buffer_chunk_new (&local->pool, BUFFER_CHUNK);
      local->reads_used = 0;
    }
    if (local->reads != NULL)
      task->chunk = buffer_chunk_ref (local->reads);
    used = local->reads_used;
  }
  if (task->chunk == NULL)
    return false;
  task->body = task->chunk->bytes + used;
  task->body += -(uintptr_t) task->body % ALIGNMENT;
  if (task->chunk == local->reads)
    local->reads_used = (size_t) (task->body - task->chunk->bytes) + length;
  return true;
}

/* Fills in the call for a valid request.  Returns 0, or an errno. */
static int
prepare_call (struct local_client *client, struct local_task *task)
{
  static const enum engine_kind kinds[] = {
    [NBD_CMD_READ] = ENGINE_READ,
    [NBD_CMD_WRITE] = ENGINE_WRITE,
    [NBD_CMD_FLUSH] = ENGINE_FLUSH,
    [NBD_CMD_TRIM] = ENGINE_TRIM,
    [NBD_CMD_CACHE] = ENGINE_CACHE,
    [NBD_CMD_WRITE_ZEROES] = ENGINE_ZERO,
    [NBD_CMD_BLOCK_STATUS] = ENGINE_EXTENTS,
  };
  const struct nbd_message *message = &task->message;
  enum engine_kind kind = kinds[message->command];

  task->call = (struct engine_call){
    .conn = client->conn,
    .kind = kind,
    .offset = message->offset,
    .length = message->length,
    .buffer = task,
    .extent = add_extent,
    .punch = !(message->flags & NBD_CMD_FLAG_NO_HOLE),
    .fast = message->flags & NBD_CMD_FLAG_FAST_ZERO,
    .then_flush = (message->flags & NBD_CMD_FLAG_FUA) &&
      client->local->has_cache &&
      (kind == ENGINE_WRITE || kind == ENGINE_TRIM || kind == ENGINE_ZERO),
  };
  if (kind == ENGINE_WRITE) {
    task->chunk = buffer_chunk_ref (client->input.chunk);
    task->call.buffer = task->chunk->bytes + client->input.begin +
      message->header;
  }
  else if (kind == ENGINE_READ) {
    if (!allocate_body (client->local, task, message->length))
      return ENOMEM;
    task->call.buffer = task->body;
    task->body_length = message->length;
  }
  else if (kind == ENGINE_EXTENTS &&
           !allocate_body (client->local, task, EXTENTS_MAX * NBD_EXTENT_BYTES))
    return ENOMEM;
  return 0;
}

static void
take_request (struct local_client *client, const struct nbd_message *message,
              struct local_calls *calls)
{
  struct local_task *task = malloc (sizeof *task);
  int error;

  if (task == NULL) {
    local_drop (client);
    return;
  }
  *task = (struct local_task){ .client = client, .message = *message };
  client->tasks++;
  client->bytes += payload_bytes (message);
  error = nbd_server_check (&client->nbd, message, &client->export);
  if (error == 0)
    error = prepare_call (client, task);
  if (error != 0) {
    queue_answer (task, error);
    client->is_full = true; /* lets the loop send the answer */
    return;
  }
  *calls->end = &task->call;
  calls->end = &task->call.next;
}

void
local_take_requests (struct local_client *client, struct local_calls *calls)
{
  struct input *input = &client->input;
  struct nbd_message message;

  client->is_stalled = false;
  while (client->stage == LOCAL_READING && input->chunk != NULL) {
    enum nbd_parsed parsed = nbd_server_parse (
      &client->nbd, buffer_input_bytes (input), buffer_input_count (input),
      &message);

    client->need = message.size;
    if (parsed == NBD_PART)
      return;
    client->is_stalled = client->tasks == TASKS_MAX ||
      (client->tasks > 0 &&
       client->bytes + payload_bytes (&message) > BYTES_MAX);
    if (parsed == NBD_BROKEN)
      local_drop (client);
    else if (client->is_stalled)
      return;
    else if (message.command == NBD_CMD_DISC)
      client->stage = LOCAL_ENDING;
    else {
      take_request (client, &message, calls);
      input->begin += message.size;
    }
  }
}

void
local_receive (struct local_client *client)
{
  struct input *input = &client->input;
  ssize_t count;

  if (buffer_input_reserve (input, client->need) == -1) {
    local_drop (client);
    return;
  }
  count = recv (client->fd, input->chunk->bytes + input->end,
                buffer_input_space (input), MSG_DONTWAIT);
  if (count > 0)
    input->end += (size_t) count;
  else if (count == 0 || errno != EAGAIN)
    local_drop (client);
}
