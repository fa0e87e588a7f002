/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-file.c: shares the resync queue with the other nodes of this host, and
 * passes the resulting budget to the core.  core/resync/resync-queue.h has the
 * rules.
 *
 * The file of resync-queue= is an array of struct queue_entry.  A node owns the
 * entry on which it has a lock.  The kernel releases that lock when the process
 * ends.  Nodes never wait for a lock, and read the entries without one.
 *
 * A job with its own thread accesses the file.  If the job hangs or fails, the
 * core's budget expires, and the resync continues without the queue.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "internal.h"
#include "base/clock.h"

enum { ENTRY_BYTES = sizeof (struct queue_entry), ENTRIES_MAX = 1024 };

static_assert (ENTRY_BYTES == 64, "all versions use the same positions");

/* Opens the file, and locks the first free entry.  Returns 0 or an errno. */
static int
open_file (struct engine_queue *queue, const char *path)
{
  int error = EUSERS;

  queue->fd = open (path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (queue->fd == -1)
    return errno;
  for (queue->index = 0; queue->index < ENTRIES_MAX; queue->index++) {
    struct flock lock = { .l_type = F_WRLCK,
                          .l_start = (off_t) queue->index * ENTRY_BYTES,
                          .l_len = ENTRY_BYTES };

    if (fcntl (queue->fd, F_OFD_SETLK, &lock) == 0)
      return 0;
    if (errno != EAGAIN && errno != EACCES) {
      error = errno;
      break;
    }
  }
  close (queue->fd);
  queue->fd = -1;
  return error;
}

/* Reads the entries, updates this node's state, and writes its entry.  Sets
 * *NEXT_MS to the time until the next update.  Returns 0 or an errno.
 */
static int
exchange (struct engine_queue *queue, struct queue_input *input,
          uint64_t *next_ms)
{
  struct queue_entry entries[ENTRIES_MAX];
  ssize_t length = pread (queue->fd, entries, sizeof entries, 0);

  if (length == -1)
    return errno;
  input->now_ms = clock_ms ();
  *next_ms = resync_queue_update (&queue->state, input, entries,
                                  (uint32_t) (length / ENTRY_BYTES),
                                  queue->index);
  if (pwrite (queue->fd, &queue->state.entry, ENTRY_BYTES,
              (off_t) queue->index * ENTRY_BYTES) == -1)
    return errno;
  return 0;
}

static void
run_update (void *opaque, void *job)
{
  struct engine *engine = opaque;
  struct engine_queue *queue = &engine->queue;
  const char *path = engine->config.resync_queue;
  struct core_event event = { .type = EV_BUDGET,
                              .budget = &queue->state.budget };
  uint64_t next_ms = QUEUE_EXPIRES_MS;
  int error = queue->fd == -1 ? open_file (queue, path) : 0;

  if (error == 0)
    error = exchange (queue, job, &next_ms);
  if (error != 0 && error != queue->error)
    engine_log (engine,
                "cannot use resync-queue=%s: %s; this node's resyncs do not "
                "wait for other volumes until the node can write that file",
                path, strerror (error));
  queue->error = error;
  if (error != 0)
    queue->state = (struct resync_queue){ .position = 0 };

  pthread_mutex_lock (&engine->lock);
  queue->position = queue->state.position;
  queue->waits = queue->state.budget.waits;
  queue->yields = queue->state.budget.yields;
  if (queue->state.disk_answers)
    queue->answered_ms = clock_ms ();
  queue->due_ms = engine_now_ms () + next_ms;
  queue->updating = false;
  if (!engine->stopping)
    engine_step_locked (engine, &event);
  if (queue->position != 0)
    pthread_cond_signal (&engine->timer_wake);
  engine_unlock_and_send (engine);
}

static enum queue_work
work_of (const struct engine *engine, const struct core_view *view)
{
  if (view->resyncing)
    return view->peer_state == STATE_SYNCING ? WORK_RESYNC : WORK_RECONCILE;
  return view->verify.active || engine->fill.is_queued ? WORK_VERIFY
                                                       : WORK_NONE;
}

static uint64_t
left_bytes_of (const struct engine *engine, const struct core_view *view)
{
  if (work_of (engine, view) != WORK_VERIFY)
    return view->dirty_bytes;
  return view->verify.active ? view->record.size - view->verify.checked_bytes
                             : store_checksums (engine->store).uncovered_bytes;
}

static bool
is_in_use_locked (const struct engine *engine)
{
  for (uint32_t i = 0; i < CORE_CONNS_MAX; i++)
    if (atomic_load (&engine->conns[i].open) && !engine->conns[i].idle)
      return true;
  return false;
}

/* The first byte of a read does not count, because a proxy's heartbeat reads
 * one byte.
 */
uint64_t
engine_count_requests_locked (struct engine *engine)
{
  return atomic_load (&engine_totals (engine, ENGINE_READ)->bytes) -
    atomic_load (&engine_totals (engine, ENGINE_READ)->count) +
    atomic_load (&engine_totals (engine, ENGINE_WRITE)->count) +
    engine->work.replica_bytes;
}

/* Do the other nodes lack news from this one, or does it wait for theirs? */
static bool
has_news (const struct engine *engine, const struct core_view *view,
          uint64_t requests)
{
  const struct engine_queue *queue = &engine->queue;

  return queue->work != WORK_NONE || requests != queue->requests ||
    view->disk_late_ms != 0 ||
    store_disk_answered_ms (engine->store) != queue->told_answer_ms;
}

/* A node without news and a working set stays silent. */
static bool
is_update_due (const struct engine *engine, const struct core_view *view,
               bool is_active)
{
  const struct engine_queue *queue = &engine->queue;
  uint64_t now_ms = engine_now_ms ();

  if (work_of (engine, view) != queue->work)
    return true;
  if (is_active)
    return now_ms >= queue->due_ms;
  return view->marked_bytes != 0 &&
    now_ms >= queue->due_ms + QUEUE_IDLE_POLL_MS;
}

/* Reads do not wake the link.  So the timer of a node whose guest only reads
 * would sleep until its entry has expired.
 */
static uint64_t
next_poll_ms (const struct engine_queue *queue)
{
  uint64_t now_ms = engine_now_ms ();

  if (now_ms >= queue->active_until_ms)
    return UINT64_MAX;
  return queue->due_ms > now_ms ? queue->due_ms : now_ms + QUEUE_SLOW_POLL_MS;
}

void
engine_note_answer_locked (struct engine *engine)
{
  uint64_t answered_ms = store_disk_answered_ms (engine->store);

  if (answered_ms == engine->queue.seen_answer_ms)
    return;
  engine->queue.seen_answer_ms = answered_ms;
  pthread_cond_signal (&engine->timer_wake);
}

uint64_t
engine_poll_queue_locked (struct engine *engine)
{
  struct engine_queue *queue = &engine->queue;
  uint64_t requests;
  struct queue_input *input;
  struct core_view view;

  if (engine->config.resync_queue == NULL || engine->stopping)
    return UINT64_MAX;
  if (queue->updating)
    return next_poll_ms (queue);
  core_view (engine->core, &view);
  requests = engine_count_requests_locked (engine);
  bool is_active = has_news (engine, &view, requests);

  if (is_active)
    queue->active_until_ms = engine_now_ms () + QUEUE_EXPIRES_MS;
  if (!is_update_due (engine, &view, is_active))
    return next_poll_ms (queue);
  queue->work = work_of (engine, &view);
  queue->told_answer_ms = store_disk_answered_ms (engine->store);
  input = job_new (sizeof *input);
  *input = (struct queue_input){
    .work = queue->work,
    .in_use = queue->work != WORK_NONE && is_in_use_locked (engine),
    .had_request = requests != queue->requests,
    .left_bytes = left_bytes_of (engine, &view),
    .work_bytes = core_resync_work (engine->core) + engine->fill.read_bytes,
    .disk = store_disk_number (engine->store),
    .marked_bytes = view.marked_bytes,
    .answered_ms = queue->told_answer_ms,
  };
  queue->requests = requests;
  queue->updating = true;
  jobs_add (queue->jobs, run_update, input);
  return next_poll_ms (queue);
}
