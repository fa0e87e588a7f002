/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * request.c: the steps of a client's request, whether its caller waits
 * (client.c) or not (calls.c): its slot, its local I/O, and its statistics.
 */
#include <errno.h>
#include <stdlib.h>

#include "internal.h"
#include "base/clock.h"

uint32_t *
engine_sum_write (const void *buffer, uint64_t offset, uint64_t length)
{
  const uint64_t count = checksum_count (offset, length);
  uint32_t *sums = count > 0 ? malloc (count * sizeof *sums) : NULL;

  if (sums != NULL)
    checksum_each (buffer, count, sums);
  return sums;
}

uint32_t
engine_begin_request_locked (struct engine_conn *conn, struct core_event *event,
                             void *buffer, uint32_t *sums,
                             struct engine_call *call)
{
  struct engine *engine = conn->engine;
  uint32_t slot = engine->free_requests[--engine->free_request_count];
  struct engine_request *request = &engine->requests[slot];

  event->type = EV_REQUEST;
  event->request.conn = conn->slot;
  event->slot = slot;
  request->event = *event;
  request->buffer = buffer;
  request->sums = sums;
  request->call = call;
  request->began_ms = clock_ms ();
  request->epoch = engine->events.gen.epoch;
  request->done = request->local_io_due = request->asleep = false;
  engine_step_locked (engine, event);
  return slot;
}

/* A failover, a switchover and a pause create a generation, and may delay
 * requests.  A trim or zero request can cover gigabytes.
 */
static bool
may_be_slow_locked (const struct engine *engine,
                    const struct engine_request *request)
{
  return request->error != 0 || request->epoch != engine->events.gen.epoch ||
    request->event.request.kind == REQ_TRIM ||
    request->event.request.kind == REQ_ZERO;
}

void
engine_end_request_locked (struct engine *engine, uint32_t slot)
{
  struct engine_request *request = &engine->requests[slot];

  if (!may_be_slow_locked (engine, request))
    stalls_add (&engine->stalls, request->began_ms, clock_ms ());
  free (request->sums);
  request->began_ms = 0;
  pthread_cond_signal (&engine->slot_free);
  engine->free_requests[engine->free_request_count++] = slot;
}

void
engine_begin_watch (struct engine *engine, struct engine_watch *watch)
{
  *watch = (struct engine_watch){ .engine = engine, .began_ms = clock_ms () };
  pthread_mutex_lock (&engine->lock);
  LIST_INSERT_HEAD (&engine->watches, watch, entry);
  pthread_mutex_unlock (&engine->lock);
}

void
engine_end_watch (struct engine_watch *watch)
{
  pthread_mutex_lock (&watch->engine->lock);
  LIST_REMOVE (watch, entry);
  pthread_mutex_unlock (&watch->engine->lock);
}

uint64_t
engine_oldest_request_locked (const struct engine *engine, uint64_t now_ms)
{
  uint32_t left = CORE_REQUESTS_MAX - engine->free_request_count;
  uint64_t oldest_ms = now_ms;
  const struct engine_watch *watch;

  LIST_FOREACH (watch, &engine->watches, entry)
    if (watch->began_ms < oldest_ms)
      oldest_ms = watch->began_ms;
  for (const struct engine_request *request = engine->requests; left > 0;
       request++)
    if (request->began_ms != 0) {
      left--;
      if (request->began_ms < oldest_ms)
        oldest_ms = request->began_ms;
    }
  return oldest_ms;
}

/* ----------------------------------------------------------- local I/O */

/* Does the I/O of ACT_LOCAL, without the fdatasync. */
static int
access_store (struct engine *engine, const struct engine_request *request)
{
  const struct core_event *event = &request->event;
  uint64_t offset = event->request.offset, length = event->request.length;

  switch (event->request.kind) {
  case REQ_READ:
    return store_read (engine->store, request->buffer, offset, length);
  case REQ_WRITE:
    return store_write_summed (engine->store, request->buffer, request->sums,
                               offset, length);
  case REQ_TRIM:
  case REQ_ZERO:
    return store_zero (engine->store, offset, length,
                       event->request.punch || event->request.kind == REQ_TRIM,
                       false);
  case REQ_FLUSH:
  default: return 0;
  }
}

/* Calls access_store.  After a medium error, tries to repair the blocks and
 * retries.  Stores the result in DONE.
 */
static void
carry_out_locally (struct engine *engine, const struct engine_request *request,
                   struct core_event *done)
{
  const struct core_event *event = &request->event;
  bool is_read = event->request.kind == REQ_READ;

  if (access_store (engine, request) == 0)
    return;
  done->error = errno;
  if (!store_is_medium_error (done->error))
    return;
  switch (engine_repair (engine, event->request.offset, event->request.length,
                         !is_read)) {
  case REPAIR_DONE:
  case REPAIR_ACCEPTED:
    done->error = access_store (engine, request) == -1 ? errno : 0;
    break;
  case REPAIR_LOST: done->lost = is_read; break;
  case REPAIR_AGAIN: done->again = true; break;
  case REPAIR_NO_PEER:
  case REPAIR_FAILED: break;
  }
}

/* Does the error of REQUEST mean that earlier writes are lost?  A read can
 * notice a failed writeback before any fdatasync does.
 */
static bool
has_lost_writes (struct engine *engine, const struct engine_request *request)
{
  return store_check (engine->store) == -1 ||
    (request->event.request.kind != REQ_READ &&
     store_write_errors_are_fatal (engine->store));
}

void
engine_on_synced (void *opaque, struct commit_waiter *list, int error)
{
  struct engine *engine = opaque;
  struct engine_request *request;
  struct core_event done;
  uint64_t now_us = clock_us ();

  pthread_mutex_lock (&engine->lock);
  while (list != NULL) {
    request = caa_container_of (list, struct engine_request, synced);
    /* Read list->next first.  Once the core has handled EV_LOCAL_DONE, a new
     * request may reuse this list entry.
     */
    list = list->next;
    done = (struct core_event){ .type = EV_LOCAL_DONE,
                                .slot = (uint32_t) (request - engine->requests),
                                .error = error,
                                .fatal = error != 0,
                                .took_us = now_us - request->local_us };
    engine_step_locked (engine, &done);
  }
  engine_unlock_and_send (engine);
}

void
engine_do_local_io (struct engine *engine, const uint32_t *slots,
                    uint32_t count)
{
  struct core_event done[ENGINE_IO_BATCH];
  struct commit_waiter *first = NULL, *last = NULL;
  uint32_t done_count = 0;

  for (uint32_t i = 0; i < count; i++) {
    struct engine_request *request = &engine->requests[slots[i]];
    struct core_event *event = &done[done_count];

    request->local_us = clock_us ();
    *event = (struct core_event){ .type = EV_LOCAL_DONE, .slot = slots[i] };
    carry_out_locally (engine, request, event);
    event->fatal = event->error != 0 && has_lost_writes (engine, request);
    if (event->error != 0 || !request->local_sync)
      done_count++;
    else {
      *(last == NULL ? &first : &last->next) = &request->synced;
      last = &request->synced;
    }
  }
  /* engine_on_synced reports the result of the fdatasync to the core, perhaps
   * in this thread.
   */
  if (first != NULL)
    store_start_sync (engine->store, first, last);
  pthread_mutex_lock (&engine->lock);
  for (uint32_t i = 0; i < done_count; i++)
    engine_step_locked (engine, &done[i]);
}

/* ---------------------------------------------------------- statistics */

int
engine_count_request (struct engine *engine, enum engine_kind kind,
                      uint64_t began_us, uint64_t length, int r)
{
  if (r == -1) {
    atomic_fetch_add_explicit (&engine->errors[kind], 1, memory_order_relaxed);
    return r;
  }
  latency_add_request (engine_totals (engine, kind), length,
                       clock_us () - began_us);
  return r;
}
