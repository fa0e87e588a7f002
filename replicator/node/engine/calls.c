/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * calls.c: requests whose caller does not wait.  It submits a list of calls,
 * and gets lists of finished calls back.  No thread sleeps for a read, a write
 * or a flush:
 *
 *   engine_submit --> core --> io_jobs: pwrite, fdatasync --> core --> done
 *                        `--> link --> peer --> receiver ------^
 *
 * Writes that become ready together share one job and one fdatasync.  Reads are
 * rare here, because the local proxy reads the copy itself (lend.c).
 *
 * Other calls may have to block before they reach the core, so one of the
 * waiting_jobs carries them out with the functions of client.c.  Those jobs can
 * wait for the range lock of a write, so the two kinds must not share threads.
 * A trim or zero request can take minutes, so those have the zeroing_jobs.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"
#include "base/clock.h"

struct io_job {
  uint32_t count;
  uint32_t slots[ENGINE_IO_BATCH];
};

int
engine_start_calls (struct engine *engine,
                    void (*done) (void *opaque, struct engine_call *list),
                    void *opaque)
{
  engine->calls.done = done;
  engine->calls.opaque = opaque;
  if (jobs_keep_thread (engine->calls.io_jobs) == -1 ||
      jobs_keep_thread (engine->calls.zeroing_jobs) == -1)
    return -1;
  return jobs_keep_thread (engine->calls.waiting_jobs);
}

static void
set_error_locked (struct engine *engine, struct engine_call *call, int error)
{
  call->error = error;
  if (error != 0 && error != ESHUTDOWN && error != EOPNOTSUPP &&
      error != ECANCELED)
    engine_log_once_locked (engine, "request failed: %s", strerror (error));
}

/* ------------------------------------------------------ calls that block */

static int
run_call (const struct engine_call *call)
{
  struct engine_conn *conn = call->conn;
  uint64_t length = call->length, offset = call->offset;

  switch (call->kind) {
  case ENGINE_READ: return engine_read (conn, call->buffer, length, offset);
  case ENGINE_WRITE:
    return engine_write (conn, call->buffer, length, offset, call->fua);
  case ENGINE_TRIM: return engine_trim (conn, length, offset, call->fua);
  case ENGINE_ZERO:
    return engine_zero (conn, length, offset, call->punch, call->fast,
                        call->fua);
  case ENGINE_EXTENTS:
    return engine_extents (conn, length, offset, call->extent, call->buffer);
  case ENGINE_CACHE: return engine_cache (conn, length, offset);
  case ENGINE_FLUSH:
  case ENGINE_KINDS: break;
  }
  return engine_flush (conn);
}

void
engine_run_call (struct engine_call *call)
{
  struct engine *engine = call->conn->engine;

  call->next = NULL;
  call->error = 0;
  if (run_call (call) == 0)
    return;
  int error = errno;

  pthread_mutex_lock (&engine->lock);
  set_error_locked (engine, call, error);
  pthread_mutex_unlock (&engine->lock);
}

static void
run_waiting (void *owner, void *job)
{
  const struct engine *engine = owner;
  struct engine_call *call = *(struct engine_call **) job;

  engine_run_call (call);
  engine->calls.done (engine->calls.opaque, call);
}

static void
add_waiting (struct engine *engine, struct engine_call *call)
{
  struct engine_call **job = job_new (sizeof *job);

  *job = call;
  jobs_add (call->kind == ENGINE_TRIM || call->kind == ENGINE_ZERO
              ? engine->calls.zeroing_jobs
              : engine->calls.waiting_jobs,
            run_waiting, job);
}

/* ------------------------------------------------------------- local I/O */

/* Lets the writes of JOB share the fdatasync of the snapshot's file.  If this
 * fails, each write tries again and reports its own error.
 */
static void
keep_old_data (struct engine *engine, const struct io_job *job)
{
  struct snapshot_write writes[ENGINE_IO_BATCH];

  for (uint32_t i = 0; i < job->count; i++) {
    const struct core_event *event = &engine->requests[job->slots[i]].event;

    writes[i] = (struct snapshot_write){ event->request.offset,
                                         event->request.length, false };
  }
  snapshots_before_writes (engine->snapshots.store, writes, job->count);
}

static void
run_io (void *owner, void *data)
{
  struct engine *engine = owner;
  const struct io_job *job = data;

  for (uint32_t i = 0; i < job->count; i++) {
    const struct core_event *event = &engine->requests[job->slots[i]].event;

    if (event->request.kind == REQ_WRITE)
      store_prepare_write (engine->store, event->request.offset,
                           event->request.length);
  }
  if (job->count > 1 && snapshots_any (engine->snapshots.store))
    keep_old_data (engine, job);
  engine_do_local_io (engine, job->slots, job->count);
  engine_unlock_and_send (engine);
}

void
engine_start_local_io (struct engine *engine, const uint32_t *slots,
                       uint32_t count)
{
  /* Writes of partial blocks may wait for reads, so they have their own job. */
  struct io_job *whole = NULL, *partial = NULL;

  for (uint32_t i = 0; i < count; i++) {
    const struct core_event *event = &engine->requests[slots[i]].event;
    bool is_partial = store_is_partial (event->request.offset,
                                        event->request.length);
    struct io_job *single = NULL;
    struct io_job **job = event->request.kind != REQ_WRITE ? &single
      : is_partial                                         ? &partial
                                                           : &whole;

    if (*job == NULL)
      *job = job_new (sizeof **job);
    (*job)->slots[(*job)->count++] = slots[i];
    if (job == &single || (*job)->count == ENGINE_IO_BATCH) {
      jobs_add (engine->calls.io_jobs, run_io, *job);
      *job = NULL;
    }
  }
  if (whole != NULL)
    jobs_add (engine->calls.io_jobs, run_io, whole);
  if (partial != NULL)
    jobs_add (engine->calls.io_jobs, run_io, partial);
}

/* ---------------------------------------------------------------- the end */

static void
finish_request_locked (struct engine *engine, uint32_t slot)
{
  struct engine_request *request = &engine->requests[slot];
  struct engine_call *call = request->call;

  engine_count_request (engine, call->kind, call->began_us, call->length,
                        request->error == 0 ? 0 : -1);
  set_error_locked (engine, call, request->error);
  call->next = engine->deferred.finished;
  engine->deferred.finished = call;
  engine_end_request_locked (engine, slot);
}

void
engine_complete_call_locked (struct engine *engine, uint32_t slot)
{
  atomic_uint *frames_out = &engine->requests[slot].frames_out;

  if (atomic_load (frames_out) > 0) {
    if (atomic_fetch_add (frames_out, ENGINE_FRAMES_AWAITED) > 0)
      return;
    atomic_fetch_sub (frames_out, ENGINE_FRAMES_AWAITED);
  }
  finish_request_locked (engine, slot);
}

static void
run_finish (void *owner, void *job)
{
  struct engine *engine = owner;
  uint32_t slot = *(uint32_t *) job;

  pthread_mutex_lock (&engine->lock);
  atomic_fetch_sub (&engine->requests[slot].frames_out, ENGINE_FRAMES_AWAITED);
  finish_request_locked (engine, slot);
  engine_unlock_and_send (engine);
}

void
engine_call_frames_done (struct engine *engine, uint32_t slot)
{
  uint32_t *job = job_new (sizeof *job);

  *job = slot;
  jobs_add (engine->calls.io_jobs, run_finish, job);
}

/* ---------------------------------------------------------- the beginning */

static void
begin_locked (struct engine *engine, struct engine_call *call)
{
  struct core_event event = {
    .request = { .kind = call->kind == ENGINE_READ ? REQ_READ
                   : call->kind == ENGINE_WRITE    ? REQ_WRITE
                                                   : REQ_FLUSH,
                 .offset = call->offset,
                 .length = call->length,
                 .fua = call->fua },
  };

  if (call->kind == ENGINE_READ && call->conn->is_proxy)
    engine->reader = call->conn;
  if (engine->free_request_count == 0 || engine->stopping) {
    free (call->sums);
    add_waiting (engine, call);
  }
  else
    engine_begin_request_locked (call->conn, &event, call->buffer, call->sums,
                                 call);
}

static bool
may_block (const struct engine_call *call)
{
  return call->kind != ENGINE_READ && call->kind != ENGINE_WRITE &&
    call->kind != ENGINE_FLUSH;
}

void
engine_submit (struct engine *engine, struct engine_call *list)
{
  uint64_t now_us = clock_us ();
  struct engine_call *call;

  for (call = list; call != NULL; call = call->next)
    call->sums = call->kind == ENGINE_WRITE
      ? engine_sum_write (call->buffer, call->offset, call->length)
      : NULL;
  pthread_mutex_lock (&engine->lock);
  while ((call = list) != NULL) {
    list = call->next;
    call->began_us = now_us;
    if (may_block (call))
      add_waiting (engine, call);
    else
      begin_locked (engine, call);
  }
  engine_unlock_and_send (engine);
  link_resume_receiver (engine->link);
}
