/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-conn.c: receives the requests of an NBD client, and sends the answers.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "nbd-conn.h"

enum {
  TASKS_MAX = 256,      /* requests in progress */
  BYTES_MAX = 64 << 20, /* their payload; a single request may exceed it */
  VECTORS = 128,
  COPIED_MAX = 32 << 10, /* see unshare_answers */
  PROBE_BYTES = 8 << 10, /* see nbd_conn_receive */
};

void
nbd_conn_init (struct nbd_conn *conn, int fd, struct pool *pool,
               void (*free_task) (struct nbd_task *task))
{
  *conn = (struct nbd_conn){ .channel.fd = fd,
                             .input = { .pool = pool, .uses_arena = true },
                             .need = 1,
                             .free_task = free_task };
  STAILQ_INIT (&conn->answers);
}

/* ---------------------------------------------------------------- requests */

ssize_t
nbd_conn_receive (struct nbd_conn *conn)
{
  struct input *input = &conn->input;
  const char *why;
  ssize_t count;
  size_t room;

  if (buffer_input_reserve (input, conn->need) == -1) {
    errno = ENOMEM;
    return -1;
  }
  room = buffer_input_space (input);
  /* Another large write is likely.  All that arrives with its header must be
   * copied to its own chunk.
   */
  if (conn->was_large && conn->need <= NBD_REQUEST_BYTES && room > PROBE_BYTES)
    room = PROBE_BYTES;
  count = channel_receive (&conn->channel, input->chunk->bytes + input->end,
                           room, &why);
  if (count > 0)
    input->end += (size_t) count;
  return count;
}

enum nbd_parsed
nbd_conn_parse (struct nbd_conn *conn, struct nbd_message *message)
{
  enum nbd_parsed parsed;

  /* A finished chunk must not stay in use while the client is idle. */
  if (conn->input.chunk != NULL &&
      conn->input.begin == conn->input.chunk->size) {
    buffer_input_free (&conn->input);
    conn->need = NBD_REQUEST_BYTES;
  }
  if (conn->input.chunk == NULL)
    return NBD_PART;
  parsed = nbd_server_parse (&conn->nbd, buffer_input_bytes (&conn->input),
                             buffer_input_count (&conn->input), message);
  conn->need = message->size;
  return parsed;
}

static uint64_t
payload_bytes (const struct nbd_message *message)
{
  return message->command == NBD_CMD_READ || message->command == NBD_CMD_WRITE
    ? message->length
    : 0;
}

bool
nbd_conn_is_full (const struct nbd_conn *conn, const struct nbd_message *next)
{
  return conn->tasks == TASKS_MAX ||
    (conn->tasks > 0 && conn->bytes + payload_bytes (next) > BYTES_MAX);
}

void
nbd_conn_begin (struct nbd_conn *conn, struct nbd_task *task,
                const struct nbd_message *message)
{
  *task = (struct nbd_task){ .message = *message, .head = task->room };
  conn->was_large = message->size > BUFFER_CHUNK;
  conn->tasks++;
  conn->bytes += payload_bytes (message);
}

/* ----------------------------------------------------------------- answers */

void
nbd_conn_end_task (struct nbd_conn *conn, struct nbd_task *task)
{
  conn->tasks--;
  conn->bytes -= payload_bytes (&task->message);
  buffer_chunk_unref (task->chunk);
  if (task->head != task->room)
    free (task->head);
  conn->free_task (task);
}

static void
free_first_answer (struct nbd_conn *conn)
{
  struct nbd_task *task = STAILQ_FIRST (&conn->answers);

  STAILQ_REMOVE_HEAD (&conn->answers, next);
  nbd_conn_end_task (conn, task);
}

void
nbd_conn_drop (struct nbd_conn *conn)
{
  conn->is_dropped = true;
  while (!STAILQ_EMPTY (&conn->answers))
    free_first_answer (conn);
}

void
nbd_conn_queue (struct nbd_conn *conn, struct nbd_task *task)
{
  STAILQ_INSERT_TAIL (&conn->answers, task, next);
  if (conn->is_dropped)
    free_first_answer (conn);
}

void
nbd_conn_reply (struct nbd_conn *conn, struct nbd_task *task, int error)
{
  if (error != 0)
    task->body_length = 0;
  task->head_length = nbd_server_reply (&conn->nbd, &task->message, error,
                                        task->body_length / NBD_EXTENT_BYTES,
                                        task->head);
  nbd_conn_queue (conn, task);
}

/* Copies short answers that wait for a slow client into buffers of their own,
 * so that they do not pin the large chunks that they share.
 */
static void
unshare_answers (struct nbd_conn *conn)
{
  struct nbd_task *task;
  struct chunk *chunk;

  STAILQ_FOREACH (task, &conn->answers, next) {
    if (task->chunk == NULL || task->chunk->size <= COPIED_MAX ||
        task->body_length == 0 || task->body_length > COPIED_MAX)
      continue;
    chunk = buffer_chunk_new (conn->input.pool, task->body_length);
    if (chunk == NULL)
      return;
    memcpy (chunk->bytes, task->body, task->body_length);
    buffer_chunk_unref (task->chunk);
    task->chunk = chunk;
    task->body = chunk->bytes;
  }
}

/* Sets VECTOR to the BYTES after the first *SKIP.  Returns 0 if none is left,
 * and otherwise 1.
 */
static int
set_vector (struct iovec *vector, const uint8_t *bytes, size_t length,
            size_t *skip)
{
  if (length <= *skip) {
    *skip -= length;
    return 0;
  }
  *vector = (struct iovec){ (uint8_t *) bytes + *skip, length - *skip };
  *skip = 0;
  return 1;
}

static int
gather (const struct nbd_conn *conn, struct iovec *vectors)
{
  const struct nbd_task *task = STAILQ_FIRST (&conn->answers);
  size_t skip = conn->written;
  int count = 0;

  for (; task != NULL && count < VECTORS - 1; task = STAILQ_NEXT (task, next)) {
    count += set_vector (&vectors[count], task->head, task->head_length, &skip);
    count += set_vector (&vectors[count], task->body, task->body_length, &skip);
  }
  return count;
}

static void
advance (struct nbd_conn *conn, size_t count)
{
  const struct nbd_task *task;

  conn->written += count;
  while ((task = STAILQ_FIRST (&conn->answers)) != NULL &&
         conn->written >= task->head_length + task->body_length) {
    conn->written -= task->head_length + task->body_length;
    free_first_answer (conn);
  }
}

int
nbd_conn_send (struct nbd_conn *conn)
{
  struct iovec vectors[VECTORS];

  while (!STAILQ_EMPTY (&conn->answers) ||
         channel_has_unsent (&conn->channel)) {
    ssize_t count = channel_send (&conn->channel, vectors,
                                  gather (conn, vectors));

    if (count != -1)
      advance (conn, (size_t) count);
    else if (errno == EAGAIN) {
      unshare_answers (conn);
      return EAGAIN;
    }
    else if (errno != EINTR)
      return errno;
  }
  return 0;
}
