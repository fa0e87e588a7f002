/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fill.c: computes the missing checksums in the background.
 *
 * The work waits in the host's resync queue like a verify.  While clients of
 * any volume are active, it takes a quarter of the disk's time.
 */
#include "base/clock.h"
#include "internal.h"

enum { PAUSE_FACTOR = 3 };

/* A reconcile must come first, because it uses the checksums from before a
 * crash.  A resync is about to replace the data.
 */
static bool
is_due_locked (const struct engine *engine)
{
  struct core_view view;

  if (engine->stopping || !store_may_fill_checksums (engine->store))
    return false;
  core_view (engine->core, &view);
  return !view.resyncing && !view.verify.active &&
    (view.state == STATE_SOLO ||
     (view.linked &&
      (view.state == STATE_PRIMARY || view.state == STATE_BACKUP)));
}

static void
pause_locked (struct engine *engine, uint64_t ms)
{
  struct timespec until = engine_monotonic_after (ms);

  if (!engine->stopping)
    pthread_cond_timedwait (&engine->fill.wake, &engine->lock, &until);
}

/* Returns false after an error. */
static bool
fill_some_locked (struct engine *engine)
{
  const uint64_t requests = engine_count_requests_locked (engine);
  const uint64_t began_us = clock_us ();

  pthread_mutex_unlock (&engine->lock);
  int64_t bytes = store_fill_checksums (engine->store);

  pthread_mutex_lock (&engine->lock);
  if (bytes <= 0)
    return bytes == 0;
  engine->fill.read_bytes += (uint64_t) bytes;
  if ((engine->fill.is_queued && engine->queue.yields) ||
      engine_count_requests_locked (engine) != requests)
    pause_locked (engine, (clock_us () - began_us) * PAUSE_FACTOR / 1000 + 1);
  return true;
}

static void
run_fill (void *opaque, void *job)
{
  struct engine *engine = opaque;
  struct engine_fill *fill = &engine->fill;

  (void) job;
  pthread_mutex_lock (&engine->lock);
  while (is_due_locked (engine)) {
    if (!fill->is_queued &&
        store_checksums (engine->store).uncovered_bytes > QUEUE_SHORT_BYTES) {
      fill->is_queued = true;
      pthread_cond_signal (&engine->timer_wake);
    }
    if (fill->is_queued && engine->queue.waits)
      pause_locked (engine, QUEUE_SLOW_POLL_MS);
    else if (!fill_some_locked (engine))
      break;
  }
  fill->is_running = fill->is_queued = false;
  pthread_mutex_unlock (&engine->lock);
}

void
engine_poll_fill_locked (struct engine *engine)
{
  if (engine->fill.is_running || !is_due_locked (engine))
    return;
  engine->fill.is_running = true;
  jobs_add (engine->fill.jobs, run_fill, job_new (0));
}
