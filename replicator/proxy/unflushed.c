/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * unflushed.c: copies of unflushed writes, for nodes with durability=flush.  If
 * a session begins at another node, or at one that was restarted, the proxy
 * resends these writes, unless a switchover has flushed them.  core/unflushed.h
 * has the rules.
 *
 * A copy is made before the write is sent.  The copy joins the list of
 * unflushed writes at the moment when the write counts as answered.  So if the
 * session is lost right afterwards, the write can still be resent.  No copy is
 * made if the write is too long or memory runs out.  In that case, the node
 * process that acknowledged the write must also complete a flush before the
 * client gets its answer.  A write with FUA is a flush, and needs no copy.
 *
 * With write-back=yes, the copies are in the write ring (core/write-ring.h), so
 * that they survive the proxy too.
 *
 * The writes are sent again on the first connection of the live session, while
 * all other requests wait.  The proxy also sends a flush by itself when the
 * list of unflushed writes is half full, or after some seconds.
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"

enum {
  /* Overhead that is added to the size of each write. */
  UNFLUSHED_COST = 64,
  UNFLUSHED_FLUSH_MS = 5000, /* the longest time between two flushes */
  /* If a flush takes this long, the disks limit the rate of writes.  They would
   * need as long for the resent writes as for the original ones.  So the next
   * flush comes soon, which keeps the pause of a failover short.
   */
  UNFLUSHED_SLOW_MS = 100,
  UNFLUSHED_SOON_MS = 500,
};

struct unflushed_data {
  struct upstream_call call;
  struct chunk *chunk; /* has the data, or NULL: "bytes" has it */
  bool is_in_ring;     /* the ring has it instead */
  uint64_t number;     /* in the ring */
  int store_error;     /* of the last attempt to send it again */
  struct flushed_write flushed;
  uint8_t bytes[];
};

static void on_flushed (struct proxy_request *request, int error);

bool
unflushed_init (struct proxy *proxy)
{
  uint32_t i;

  STAILQ_INIT (&proxy->flushed);
  proxy->unflushed = unflushed_new (UNFLUSHED_WRITES, UNFLUSHED_BYTES);
  proxy->resend_ms = UINT64_MAX;
  proxy->flush_every_ms = UNFLUSHED_FLUSH_MS;
  proxy->unflushed_flush = (struct proxy_request){
    .call.kind = UPSTREAM_FLUSH,
    .internal = true,
    .done = on_flushed,
  };
  for (i = 0; i < PROXY_RESEND_MAX; i++)
    proxy->resend[i].proxy = proxy;
  return proxy->unflushed != NULL;
}

static uint64_t
cost (const struct upstream_call *call)
{
  return UNFLUSHED_COST + (uint64_t) upstream_payload_bytes (call);
}

static void
mark (struct proxy *proxy, const struct unflushed_data *data,
      enum ring_state state)
{
  if (data->is_in_ring)
    write_ring_mark (proxy->write_back.file.ring, data->number, state);
}

/* At the proxy's end, the ring keeps its answered writes for the next process.
 */
static void
free_copy (struct proxy *proxy, struct unflushed_data *data)
{
  if (!proxy->stopping ||
      (data->is_in_ring &&
       write_ring_get (proxy->write_back.file.ring, data->number)->state ==
         RING_BEGUN))
    mark (proxy, data, RING_FREE);
  backlog_attempted (&proxy->write_back.backlog, &data->store_error, 0, 0);
  buffer_chunk_unref (data->chunk);
  free (data);
}

void
unflushed_saved (struct proxy *proxy)
{
  struct unflushed_data *data;

  while ((data = flushed_take_saved (&proxy->flushed, &proxy->last_served)) !=
         NULL)
    free_copy (proxy, data);
}

/* Frees the writes up to NUMBER, which a flush has made durable. */
static void
drop (struct proxy *proxy, uint64_t number)
{
  struct unflushed_write write;

  while (unflushed_flushed (proxy->unflushed, number, &write)) {
    struct unflushed_data *data = write.data;

    if (data->is_in_ring)
      flushed_add (&proxy->flushed, &data->flushed, data, &proxy->last_served);
    else
      free_copy (proxy, data);
  }
  unflushed_saved (proxy);
  if (!STAILQ_EMPTY (&proxy->flushed))
    sem_post (&proxy->writer_wake);
}

void
unflushed_forget (struct proxy *proxy)
{
  struct unflushed_write write;

  while ((write.data = flushed_take (&proxy->flushed)) != NULL)
    free_copy (proxy, write.data);
  unflushed_lost (proxy->unflushed);
  while (unflushed_give_up (proxy->unflushed, &write))
    free_copy (proxy, write.data);
  proxy->flush_error = 0;
}

void
unflushed_end (struct proxy *proxy)
{
  unflushed_forget (proxy);
  unflushed_free (proxy->unflushed);
}

/* -------------------------------------------------------- a write begins */

/* A write that fills its chunk keeps that chunk, and need not be copied. */
static struct unflushed_data *
copy (const struct upstream_call *call, struct chunk *chunk)
{
  bool keeps = chunk != NULL &&
    chunk->size <= (size_t) call->length + UNFLUSHED_COST;
  bool payload = call->kind == UPSTREAM_PWRITE && !keeps;
  struct unflushed_data *data = malloc (sizeof *data +
                                        (payload ? call->length : 0));

  if (data == NULL)
    return NULL;
  *data = (struct unflushed_data){ .call = *call,
                                   .chunk = keeps ? buffer_chunk_ref (chunk)
                                                  : NULL };
  data->call.flags &= ~(uint32_t) NBD_CMD_FLAG_FAST_ZERO;
  if (payload) {
    memcpy (data->bytes, call->out, call->length);
    data->call.out = data->bytes;
  }
  return data;
}

static struct unflushed_data *
refer_to_ring (const struct write_ring *ring, uint64_t number)
{
  const struct ring_write *write = write_ring_get (ring, number);
  struct unflushed_data *data = malloc (sizeof *data);

  if (data != NULL)
    *data = (struct unflushed_data){
      .call = { .kind = write->command == NBD_CMD_WRITE ? UPSTREAM_PWRITE
                  : write->command == NBD_CMD_TRIM      ? UPSTREAM_TRIM
                                                        : UPSTREAM_ZERO,
                .flags = write->flags,
                .offset = write->offset,
                .length = write->length,
                .out = write_ring_data (ring, number) },
      .is_in_ring = true,
      .number = number,
    };
  return data;
}

static struct unflushed_data *
copy_to_ring (struct ring_file *file, const struct upstream_call *call)
{
  const struct ring_write write = {
    .offset = call->offset,
    .length = call->length,
    .at = write_ring_room (file->ring, upstream_payload_bytes (call)),
    .command = (uint16_t) upstream_command (call->kind),
    .flags = (uint16_t) (call->flags & NBD_CMD_FLAG_NO_HOLE),
  };

  if (!ring_file_allocate (file, write.at, upstream_payload_bytes (call)))
    return NULL;

  const uint64_t number = write_ring_add (file->ring, &write, call->out);
  struct unflushed_data *data = refer_to_ring (file->ring, number);

  if (data == NULL)
    write_ring_mark (file->ring, number, RING_FREE);
  return data;
}

static bool
needs_copy (const struct proxy *proxy, const struct upstream_call *call)
{
  return proxy->needs_flush && upstream_is_write (call->kind) &&
    !upstream_flushes (call) &&
    upstream_payload_bytes (call) <= proxy->info.payload_max_bytes;
}

bool
unflushed_enter (struct proxy *proxy, struct proxy_request *request)
{
  const struct upstream_call *call = &request->call;

  if (request->may_enter ||
      (request->copy == NULL && !needs_copy (proxy, call)))
    return request->may_enter = true;
  if (!unflushed_reserve (proxy->unflushed, cost (call)))
    return false;
  if (request->copy == NULL)
    request->copy = write_back_uses_ring (proxy)
      ? copy_to_ring (&proxy->write_back.file, call)
      : copy (call, request->payload);
  if (request->copy == NULL)
    unflushed_release (proxy->unflushed, cost (call));
  return request->may_enter = true;
}

bool
unflushed_promise (struct proxy *proxy, struct proxy_request *request)
{
  if (!unflushed_enter (proxy, request) || request->copy == NULL)
    return false;
  assert (request->copy->is_in_ring);
  mark (proxy, request->copy, RING_PROMISED);
  request->call = request->copy->call;
  return true;
}

bool
unflushed_append (struct proxy *proxy, struct proxy_request *request,
                  const struct upstream_call *call)
{
  struct ring_file *file = &proxy->write_back.file;
  struct unflushed_data *data = request->copy;
  const uint32_t at = write_ring_room_after (file->ring, data->number,
                                             call->length);

  if (data->call.length + call->length > proxy->info.payload_max_bytes ||
      !ring_file_allocate (file, at, call->length) ||
      !unflushed_reserve_more (proxy->unflushed, call->length))
    return false;
  write_ring_append (file->ring, data->number, call->out, call->length);
  data->call.length += call->length;
  return true;
}

bool
unflushed_recover (struct proxy *proxy, struct proxy_request *request,
                   uint64_t number)
{
  request->copy = refer_to_ring (proxy->write_back.file.ring, number);
  if (request->copy != NULL)
    request->call = request->copy->call;
  return request->copy != NULL;
}

void
unflushed_discard (struct proxy *proxy, struct proxy_request *request)
{
  if (request->copy == NULL)
    return;
  if (request->may_enter)
    unflushed_release (proxy->unflushed, cost (&request->copy->call));
  free_copy (proxy, request->copy);
  request->copy = NULL;
}

/* -------------------------------------------------------------- answers */

void
unflushed_sending (struct proxy *proxy, struct proxy_request *request)
{
  request->flush_up_to = unflushed_newest (proxy->unflushed);
}

/* The flushes that were sent right behind the promised write REQUEST cover its
 * NUMBER, too.  They can only drop writes without a gap.
 */
static void
extend_flushes (struct proxy *proxy, const struct proxy_request *request,
                uint64_t number)
{
  uint32_t slot = request->slot;

  while (inflight_next_covering (proxy->table, &slot))
    if (proxy->requests[slot]->flush_up_to == number - 1)
      proxy->requests[slot]->flush_up_to = number;
}

void
unflushed_answer (struct proxy *proxy, struct proxy_request *request)
{
  const struct export_description *node = &proxy->session.info.description;
  enum upstream_kind kind = request->sending.call.kind;
  struct unflushed_write write;

  /* All parts of a write must be answered by the same node process. */
  if (!request->begun)
    request->boot = node->boot;
  request->begun = true;
  request->torn |= request->boot != node->boot;
  /* With durability=write, the writes that were sent again are durable. */
  if (upstream_flushes (&request->sending.call) ||
      (!node->cached && upstream_is_write (kind))) {
    if (unflushed_count (proxy->unflushed) > 0)
      drop (proxy, request->flush_up_to);
    return;
  }
  if (!upstream_is_write (kind) || !request->last || request->torn)
    return;
  request->has_no_copy = request->copy == NULL;
  if (request->copy == NULL)
    return;
  write = (struct unflushed_write){ .offset = request->copy->call.offset,
                                    .length = request->copy->call.length,
                                    .data = request->copy };
  const uint64_t number = unflushed_add (proxy->unflushed, &write,
                                         cost (&request->copy->call));

  mark (proxy, request->copy, RING_STORED);
  if (request->is_promised)
    extend_flushes (proxy, request, number);
  request->copy = NULL;
  if (unflushed_count (proxy->unflushed) == 1)
    proxy->next_flush_ms = proxy->now_us / 1000 + proxy->flush_every_ms;
}

/* ------------------------------------------------------------- sessions */

void
unflushed_adopted_locked (struct proxy *proxy)
{
  const struct export_description *node = &proxy->session.info.description;

  proxy->needs_flush = (proxy->session.info.can & UPSTREAM_IS_DUET) != 0 &&
    node->cached;
  drop (proxy, unflushed_switched (proxy->unflushed, node->flushed));
  unflushed_session (proxy->unflushed, proxy->needs_flush ? node->boot : 0);
  if (!unflushed_all_sent (proxy->unflushed))
    proxy_log_locked (
      proxy, PROXY_NOTICE,
      "%lu writes that were acknowledged and not flushed are sent again",
      (unsigned long) unflushed_count (proxy->unflushed));
}

void
unflushed_abandoned_locked (struct proxy *proxy)
{
  uint32_t i;

  for (i = 0; i < PROXY_RESEND_MAX; i++)
    proxy->resend[i].data = NULL;
  proxy->resends_inflight = 0;
  proxy->resend_ms = UINT64_MAX;
  unflushed_lost (proxy->unflushed);
}

static void
on_resent (struct sending *sending, int error)
{
  struct resend *resend = (struct resend *) ((char *) sending -
                                             offsetof (struct resend, sending));
  struct proxy *proxy = resend->proxy;

  request_record_generation (proxy);
  const bool repeats = error != 0 && resend->data->is_in_ring;

  if (resend->data->is_in_ring)
    write_back_attempted (proxy, &resend->data->store_error, error);
  else if (error != 0 && proxy->flush_error == 0) {
    /* After ENOSPC, QEMU would repeat the flush and hide the lost write. */
    proxy->flush_error = EIO;
    proxy_log_locked (
      proxy, PROXY_ERROR,
      "an acknowledged write cannot be repeated: %s; the next flush fails",
      strerror (error));
  }
  resend->data = NULL;
  if (repeats)
    unflushed_failed (proxy->unflushed, resend->number);
  else
    unflushed_answered (proxy->unflushed, resend->number);
  proxy->resends_inflight--;
  proxy->resend_ms = proxy->resends_inflight > 0 ? proxy->now_us / 1000
                                                 : UINT64_MAX;
  if (unflushed_all_sent (proxy->unflushed))
    proxy->may_send = true;
}

static bool
may_send_again (const struct proxy *proxy, uint64_t number)
{
  const struct unflushed_data *data = unflushed_write (proxy->unflushed, number)
                                        .data;

  return backlog_may_repeat (&proxy->write_back.backlog, data->store_error,
                             proxy->now_us / 1000);
}

static void
send_again (struct proxy *proxy, uint64_t number)
{
  struct resend *resend = proxy->resend;

  while (resend->data != NULL)
    resend++;
  resend->data = unflushed_write (proxy->unflushed, number).data;
  resend->number = number;
  resend->sending.call = resend->data->call;
  resend->sending.conn = NULL;
  resend->sending.answered = on_resent;
  unflushed_sent (proxy->unflushed, number);
  proxy->resends_inflight++;
  proxy->resend_ms = proxy->now_us / 1000;
  conn_send (proxy->conns[0], &resend->sending,
             ++proxy->resends_total << PROXY_COOKIE_BITS |
               (uint64_t) (PROXY_REQUESTS_MAX + (resend - proxy->resend)));
}

/* ------------------------------------------------------------ own flushes */

static void
on_flushed (struct proxy_request *request, int error)
{
  struct proxy *proxy = request->proxy;
  uint64_t now_ms = proxy->now_us / 1000;

  proxy->flush_every_ms = now_ms - proxy->flush_began_ms >= UNFLUSHED_SLOW_MS
    ? UNFLUSHED_SOON_MS
    : UNFLUSHED_FLUSH_MS;
  proxy->next_flush_ms = now_ms + proxy->flush_every_ms;
  proxy->retry_flush_ms = error != 0 ? now_ms + PROXY_RETRY_MS : 0;
}

void
unflushed_step (struct proxy *proxy)
{
  uint64_t now_ms = proxy->now_us / 1000, number;

  while (proxy->live && proxy->conn_count > 0 &&
         !route_is_draining (&proxy->route) &&
         proxy->resends_inflight < PROXY_RESEND_MAX &&
         unflushed_next (proxy->unflushed, &number) &&
         may_send_again (proxy, number))
    send_again (proxy, number);
  if (unflushed_count (proxy->unflushed) > 0 && !proxy->stopping &&
      proxy->unflushed_flush.stage == REQUEST_NEW &&
      now_ms >= proxy->retry_flush_ms &&
      (now_ms >= proxy->next_flush_ms ||
       unflushed_wants_flush (proxy->unflushed))) {
    proxy->flush_began_ms = now_ms;
    proxy_begin (proxy, &proxy->unflushed_flush);
  }
}

void
proxy_flush_soon (struct proxy *proxy)
{
  proxy->next_flush_ms = 0;
}

bool
unflushed_has_copies (const struct proxy *proxy)
{
  return unflushed_count (proxy->unflushed) > 0 ||
    !STAILQ_EMPTY (&proxy->flushed);
}

bool
proxy_is_flushed (const struct proxy *proxy)
{
  return !unflushed_has_copies (proxy) && proxy_backlog (proxy) == 0;
}
