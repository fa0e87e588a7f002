/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-request.c: a client's request and its answer.  A struct task holds
 * each request.  The request is passed to the proxy, and when it completes, the
 * task is queued until the answer is sent:
 *
 *   task --> proxy_begin --> queue of answers
 *
 * Data is not copied.  The data of a write stays in the memory into which it
 * was received until the write is answered.  The data of a read is sent from
 * the memory into which it was received.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <urcu/compiler.h>

#include "client-internal.h"
#include "base/notice.h"
#include "proxy/status.h"

/* ------------------------------------------------------------------- tasks */

/* Creates a task for MESSAGE.  Returns NULL if there is no memory. */
static struct task *
task_new (struct client *client, const struct nbd_message *message)
{
  struct clients *clients = client->clients;
  struct task *task = STAILQ_FIRST (&clients->spare);

  if (task != NULL)
    STAILQ_REMOVE_HEAD (&clients->spare, next);
  else
    task = malloc (sizeof *task);
  if (task == NULL)
    return NULL;
  memset (task, 0, sizeof *task);
  task->client = client;
  nbd_conn_begin (&client->conn, &task->nbd, message);
  TAILQ_INSERT_TAIL (&client->inflight, task, inflight);
  return task;
}

void
client_free_task (struct nbd_task *nbd)
{
  struct task *task = caa_container_of (nbd, struct task, nbd);

  free (task->extents.list);
  STAILQ_INSERT_HEAD (&task->client->clients->spare, task, next);
}

/* ----------------------------------------------------------------- answers */

/* Call this before the answer of TASK is queued. */
static void
end_request (struct task *task)
{
  TAILQ_REMOVE (&task->client->inflight, task, inflight);
  buffer_chunk_unref (task->request.payload);
  task->nbd.chunk = task->request.chunk;
  client_schedule (task->client);
}

bool
client_send (struct client *client, const uint8_t *bytes, size_t length)
{
  static const struct nbd_message none = { .command = NBD_CMD_DISC };
  struct task *task = task_new (client, &none);

  if (task == NULL)
    return false;
  if (length > sizeof task->nbd.room)
    task->nbd.head = malloc (length);
  if (task->nbd.head != NULL) {
    memcpy (task->nbd.head, bytes, length);
    task->nbd.head_length = length;
  }
  end_request (task);
  nbd_conn_queue (&client->conn, &task->nbd);
  return task->nbd.head != NULL;
}

/* Builds a block status reply from the extents that the node has reported,
 * clipped to the export size that this client knows.  Returns 0 or an errno.
 */
static int
put_extents (struct task *task)
{
  const struct upstream_extents *extents = &task->extents;
  uint64_t left = task->client->conn.export.size_bytes -
    task->nbd.message.offset;
  uint8_t *at;
  size_t i;

  task->nbd.head = malloc (NBD_HEAD_MAX + extents->count * NBD_EXTENT_BYTES);
  if (task->nbd.head == NULL) {
    task->nbd.head = task->nbd.room;
    return ENOMEM;
  }
  at = task->nbd.head + NBD_HEAD_MAX;
  for (i = 0; i < extents->count && left > 0; i++) {
    uint64_t length = extents->list[i].length;

    length = length < left ? length : left;
    at = nbd_put (at, length, 4);
    at = nbd_put (at, extents->list[i].type, 4);
    left -= length;
  }
  task->nbd.body = task->nbd.head + NBD_HEAD_MAX;
  task->nbd.body_length = (size_t) (at - task->nbd.body);
  return i > 0 ? 0 : EIO;
}

static void
answer (struct task *task, int error)
{
  const struct nbd_message *message = &task->nbd.message;

  if (error == 0 && message->command == NBD_CMD_BLOCK_STATUS)
    error = put_extents (task);
  if (error == 0 && message->command == NBD_CMD_READ) {
    task->nbd.body = task->request.data;
    task->nbd.body_length = message->length;
  }
  end_request (task);
  nbd_conn_reply (&task->client->conn, &task->nbd, error);
}

/* QEMU and Linux make an I/O error of the answer ESHUTDOWN, but repeat a
 * request after a closed connection.
 */
static void
close_without_answer (struct task *task)
{
  struct client *client = task->client;

  if (client->stage == CLIENT_READS)
    client_end_reading (client);
  end_request (task);
  nbd_conn_end_task (&client->conn, &task->nbd);
}

static void
on_done (struct proxy_request *request, int error)
{
  struct task *task = (struct task *) request;

  if (error == 0 && task->then_flush) {
    task->then_flush = false;
    request->call = (struct upstream_call){ .kind = UPSTREAM_FLUSH };
    proxy_begin (task->client->clients->proxy, request);
    return;
  }
  if (error == ESHUTDOWN) {
    close_without_answer (task);
    return;
  }
  /* Do not log a failed fast zero request, for which ENOTSUP is normal.  Skip
   * fenced requests too, because the fencing was already logged.
   */
  if (error != 0 && !request->fenced &&
      task->client->stage != CLIENT_DISCONNECTED &&
      !(request->call.flags & NBD_CMD_FLAG_FAST_ZERO))
    notice_error ("%s of %u bytes at %llu: %s",
                  proxy_kind_name (request->call.kind), request->call.length,
                  (unsigned long long) request->call.offset, strerror (error));
  answer (task, error);
}

/* ---------------------------------------------------------------- requests */

static void
fill_call (const struct client *client, struct task *task)
{
  static const enum upstream_kind kinds[] = {
    [NBD_CMD_READ] = UPSTREAM_PREAD,
    [NBD_CMD_WRITE] = UPSTREAM_PWRITE,
    [NBD_CMD_FLUSH] = UPSTREAM_FLUSH,
    [NBD_CMD_TRIM] = UPSTREAM_TRIM,
    [NBD_CMD_CACHE] = UPSTREAM_CACHE,
    [NBD_CMD_WRITE_ZEROES] = UPSTREAM_ZERO,
    [NBD_CMD_BLOCK_STATUS] = UPSTREAM_EXTENTS,
  };
  const struct nbd_message *message = &task->nbd.message;
  struct upstream_call *call = &task->request.call;
  uint32_t passed = NBD_CMD_FLAG_NO_HOLE | NBD_CMD_FLAG_REQ_ONE |
    NBD_CMD_FLAG_FAST_ZERO;

  *call = (struct upstream_call){
    .kind = kinds[message->command],
    .flags = message->flags & passed,
    .offset = message->offset,
    .length = message->length,
  };
  if (call->kind == UPSTREAM_PWRITE)
    call->out = task->data;
  if (call->kind == UPSTREAM_EXTENTS)
    call->extents = &task->extents;
  if (!(message->flags & NBD_CMD_FLAG_FUA) ||
      (call->kind != UPSTREAM_PWRITE && call->kind != UPSTREAM_TRIM &&
       call->kind != UPSTREAM_ZERO))
    return;
  if (client->native_fua)
    call->flags |= NBD_CMD_FLAG_FUA;
  else
    task->then_flush = true;
}

void
client_take_request (struct client *client, const struct nbd_message *message)
{
  struct task *task;
  int error;

  if (message->command == NBD_CMD_DISC) {
    client->closes = true;
    client->stage = CLIENT_ENDS;
    return;
  }
  task = task_new (client, message);
  if (task == NULL) {
    client_close (client);
    return;
  }
  error = nbd_server_check (&client->conn.nbd, message, &client->conn.export);
  if (error != 0) {
    answer (task, error);
    return;
  }
  if (message->command == NBD_CMD_WRITE) {
    task->request.payload = buffer_chunk_ref (client->conn.input.chunk);
    task->data = buffer_input_bytes (&client->conn.input) + message->header;
  }
  fill_call (client, task);
  task->request.done = on_done;
  task->request.snapshot = client_current_snapshot (client);
  if (task->request.snapshot == NULL)
    task->request.user = &client->user;
  proxy_begin (client->clients->proxy, &task->request);
}
