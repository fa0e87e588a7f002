/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client.c: requests whose caller waits, as nbdkit's threads do.  The thread
 * reports the request to the core, sends the frames that the core queued (so
 * that the peer starts first), does the local I/O, and waits for the core's
 * answer.  calls.c has the same steps for a caller that does not wait.
 *
 * At high depth, a wake-up costs more than the work.  So a worker is woken
 * once, when both the fdatasync and the peer's acknowledgement are complete.
 * Data is never copied: it is written and sent from the caller's buffer.
 */
#include <errno.h>
#include <stdlib.h>

#include "internal.h"
#include "base/clock.h"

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
    engine_client_is_gone (engine, conn);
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
  bool woken = engine_wait_for_wake (engine, &request->wake, conn);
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
  while (!request->done) {
    if (!request->local_io_due) {
      wait_for_change_locked (engine, request, conn);
      continue;
    }
    request->local_io_due = false;
    engine_unlock_and_send (engine);
    engine_do_local_io (engine, &slot, 1);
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
    while (!engine_wait_for_wake (engine, &request->wake, conn))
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
  uint32_t *sums = event->request.kind == REQ_WRITE
    ? engine_sum_write (buffer, event->request.offset, event->request.length)
    : NULL;

  pthread_mutex_lock (&engine->lock);
  while (engine->free_request_count == 0 && !engine->stopping)
    pthread_cond_wait (&engine->slot_free, &engine->lock);
  if (engine->stopping) {
    pthread_mutex_unlock (&engine->lock);
    free (sums);
    errno = ESHUTDOWN;
    return -1;
  }
  slot = engine_begin_request_locked (conn, event, buffer, sums, NULL);
  request = &engine->requests[slot];
  serve_locked (engine, request, slot, conn->slot);
  error = request->error;
  if (atomic_load (&request->frames_out) > 0) {
    engine_unlock_and_send (engine);
    wait_for_frames (engine, request, conn->slot);
    pthread_mutex_lock (&engine->lock);
  }
  engine_end_request_locked (engine, slot);
  engine_unlock_and_send (engine);
  errno = error;
  return error == 0 ? 0 : -1;
}

/* The fast path: reads from the page cache without the core and without LOCK.
 * As with a seqlock, the result is valid if fast_read_period is unchanged after
 * the read, and the connection is still open.  Then no write had begun, and
 * this node was serving.
 *
 * A read that needs the disk goes through the core, so that the core can detect
 * a hung disk.  A read also goes through the core if the core's deadline has
 * passed, because this process may have been suspended beyond its lease.
 *
 * The second load of fast_read_period must not be reordered before the read of
 * the data.  The kernel ensures this order: after it copies the data into
 * BUFFER, it performs an atomic operation on the cached page.
 */
static bool
read_fast (struct engine_conn *conn, void *buffer, uint64_t length,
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

  if (conn->snapshot != 0) {
    WATCH_REQUEST (conn->engine);
    return snapshots_read (conn->engine->snapshots.store, conn->snapshot,
                           buffer, length, offset);
  }
  /* A proxy's heartbeat reads one byte, and the core must see it (writer.c). */
  if (length > 1 && read_fast (conn, buffer, length, offset))
    return engine_count_request (conn->engine, ENGINE_READ, began_us, length,
                                 0);
  return engine_count_request (conn->engine, ENGINE_READ, began_us, length,
                               run_request (conn, &event, buffer));
}

int
engine_write (struct engine_conn *conn, const void *buffer, uint64_t length,
              uint64_t offset, bool fua)
{
  uint64_t began_us = clock_us ();
  struct core_event event = {
    .request = { .kind = REQ_WRITE,
                 .offset = offset,
                 .length = length,
                 .fua = fua },
  };

  return engine_count_request (conn->engine, ENGINE_WRITE, began_us, length,
                               run_request (conn, &event, (void *) buffer));
}

/* Checks that the connection is still served, with a read of length 0.  That is
 * enough for extents and read-ahead, which are only hints about the local file,
 * and for a trim that leaves all data.
 */
static int
check_served (struct engine_conn *conn)
{
  struct core_event event = { .request = { .kind = REQ_READ } };

  return run_request (conn, &event, NULL);
}

struct zeroing {
  struct engine_conn *conn;
  const struct core_event *whole;
  bool has_run;
};

static int
run_zeroing_step (void *opaque, uint64_t offset, uint64_t length)
{
  struct zeroing *zeroing = opaque;
  struct core_event event = *zeroing->whole;
  struct core_hole_edges *holes = &event.request.holes;

  event.request.offset = offset;
  event.request.length = length;
  if (event.request.punch || event.request.kind == REQ_TRIM) {
    holes->found_ms = engine_now_ms ();
    store_hole_edges (zeroing->conn->engine->store, offset, length,
                      &holes->head, &holes->tail);
  }
  zeroing->has_run = true;
  return run_request (zeroing->conn, &event, NULL);
}

/* Carries out a trim or zero request.  The snapshots may divide it into steps,
 * so FUA is one flush at the end.
 */
static int
run_zeroing (struct engine_conn *conn, const struct core_event *whole,
             bool fast, bool fua)
{
  struct engine *engine = conn->engine;
  uint64_t offset = whole->request.offset, length = whole->request.length;
  uint64_t size = engine_size (engine);
  struct zeroing zeroing = { conn, whole, false };
  const struct snapshot_discard request = {
    .range = { offset, length },
    .may_leave_data = whole->request.kind == REQ_TRIM,
    .must_be_fast = fast,
    .peer_saves_more = engine_peer_saves_more (engine),
    .run = run_zeroing_step,
    .opaque = &zeroing,
  };

  if (conn->snapshot != 0 || offset > size || length > size - offset)
    return run_request (conn, &(struct core_event){ .request = whole->request },
                        NULL);
  WATCH_REQUEST (engine);
  if (snapshots_discard (engine->snapshots.store, &request) == -1)
    return -1;
  if (fua && engine->config.core.durability == DURABILITY_FLUSH)
    return engine_flush (conn);
  return zeroing.has_run ? 0 : check_served (conn);
}

int
engine_trim (struct engine_conn *conn, uint64_t length, uint64_t offset,
             bool fua)
{
  uint64_t began_us = clock_us ();
  struct core_event event = {
    .request = { .kind = REQ_TRIM, .offset = offset, .length = length },
  };

  return engine_count_request (conn->engine, ENGINE_TRIM, began_us, length,
                               run_zeroing (conn, &event, false, fua));
}

int
engine_zero (struct engine_conn *conn, uint64_t length, uint64_t offset,
             bool punch, bool fast, bool fua)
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
  return engine_count_request (conn->engine, ENGINE_ZERO, began_us, length,
                               run_zeroing (conn, &event, fast, fua));
}

int
engine_flush (struct engine_conn *conn)
{
  uint64_t began_us = clock_us ();
  struct core_event event = { .request = { .kind = REQ_FLUSH } };

  return engine_count_request (conn->engine, ENGINE_FLUSH, began_us, 0,
                               run_request (conn, &event, NULL));
}

int
engine_extents (struct engine_conn *conn, uint64_t length, uint64_t offset,
                int (*extent) (void *opaque, uint64_t extent_offset,
                               uint64_t extent_length, bool hole),
                void *opaque)
{
  uint64_t began_us = clock_us ();

  WATCH_REQUEST (conn->engine);
  if (conn->snapshot != 0)
    return snapshots_extents (conn->engine->snapshots.store, conn->snapshot,
                              (struct snapshot_range){ offset, length }, extent,
                              opaque);
  int r = check_served (conn);

  if (r == 0)
    r = store_extents (conn->engine->store, offset, length, extent, opaque);
  return engine_count_request (conn->engine, ENGINE_EXTENTS, began_us, length,
                               r == -1 && errno == ECANCELED ? 0 : r);
}

int
engine_cache (struct engine_conn *conn, uint64_t length, uint64_t offset)
{
  uint64_t began_us = clock_us ();

  if (conn->snapshot != 0)
    return 0; /* a cache request is only a hint */
  WATCH_REQUEST (conn->engine);
  int r = check_served (conn);

  if (r == 0)
    r = store_cache (conn->engine->store, offset, length);
  return engine_count_request (conn->engine, ENGINE_CACHE, began_us, length, r);
}
