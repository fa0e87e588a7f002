/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-handover.c: passes the clients to the new program in a live upgrade
 * (upgrade.c): their sockets, the data that they have sent, and the answers
 * that they have not received.  The clients stay connected.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "client-internal.h"
#include "nbd/nbd-client.h"
#include "proxy/program-id.h"

void
clients_pause (struct clients *clients, bool paused)
{
  struct client *client;

  clients->paused = paused;
  TAILQ_FOREACH (client, &clients->all, all) {
    if (client->stage == CLIENT_DISCONNECTED)
      continue;
    client_watch (client, client->events & EPOLLOUT);
    if (paused)
      continue;
    fcntl (client->conn.channel.fd, F_SETFD, FD_CLOEXEC);
    client_schedule (client);
  }
}

bool
clients_can_upgrade (const struct clients *clients)
{
  const struct client *client;

  TAILQ_FOREACH (client, &clients->all, all)
    if (client->conn.channel.tls != NULL || client->stage == CLIENT_STARTS_TLS)
      return false;
  return true;
}

bool
clients_are_idle (const struct clients *clients)
{
  const struct client *client;

  TAILQ_FOREACH (client, &clients->all, all)
    if (client->conn.tasks > 0)
      return false;
  return true;
}

/* Saves the in-flight requests as the client has sent them.  The new program
 * carries them out again, as after a lost session.
 */
static void
save_inflight (const struct client *client, struct handover *handover)
{
  uint8_t header[NBD_REQUEST_BYTES];
  const struct task *task;
  uint64_t length = 0;

  TAILQ_FOREACH (task, &client->inflight, inflight)
    length += task->nbd.message.size;
  handover_put (handover, length);
  TAILQ_FOREACH (task, &client->inflight, inflight) {
    const struct nbd_message *message = &task->nbd.message;

    nbd_client_request (header,
                        &(struct nbd_request_header){
                          .command = message->command,
                          .flags = message->flags,
                          .cookie = message->cookie,
                          .offset = message->offset,
                          .length = message->length,
                        });
    handover_put_bytes (handover, header, sizeof header);
    handover_put_bytes (handover, task->data, message->size - message->header);
  }
}

static void
save_answers (const struct client *client, struct handover *handover)
{
  size_t skip = client->conn.written, length = 0;
  const struct nbd_task *task;

  STAILQ_FOREACH (task, &client->conn.answers, next)
    length += task->head_length + task->body_length;
  handover_put (handover, length - skip);
  STAILQ_FOREACH (task, &client->conn.answers, next) {
    size_t head = skip < task->head_length ? skip : task->head_length;

    handover_put_bytes (handover, task->head + head, task->head_length - head);
    skip -= head;
    handover_put_bytes (handover, task->body + skip, task->body_length - skip);
    skip = 0;
  }
}

static bool
reads_snapshot (const struct client *client)
{
  return client->conn.nbd.phase == NBD_SERVING &&
    client_current_snapshot (client) != NULL;
}

/* Saves the in-flight requests, and then the input that was not parsed yet. */
static void
save_input (const struct client *client, struct handover *handover)
{
  size_t count = buffer_input_count (&client->conn.input);

  save_inflight (client, handover);
  handover_put (handover, count);
  if (count > 0)
    handover_put_bytes (handover, buffer_input_bytes (&client->conn.input),
                        count);
}

/* Saves a client.  A client that reads a snapshot is saved with the mark
 * "disconnecting", which load_snapshots removes in the new program.  So it
 * never gets the volume in place of the snapshot.
 */
static void
save_client (const struct client *client, struct handover *handover)
{
  const struct nbd_export *export = &client->conn.export;

  handover_put_file (handover, client->conn.channel.fd);
  handover_put (handover,
                client->stage == CLIENT_ENDS || reads_snapshot (client));
  handover_put (handover, client->conn.nbd.phase);
  handover_put (handover, client->conn.nbd.no_zeroes);
  handover_put (handover, client->conn.nbd.structured);
  handover_put (handover, client->conn.nbd.extents);
  /* Bit 0 is knows_export.  The upper bits identify the client's kernel device,
   * and are 0 for other clients.
   */
  handover_put (handover,
                client->knows_export |
                  (uint64_t) program_id_device (client->user.id) << 1);
  handover_put (handover, client->native_fua);
  handover_put (handover, export->size_bytes);
  handover_put (handover, export->flags);
  handover_put (handover, export->extents);
  save_answers (client, handover);
  if (!reads_snapshot (client))
    save_input (client, handover);
  else {
    handover_put (handover, 0);
    handover_put (handover, 0);
  }
}

/* Saves for each client which snapshot it reads, if any. */
static void
save_snapshots (const struct clients *clients, struct handover *handover)
{
  const struct client *client;

  TAILQ_FOREACH (client, &clients->all, all) {
    if (client->stage == CLIENT_DISCONNECTED)
      continue;
    handover_put (handover, reads_snapshot (client));
    if (!reads_snapshot (client))
      continue;
    handover_put (handover, client->stage == CLIENT_ENDS);
    client_save_snapshot (client, handover);
    save_input (client, handover);
  }
}

bool
clients_save (struct clients *clients, struct handover *handover)
{
  const struct client *client;
  uint64_t count = 0;

  TAILQ_FOREACH (client, &clients->all, all)
    count += client->stage != CLIENT_DISCONNECTED;
  handover_put (handover, count);
  TAILQ_FOREACH (client, &clients->all, all)
    if (client->stage != CLIENT_DISCONNECTED)
      save_client (client, handover);
  save_snapshots (clients, handover);
  return !handover->failed;
}

/* Appends saved input from HANDOVER to the client's receive buffer. */
static bool
load_input (struct client *client, struct handover *handover)
{
  struct input *input = &client->conn.input;
  size_t length = handover_get (handover);

  if (handover->failed || length == 0)
    return !handover->failed;
  if (buffer_input_reserve (input, buffer_input_count (input) + length) == -1)
    return false;
  handover_get_bytes (handover, input->chunk->bytes + input->end, length);
  input->end += length;
  return !handover->failed;
}

static bool
load_answers (struct client *client, struct handover *handover)
{
  size_t length = handover_get (handover);
  uint8_t *bytes = length > 0 && !handover->failed ? malloc (length) : NULL;
  bool whole;

  if (bytes == NULL)
    return length == 0 && !handover->failed;
  handover_get_bytes (handover, bytes, length);
  whole = !handover->failed && client_send (client, bytes, length);
  free (bytes);
  return whole;
}

static bool
load_requests (struct client *client, struct handover *handover, bool ends)
{
  if (!load_input (client, handover))
    return false;
  /* Restart the in-flight requests, then load the unparsed input. */
  client_take_messages (client);
  if (!load_input (client, handover))
    return false;
  if (ends)
    client_end_reading (client);
  client_watch (client, client->events & EPOLLOUT);
  client_schedule (client);
  return true;
}

static bool
load_snapshots (struct clients *clients, struct handover *handover)
{
  struct client *client;
  bool ends;

  TAILQ_FOREACH (client, &clients->all, all) {
    if (handover_get (handover) == 0)
      continue;
    ends = handover_get (handover) != 0;
    client->stage = CLIENT_READS;
    if (!client_load_snapshot (client, handover) ||
        !load_requests (client, handover, ends))
      return false;
  }
  return !handover->failed;
}

static bool
load_client (struct clients *clients, struct handover *handover)
{
  int fd = handover_get_file (handover);
  struct client *client = fd != -1 ? client_new (clients, fd) : NULL;
  bool ends = handover_get (handover) != 0;
  uint64_t known;

  if (client == NULL)
    return false;
  client->conn.nbd.phase = (enum nbd_phase) handover_get (handover);
  client->conn.nbd.no_zeroes = handover_get (handover) != 0;
  client->conn.nbd.structured = handover_get (handover) != 0;
  client->conn.nbd.extents = handover_get (handover) != 0;
  known = handover_get (handover);
  client->knows_export = known & 1;
  if (known > 1)
    client->user.id = program_id_of_device ((uint32_t) (known >> 1));
  if (client->knows_export)
    proxy_count_user (clients->proxy, &client->user);
  if (client->conn.nbd.phase == NBD_SERVING && !ends)
    proxy_resume_user (clients->proxy, &client->user);
  client->native_fua = handover_get (handover) != 0;
  client->conn.export.size_bytes = handover_get (handover);
  client->conn.export.flags = (uint16_t) handover_get (handover);
  client->conn.export.extents = handover_get (handover) != 0;
  client->conn.export.block_preferred = CLIENT_BLOCK_PREFERRED;
  client->conn.export.block_max = UPSTREAM_PAYLOAD_MAX;
  return load_answers (client, handover) &&
    load_requests (client, handover, ends);
}

bool
clients_load (struct clients *clients, struct handover *handover)
{
  uint64_t count = handover_get (handover);

  while (count > 0 && load_client (clients, handover))
    count--;
  return count == 0 && !handover->failed && load_snapshots (clients, handover);
}
