/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * requests.c: turns requests into calls of the engine, and sends the answers.
 *
 * The data of a write stays where it was received, or in the proxy's arena.
 * The answer lets the proxy reuse that memory.  The thread that finishes a call
 * sends its answer, so that the loop need not wake up.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <urcu/compiler.h>

#include "local-internal.h"

enum { EXTENTS_MAX = 8192 };

struct local_task {
  struct engine_call call; /* must be the first field */
  struct local_client *client;
  struct nbd_task nbd;
  uint8_t *extents;
};

/* ----------------------------------------------------------------- answers */

void
local_free_task (struct nbd_task *nbd)
{
  free (caa_container_of (nbd, struct local_task, nbd));
}

void
local_drop (struct local_client *client)
{
  client->stage = LOCAL_GONE;
  channel_shutdown (&client->conn.channel);
  nbd_conn_drop (&client->conn);
}

void
local_send (struct local_client *client)
{
  int error = nbd_conn_send (&client->conn);

  client->is_full = error == EAGAIN;
  if (error != 0 && !client->is_full)
    local_drop (client);
}

static void
queue_answer (struct local_task *task, int error)
{
  struct local_client *client = task->client;

  /* The engine no longer serves this connection. */
  if (error == ESHUTDOWN && client->stage != LOCAL_GONE)
    client->stage = LOCAL_ENDING;
  nbd_conn_reply (&client->conn, &task->nbd, error);
}

void
local_on_done (void *opaque, struct engine_call *list)
{
  struct local *local = opaque;
  uint32_t answered = 0; /* a bit for each client */
  bool needs_loop = false;

  static_assert (LOCAL_CLIENTS_MAX <= 32, "each client has a bit");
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
  uint64_t left = task->nbd.message.offset + task->nbd.message.length - offset;
  size_t room = task->nbd.message.flags & NBD_CMD_FLAG_REQ_ONE ? 1
                                                               : EXTENTS_MAX;
  uint8_t *at = task->extents + task->nbd.body_length;

  if (task->nbd.body_length == room * NBD_EXTENT_BYTES) {
    errno = ECANCELED;
    return -1;
  }
  at = nbd_put (at, length < left ? length : left, 4);
  nbd_put (at, hole ? NBD_STATE_HOLE | NBD_STATE_ZERO : 0, 4);
  task->nbd.body_length += NBD_EXTENT_BYTES;
  return 0;
}

/* Gives TASK memory for the LENGTH bytes of its answer, or returns NULL. */
static uint8_t *
allocate_body (struct local_task *task, size_t length)
{
  uint8_t *body = buffer_slice (&task->client->local->pool, length,
                                &task->nbd.chunk);

  task->nbd.body = body;
  return body;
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
  const struct nbd_message *message = &task->nbd.message;
  enum engine_kind kind = kinds[message->command];

  task->call = (struct engine_call){
    .conn = client->opened,
    .kind = kind,
    .offset = message->offset,
    .length = message->length,
    .buffer = task,
    .extent = add_extent,
    .punch = !(message->flags & NBD_CMD_FLAG_NO_HOLE),
    .fast = message->flags & NBD_CMD_FLAG_FAST_ZERO,
    .fua = (message->flags & NBD_CMD_FLAG_FUA) &&
      (kind == ENGINE_WRITE || kind == ENGINE_TRIM || kind == ENGINE_ZERO),
  };
  if (message->is_in_arena) {
    task->call.buffer = (void *) arena_view_at (
      &client->arena, message->position, message->length);
    return task->call.buffer != NULL ? 0 : EINVAL;
  }
  if (kind == ENGINE_WRITE) {
    task->nbd.chunk = buffer_chunk_ref (client->conn.input.chunk);
    task->call.buffer = task->nbd.chunk->bytes + client->conn.input.begin +
      message->header;
  }
  else if (kind == ENGINE_READ) {
    task->call.buffer = allocate_body (task, message->length);
    task->nbd.body_length = message->length;
  }
  else if (kind == ENGINE_EXTENTS)
    task->extents = allocate_body (task, EXTENTS_MAX * NBD_EXTENT_BYTES);
  else
    return 0;
  return task->nbd.chunk != NULL ? 0 : ENOMEM;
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
  task->client = client;
  nbd_conn_begin (&client->conn, &task->nbd, message);
  error = nbd_server_check (&client->conn.nbd, message, &client->conn.export);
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
  struct nbd_message message;

  client->is_stalled = false;
  while (client->stage == LOCAL_READING) {
    enum nbd_parsed parsed = nbd_conn_parse (&client->conn, &message);

    if (parsed == NBD_PART)
      return;
    client->is_stalled = nbd_conn_is_full (&client->conn, &message);
    if (parsed == NBD_BROKEN)
      local_drop (client);
    else if (client->is_stalled)
      return;
    else if (message.command == NBD_CMD_DISC)
      client->stage = LOCAL_ENDING;
    else {
      take_request (client, &message, calls);
      client->conn.input.begin += message.size;
    }
  }
}
