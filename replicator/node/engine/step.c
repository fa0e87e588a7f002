/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * step.c: calls the core under the mutex and distributes its actions.
 * The timer calls the core at its next deadline.
 *
 * A client's thread, or a job, does the local part of a request.  The receiver
 * thread stores the peer's writes.  Jobs write metadata and call fdatasync.
 * The chunk thread reads the data for a resync.  While the mutex is held, this
 * file only queues actions and wakes threads.
 */
#include <assert.h>
#include <string.h>
#include <time.h>

#include "internal.h"
#include "base/clock.h"
#include "store/rescue.h"

static void
drop_link_locked (struct engine *engine, const struct core_action *action)
{
  engine->dropped_link = action->link;
  engine->drop_reason = action->reason;
  engine->deferred.drop_link = action->link;
  pthread_cond_broadcast (&engine->applied);
}

/* Wakes the request's worker if it is asleep.  The wakeup happens after LOCK is
 * released, so that the worker does not block on LOCK at once.
 */
static void
wake_request_locked (struct engine *engine, uint32_t slot)
{
  struct engine_request *request = &engine->requests[slot];

  if (!request->asleep)
    return;
  request->asleep = false;
  engine->deferred.woken[engine->deferred.woken_count++] = slot;
}

/* Publishes the values that threads read without LOCK: the size, the core's
 * deadline, and whether reads may bypass the core.  fast_read_period is set
 * with atomic_exchange, which is a full memory barrier.  So other threads see
 * its new value before anything that this thread writes afterwards.
 */
static void
publish_locked (struct engine *engine)
{
  bool may_bypass = core_reads_bypass (engine->core);

  atomic_store (&engine->deadline_ms, core_deadline (engine->core));
  if (atomic_load (&engine->size) != core_size (engine->core))
    atomic_store (&engine->size, core_size (engine->core));
  if (may_bypass == (atomic_load (&engine->fast_read_period) != 0))
    return;
  atomic_exchange (&engine->fast_read_period,
                   may_bypass ? ++engine->fast_read_periods : 0);
}

static void
open_done_locked (struct engine *engine, const struct core_action *action)
{
  struct engine_conn *conn = &engine->conns[action->slot];

  conn->done = true;
  conn->error = action->error;
  conn->reason = action->reason;
  conn->newest = action->version;
  conn->turn = action->seq;
  conn->gen = action->frame.gen;
  conn->rival = (enum export_rival) action->first;
  conn->is_granted = action->granted;
  atomic_store (&conn->open, action->error == 0);
  sem_post (&conn->wake);
}

static void
carry_out_locked (struct engine *engine, const struct core_action *action)
{
  struct engine_request *request;

  switch (action->type) {
  case ACT_LOCAL:
    request = &engine->requests[action->slot];
    request->local_io_due = true;
    request->local_sync = action->durable;
    if (request->call != NULL)
      engine->deferred.local[engine->deferred.local_count++] = action->slot;
    wake_request_locked (engine, action->slot);
    break;
  case ACT_COMPLETE:
    if (action->reason != REASON_NONE)
      engine_note_refusal_locked (engine, &engine->conns[action->first],
                                  action->reason);
    request = &engine->requests[action->slot];
    request->done = true;
    request->error = action->error;
    if (request->call != NULL)
      engine_complete_call_locked (engine, action->slot);
    wake_request_locked (engine, action->slot);
    break;
  case ACT_OPEN_DONE: open_done_locked (engine, action); break;
  case ACT_CONN_ENDED:
    atomic_store (&engine->conns[action->slot].open, false);
    engine->conns[action->slot].ended_ms = engine_now_ms ();
    /* The client's next request gets ESHUTDOWN; nbdkit lets a plugin hang up
     * only from within a request.  A recall should not wait for that.
     */
    if (action->granted && engine->conns[action->slot].socket != -1)
      shutdown (engine->conns[action->slot].socket, SHUT_RDWR);
    break;
  case ACT_SEND: engine_queue_locked (engine, action); break;
  case ACT_APPLY:
    engine->apply_link = action->link;
    engine->apply_seq = action->seq;
    if (action->durable)
      engine->apply_sync_seq = action->seq;
    pthread_cond_broadcast (&engine->applied);
    break;
  case ACT_HASH: break; /* see is_for_receiver */
  case ACT_PERSIST_SB:
  case ACT_PERSIST_MAP:
  case ACT_HOLES:
  case ACT_SYNC_STORE:
  case ACT_FLUSH_STORE:
  case ACT_GROW:
  case ACT_CHUNK: engine_store_locked (engine, action); break;
  case ACT_SNAPSHOT: engine_snapshot_locked (engine, action); break;
  case ACT_CONNECT:
    link_connect (engine->link, (uint32_t) action->version);
    break;
  case ACT_DROP_LINK: drop_link_locked (engine, action); break;
  case ACT_STATE:
    /* Wake the receiver thread: if the node has failed, the thread must stop
     * waiting for permission to write a frame.
     */
    pthread_cond_broadcast (&engine->applied);
    engine_log_state_locked (engine);
    break;
  case ACT_ADMIN_DONE:
    engine->command.done = true;
    engine->command.error = action->error;
    engine->command.reason = action->reason;
    pthread_cond_broadcast (&engine->command.wake);
    break;
  case ACT_KEY_READ:
  case ACT_KEY_CAS: engine_ask_arbiter_locked (engine, action); break;
  }
}

uint64_t
engine_random_locked (struct engine *engine)
{
  /* Generation ids must differ between nodes and runs, but need not be secret.
   * This is xorshift64* (Marsaglia; Vigna 2016), seeded by the kernel.
   */
  engine->random ^= engine->random >> 12;
  engine->random ^= engine->random << 25;
  engine->random ^= engine->random >> 27;
  return engine->random * UINT64_C (0x2545f4914f6cdd1d);
}

/* Must ACTION run in order with the peer's frames?  Then the thread that has
 * received the frame carries it out.
 */
static bool
is_for_receiver (const struct core_action *action)
{
  return action->type == ACT_HASH ||
    (action->type == ACT_SNAPSHOT && action->slot == SNAPSHOT_FOR_PEER &&
     engine_snapshot_is_ordered (action->version));
}

bool
engine_step_frame_locked (struct engine *engine, struct core_event *event,
                          struct core_action *own)
{
  const struct core_actions *actions;
  bool has_own = false;
  uint32_t i;

  if (event->type == EV_FRAME && event->frame->type == WIRE_WRITE)
    *((event->frame->flags & WIRE_RESYNC) != 0
        ? &engine->work.written_bytes
        : &engine->work.replica_bytes) += event->frame->length;
  do {
    event->now_ms = engine_now_ms ();
    if (event->now_ms >= atomic_load (&engine->deadline_ms))
      link_poll_path (engine->link, event->now_ms,
                      core_peer_heard_ms (engine->core), &event->path);
    event->wall_s = (uint64_t) time (NULL);
    event->random = engine_random_locked (engine);
    actions = core_step (engine->core, event);
    publish_locked (engine);
    engine_publish_permit_locked (engine);
    for (i = 0; i < actions->count; i++)
      if (is_for_receiver (&actions->list[i])) {
        *own = actions->list[i];
        has_own = true;
      }
      else
        carry_out_locked (engine, &actions->list[i]);
    engine_report_changes_locked (engine);
    *event = (struct core_event){ .type = EV_TICK };
  } while (actions->more);
#ifdef DUET_CHECK
  core_check (engine->core);
#endif
  if (engine->stopping)
    pthread_cond_broadcast (&engine->applied); /* see engine_stop */
  if (atomic_load (&engine->deadline_ms) < engine->timer_target)
    pthread_cond_signal (&engine->timer_wake);
  if (core_is_asleep (engine->core))
    engine_note_answer_locked (engine);
  return has_own;
}

void
engine_step_locked (struct engine *engine, struct core_event *event)
{
  struct core_action own;
  bool has_own = engine_step_frame_locked (engine, event, &own);

  assert (!has_own); /* only frames from the peer cause an action in "own" */
}

void
engine_unlock_and_send (struct engine *engine)
{
  struct engine_deferred *deferred = &engine->deferred;
  bool flush = deferred->flush ||
    (deferred->batched > 0 &&
     !core_may_batch (engine->core, deferred->batched));
  uint32_t drop = deferred->drop_link;
  uint32_t woken[CORE_REQUESTS_MAX], woken_count = deferred->woken_count, i;
  uint32_t local[CORE_REQUESTS_MAX], local_count = deferred->local_count;
  struct engine_call *finished = deferred->finished;

  deferred->flush = false;
  if (flush)
    deferred->batched = 0;
  deferred->drop_link = 0;
  deferred->woken_count = deferred->local_count = 0;
  deferred->finished = NULL;
  memcpy (local, deferred->local, local_count * sizeof local[0]);
  memcpy (woken, deferred->woken, woken_count * sizeof woken[0]);
  pthread_mutex_unlock (&engine->lock);
  if (flush)
    link_flush (engine->link);
  for (i = 0; i < woken_count; i++)
    sem_post (&engine->requests[woken[i]].wake);
  engine_start_local_io (engine, local, local_count);
  if (finished != NULL)
    engine->calls.done (engine->calls.opaque, finished);
  /* Close the link last, so that a queued BYE frame is sent first. */
  if (drop != 0)
    link_drop (engine->link, drop);
}

void
engine_step (struct engine *engine, struct core_event *event)
{
  pthread_mutex_lock (&engine->lock);
  engine_step_locked (engine, event);
  engine_unlock_and_send (engine);
}

/* --------------------------------------------------------------- timer */

/* Tells the core that the disk is working, if the snapshots or a long fdatasync
 * have made progress since *SEEN.  Neither must count as a disk that hangs.
 */
static void
report_progress_locked (struct engine *engine, uint64_t *seen)
{
  struct core_event event = { .type = EV_STORE_PROGRESS };
  uint64_t progress = snapshots_progress (engine->snapshots.store) +
    store_sync_progress (engine->store, engine->config.core.dead_ms) +
    rescue_progress ();

  if (progress == *seen)
    return;
  *seen = progress;
  engine_step_locked (engine, &event);
  engine_unlock_and_send (engine);
  pthread_mutex_lock (&engine->lock);
}

/* While an operation is late, tells the core if the disk works for other
 * requests.  *POLLED_MS is the time of the last poll; 0: nothing was late.
 * Returns the time of the next poll.
 */
static uint64_t
report_busy_locked (struct engine *engine, uint64_t *polled_ms)
{
  uint64_t now_ms = engine_now_ms (), last_ms = *polled_ms;
  uint64_t pause_ms = engine->config.core.dead_ms / 2;

  if (!core_disk_is_late (engine->core)) {
    *polled_ms = 0;
    return UINT64_MAX;
  }
  if (last_ms != 0 && now_ms < last_ms + pause_ms)
    return last_ms + pause_ms;
  *polled_ms = now_ms;
  uint64_t since_ms = clock_ms () - (now_ms - last_ms);
  bool has_answered = engine->queue.answered_ms > since_ms ||
    store_disk_answered_ms (engine->store) > since_ms;

  pthread_mutex_unlock (&engine->lock);
  if (store_disk_is_busy (engine->store, has_answered) && last_ms != 0)
    engine_step (engine, &(struct core_event){ .type = EV_STORE_BUSY });
  pthread_mutex_lock (&engine->lock);
  return now_ms + pause_ms;
}

static void
retry_jobs_locked (struct engine *engine)
{
  if (!jobs_retry_all ())
    engine_log_once_locked (engine, ENGINE_NO_THREADS);
}

void *
engine_timer (void *opaque)
{
  enum { LONGEST_MS = 1000, LONGEST_ASLEEP_MS = 2000, POLL_MS = 1000 };
  struct engine *engine = opaque;
  uint64_t poll_ms = 0, paused_ms = 0, progress = 0, busy_ms = 0, queue_ms;

  pthread_mutex_lock (&engine->lock);
  while (engine->running) {
    report_progress_locked (engine, &progress);
    uint64_t next_busy_ms = report_busy_locked (engine, &busy_ms);
    uint64_t now = engine_now_ms ();
    uint64_t deadline = core_deadline (engine->core);
    struct core_event tick = { .type = EV_TICK };
    struct timespec at;

    engine_sample_locked (engine, now);
    if (paused_ms != engine_paused_ms ()) {
      paused_ms = engine_paused_ms ();
      engine_log (
        engine,
        "the clock was set forward, as after a pause of this machine: this "
        "node renews its lease");
    }
    if (poll_ms <= now) {
      retry_jobs_locked (engine);
      engine_poll_store_locked (engine);
      poll_ms = now + POLL_MS;
    }
    if (deadline <= now) {
      engine->timer_target = 0;
      engine_step_locked (engine, &tick);
      engine_unlock_and_send (engine);
      pthread_mutex_lock (&engine->lock);
      if (core_deadline (engine->core) > now)
        continue;
      deadline = now + 1;
    }
    queue_ms = engine_poll_queue_locked (engine);
    if (deadline > queue_ms)
      deadline = queue_ms;
    if (deadline > next_busy_ms)
      deadline = next_busy_ms > now ? next_busy_ms : now + 1;
    uint64_t longest_ms = core_is_asleep (engine->core) ? LONGEST_ASLEEP_MS
                                                        : LONGEST_MS;

    if (deadline > now + longest_ms)
      deadline = now + longest_ms;
    engine->timer_target = deadline;
    at = engine_monotonic_after (deadline - now);
    pthread_cond_timedwait (&engine->timer_wake, &engine->lock, &at);
  }
  pthread_mutex_unlock (&engine->lock);
  return NULL;
}
