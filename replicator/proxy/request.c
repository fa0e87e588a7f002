/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * request.c: a request, from proxy_begin to its answer.
 *
 *   NEW ---> QUEUED --> WAITS --> SENT --> UNSAVED --> done
 *            the table  ^  |      |  |     the state file
 *            is full    |  |      |  '---- must be written
 *                       |  |      |
 *                       '--'------' session lost, or next part
 *
 * If another program on this host writes, a write is first HELD, outside the
 * table.  So it delays no request of that program.
 *
 * A flush is UNSURE after its answer, until the writes that were answered early
 * have theirs too (write-back.c).
 *
 * A read or write that is too long for the node is sent in parts.  It locks its
 * range until all are answered.  After a failover, only the part that was in
 * flight is sent again.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"
#include "base/journal.h"

enum { NO_SLOT = UINT32_MAX, SECTOR_MAX = 4096 };

static const enum inflight_kind kinds[] = {
  [UPSTREAM_PREAD] = INFLIGHT_READ,   [UPSTREAM_PWRITE] = INFLIGHT_WRITE,
  [UPSTREAM_FLUSH] = INFLIGHT_FLUSH,  [UPSTREAM_TRIM] = INFLIGHT_WRITE,
  [UPSTREAM_ZERO] = INFLIGHT_WRITE,   [UPSTREAM_CACHE] = INFLIGHT_READ,
  [UPSTREAM_EXTENTS] = INFLIGHT_READ,
};

static void on_answer (struct sending *sending, int error);

/* Does a client wait for the answer, unless it has disconnected? */
static bool
is_clients (const struct proxy_request *request)
{
  return !request->internal && !request->is_promised;
}

/* ------------------------------------------------------------------- end */

/* Returns and clears the error from resending unflushed writes, so that only
 * one client flush reports it.
 */
static int
take_flush_error (struct proxy *proxy)
{
  int error = proxy->flush_error;

  proxy->flush_error = 0;
  return error;
}

/* A failover, a switchover, a pause and the restart of a node may delay
 * requests.  Other requests than reads, writes and flushes can cover gigabytes.
 */
static bool
may_be_slow (const struct proxy *proxy, const struct proxy_request *request)
{
  enum upstream_kind kind = request->call.kind;

  return request->role_changes != proxy->role_changes ||
    (kind != UPSTREAM_PREAD && kind != UPSTREAM_PWRITE &&
     kind != UPSTREAM_FLUSH);
}

static void
count (struct proxy *proxy, const struct proxy_request *request, int error)
{
  struct proxy_stats *stats = &proxy->stats[request->call.kind];

  if (error == 0) {
    if (!may_be_slow (proxy, request))
      stalls_add (&proxy->stalls, request->began_us / 1000,
                  proxy->now_us / 1000);
    latency_add (&stats->latency, proxy->now_us - request->began_us);
    atomic_fetch_add_explicit (&stats->bytes, request->call.length,
                               memory_order_relaxed);
  }
  else if (error != ESHUTDOWN) /* ESHUTDOWN: it was cancelled */
    atomic_fetch_add_explicit (&stats->errors, 1, memory_order_relaxed);
}

/* Tells the history how long a failover or a switchover has delayed REQUEST. */
static void
note_pause (struct proxy *proxy, const struct proxy_request *request)
{
  uint64_t pause_ms = (proxy->now_us - request->began_us) / 1000;
  char text[80];

  if (request->role_changes == proxy->role_changes || request->is_promised ||
      request->role_changes == 0 || proxy->noted_changes == proxy->role_changes)
    return;
  proxy->noted_changes = proxy->role_changes;
  snprintf (text, sizeof text,
            "the client's requests have waited for %" PRIu64 ".%02" PRIu64 " s",
            pause_ms / 1000, pause_ms % 1000 / 10);
  journal_note (KIND_PAUSE, text);
}

static void
leave_table (struct proxy *proxy, struct proxy_request *request)
{
  uint64_t pause_us = proxy->now_us - proxy->quiet_us;

  note_pause (proxy, request);
  if (pause_us > proxy->longest_pause_us)
    proxy->longest_pause_us = pause_us;
  proxy->quiet_us = proxy->now_us;
  inflight_end (proxy->table, request->slot);
  proxy->requests[request->slot] = NULL;
  /* The range and the slot are free again. */
  proxy->may_send = true;
}

/* Ends a request that is not in flight.  It belongs to the caller again. */
static void
end (struct proxy_request *request, int error)
{
  struct proxy *proxy = request->proxy;

  assert (request->sending.conn == NULL);
  if (request->stage == REQUEST_HELD)
    TAILQ_REMOVE (&proxy->held, request, queue);
  if (request->stage == REQUEST_QUEUED)
    TAILQ_REMOVE (&proxy->queued, request, queue);
  if (request->stage == REQUEST_UNSAVED)
    TAILQ_REMOVE (&proxy->unsaved, request, queue);
  if (request->stage == REQUEST_UNSURE)
    TAILQ_REMOVE (&proxy->unsure, request, queue);
  proxy->waiting -= request->stage == REQUEST_WAITS;
  if (request->slot != NO_SLOT)
    leave_table (proxy, request);
  unflushed_discard (proxy, request);
  if (error != 0) {
    buffer_chunk_unref (request->chunk);
    request->chunk = NULL;
  }
  request->stage = REQUEST_NEW;
  if (is_clients (request)) {
    if (error == 0 && upstream_flushes (&request->call))
      error = take_flush_error (proxy);
    if (error == 0 && request->call.kind == UPSTREAM_FLUSH)
      request->user->program->flushed = true;
    count (proxy, request, error);
  }
  request->done (request, error);
}

/* Passes the answer on when its generation is durable in the state file, see
 * "Who may serve" in docs/dev/architecture.md.
 */
static void
end_when_saved (struct proxy *proxy, struct proxy_request *request)
{
  unflushed_saved (proxy);
  if (last_served_is_durable (&proxy->last_served, request->change)) {
    end (request, request->error);
    return;
  }
  request->stage = REQUEST_UNSAVED;
  TAILQ_INSERT_TAIL (&proxy->unsaved, request, queue);
  sem_post (&proxy->writer_wake);
}

/* ------------------------------------------------------------------ parts */

/* Prepares the next part, which starts at request->length_done. */
static void
set_part (struct proxy *proxy, struct proxy_request *request)
{
  const struct upstream_call *call = &request->call;
  struct upstream_call *part = &request->sending.call;
  uint32_t done = request->length_done;

  *part = *call;
  part->offset += done;
  part->length -= done;
  if (call->kind == UPSTREAM_PREAD && call->in != NULL)
    part->in = (char *) call->in + done;
  else if (call->kind == UPSTREAM_PWRITE)
    part->out = (const char *) call->out + done;
  if ((call->kind == UPSTREAM_PREAD || call->kind == UPSTREAM_PWRITE) &&
      part->length > proxy->info.payload_max_bytes)
    part->length = proxy->info.payload_max_bytes;
  request->last = done + part->length == call->length;
}

static void
set_first_part (struct proxy *proxy, struct proxy_request *request)
{
  request->length_done = 0;
  request->begun = request->torn = request->has_no_copy = request->final_flush =
    false;
  set_part (proxy, request);
}

/* Prepares the next part of REQUEST, after the previous part succeeded.
 * Returns false if no part is left to send.
 */
static bool
set_next_part (struct proxy *proxy, struct proxy_request *request)
{
  if (!request->final_flush) {
    request->length_done += request->sending.call.length;
    if (request->length_done < request->call.length) {
      set_part (proxy, request);
      return true;
    }
    if (request->has_no_copy) {
      request->final_flush = true;
      request->sending.call = (struct upstream_call){ .kind = UPSTREAM_FLUSH };
      return true;
    }
  }
  if (!request->torn || request->call.kind == UPSTREAM_PREAD)
    return false;
  set_first_part (proxy, request);
  return true;
}

/* ---------------------------------------------------------------- sending */

static bool
may_send (struct proxy *proxy, const struct proxy_request *request)
{
  return proxy->live && unflushed_all_sent (proxy->unflushed) &&
    user_may_send (proxy, request) && write_back_may_send (proxy, request) &&
    inflight_may_send (proxy->table, request->slot);
}

static void
send_part (struct proxy *proxy, struct proxy_request *request,
           struct conn *conn)
{
  bool replays = inflight_replays (proxy->table) > 0;
  uint64_t tag = inflight_sent (proxy->table, request->slot,
                                proxy->now_us / 1000);

  proxy->replays += request->again;
  request->again = true;
  request->stage = REQUEST_SENT;
  if (kinds[request->call.kind] != INFLIGHT_READ)
    user_record_io (request->user);
  unflushed_sending (proxy, request);
  /* The proxy's own requests test the node. */
  if (request->internal || !local_reads_begin (proxy, &request->sending, tag))
    conn_send (conn, &request->sending, tag);
  if (replays && inflight_replays (proxy->table) == 0)
    proxy->may_send = true;
}

static void
send_or_wait (struct proxy *proxy, struct proxy_request *request)
{
  struct conn *conn = may_send (proxy, request) ? session_pick_conn (proxy)
                                                : NULL;

  if (conn != NULL) {
    send_part (proxy, request, conn);
    return;
  }
  request->stage = REQUEST_WAITS;
  proxy->waiting++;
}

void
requests_send (struct proxy *proxy)
{
  uint32_t slot = NO_SLOT;
  struct proxy_request *request;
  struct conn *conn;

  proxy->may_send = false;
  if (proxy->waiting == 0 || !proxy->live ||
      !unflushed_all_sent (proxy->unflushed))
    return;
  while (proxy->waiting > 0 && inflight_next (proxy->table, &slot)) {
    request = proxy->requests[slot];
    if (request->stage != REQUEST_WAITS || !user_may_send (proxy, request) ||
        !write_back_may_send (proxy, request))
      continue;
    conn = session_pick_conn (proxy);
    if (conn == NULL)
      return;
    proxy->waiting--;
    send_part (proxy, request, conn);
  }
}

/* ---------------------------------------------------------------- answers */

/* Adopts the volume size that the live session reported, so that new clients
 * see it.  This is called only when the proxy records the generation.  Until
 * then, the proxy may abandon the session for one at the other node.
 */
static void
adopt_size (struct proxy *proxy)
{
  uint64_t bytes = proxy->session.info.size_bytes;

  if (bytes == proxy->info.size_bytes)
    return;
  proxy_log_locked (
    proxy, PROXY_NOTICE,
    bytes > proxy->info.size_bytes
      ? "the volume has grown to %llu bytes: clients see it when they reconnect"
      : "the volume has %llu bytes, as before a resize",
    (unsigned long long) bytes);
  proxy->info.size_bytes = bytes;
}

void
request_record_generation (struct proxy *proxy)
{
  const struct export_info *info = &proxy->session.info;

  if (!(info->can & UPSTREAM_IS_DUET))
    return;
  adopt_size (proxy);
  last_served_update (&proxy->last_served, info->description.generation,
                      info->description.volume);
  if (!proxy->turns.vouches) {
    turns_served (&proxy->turns);
    users_save_if_due (proxy);
  }
}

/* Returns true if REQUEST delivers data to its client.  Such a client must be
 * fenced when another host writes, because the client's cache may be outdated.
 * The first sector does not count: QEMU reads it whenever it opens a disk, even
 * for a VM that is still waiting for an incoming migration.
 */
static bool
has_read_data (const struct proxy_request *request)
{
  const struct upstream_call *call = &request->call;

  return kinds[call->kind] == INFLIGHT_READ && !request->dropped &&
    (call->offset != 0 || call->length > SECTOR_MAX);
}

/* Continues REQUEST, whose last part has succeeded. */
static void
end_when_covered (struct proxy *proxy, struct proxy_request *request)
{
  switch (inflight_cover (proxy->table, request->slot)) {
  case INFLIGHT_COVERED: end_when_saved (proxy, request); break;
  case INFLIGHT_UNSURE:
    request->stage = REQUEST_UNSURE;
    TAILQ_INSERT_TAIL (&proxy->unsure, request, queue);
    break;
  case INFLIGHT_MISSED:
    set_first_part (proxy, request);
    send_or_wait (proxy, request);
  }
}

void
requests_cover (struct proxy *proxy)
{
  struct request_list unsure = TAILQ_HEAD_INITIALIZER (unsure);
  struct proxy_request *request;

  TAILQ_CONCAT (&unsure, &proxy->unsure, queue);
  while ((request = TAILQ_FIRST (&unsure)) != NULL) {
    TAILQ_REMOVE (&unsure, request, queue);
    request->stage = REQUEST_NEW;
    end_when_covered (proxy, request);
  }
}

static void
on_answer (struct sending *sending, int error)
{
  struct proxy_request *request = request_of (sending);
  struct proxy *proxy = request->proxy;
  uint32_t slot;

  assert (request->stage == REQUEST_SENT);
  if (!inflight_answered (proxy->table, sending->cookie, &slot))
    abort (); /* answers of lost sessions cannot arrive */
  assert (slot == request->slot);
  request->again = false;
  proxy->may_send = true; /* the connection has room again */
  request_record_generation (proxy);
  request->change = proxy->last_served.change;
  request->error = error;
  if (sending->chunk != NULL) {
    request->chunk = sending->chunk;
    request->data = sending->data;
    sending->chunk = NULL;
  }
  if (request->is_promised)
    write_back_attempted (proxy, &request->store_error, error);
  if (error != 0) {
    if (request->is_promised)
      send_or_wait (proxy, request);
    else
      end_when_saved (proxy, request);
    return;
  }
  if (kinds[request->call.kind] == INFLIGHT_WRITE)
    users_wrote (proxy, request->user);
  if (has_read_data (request))
    user_record_io (request->user);
  unflushed_answer (proxy, request);
  if (set_next_part (proxy, request))
    send_or_wait (proxy, request);
  else
    end_when_covered (proxy, request);
}

/* ------------------------------------------------------------------ begin */

/* Puts the request into the in-flight table.  Returns false if the table is
 * full, or if there is no room for another unflushed write.
 */
static bool
enter (struct proxy *proxy, struct proxy_request *request)
{
  const struct upstream_call *call = &request->call;
  const enum inflight_kind kind = call->kind == UPSTREAM_FLUSH &&
      is_clients (request)
    ? INFLIGHT_COMMIT
    : kinds[call->kind];

  if (!unflushed_enter (proxy, request) ||
      !inflight_begin (proxy->table, kind, call->offset, call->length,
                       &request->slot))
    return false;
  if (request->is_promised)
    inflight_promise (proxy->table, request->slot, proxy->now_us / 1000);
  proxy->requests[request->slot] = request;
  if (inflight_count (proxy->table) == 1)
    proxy->quiet_us = proxy->now_us;
  set_first_part (proxy, request);
  send_or_wait (proxy, request);
  return true;
}

void
request_grow (struct proxy *proxy, struct proxy_request *request,
              uint32_t bytes)
{
  request->call.length += bytes;
  inflight_grow (proxy->table, request->slot, bytes);
  set_first_part (proxy, request);
}

void
requests_enter (struct proxy *proxy)
{
  struct proxy_request *request;

  while ((request = TAILQ_FIRST (&proxy->queued)) != NULL &&
         enter (proxy, request))
    TAILQ_REMOVE (&proxy->queued, request, queue);
}

/* Allocates one buffer for a read that is too long for the node and must be
 * split.  Returns false if there is no memory.
 */
static bool
allocate_read_buffer (struct proxy *proxy, struct proxy_request *request)
{
  if (request->call.kind != UPSTREAM_PREAD || request->call.in != NULL ||
      request->call.length <= proxy->info.payload_max_bytes)
    return true;
  request->chunk = buffer_chunk_new (&proxy->pool, request->call.length);
  if (request->chunk == NULL)
    return false;
  request->data = request->call.in = request->chunk->bytes;
  return true;
}

/* With durability=write, each answered write is durable, and the node would do
 * nothing for a flush.  The durability is known only for a live session.
 */
static bool
is_needless_flush (const struct proxy *proxy,
                   const struct proxy_request *request)
{
  return request->call.kind == UPSTREAM_FLUSH && !request->internal &&
    proxy->live && (proxy->session.info.can & UPSTREAM_IS_DUET) != 0 &&
    !proxy->needs_flush && proxy_is_flushed (proxy);
}

void
request_enter (struct proxy *proxy, struct proxy_request *request)
{
  if ((request->internal || TAILQ_EMPTY (&proxy->queued)) &&
      enter (proxy, request))
    return;
  request->stage = REQUEST_QUEUED;
  if (request->internal)
    TAILQ_INSERT_HEAD (&proxy->queued, request, queue);
  else
    TAILQ_INSERT_TAIL (&proxy->queued, request, queue);
}

/* Answers REQUEST at once if write-back decides so, or else lets it enter. */
static void
admit (struct proxy *proxy, struct proxy_request *request)
{
  int error = write_back_refusal (proxy, request);

  if (error != 0 || write_back_answers (proxy, request))
    end (request, error);
  else
    request_enter (proxy, request);
}

static bool
is_client_write (const struct proxy_request *request)
{
  return request->user != NULL && upstream_is_write (request->call.kind);
}

/* The refusal itself was logged. */
static void
refuse (struct proxy_request *request)
{
  request->fenced = true;
  end (request, EPERM);
}

/* Returns false if the write REQUEST need not wait for another program. */
static bool
hold (struct proxy *proxy, struct proxy_request *request)
{
  enum turns_verdict verdict = writers_judge (proxy, request->user);

  if (verdict == TURNS_REFUSED)
    refuse (request);
  else if (verdict == TURNS_WAIT) {
    request->stage = REQUEST_HELD;
    TAILQ_INSERT_TAIL (&proxy->held, request, queue);
  }
  return verdict != TURNS_WRITE;
}

void
request_prepare (struct proxy *proxy, struct proxy_request *request)
{
  uint64_t give_up_ms = request->is_promised ? 0 : proxy->config.give_up_ms;

  assert (request->stage == REQUEST_NEW);
  request->proxy = proxy;
  request->slot = NO_SLOT;
  request->sending.conn = NULL;
  request->sending.answered = on_answer;
  request->began_us = proxy->now_us;
  request->role_changes = proxy->role_changes;
  request->end_ms = give_up_ms > 0 ? proxy->now_us / 1000 + give_up_ms
                                   : UINT64_MAX;
  request->change = 0;
  request->copy = NULL;
  request->again = request->dropped = request->may_enter = false;
  request->chunk = NULL;
}

void
proxy_begin (struct proxy *proxy, struct proxy_request *request)
{
  request_prepare (proxy, request);
  request->fenced = !user_enter (proxy, request->user);
  if (request->fenced) {
    request->done (request, EIO);
    return;
  }
  if (request->snapshot != NULL && !proxy->stopping) {
    snapshot_begin (proxy, request);
    return;
  }
  if (proxy->stopping || !allocate_read_buffer (proxy, request)) {
    request->done (request, proxy->stopping ? ESHUTDOWN : ENOMEM);
    return;
  }
  if (is_needless_flush (proxy, request)) {
    end (request, 0);
    return;
  }
  if (!is_client_write (request) || !hold (proxy, request))
    admit (proxy, request);
}

/* ------------------------------------------------ events for all requests */

void
proxy_drop (struct proxy_request *request)
{
  request->dropped = true;
}

/* Calls CALL for each request that is not finished.  CALL may end the request.
 */
static void
for_all (struct proxy *proxy, void (*call) (struct proxy_request *request))
{
  struct proxy_request *request, *next;
  uint32_t slot;

  for (request = TAILQ_FIRST (&proxy->queued); request != NULL;
       request = next) {
    next = TAILQ_NEXT (request, queue);
    call (request);
  }
  for (request = TAILQ_FIRST (&proxy->held); request != NULL; request = next) {
    next = TAILQ_NEXT (request, queue);
    call (request);
  }
  for (slot = 0; slot < PROXY_REQUESTS_MAX; slot++)
    if (proxy->requests[slot] != NULL)
      call (proxy->requests[slot]);
}

/* Returns the earlier of OLDEST_MS and the begin of REQUEST, if a client waits
 * for REQUEST.
 */
static uint64_t
earlier_ms (uint64_t oldest_ms, const struct proxy_request *request)
{
  if (request == NULL || request->internal || request->dropped)
    return oldest_ms;
  return request->began_us / 1000 < oldest_ms ? request->began_us / 1000
                                              : oldest_ms;
}

uint64_t
requests_oldest_ms (const struct proxy *proxy, uint64_t now_ms)
{
  const struct proxy_wait *wait = TAILQ_FIRST (&proxy->waits);
  uint64_t oldest_ms = wait != NULL ? wait->began_ms : now_ms;
  const struct proxy_snapshot *snapshot = snapshots_oldest (proxy);
  const struct proxy_request *request;

  for (uint32_t slot = 0; slot < PROXY_REQUESTS_MAX; slot++)
    oldest_ms = earlier_ms (oldest_ms, proxy->requests[slot]);
  TAILQ_FOREACH (request, &proxy->queued, queue)
    oldest_ms = earlier_ms (oldest_ms, request);
  if (snapshot != NULL)
    oldest_ms = earlier_ms (oldest_ms, TAILQ_FIRST (&snapshot->requests));
  return oldest_ms;
}

static void
requeue_if_sent (struct proxy_request *request)
{
  if (request->stage != REQUEST_SENT)
    return;
  assert (request->sending.conn == NULL);
  request->stage = REQUEST_WAITS;
  request->proxy->waiting++;
}

void
requests_lost (struct proxy *proxy)
{
  inflight_lost (proxy->table);
  for_all (proxy, requeue_if_sent);
}

static bool
is_unsent (const struct proxy_request *request)
{
  return request->stage == REQUEST_HELD || request->stage == REQUEST_QUEUED ||
    request->stage == REQUEST_WAITS || request->stage == REQUEST_UNSURE;
}

static bool
has_unsent (const struct proxy *proxy)
{
  return proxy->waiting > 0 || !TAILQ_EMPTY (&proxy->queued) ||
    !TAILQ_EMPTY (&proxy->held);
}

static void
judge_write (struct proxy_request *request)
{
  struct proxy *proxy = request->proxy;
  enum turns_verdict verdict;

  if (!is_client_write (request) || !is_unsent (request) || request->dropped ||
      request->user->program->fenced)
    return;
  verdict = writers_judge (proxy, request->user);
  if (verdict == TURNS_REFUSED)
    refuse (request);
  else if (verdict == TURNS_WRITE && request->stage == REQUEST_HELD) {
    TAILQ_REMOVE (&proxy->held, request, queue);
    request->stage = REQUEST_NEW;
    admit (proxy, request);
  }
}

void
requests_judge_writes (struct proxy *proxy)
{
  if (!proxy->turns.exclusive && TAILQ_EMPTY (&proxy->held))
    return;
  if (has_unsent (proxy))
    for_all (proxy, judge_write);
  proxy->may_send = true;
}

static void
end_if_fenced (struct proxy_request *request)
{
  if (request->user == NULL || !request->user->program->fenced ||
      !is_unsent (request))
    return;
  request->fenced = true;
  end (request, EIO);
}

void
requests_fence (struct proxy *proxy)
{
  for_all (proxy, end_if_fenced);
}

static void
end_if_promised (struct proxy_request *request)
{
  if (request->is_promised)
    end (request, EIO);
}

void
requests_end_promised (struct proxy *proxy)
{
  assert (!proxy->live);
  for_all (proxy, end_if_promised);
}

static void
end_if_refused (struct proxy_request *request)
{
  int error = write_back_refusal (request->proxy, request);

  if (error != 0 && is_unsent (request))
    end (request, error);
}

void
requests_refuse (struct proxy *proxy)
{
  for_all (proxy, end_if_refused);
}

static void
end_if_late (struct proxy_request *request)
{
  struct proxy *proxy = request->proxy;

  if (request->dropped && is_unsent (request))
    end (request, ESHUTDOWN);
  else if (proxy->now_us / 1000 < request->end_ms)
    return;
  else if (request->stage != REQUEST_SENT)
    end (request, EIO);
  else {
    session_lost_locked (proxy, proxy->session.number, ROUTE_LOST_TIMEOUT,
                         "no answer for give-up= seconds");
    end (request, EIO);
  }
}

void
requests_tick (struct proxy *proxy)
{
  proxy->may_send |= proxy->write_back.backlog.failed > 0;
  if (has_unsent (proxy) || proxy->config.give_up_ms > 0)
    for_all (proxy, end_if_late);
}

static void
end_for_shutdown (struct proxy_request *request)
{
  end (request, ESHUTDOWN);
}

void
requests_end (struct proxy *proxy)
{
  for_all (proxy, end_for_shutdown);
}

void
requests_saved (struct proxy *proxy)
{
  struct proxy_request *request, *next;

  unflushed_saved (proxy);
  for (request = TAILQ_FIRST (&proxy->unsaved); request != NULL;
       request = next) {
    next = TAILQ_NEXT (request, queue);
    if (!last_served_is_durable (&proxy->last_served, request->change))
      continue;
    end (request, request->error);
    /* users_step may wait for this answer, and has had its turn. */
    proxy_kick (proxy->kick);
  }
}
