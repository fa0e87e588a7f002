/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client.c: requests of clients.  nbdkit's thread reports the request to
 * the core, sends the frames that the core queued (so that the peer starts
 * first), does the local read or write, and waits for the core's answer.
 *
 * At high depth, a wake-up costs more than the work.  So a worker is woken
 * once, when both the fdatasync and the peer's acknowledgement are complete.
 * Data is never copied: it is written and sent from nbdkit's buffer.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "internal.h"
#include "exportname.h"
#include "base/clock.h"

static bool
client_disconnected (struct engine *engine)
{
  return engine->config.client_disconnected != NULL &&
    engine->config.client_disconnected ();
}

/* Waits for WAKE.  Periodically checks whether the client of connection SLOT
 * has disconnected or the server is stopping, because nbdkit can neither close
 * the connection nor exit while a request waits.  In that case, reports
 * EV_HANGUP and returns false.
 */
static bool
wait_for_wake (struct engine *engine, sem_t *wake, uint32_t slot)
{
  struct core_event hangup = { .type = EV_HANGUP, .slot = slot };
  struct timespec until;

  for (;;) {
    until = engine_monotonic_after (ENGINE_WAIT_MS);
    if (sem_clockwait (wake, CLOCK_MONOTONIC, &until) == 0)
      return true;
    if (errno == ETIMEDOUT && client_disconnected (engine)) {
      engine_step (engine, &hangup);
      return false;
    }
  }
}

/* --------------------------------------------------------- connections */

/* Allocates a connection slot, or returns NO_SLOT.  PLAIN is true if the client
 * has no proxy.  The last slots are reserved for proxies, so that they can
 * still fail over to a busy node.
 */
static uint32_t
alloc_conn_locked (struct engine *engine, bool plain)
{
  enum { FOR_PROXIES = CORE_CONNS_MAX / 8 };

  if (plain && engine->config.at_client_limit != NULL &&
      engine->config.at_client_limit ()) {
    engine_note_fd_limit (engine);
    return NO_SLOT;
  }
  if (engine->free_conn_count <= (plain ? FOR_PROXIES : 0)) {
    atomic_store (&engine->conn_limit_ms, engine_now_ms ());
    return NO_SLOT;
  }
  return engine->free_conns[--engine->free_conn_count];
}

/* The result of this thread's last engine_open.  If a refused client goes on to
 * list the exports, the same thread serves it and can report the reason.
 */
static _Thread_local struct {
  struct engine_open_result result;
  char text[ENGINE_REASON]; /* buffer for result.why */
} refused;

void
engine_note_refusal (const char *reason)
{
  refused.result = (struct engine_open_result){ .why = NULL };
  if (reason == NULL)
    return;
  snprintf (refused.text, sizeof refused.text, "%s", reason);
  refused.result.why = refused.text;
}

static struct engine_conn *
refuse (struct engine *engine, int error, const char *reason, char *message,
        size_t message_size)
{
  char text[EXPORTNAME_DESCRIPTION_MAX];

  refused.result.why = reason;
  engine_describe (engine, text);
  snprintf (message, message_size, "this node does not serve: %s (%s)", reason,
            text);
  errno = error;
  return NULL;
}

void
engine_describe_list (struct engine *engine, char *text)
{
  engine_describe_to (engine, &refused.result, text);
}

void
engine_note_fd_limit (struct engine *engine)
{
  atomic_store (&engine->fd_limit_ms, engine_now_ms ());
}

static int
parse_export_name (const char *name, struct export_ask *ask,
                   struct core_open *open)
{
  enum exportname_kind kind = exportname_parse (name, ask);

  if (kind == EXPORTNAME_BAD)
    return -1;
  *open = (struct core_open){
    .proxied = kind == EXPORTNAME_PROXY,
    .client = ask->client,
    .session = ask->session,
    .shown = ask->shown,
    .unreachable = ask->unreachable,
    .idle = ask->idle,
  };
  return 0;
}

struct engine_conn *
engine_open (struct engine *engine, const char *name, char *error,
             size_t error_size)
{
  struct core_event event = { .type = EV_OPEN };
  char client[ENGINE_CLIENT] = "";
  bool is_local = engine->config.client_name != NULL &&
    engine->config.client_name (client, sizeof client);
  struct export_ask ask = { .client = 0 };
  struct engine_conn *conn;
  int why;

  if (exportname_snapshot (name) != NULL)
    return engine_open_snapshot (engine, exportname_snapshot (name), error,
                                 error_size);
  if (parse_export_name (name, &ask, &event.open) == -1)
    return refuse (engine, EINVAL, "malformed export name", error, error_size);
  engine_read_turn (engine, &ask, client, is_local, &event.open);
  pthread_mutex_lock (&engine->lock);
  if (exportname_rollback (name) != NULL) {
    event.open.rollback = engine_rollback_id_locked (
      engine, exportname_rollback (name));
    if (event.open.rollback == 0) {
      pthread_mutex_unlock (&engine->lock);
      return refuse (engine, ENOENT, reason_text (REASON_SNAPSHOT_NONE), error,
                     error_size);
    }
  }
  event.slot = alloc_conn_locked (
    engine, !event.open.proxied && exportname_rollback (name) == NULL);
  if (event.slot == NO_SLOT) {
    pthread_mutex_unlock (&engine->lock);
    return refuse (engine, EMFILE, "too many clients are connected", error,
                   error_size);
  }
  conn = &engine->conns[event.slot];
  conn->done = false;
  memcpy (conn->client, client, sizeof client);
  conn->idle = ask.idle;
  engine_step_locked (engine, &event);
  while (!conn->done) {
    engine_unlock_and_send (engine);
    wait_for_wake (engine, &conn->wake, conn->slot);
    pthread_mutex_lock (&engine->lock);
  }
  why = conn->error;
  refused.result = (struct engine_open_result){
    .newest = conn->newest,
    .fenced = conn->reason == REASON_FENCED,
    .fate = core_fate (engine->core, ask.shown),
    .pending = ask.claim != EXPORT_CLAIM_WRITES &&
      core_claim_is_pending (engine->core),
  };
  engine_refusal_locked (engine, conn->reason, refused.text);
  if (why != 0) {
    conn->idle = false;
    engine->free_conns[engine->free_conn_count++] = conn->slot;
  }
  engine_unlock_and_send (engine);
  return why == 0 ? conn
                  : refuse (engine, why, refused.text, error, error_size);
}

void
engine_close (struct engine_conn *conn)
{
  struct engine *engine = conn->engine;
  struct core_event event = { .type = EV_CLOSE, .slot = conn->slot };

  if (conn->snapshot != 0) {
    engine_close_snapshot (conn);
    return;
  }
  pthread_mutex_lock (&engine->lock);
  atomic_store (&conn->open, false);
  conn->idle = false;
  conn->ended_ms = 0;
  engine_step_locked (engine, &event);
  engine->free_conns[engine->free_conn_count++] = conn->slot;
  engine_unlock_and_send (engine);
}

/* ------------------------------------------------------------ requests */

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
    return store_write (engine->store, request->buffer, offset, length);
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
    done->error = access_store (engine, request) == -1 ? errno : 0;
    break;
  case REPAIR_LOST: done->lost = is_read; break;
  case REPAIR_AGAIN: done->again = true; break;
  case REPAIR_NO_PEER:
  case REPAIR_FAILED: break;
  }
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

static uint32_t
alloc_request_locked (struct engine *engine)
{
  while (engine->free_request_count == 0 && !engine->stopping)
    pthread_cond_wait (&engine->slot_free, &engine->lock);
  if (engine->stopping)
    return NO_SLOT;
  return engine->free_requests[--engine->free_request_count];
}

static void
free_request_locked (struct engine *engine, uint32_t slot)
{
  pthread_cond_signal (&engine->slot_free);
  engine->free_requests[engine->free_request_count++] = slot;
}

/* Context for is_done.  Used when a worker thread, instead of the receiver
 * thread, reads the peer's acknowledgement from the link.
 */
struct ack_wait {
  struct engine *engine;
  const struct engine_request *request;
};

static bool
is_done (void *opaque)
{
  const struct ack_wait *wait = opaque;

  pthread_mutex_lock (&wait->engine->lock);
  bool done = wait->request->done;
  pthread_mutex_unlock (&wait->engine->lock);
  return done;
}

/* Receives the peer's acknowledgement in this thread, if REQUEST is the only
 * request and waits for nothing else.  Returns false if that is not the case,
 * or if another thread is reading the link.  This thread cannot miss a wakeup
 * meanwhile: only the acknowledgement or the loss of the link can affect the
 * request, and link_receive_acks returns in both cases.  LOCK is held before
 * and after.
 */
static bool
receive_ack_locked (struct engine *engine, const struct engine_request *request,
                    uint32_t slot, uint32_t conn)
{
  struct core_event hangup = { .type = EV_HANGUP, .slot = conn };
  struct ack_wait wait = { engine, request };

  if (engine->free_request_count != CORE_REQUESTS_MAX - 1 ||
      !core_waits_for_ack (engine->core, slot))
    return false;
  engine_unlock_and_send (engine);
  bool received = link_receive_acks (engine->link, is_done, &wait);
  bool disconnected = received && !is_done (&wait) &&
    client_disconnected (engine);
  pthread_mutex_lock (&engine->lock);
  if (disconnected)
    engine_step_locked (engine, &hangup);
  return received;
}

/* Sleep until something has changed for the request, or its client has
 * disconnected.  LOCK is held before and after.
 */
static void
sleep_locked (struct engine *engine, struct engine_request *request,
              uint32_t conn)
{
  request->asleep = true;
  engine_unlock_and_send (engine);
  link_resume_receiver (engine->link);
  bool woken = wait_for_wake (engine, &request->wake, conn);
  pthread_mutex_lock (&engine->lock);
  if (!woken && !request->asleep) {
    /* Another thread has cleared "asleep" meanwhile, and will post the
     * semaphore.  Consume that post.
     */
    engine_unlock_and_send (engine);
    while (sem_wait (&request->wake) == -1)
      ;
    pthread_mutex_lock (&engine->lock);
  }
  request->asleep = false;
}

/* Wait until something has changed for the request.  LOCK is held before and
 * after.
 *
 * If only one worker waits for an acknowledgement, the worker reads the link
 * itself, so that the receiver thread need not wake it.  This saves a sixth of
 * the latency at depth 1 if both copies are in memory.
 */
static void
wait_for_change_locked (struct engine *engine, struct engine_request *request,
                        uint32_t conn)
{
  uint32_t slot = (uint32_t) (request - engine->requests);

  if (!receive_ack_locked (engine, request, slot, conn) && !request->done &&
      !request->local_io_due)
    sleep_locked (engine, request, conn);
}

/* Processes the request until the core completes it.  LOCK is held before and
 * after.
 */
static void
serve_locked (struct engine *engine, struct engine_request *request,
              uint32_t slot, uint32_t conn)
{
  struct core_event done;

  while (!request->done) {
    if (!request->local_io_due) {
      wait_for_change_locked (engine, request, conn);
      continue;
    }
    request->local_io_due = false;
    engine_unlock_and_send (engine);
    request->local_us = clock_us ();
    done = (struct core_event){ .type = EV_LOCAL_DONE, .slot = slot };
    carry_out_locally (engine, request, &done);
    bool sync = done.error == 0 && request->local_sync;
    /* engine_on_synced reports the result of the fdatasync to the core, perhaps
     * in this thread.
     */
    if (sync)
      store_start_sync (engine->store, &request->synced);
    pthread_mutex_lock (&engine->lock);
    if (sync)
      continue;
    done.fatal = done.error != 0 && request->event.request.kind != REQ_READ &&
      store_write_errors_are_fatal (engine->store);
    engine_step_locked (engine, &done);
  }
}

/* Waits until no queued frame refers to the client's buffer.  LOCK is not held.
 */
static void
wait_for_frames (struct engine *engine, struct engine_request *request,
                 uint32_t conn)
{
  if (atomic_load (&request->frames_out) == 0)
    return;
  if (atomic_fetch_add (&request->frames_out, ENGINE_FRAMES_AWAITED) > 0)
    while (!wait_for_wake (engine, &request->wake, conn))
      ;
  atomic_fetch_sub (&request->frames_out, ENGINE_FRAMES_AWAITED);
}

static int
run_request (struct engine_conn *conn, struct core_event *event, void *buffer)
{
  struct engine *engine = conn->engine;
  struct engine_request *request;
  uint32_t slot;
  int error;

  if (conn->snapshot != 0) {
    errno = EROFS;
    return event->request.kind == REQ_FLUSH ? 0 : -1;
  }
  event->type = EV_REQUEST;
  event->request.conn = conn->slot;
  pthread_mutex_lock (&engine->lock);
  slot = alloc_request_locked (engine);
  if (slot == NO_SLOT) {
    pthread_mutex_unlock (&engine->lock);
    errno = ESHUTDOWN;
    return -1;
  }
  request = &engine->requests[slot];
  event->slot = slot;
  request->event = *event;
  request->buffer = buffer;
  request->done = request->local_io_due = request->asleep = false;
  engine_step_locked (engine, event);
  serve_locked (engine, request, slot, conn->slot);
  error = request->error;
  if (atomic_load (&request->frames_out) > 0) {
    engine_unlock_and_send (engine);
    wait_for_frames (engine, request, conn->slot);
    pthread_mutex_lock (&engine->lock);
  }
  free_request_locked (engine, slot);
  engine_unlock_and_send (engine);
  errno = error;
  return error == 0 ? 0 : -1;
}

/* Adds a request to the statistics.  Returns its result R, and preserves errno.
 */
static int
count_request (struct engine *engine, enum engine_kind kind, uint64_t began_us,
               uint64_t length, int r)
{
  if (r == -1) {
    atomic_fetch_add_explicit (&engine->errors[kind], 1, memory_order_relaxed);
    return r;
  }
  atomic_fetch_add_explicit (&engine->count[kind], 1, memory_order_relaxed);
  atomic_fetch_add_explicit (&engine->bytes[kind], length,
                             memory_order_relaxed);
  latency_add (&engine->latency[kind], clock_us () - began_us);
  return r;
}

/* The fast path: reads from the page cache without the core and without LOCK.
 * As with a seqlock, the result is valid if fast_read_period is unchanged after
 * the read, and the connection is still open.  Then no write had begun, and
 * this node was serving.
 *
 * A read that needs the disk goes through the core, so that the core can detect
 * a hung disk.  A read also goes through the core if the core's deadline has
 * passed, because this process may have been suspended for a long time.
 *
 * The second load of fast_read_period must not be reordered before the read of
 * the data.  The kernel ensures this order: after it copies the data into
 * BUFFER, it performs an atomic operation on the cached page.
 */
static bool
read_fast_path (struct engine_conn *conn, void *buffer, uint64_t length,
                uint64_t offset)
{
  struct engine *engine = conn->engine;
  uint64_t number = atomic_load (&engine->fast_read_period);
  uint64_t size = atomic_load (&engine->size);

  return number != 0 && offset <= size && length <= size - offset &&
    store_read_cached (engine->store, buffer, offset, length) &&
    engine_now_ms () < atomic_load (&engine->deadline_ms) &&
    atomic_load (&engine->fast_read_period) == number &&
    atomic_load (&conn->open);
}

int
engine_read (struct engine_conn *conn, void *buffer, uint64_t length,
             uint64_t offset)
{
  uint64_t began_us = clock_us ();
  struct core_event event = {
    .request = { .kind = REQ_READ, .offset = offset, .length = length },
  };

  if (conn->snapshot != 0)
    return snapshots_read (conn->engine->snapshots.store, conn->snapshot,
                           buffer, length, offset);
  if (read_fast_path (conn, buffer, length, offset))
    return count_request (conn->engine, ENGINE_READ, began_us, length, 0);
  return count_request (conn->engine, ENGINE_READ, began_us, length,
                        run_request (conn, &event, buffer));
}

int
engine_write (struct engine_conn *conn, const void *buffer, uint64_t length,
              uint64_t offset)
{
  uint64_t began_us = clock_us ();
  struct core_event event = {
    .request = { .kind = REQ_WRITE, .offset = offset, .length = length },
  };

  return count_request (conn->engine, ENGINE_WRITE, began_us, length,
                        run_request (conn, &event, (void *) buffer));
}

/* Carries out a trim or zero request.  If snapshots need much of the old data,
 * the request is divided into steps, and only one such request runs at a time.
 * So other writes wait for one step at most, on both nodes, and the space of
 * each step is freed before the next one is copied.
 */
static int
run_zeroing (struct engine_conn *conn, const struct core_event *whole)
{
  struct engine_snapshots *all = &conn->engine->snapshots;
  uint64_t offset = whole->request.offset, left = whole->request.length;
  uint64_t size = engine_size (conn->engine);
  struct core_event event = *whole;
  int r = 0;

  if (conn->snapshot != 0 || offset > size || left > size - offset ||
      snapshots_zero_step (all->store, offset, left) == left)
    return run_request (conn, &event, NULL);
  pthread_mutex_lock (&all->zeroing);
  for (uint64_t step; r == 0 && left > 0; offset += step, left -= step) {
    step = snapshots_zero_step (all->store, offset, left);
    event = *whole;
    event.request.offset = offset;
    event.request.length = step;
    r = run_request (conn, &event, NULL);
  }
  pthread_mutex_unlock (&all->zeroing);
  return r;
}

int
engine_trim (struct engine_conn *conn, uint64_t length, uint64_t offset)
{
  uint64_t began_us = clock_us ();
  struct core_event event = {
    .request = { .kind = REQ_TRIM, .offset = offset, .length = length },
  };

  return count_request (conn->engine, ENGINE_TRIM, began_us, length,
                        run_zeroing (conn, &event));
}

int
engine_zero (struct engine_conn *conn, uint64_t length, uint64_t offset,
             bool punch, bool fast)
{
  uint64_t began_us = clock_us ();
  struct core_event event = {
    .request = { .kind = REQ_ZERO,
                 .offset = offset,
                 .length = length,
                 .punch = punch },
  };

  if (fast && !store_zero_is_fast (conn->engine->store, punch)) {
    errno = EOPNOTSUPP;
    return -1;
  }
  return count_request (conn->engine, ENGINE_ZERO, began_us, length,
                        run_zeroing (conn, &event));
}

/* Checks that the connection is still served, with a read of length 0.  That is
 * enough for extents and read-ahead, which are only hints about the local file.
 */
static int
check_served (struct engine_conn *conn)
{
  struct core_event event = { .request = { .kind = REQ_READ } };

  return run_request (conn, &event, NULL);
}

int
engine_flush (struct engine_conn *conn)
{
  uint64_t began_us = clock_us ();
  struct core_event event = { .request = { .kind = REQ_FLUSH } };

  return count_request (conn->engine, ENGINE_FLUSH, began_us, 0,
                        run_request (conn, &event, NULL));
}

int
engine_extents (struct engine_conn *conn, uint64_t length, uint64_t offset,
                int (*extent) (void *opaque, uint64_t extent_offset,
                               uint64_t extent_length, bool hole),
                void *opaque)
{
  uint64_t began_us = clock_us ();

  if (conn->snapshot != 0)
    return snapshots_extents (conn->engine->snapshots.store, conn->snapshot,
                              (struct snapshot_range){ offset, length }, extent,
                              opaque);
  int r = check_served (conn);

  if (r == 0)
    r = store_extents (conn->engine->store, offset, length, extent, opaque);
  return count_request (conn->engine, ENGINE_EXTENTS, began_us, length, r);
}

int
engine_cache (struct engine_conn *conn, uint64_t length, uint64_t offset)
{
  uint64_t began_us = clock_us ();

  if (conn->snapshot != 0)
    return 0; /* a cache request is only a hint */
  int r = check_served (conn);

  if (r == 0)
    r = store_cache (conn->engine->store, offset, length);
  return count_request (conn->engine, ENGINE_CACHE, began_us, length, r);
}
