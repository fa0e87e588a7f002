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
 * The writes are sent again on the first connection of the live session, while
 * all other requests wait.  The proxy also sends a flush by itself when the
 * list of unflushed writes is half full, or after some seconds.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"

enum {
  UNFLUSHED_WRITES = 32768,
  UNFLUSHED_BYTES = 64 << 20,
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
  uint8_t bytes[];
};

static void on_flushed (struct proxy_request *request, int error);

bool
unflushed_init (struct proxy *proxy)
{
  uint32_t i;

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
cost (const struct unflushed_data *data)
{
  return UNFLUSHED_COST +
    (data->call.kind == UPSTREAM_PWRITE ? data->call.length : 0);
}

static void
free_copy (struct unflushed_data *data)
{
  buffer_chunk_unref (data->chunk);
  free (data);
}

/* Frees the writes up to NUMBER, which a flush has made durable. */
static void
drop (struct proxy *proxy, uint64_t number)
{
  struct unflushed_write write;

  while (unflushed_flushed (proxy->unflushed, number, &write))
    free_copy (write.data);
}

void
unflushed_forget (struct proxy *proxy)
{
  struct unflushed_write write;

  unflushed_lost (proxy->unflushed);
  while (unflushed_give_up (proxy->unflushed, &write))
    free_copy (write.data);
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
  data->call = *call;
  data->chunk = keeps ? buffer_chunk_ref (chunk) : NULL;
  data->call.flags &= ~(uint32_t) NBD_CMD_FLAG_FAST_ZERO;
  if (payload) {
    memcpy (data->bytes, call->out, call->length);
    data->call.out = data->bytes;
  }
  return data;
}

bool
unflushed_enter (struct proxy *proxy, struct proxy_request *request)
{
  const struct upstream_call *call = &request->call;

  if (request->may_enter)
    return true;
  if (request->copy == NULL && proxy->needs_flush &&
      upstream_is_write (call->kind) && !upstream_flushes (call) &&
      (call->kind != UPSTREAM_PWRITE ||
       call->length <= proxy->info.payload_max_bytes))
    request->copy = copy (call, request->payload);
  request->may_enter = request->copy == NULL ||
    unflushed_reserve (proxy->unflushed, cost (request->copy));
  return request->may_enter;
}

void
unflushed_discard (struct proxy *proxy, struct proxy_request *request)
{
  if (request->copy == NULL)
    return;
  if (request->may_enter)
    unflushed_release (proxy->unflushed, cost (request->copy));
  free_copy (request->copy);
  request->copy = NULL;
}

/* -------------------------------------------------------------- answers */

void
unflushed_sending (struct proxy *proxy, struct proxy_request *request)
{
  request->flush_up_to = unflushed_newest (proxy->unflushed);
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
  if (upstream_flushes (&request->sending.call)) {
    if (unflushed_count (proxy->unflushed) > 0)
      drop (proxy, request->flush_up_to);
    return;
  }
  if (!upstream_is_write (kind) || !request->last || request->torn)
    return;
  request->has_no_copy = node->cached && request->copy == NULL;
  if (!node->cached || request->copy == NULL)
    return;
  write = (struct unflushed_write){ .offset = request->copy->call.offset,
                                    .length = request->copy->call.length,
                                    .data = request->copy };
  unflushed_add (proxy->unflushed, &write, cost (request->copy));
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
  if (error != 0 && proxy->flush_error == 0) {
    /* After ENOSPC, QEMU would repeat the flush and hide the lost write. */
    proxy->flush_error = EIO;
    proxy_log_locked (
      proxy, PROXY_ERROR,
      "an acknowledged write cannot be repeated: %s; the next flush fails",
      strerror (error));
  }
  resend->data = NULL;
  unflushed_answered (proxy->unflushed, resend->number);
  proxy->resends_inflight--;
  proxy->resend_ms = proxy->resends_inflight > 0 ? proxy->now_us / 1000
                                                 : UINT64_MAX;
  if (unflushed_all_sent (proxy->unflushed))
    proxy->may_send = true;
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
         unflushed_next (proxy->unflushed, &number))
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
proxy_is_flushed (const struct proxy *proxy)
{
  return unflushed_count (proxy->unflushed) == 0;
}
