/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * conn.c: sends requests on one connection to a node, and receives the answers.
 *
 * upstream.c has opened the connection.  All waiting requests are sent with one
 * system call, and all answers that have arrived are received with one.  If a
 * node breaks the protocol, the connection is closed.
 *
 * If the data of a write is in the connection's arena, only its position is
 * sent.  The node reads that memory until it answers, so the request keeps a
 * reference to the chunk.  After the connection has ended, the node may go on
 * reading for any time.  So each connection has an arena of its own, which is
 * retired with it.
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/uio.h>

#include "base/clock.h"
#include "net/keepalive.h"
#include "net/socketfile.h"
#include "internal.h"
#include "nbd/nbd-client.h"
#include "tls-files.h"

enum {
  VECTORS = 128,
  /* Limit for the payload of a reply, other than read data and extents. */
  CONTROL_MAX = 64 << 10,
  LARGE = 64 << 10, /* a larger payload updates conn->large_ms */
  INDEX_MASK = (1 << PROXY_COOKIE_BITS) - 1,
};

static_assert (sizeof ((struct sending *) 0)->header ==
                 NBD_REQUEST_BYTES + NBD_POSITION_BYTES,
               "a request's head fits exactly");
static_assert ((int) PROXY_SENDINGS_MAX <= (int) INDEX_MASK,
               "all indices fit a cookie");

static void on_ready (struct proxy_source *source, uint32_t events);

/* ------------------------------------------------------------ life cycle */

struct conn *
conn_new (struct proxy *proxy, struct opening *opening, uint64_t number)
{
  struct conn *conn = calloc (1, sizeof *conn);

  if (conn == NULL)
    return NULL;
  conn->source.ready = on_ready;
  conn->proxy = proxy;
  conn->session = number;
  conn->input.pool = &proxy->pool;
  TAILQ_INIT (&conn->sendings);
  conn->channel = opening->channel;
  conn->keys = opening->keys;
  opening->channel = CHANNEL_NONE;
  opening->keys = NULL;
  if (opening->handshake.has_arena) {
    conn->arena = opening->arena;
    opening->arena = NULL;
  }
  socketfile_widen (conn->channel.fd);
  keepalive_start (conn->channel.fd, PROXY_PROBE_S, PROXY_PROBE_S,
                   PROXY_PROBES);
  return conn;
}

static void
set_events (struct conn *conn, uint32_t events)
{
  if (events == conn->events)
    return;
  proxy_watch (conn->proxy, conn->channel.fd, events, &conn->source, true);
  conn->events = events;
}

int
conn_watch (struct conn *conn)
{
  conn->events = EPOLLIN | EPOLLRDHUP;
  conn->used_ms = clock_ms ();
  if (conn->arena != NULL)
    conn->proxy->pool.arena = conn->arena;
  return proxy_watch (conn->proxy, conn->channel.fd, conn->events,
                      &conn->source, false);
}

/* Sends NBD_CMD_DISC to the node.  Call this only with no request in flight. */
static void
disconnect (struct conn *conn)
{
  uint8_t header[NBD_REQUEST_BYTES];
  const struct iovec iov = { header, sizeof header };

  nbd_client_disconnect (header);
  if (channel_send (&conn->channel, &iov, 1) == -1)
    return; /* the node notices the end of the connection anyway */
}

static void
forget_sendings (struct conn *conn)
{
  struct sending *sending;

  while ((sending = TAILQ_FIRST (&conn->sendings)) != NULL) {
    TAILQ_REMOVE (&conn->sendings, sending, next);
    conn->proxy->sendings[sending->cookie & INDEX_MASK] = NULL;
    sending->conn = NULL;
    buffer_chunk_unref (sending->chunk);
    sending->chunk = NULL;
  }
}

void
conn_close (struct conn *conn)
{
  if (conn->channel.fd == -1)
    return;
  epoll_ctl (conn->proxy->epoll, EPOLL_CTL_DEL, conn->channel.fd, NULL);
  if ((conn->proxy->stopping || conn->retiring) && conn->load == 0)
    disconnect (conn);
  channel_close (&conn->channel);
  tls_files_free (conn->keys);
  conn->keys = NULL;
  if (conn->proxy->pool.arena == conn->arena)
    conn->proxy->pool.arena = NULL;
  arena_retire (conn->arena);
  conn->arena = NULL;
  forget_sendings (conn);
  conn->unwritten = NULL;
  conn->load = 0;
  buffer_input_free (&conn->input);
  STAILQ_INSERT_TAIL (&conn->proxy->closed, conn, closed);
}

void
conn_free (struct conn *conn)
{
  assert (conn->channel.fd == -1);
  free (conn);
}

static void
fail_conn (struct conn *conn, int error)
{
  /* If the node's machine is dead, report ROUTE_LOST_TIMEOUT.  That event makes
   * the proxy try another node first when it reconnects.
   */
  enum route_event_type type = error == ESHUTDOWN ? ROUTE_DRAIN
    : conn->is_dead                               ? ROUTE_LOST_TIMEOUT
                                                  : ROUTE_LOST_EOF;
  const char *why = error == ESHUTDOWN ? "the node stopped serving"
    : error == EPROTO                  ? "it broke the NBD protocol"
    : conn->is_dead                    ? "the node's machine does not answer"
    : conn->load > 0                   ? "the connection broke"
                                       : "the connection ended";

  if (conn->snapshot != NULL)
    snapshot_route_lost (conn->snapshot, type, why);
  else
    session_lost_locked (conn->proxy, conn->session, type, why);
}

/* Returns how many bytes of data the request sends or receives. */
static uint32_t
payload_bytes (const struct sending *sending)
{
  enum upstream_kind kind = sending->call.kind;

  return kind == UPSTREAM_PREAD || kind == UPSTREAM_PWRITE
    ? sending->call.length
    : 0;
}

/* ---------------------------------------------------------------- answers */

/* Finishes a request that was answered. */
static void
finish (struct conn *conn, struct sending *sending)
{
  int error = sending->error;

  TAILQ_REMOVE (&conn->sendings, sending, next);
  conn->load--;
  conn->bytes -= payload_bytes (sending);
  conn->proxy->sendings[sending->cookie & INDEX_MASK] = NULL;
  sending->conn = NULL;
  if (error != 0 || sending->call.kind == UPSTREAM_PWRITE) {
    buffer_chunk_unref (sending->chunk);
    sending->chunk = NULL;
  }
  /* The node has ended the session.  The next session repeats the request. */
  if (error == ESHUTDOWN)
    fail_conn (conn, error);
  else
    sending->answered (sending, error);
}

/* Stores part of a read reply: copies LENGTH bytes to OFFSET in the read's
 * buffer, or writes zeros there if BYTES is NULL.  Returns 0 or an errno.
 */
static int
put_data (struct conn *conn, struct sending *sending, uint64_t offset,
          const uint8_t *bytes, uint32_t length)
{
  uint32_t whole = sending->call.length;
  uint8_t *to = sending->call.in;

  if (sending->call.kind != UPSTREAM_PREAD || offset > whole ||
      length > whole - offset)
    return EPROTO;
  sending->got += length;
  if (to == NULL) {
    if (length == whole && bytes != NULL && sending->chunk == NULL) {
      sending->chunk = buffer_chunk_ref (conn->input.chunk);
      sending->data = bytes;
      return 0;
    }
    if (sending->chunk == NULL)
      sending->chunk = buffer_chunk_new (&conn->proxy->pool, whole);
    if (sending->chunk == NULL)
      return ENOMEM;
    sending->data = to = sending->chunk->bytes;
  }
  if (bytes != NULL)
    memcpy (to + offset, bytes, length);
  else
    memset (to + offset, 0, length);
  return 0;
}

static int
put_extents (struct sending *sending, const uint8_t *at, uint32_t length)
{
  if (sending->call.kind != UPSTREAM_EXTENTS || length < 12 || length % 8 != 4)
    return EPROTO;
  /* Skip the context id, because only one context was requested. */
  for (at += 4, length -= 4; length > 0; at += 8, length -= 8)
    if (upstream_add_extent (sending->call.extents, (uint32_t) nbd_get (at, 4),
                             (uint32_t) nbd_get (at + 4, 4)) == -1)
      return ENOMEM;
  return 0;
}

/* Processes one complete reply, or one complete chunk of a reply.  Returns 0,
 * or an errno if the connection must be closed.
 */
static int
take_reply (struct conn *conn, struct sending *sending,
            const struct nbd_reply *reply, const uint8_t *payload)
{
  uint32_t length = reply->length;

  if (!reply->structured) {
    sending->error = nbd_client_errno (reply->error);
    if (sending->error != 0 || sending->call.kind != UPSTREAM_PREAD)
      return 0;
    return put_data (conn, sending, 0, payload, sending->call.length);
  }
  if (reply->type & NBD_REPLY_TYPE_ERROR_BIT) {
    if (length < 4)
      return EPROTO;
    if (sending->error == 0)
      sending->error = nbd_client_errno ((uint32_t) nbd_get (payload, 4));
    return sending->error != 0 ? 0 : EPROTO;
  }
  switch (reply->type) {
  case NBD_REPLY_TYPE_NONE: return length == 0 && reply->done ? 0 : EPROTO;
  case NBD_REPLY_TYPE_OFFSET_DATA:
    if (length <= 8)
      return EPROTO;
    return put_data (conn, sending, nbd_get (payload, 8) - sending->call.offset,
                     payload + 8, length - 8);
  case NBD_REPLY_TYPE_OFFSET_HOLE:
    if (length != 12)
      return EPROTO;
    return put_data (conn, sending, nbd_get (payload, 8) - sending->call.offset,
                     NULL, (uint32_t) nbd_get (payload + 8, 4));
  case NBD_REPLY_TYPE_BLOCK_STATUS:
    return put_extents (sending, payload, length);
  default: return EPROTO;
  }
}

/* Processes the first reply in the receive buffer.  Returns 0, EAGAIN if it is
 * not complete, or another errno if the connection must be closed.
 */
static int
take_next (struct conn *conn)
{
  struct input *input = &conn->input;
  struct sending *sending;
  struct nbd_reply reply;
  size_t length;
  int parsed, error;

  parsed = nbd_client_parse (buffer_input_bytes (input),
                             buffer_input_count (input), &reply);
  conn->need = NBD_CHUNK_BYTES;
  if (parsed <= 0)
    return parsed == 0 ? EAGAIN : EPROTO;
  sending = (reply.cookie & INDEX_MASK) < PROXY_SENDINGS_MAX
    ? conn->proxy->sendings[reply.cookie & INDEX_MASK]
    : NULL;
  if (sending == NULL || sending->cookie != reply.cookie ||
      sending->conn != conn || !sending->written)
    return EPROTO;
  length = reply.length;
  if (!reply.structured && reply.error == 0 &&
      sending->call.kind == UPSTREAM_PREAD)
    length = sending->call.length;
  if (length > CONTROL_MAX && sending->call.kind != UPSTREAM_EXTENTS &&
      length > (size_t) sending->call.length + 8)
    return EPROTO;
  if (length > UPSTREAM_REPLY_MAX)
    return EPROTO;
  conn->need = reply.header + length;
  if (buffer_input_count (input) < conn->need)
    return EAGAIN;
  error = take_reply (conn, sending, &reply,
                      buffer_input_bytes (input) + reply.header);
  if (error != 0)
    return error;
  input->begin += conn->need;
  if (!reply.done)
    return 0;
  if (sending->error == 0 && sending->call.kind == UPSTREAM_PREAD &&
      sending->got != sending->call.length)
    return EPROTO;
  finish (conn, sending);
  return 0;
}

static void
receive (struct conn *conn)
{
  struct input *input = &conn->input;
  const char *why;
  size_t room;
  ssize_t count;
  int error;

  do {
    if (buffer_input_reserve (input, conn->need) == -1) {
      fail_conn (conn, ENOMEM);
      return;
    }
    room = buffer_input_space (input);
    count = channel_receive (&conn->channel, input->chunk->bytes + input->end,
                             room, &why);
    if (count == 0)
      return;
    if (count == -1) {
      fail_conn (conn, ECONNRESET);
      return;
    }
    input->end += (size_t) count;
    do
      error = take_next (conn);
    while (error == 0 && conn->channel.fd != -1);
    if (conn->channel.fd == -1)
      return;
    if (error != EAGAIN) {
      fail_conn (conn, error);
      return;
    }
    /* With TLS, data may already be in memory, and poll does not report it. */
  } while ((size_t) count == room || conn->channel.tls != NULL);
}

/* --------------------------------------------------------------- requests */

static void
want_flush (struct conn *conn)
{
  if (conn->is_writing)
    return;
  conn->is_writing = true;
  STAILQ_INSERT_TAIL (&conn->proxy->writing, conn, writing);
}

static size_t
head_bytes (const struct sending *sending)
{
  return NBD_REQUEST_BYTES + (sending->chunk != NULL ? NBD_POSITION_BYTES : 0);
}

/* Returns how many bytes of data follow the head on the socket. */
static size_t
body_bytes (const struct sending *sending)
{
  return sending->call.kind == UPSTREAM_PWRITE && sending->chunk == NULL
    ? sending->call.length
    : 0;
}

/* Collects the bytes that were not sent yet, as far as they fit into VECTORS.
 */
static int
gather (const struct conn *conn, struct iovec *vectors)
{
  const struct sending *sending;
  size_t skip = conn->written, length;
  int count = 0;

  for (sending = conn->unwritten; sending != NULL && count < VECTORS - 1;
       sending = TAILQ_NEXT (sending, next)) {
    length = head_bytes (sending);
    if (skip < length) {
      vectors[count].iov_base = (uint8_t *) sending->header + skip;
      vectors[count++].iov_len = length - skip;
      skip = 0;
    }
    else
      skip -= length;
    length = body_bytes (sending);
    if (length > skip) {
      vectors[count].iov_base = (uint8_t *) sending->call.out + skip;
      vectors[count++].iov_len = length - skip;
    }
    skip = 0;
  }
  return count;
}

static void
advance (struct conn *conn, size_t count)
{
  struct sending *sending;
  size_t whole;

  conn->written += count;
  while ((sending = conn->unwritten) != NULL) {
    whole = head_bytes (sending) + body_bytes (sending);
    if (conn->written < whole)
      return;
    conn->written -= whole;
    sending->written = true;
    conn->unwritten = TAILQ_NEXT (sending, next);
  }
  assert (conn->written == 0);
}

/* A node may close a connection right after its last answers.  They are read
 * first, so that the next session repeats no finished write.
 */
static void
fail_sending (struct conn *conn, int error)
{
  if (conn->snapshot == NULL)
    receive (conn);
  if (conn->channel.fd != -1)
    fail_conn (conn, error);
}

static void
write_requests (struct conn *conn)
{
  struct iovec vectors[VECTORS];
  ssize_t count;

  while (conn->unwritten != NULL || channel_has_unsent (&conn->channel)) {
    count = channel_send (&conn->channel, vectors, gather (conn, vectors));
    if (count == -1 && errno == EINTR)
      continue;
    if (count == -1 && errno == EAGAIN) {
      set_events (conn, EPOLLIN | EPOLLRDHUP | EPOLLOUT);
      return;
    }
    if (count == -1) {
      fail_sending (conn, errno);
      return;
    }
    advance (conn, (size_t) count);
  }
  set_events (conn, EPOLLIN | EPOLLRDHUP);
}

/* If the data of the write SENDING is in the arena, holds its chunk, puts its
 * position into the head, and returns the flag for that.  Otherwise returns 0.
 */
static uint32_t
refer_to_arena (const struct conn *conn, struct sending *sending)
{
  struct chunk *chunk;
  uint64_t position;

  if (conn->arena == NULL || sending->call.kind != UPSTREAM_PWRITE)
    return 0;
  chunk = arena_find (conn->arena, sending->call.out, &position);
  if (chunk == NULL)
    return 0;
  sending->chunk = buffer_chunk_ref (chunk);
  nbd_put (sending->header + NBD_REQUEST_BYTES, position, NBD_POSITION_BYTES);
  return NBD_CMD_FLAG_DUET_ARENA;
}

void
conn_send (struct conn *conn, struct sending *sending, uint64_t cookie)
{
  const struct upstream_call *call = &sending->call;

  assert (sending->conn == NULL);
  sending->conn = conn;
  sending->cookie = cookie;
  sending->written = false;
  sending->error = 0;
  sending->got = 0;
  sending->chunk = NULL;
  sending->data = NULL;
  /* Drop the extents of a partial reply from a lost session. */
  if (call->kind == UPSTREAM_EXTENTS)
    call->extents->count = 0;
  conn->proxy->sendings[cookie & INDEX_MASK] = sending;
  TAILQ_INSERT_TAIL (&conn->sendings, sending, next);
  conn->load++;
  conn->bytes += payload_bytes (sending);
  conn->used_ms = conn->proxy->now_us / 1000;
  if (payload_bytes (sending) > LARGE)
    conn->large_ms = conn->used_ms;
  nbd_client_request (sending->header,
                      &(struct nbd_request_header){
                        .command = upstream_command (call->kind),
                        .flags = call->flags | refer_to_arena (conn, sending),
                        .cookie = cookie,
                        .offset = call->offset,
                        .length = call->length,
                      });
  if (conn->unwritten == NULL)
    conn->unwritten = sending;
  want_flush (conn);
}

void
conn_flush (struct conn *conn)
{
  conn->is_writing = false;
  /* If the socket is full, EPOLLOUT resumes the sending. */
  if (conn->channel.fd != -1 && (conn->events & EPOLLOUT) == 0)
    write_requests (conn);
}

static void
on_ready (struct proxy_source *source, uint32_t events)
{
  struct conn *conn = (struct conn *) source;

  if (conn->channel.fd == -1)
    return;
  if (events & EPOLLOUT)
    write_requests (conn);
  if (conn->channel.fd != -1 && (events & ~(uint32_t) EPOLLOUT))
    receive (conn);
  buffer_input_trim (&conn->input);
}
