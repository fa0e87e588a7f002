/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * store.c: carries out the core's actions on the store.  The disk may be slow
 * or hang, so job threads do the I/O and report the results to the core.
 */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "internal.h"
#include "base/clock.h"
#include "base/fileio.h"

struct store_job {
  struct core_action action;
  struct gen_record record; /* copied when the job was queued */
};

struct map_job {
  uint32_t first, count; /* range of pages of the region map */
  struct meta_count counts;
  uint8_t pages[];
};

struct holes_job {
  uint64_t version;
  uint64_t offset, length, unit; /* bytes */
  uint8_t bits[BITMAPS_PAGE_BYTES];
};

/* Reports the result of a write of the metadata.  If a rollback of the file
 * system has caused an error, the core learns that cause first.
 */
static void
report_persisted (struct engine *engine, struct core_event *event)
{
  if (event->error == ESTALE && !store_is_whole (engine->store))
    engine_step (engine, &(struct core_event){ .type = EV_STORE_SHORT });
  engine_step (engine, event);
}

static void
run_persist_sb (void *opaque, void *data)
{
  struct engine *engine = opaque;
  const struct store_job *job = data;
  struct core_event event = { .type = EV_SB_DURABLE,
                              .version = job->action.version };

  do
    event.error = store_save_record (engine->store, &job->record) == -1 ? errno
                                                                        : 0;
  while (engine_wait_for_metadata_room (engine, event.error));
  report_persisted (engine, &event);
}

static void
run_persist_map (void *opaque, void *data)
{
  struct engine *engine = opaque;
  const struct map_job *job = data;
  struct core_event event = { .type = EV_MAP_DURABLE };
  uint64_t began_us = clock_us ();

  do
    event.error = store_save_pages (engine->store, job->first, job->count,
                                    job->pages, job->counts) == -1
      ? errno
      : 0;
  while (engine_wait_for_metadata_room (engine, event.error));
  engine->work.metadata_us += clock_us () - began_us;
  report_persisted (engine, &event);
}

static void
persist_map_locked (struct engine *engine, const struct core_action *action)
{
  uint32_t count = action->last - action->first + 1;
  size_t bytes = (size_t) count * BITMAPS_PAGE_BYTES;
  struct map_job *job = job_new (sizeof *job + bytes);

  job->first = action->first;
  job->count = count;
  job->counts = core_count (engine->core);
  memcpy (job->pages, core_map_page (engine->core, action->first), bytes);
  jobs_add (engine->jobs, run_persist_map, job);
}

static void
run_holes (void *opaque, void *data)
{
  struct engine *engine = opaque;
  struct holes_job *job = data;
  struct core_event event = { .type = EV_HOLES,
                              .version = job->version,
                              .payload = job->bits };

  event.bytes = store_holes (engine->store, job->offset, job->length, job->unit,
                             job->bits);
  engine_step (engine, &event);
}

static void
look_for_holes_locked (struct engine *engine, const struct core_action *action)
{
  struct holes_job *job = job_new (sizeof *job);

  *job = (struct holes_job){ .version = action->version,
                             .offset = action->offset,
                             .length = action->length,
                             .unit = action->blocks * BITMAPS_BLOCK };
  jobs_add (engine->jobs, run_holes, job);
}

static void
run_sync (void *opaque, void *data)
{
  struct engine *engine = opaque;
  const struct store_job *job = data;
  struct core_event event = { .type = job->action.type == ACT_SYNC_STORE
                                ? EV_STORE_SYNCED
                                : EV_STORE_FLUSHED,
                              .version = job->action.version };

  if (store_sync (engine->store) == -1)
    event.error = errno;
  pthread_mutex_lock (&engine->lock);
  engine->sync_jobs--;
  engine_step_locked (engine, &event);
  engine_unlock_and_send (engine);
}

static void
run_grow (void *opaque, void *data)
{
  struct engine *engine = opaque;
  const struct store_job *job = data;
  struct core_event event = { .type = EV_GROWN };
  uint64_t size = job->action.length;
  /* Zeroing a device can take minutes, and its last block keeps its length. */
  bool blocks_repairs = !store_is_device (engine->store) ||
    size < store_size (engine->store);

  if (blocks_repairs)
    pthread_mutex_lock (&engine->repair.lock);
  if (store_grow (engine->store, size, &event.bytes) == -1)
    event.error = errno;
  if (blocks_repairs)
    pthread_mutex_unlock (&engine->repair.lock);
  if (event.error == 0 && size > job->record.size) {
    event.room = bitmaps_new (size, job->record.region_size);
    if (event.room == NULL)
      event.error = ENOMEM;
  }
  if (event.bytes != 0)
    engine_log (engine,
                "cannot make this copy %" PRIu64 " bytes long: its disk has "
                "%" PRIu64,
                size, event.bytes);
  else if (event.error != 0)
    engine_log (engine, "cannot make this copy %" PRIu64 " bytes long: %s",
                size, fileio_error (event.error, engine->config.file));
  engine_step (engine, &event);
}

static void
run_chunk (void *engine, void *action)
{
  engine_read_chunk (engine, action);
}

void
engine_store_locked (struct engine *engine, const struct core_action *action)
{
  struct store_job *job;
  struct core_action *chunk;

  switch (action->type) {
  case ACT_PERSIST_MAP: persist_map_locked (engine, action); return;
  case ACT_HOLES: look_for_holes_locked (engine, action); return;
  case ACT_CHUNK:
    chunk = job_new (sizeof *chunk);
    *chunk = *action;
    jobs_add (engine->chunk_jobs, run_chunk, chunk);
    return;
  case ACT_SYNC_STORE:
  case ACT_FLUSH_STORE: engine->sync_jobs++; break;
  default: break;
  }
  job = job_new (sizeof *job);
  *job = (struct store_job){ *action, *core_record (engine->core) };
  /* Zeroing a device can take minutes, and must not delay the metadata. */
  if (action->type == ACT_GROW)
    jobs_add (store_is_device (engine->store) ? engine->grow_jobs
                                              : engine->jobs,
              run_grow, job);
  else
    jobs_add (engine->jobs,
              action->type == ACT_PERSIST_SB ? run_persist_sb : run_sync, job);
}

/* ------------------------------------------------------ periodic checks */

static bool
in_sync_locked (const struct engine *engine)
{
  struct core_view view;

  core_view (engine->core, &view);
  return view.linked && !view.resyncing &&
    (view.state == STATE_PRIMARY || view.state == STATE_BACKUP);
}

static void
run_poll (void *opaque, void *job)
{
  struct engine *engine = opaque;
  struct core_event event = { .type = EV_STORE_SHORT };
  bool whole = store_is_whole (engine->store);
  struct store_space space = store_space (engine->store);

  (void) job;
  engine_poll_missing (engine);
  store_poll (engine->store, engine_now_ms ());
  store_save_unreadable (engine->store);
  store_poll_checksums (engine->store, engine_now_ms ());
  engine_poll_snapshots (engine, true);
  store_fill_reserve (engine->store, space);
  engine_poll_return (engine);
  engine_release_map_memory (engine);
  pthread_mutex_lock (&engine->lock);
  engine->polling = false;
  engine->space = space;
  engine_poll_fill_locked (engine);
  /* An idle pair without snapshots needs no thread for them. */
  if (engine->snapshots.local.count + engine->snapshots.peer.count > 0 ||
      engine->snapshots.fetch.error != 0 || !in_sync_locked (engine))
    engine_fetch_locked (engine);
  engine->changed = engine->changed && !in_sync_locked (engine);
  if (!whole)
    engine_step_locked (engine, &event);
  engine_unlock_and_send (engine);
}

void
engine_poll_store_locked (struct engine *engine)
{
  if (engine->polling)
    return;
  engine->polling = true;
  jobs_add (engine->jobs, run_poll, job_new (0));
}
