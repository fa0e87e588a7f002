/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * engine.c: creates, starts and stops the engine.  All decisions are made by
 * the core.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "internal.h"
#include "base/process.h"
#include "base/thread.h"
#include "version.h"

/* On some processors, read() is slow into buffers with malloc's default
 * alignment (see nbdkit-plugin/heap.c), so this buffer is aligned to 64.
 */
static void *
allocate_chunk (void)
{
  return aligned_alloc (64, BITMAPS_CHUNK);
}

static bool
allocate (struct engine *engine)
{
  uint32_t i;

  for (i = 0; i < CORE_REQUESTS_MAX; i++) {
    sem_init (&engine->requests[i].wake, 0, 0);
    engine->free_requests[i] = CORE_REQUESTS_MAX - 1 - i;
  }
  engine->free_request_count = CORE_REQUESTS_MAX;
  for (i = 0; i < CORE_CONNS_MAX; i++) {
    sem_init (&engine->conns[i].wake, 0, 0);
    engine->conns[i].engine = engine;
    engine->conns[i].slot = i;
    engine->free_conns[i] = CORE_CONNS_MAX - 1 - i;
  }
  engine->free_conn_count = CORE_CONNS_MAX;
  for (i = 0; i < CORE_CHUNKS_MAX; i++)
    if ((engine->chunks[i].data = allocate_chunk ()) == NULL)
      return false;
  engine->hash_buffer = allocate_chunk ();
  engine->jobs = jobs_new (3, engine);
  engine->chunk_jobs = jobs_new (1, engine);
  engine->grow_jobs = jobs_new (1, engine);
  engine->log_jobs = jobs_new (1, engine);
  engine->etcd_jobs = jobs_new (1, engine);
  engine->snapshot_jobs = jobs_new (3, engine);
  engine->queue.jobs = jobs_new (1, engine);
  engine->fill.jobs = jobs_new (1, engine);
  engine->missing.jobs = jobs_new (1, engine);
  engine->calls.io_jobs = jobs_new (ENGINE_CALL_THREADS, engine);
  engine->calls.waiting_jobs = jobs_new (ENGINE_CALL_THREADS, engine);
  engine->calls.zeroing_jobs = jobs_new (ENGINE_CALL_THREADS, engine);
  engine->page = read_page_new (&engine->page_fd);
  return engine->page != NULL && engine->calls.io_jobs != NULL &&
    engine->calls.waiting_jobs != NULL && engine->calls.zeroing_jobs != NULL &&
    engine->hash_buffer != NULL && engine->jobs != NULL &&
    engine->queue.jobs != NULL && engine->chunk_jobs != NULL &&
    engine->log_jobs != NULL && engine->etcd_jobs != NULL &&
    engine->snapshot_jobs != NULL && engine->grow_jobs != NULL &&
    engine->missing.jobs != NULL && engine->fill.jobs != NULL;
}

static bool
open_snapshots (struct engine *engine, uint64_t node)
{
  struct engine_snapshots *all = &engine->snapshots;
  struct engine_config *config = &engine->config;
  const struct snapshots_config snapshots_config = {
    .beside = config->meta != NULL ? config->meta : config->file,
    .node = node,
    .when_full = config->when_full,
    .is_alone = config->core.alone,
  };

  all->store = snapshots_open (engine->store, &snapshots_config, all->why,
                               sizeof all->why);
  if (all->store == NULL)
    return false;
  config->core.rollback = snapshots_rollback (all->store);
  config->core.limit = snapshots_limit (all->store);
  return true;
}

static void
note_change (const struct store_config *config)
{
  snapshots_note_change (config->meta != NULL ? config->meta : config->file);
}

static bool
open_parts (struct engine *engine, char *error, size_t error_size)
{
  const struct engine_config *config = &engine->config;
  struct store_config store_config = {
    .file = config->file,
    .meta = config->meta,
    .size = config->size,
    .region_size = config->region_size,
    .existing = config->existing,
    .moved = config->moved,
    .cache = config->cache,
    .checksums = config->checksums,
    .checksum_cache = &engine->page->checksums,
    .before_distrust = note_change,
  };
  struct link_config link_config = {
    .listen = config->listen,
    .peer = config->peer,
    .insecure = config->insecure,
    .boot = config->core.boot,
    .greeting_ms = (uint32_t) config->core.dead_ms,
  };
  struct gen_record record;
  const uint8_t *map;
  uint64_t map_bytes;

  if (tls_context_is_wanted (&config->tls)) {
    engine->tls = tls_context_new (
      &config->tls, engine->peer_addresses.items[0], error, error_size);
    errno = EINVAL;
    if (engine->tls == NULL)
      return false;
    link_config.tls = engine->tls;
  }
  if (config->core.arbiter == ARBITER_ETCD) {
    engine->arbiter = arbiter_new (&config->arbiter, error, error_size);
    errno = EINVAL;
    if (engine->arbiter == NULL)
      return false;
  }
  engine->store = store_open (&store_config, &record, error, error_size);
  if (engine->store == NULL)
    return false;
  snprintf (error, error_size, "out of memory");
  if (!open_snapshots (engine, record.node))
    return false;
  store_report_to (engine->store, &engine->page->permit);
  store_on_synced (engine->store, engine_on_synced, engine);
  engine->size = store_size (engine->store);
  engine->space = store_space (engine->store);
  engine->changed = store_changed_why (engine->store)[0] != '\0';
  map = store_map (engine->store, &map_bytes);
  link_config.node = record.node;
  engine->core = core_new (&config->core, &record, map, map_bytes);
  if (engine->core != NULL) {
    core_load_count (engine->core, store_count (engine->store));
    engine_load_missed (engine);
  }
  engine->link = link_new (&link_config, &engine_link_callbacks, engine, error,
                           error_size);
  if (engine->link == NULL)
    return false;
  return engine->core != NULL;
}

/* Returns the last 48 bits of the kernel's boot id.  If that is unknown,
 * returns RANDOM, so that each start counts as a reboot.
 */
static uint64_t
find_cache_id (uint64_t random)
{
  char text[PROCESS_BOOT_ID];

  return process_boot_id (text) ? strtoull (text + 24, NULL, 16) : random;
}

struct engine *
engine_new (const struct engine_config *config, char *error, size_t error_size)
{
  struct engine *engine = calloc (1, sizeof *engine);
  pthread_mutexattr_t lock_attr;

  snprintf (error, error_size, "out of memory");
  if (engine == NULL)
    return NULL;
  engine->config = *config;
  if (config->listen != NULL)
    paths_split (config->listen, &engine->own_addresses);
  if (config->peer != NULL)
    paths_split (config->peer, &engine->peer_addresses);
  engine->queue.fd = engine->page_fd = -1;
  stalls_init (&engine->stalls, config->core.dead_ms);
  if (config->core.arbiter == ARBITER_ETCD)
    engine_watch_pauses ();
  /* The lock is held only briefly, so a thread spins before it sleeps. */
  pthread_mutexattr_init (&lock_attr);
  pthread_mutexattr_settype (&lock_attr, PTHREAD_MUTEX_ADAPTIVE_NP);
  pthread_mutex_init (&engine->lock, &lock_attr);
  pthread_mutexattr_destroy (&lock_attr);
  thread_init_timed_cond (&engine->timer_wake);
  thread_init_timed_cond (&engine->missing.ended);
  thread_init_timed_cond (&engine->fill.wake);
  pthread_cond_init (&engine->slot_free, NULL);
  pthread_cond_init (&engine->applied, NULL);
  pthread_mutex_init (&engine->repair.lock, NULL);
  pthread_mutex_init (&engine->snapshots.polling, NULL);
  pthread_cond_init (&engine->snapshots.transfer.wake, NULL);
  pthread_cond_init (&engine->command.wake, NULL);
  if (getrandom (&engine->random, sizeof engine->random, 0) !=
      (ssize_t) sizeof engine->random)
    engine->random = engine_now_ms ();
  engine->random |= 1;
  engine->config.core.boot = engine_random_locked (engine);
  engine->config.core.cache_id = find_cache_id (engine->config.core.boot);
  engine->config.core.version = version_number (duet_version);
  engine->config.core.group = (struct bitmaps_group){ CORE_GROUP_REGIONS,
                                                      CORE_GROUP_BUSY };
  engine->config.core.burst_writes = CORE_BURST_WRITES;
  engine->config.core.working_set_bytes = CORE_WORKING_SET_BYTES;
  engine->config.core.evict_ms = CORE_EVICT_MS;
  if (!allocate (engine) || !open_parts (engine, error, error_size)) {
    int failed = errno;

    if (engine->store != NULL)
      store_undo (engine->store);
    engine_free (engine);
    errno = failed;
    return NULL;
  }
  return engine;
}

/* Warns if the volume ends in a partial block, which a kernel cannot use. */
static void
log_partial_block (struct engine *engine)
{
  unsigned sector = engine->size % 512, block = engine->size % 4096;

  if (block != 0)
    engine_log (engine,
                "the volume has %" PRIu64 " bytes: clients that use blocks of "
                "4096 bytes do not see the last %u%s",
                (uint64_t) engine->size, block,
                sector == 0 ? ""
                            : ", and those of 512 bytes (the Linux kernel, "
                              "QEMU) not all of them either");
}

/* Starts the threads that must exist even at a limit of tasks.  Requests wait
 * for the chunks of a reconcile, and a failover waits for etcd.  A handshake
 * waits until the copy has grown.
 */
static bool
keep_threads (struct engine *engine)
{
  return jobs_keep_thread (engine->jobs) == 0 &&
    jobs_keep_thread (engine->log_jobs) == 0 &&
    jobs_keep_thread (engine->chunk_jobs) == 0 &&
    (!store_is_device (engine->store) ||
     jobs_keep_thread (engine->grow_jobs) == 0) &&
    (engine->arbiter == NULL || jobs_keep_thread (engine->etcd_jobs) == 0);
}

int
engine_start (struct engine *engine, char *error, size_t error_size)
{
  struct core_event start = { .type = EV_START };

  snprintf (error, error_size, "cannot start threads");
  if (!keep_threads (engine))
    return -1;
  engine_start_snapshots (engine);
  if (store_bad_pages (engine->store) > 0)
    engine_log (engine,
                "%u page(s) of the region map were damaged: the "
                "regions they describe will be compared with the peer",
                store_bad_pages (engine->store));
  if (engine->changed)
    engine_log (engine, "%s: " ENGINE_CHANGED,
                store_changed_why (engine->store));
  if (engine->config.size != 0 && engine->config.size < engine->size)
    engine_log (
      engine,
      "size=%" PRIu64
      " is an earlier size of the volume: it was grown, and has %" PRIu64
      " bytes now",
      engine->config.size, (uint64_t) engine->size);
  if (store_in_memory (engine->store) != NULL)
    engine_log (engine,
                "%s is in memory, and lost when this machine is restarted",
                store_in_memory (engine->store));
  if (store_cached_why (engine->store) != NULL)
    engine_log (engine, "cache=none has no effect on %s: %s",
                engine->config.file, store_cached_why (engine->store));
  if (engine->config.checksums != STORE_CHECKSUMS_NO &&
      store_checksums (engine->store).off_why != NULL)
    engine_log (engine, "this node keeps no checksums: %s",
                store_checksums (engine->store).off_why);
  log_partial_block (engine);
  pthread_mutex_lock (&engine->lock);
  engine_started_locked (engine);
  engine_step_locked (engine, &start);
  engine_unlock_and_send (engine);
  engine->running = true;
  if (thread_start (&engine->timer, "duet-timer", engine_timer, engine) != 0) {
    engine->running = false;
    return -1;
  }
  if (link_start (engine->link) == -1)
    return -1;
  return 0;
}

void
engine_undo (struct engine *engine)
{
  store_undo (engine->store);
}

void
engine_end_requests (struct engine *engine)
{
  struct core_event stop = { .type = EV_STOP };

  pthread_mutex_lock (&engine->lock);
  if (!engine->stopping && engine->running)
    engine_step_locked (engine, &stop);
  engine->stopping = true;
  pthread_cond_broadcast (&engine->slot_free);
  pthread_cond_signal (&engine->fill.wake);
  pthread_cond_broadcast (&engine->snapshots.transfer.wake);
  engine_unlock_and_send (engine);
}

void
engine_stop (struct engine *engine)
{
  bool running;

  engine_end_requests (engine);
  if (engine->arbiter != NULL)
    arbiter_stop (engine->arbiter);
  store_stop_growing (engine->store);
  pthread_mutex_lock (&engine->lock);
  while (engine->running && core_awaits_last_acks (engine->core))
    pthread_cond_wait (&engine->applied, &engine->lock);
  engine->etcd_stopped = true;
  running = engine->running;
  engine->running = false;
  pthread_cond_signal (&engine->timer_wake);
  pthread_mutex_unlock (&engine->lock);
  if (running)
    pthread_join (engine->timer, NULL);
  link_stop (engine->link);
  jobs_stop (engine->calls.zeroing_jobs);
  jobs_stop (engine->calls.waiting_jobs);
  jobs_stop (engine->calls.io_jobs);
  jobs_stop (engine->queue.jobs);
  jobs_stop (engine->etcd_jobs);
  jobs_stop (engine->chunk_jobs);
  jobs_stop (engine->grow_jobs);
  jobs_stop (engine->fill.jobs);
  atomic_store (&engine->snapshots.ending, true);
  jobs_stop (engine->jobs);
  jobs_stop (engine->snapshot_jobs);
  if (running)
    engine_rescue_at_stop (engine);
  jobs_stop (engine->missing.jobs);
  jobs_stop (engine->log_jobs);
  if (running)
    engine_save_missed (engine);
}

void
engine_free (struct engine *engine)
{
  uint32_t i;

  if (engine == NULL)
    return;
  if (engine->link != NULL)
    link_free (engine->link);
  tls_context_free (engine->tls);
  core_free (engine->core);
  snapshots_close (engine->snapshots.store);
  if (engine->store != NULL)
    store_close (engine->store);
  jobs_free (engine->jobs);
  jobs_free (engine->chunk_jobs);
  jobs_free (engine->grow_jobs);
  jobs_free (engine->fill.jobs);
  jobs_free (engine->log_jobs);
  jobs_free (engine->etcd_jobs);
  jobs_free (engine->snapshot_jobs);
  jobs_free (engine->queue.jobs);
  jobs_free (engine->missing.jobs);
  jobs_free (engine->calls.io_jobs);
  jobs_free (engine->calls.waiting_jobs);
  jobs_free (engine->calls.zeroing_jobs);
  if (engine->queue.fd != -1)
    close (engine->queue.fd);
  if (engine->page_fd != -1)
    close (engine->page_fd);
  read_page_free (engine->page);
  arbiter_free (engine->arbiter);
  for (i = 0; i < CORE_CHUNKS_MAX; i++)
    free (engine->chunks[i].data);
  free (engine->hash_buffer);
  for (i = 0; i < CORE_REQUESTS_MAX; i++)
    sem_destroy (&engine->requests[i].wake);
  for (i = 0; i < CORE_CONNS_MAX; i++)
    sem_destroy (&engine->conns[i].wake);
  pthread_cond_destroy (&engine->applied);
  pthread_mutex_destroy (&engine->snapshots.polling);
  pthread_cond_destroy (&engine->snapshots.transfer.wake);
  pthread_mutex_destroy (&engine->repair.lock);
  pthread_cond_destroy (&engine->command.wake);
  pthread_cond_destroy (&engine->slot_free);
  pthread_cond_destroy (&engine->timer_wake);
  pthread_cond_destroy (&engine->missing.ended);
  pthread_cond_destroy (&engine->fill.wake);
  pthread_mutex_destroy (&engine->lock);
  free (engine);
}

uint64_t
engine_size (const struct engine *engine)
{
  return engine->size;
}
