/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sync.c: makes the peer's writes durable and reports that to the core,
 * which acknowledges them.
 *
 * If nothing else has arrived, the receiver thread syncs, so that no other
 * thread has to wake up.  If more data is waiting, a job syncs and the receiver
 * continues to write, so that both the disk and the link are busy.  Data that
 * is written meanwhile belongs to the next sync.  Frames are reported in order,
 * and only when they are durable.
 */
#include <errno.h>

#include "internal.h"

static void
report_locked (struct engine *engine, const struct engine_batch *batch,
               int error)
{
  struct core_event event = {
    .type = EV_APPLIED, .link = batch->link, .seq = batch->seq, .error = error
  };

  engine_step_locked (engine, &event);
}

static void
run_sync (void *owner, void *job)
{
  struct engine *engine = owner;
  struct engine_syncing *syncing = &engine->syncing;
  struct engine_batch batch;
  int error;

  (void) job;
  pthread_mutex_lock (&engine->lock);
  do {
    batch = syncing->next;
    syncing->next.sync = false;
    engine_unlock_and_send (engine);
    error = batch.sync && store_sync (engine->store) == -1 ? errno : 0;
    pthread_mutex_lock (&engine->lock);
    report_locked (engine, &batch, error);
    syncing->running = error == 0 && syncing->next.seq != batch.seq;
  } while (syncing->running && !jobs_are_waiting (engine->jobs));
  /* At a limit of tasks, the metadata needs this thread too. */
  if (syncing->running)
    jobs_add (engine->jobs, run_sync, job_new (0));
  pthread_cond_broadcast (&engine->applied);
  engine_unlock_and_send (engine);
}

void
engine_sync_batch (struct engine *engine, const struct engine_batch *batch,
                   bool more)
{
  struct engine_syncing *syncing = &engine->syncing;
  int error = batch->error;

  pthread_mutex_lock (&engine->lock);
  if (error == 0 && (syncing->running || (more && batch->sync))) {
    bool sync = syncing->next.sync || batch->sync;

    syncing->next = *batch;
    syncing->next.sync = sync;
    if (!syncing->running)
      jobs_add (engine->jobs, run_sync, job_new (0));
    syncing->running = true;
    engine_unlock_and_send (engine);
    return;
  }
  engine_unlock_and_send (engine);
  if (error == 0 && batch->sync && store_sync (engine->store) == -1)
    error = errno;
  pthread_mutex_lock (&engine->lock);
  report_locked (engine, batch, error);
  engine_unlock_and_send (engine);
}
