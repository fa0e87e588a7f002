/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * peer.c: passes the link's events and the peer's frames to the core.  The
 * link's receiver thread runs this code.
 */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "internal.h"

static void
measure_rtt_locked (struct engine *engine, uint64_t token)
{
  if (engine->ping_us == 0 || token != engine->ping_token)
    return;
  engine->rtt_us = clock_us () - engine->ping_us;
  engine->ping_us = 0;
  latency_add (&engine->rtt, engine->rtt_us);
}

static void
on_up (void *opaque, uint32_t link)
{
  struct engine *engine = opaque;
  struct core_event event = { .type = EV_LINK_UP, .link = link };

  engine->batch = (struct engine_batch){ .link = link };
  pthread_mutex_lock (&engine->lock);
  engine->apply_seq = engine->apply_sync_seq = 0;
  engine->apply_link = link;
  engine->snapshots.peer_list_known = false;
  engine_step_locked (engine, &event);
  engine_unlock_and_send (engine);
}

static void
on_closing (void *opaque, uint32_t link)
{
  struct engine *engine = opaque;
  struct core_event event = { .type = EV_LINK_CLOSING, .link = link };

  engine_step (engine, &event);
}

static void
on_down (void *opaque, uint32_t link, const char *why, bool peer_closed)
{
  struct engine *engine = opaque;
  struct core_event event = { .type = EV_LINK_DOWN,
                              .link = link,
                              .peer_closed = peer_closed };
  struct core_view view;

  engine_apply_abort (engine);
  pthread_mutex_lock (&engine->lock);
  while (engine->syncing.running)
    pthread_cond_wait (&engine->applied, &engine->lock);
  core_view (engine->core, &view);
  if (engine->dropped_link == link)
    why = reason_text (engine->drop_reason);
  /* A refusal has already been logged.  It replaces an earlier error. */
  if (view.refused)
    engine->refused[0] = '\0';
  else
    engine_log_once_locked (engine, "link to %s closed: %s",
                            engine->config.peer, why);
  engine->snapshots.peer_creates = 0;
  engine_step_locked (engine, &event);
  engine_end_repair_locked (engine);
  engine_fetch_locked (engine);
  engine_unlock_and_send (engine);
}

/* Records why an attempt to connect has failed.  The reason is logged only if
 * it repeats, because a peer that restarts is always unreachable for a moment.
 */
static void
note_failure_locked (struct engine *engine, const char *why)
{
  char line[ENGINE_REFUSED];

  snprintf (line, sizeof line, "no link with %s", why);
  if (strcmp (line, engine->refused) != 0)
    engine->failures = 0;
  memcpy (engine->refused, line, sizeof line);
  if (++engine->failures == ENGINE_FAILURES)
    engine_log_once_locked (engine, "%s", line);
}

static void
on_connect_failed (void *opaque, const char *why, enum link_failure failure)
{
  struct engine *engine = opaque;
  struct core_event event = {
    .type = EV_CONNECT_FAILED,
    .absent = failure == LINK_ABSENT,
    .replaced = failure == LINK_REPLACED,
  };

  pthread_mutex_lock (&engine->lock);
  if (!engine->refused_again)
    note_failure_locked (engine, why);
  engine->refused_again = false;
  engine_step_locked (engine, &event);
  engine_unlock_and_send (engine);
}

static void
on_refused (void *opaque, const char *address, const char *why)
{
  struct engine *engine = opaque;

  pthread_mutex_lock (&engine->lock);
  engine->refused_again = true;
  engine->refused_ms = engine_now_ms ();
  snprintf (engine->refused, sizeof engine->refused, "no link with %s: %s",
            address, why);
  engine_log_once_locked (engine, "%s", engine->refused);
  pthread_mutex_unlock (&engine->lock);
}

static void
on_path_changed (void *opaque, unsigned path, bool works)
{
  struct engine *engine = opaque;

  engine_log (engine, "the path to %s %s", engine->peer_addresses.items[path],
              works ? "works again" : "is down");
}

/* Detects a client that writes steadily at queue depth 1.  WOKEN is true if
 * only one request is in progress and this ack has woken its worker.  Returns
 * true if that worker should read its next ack from the link itself.
 */
static bool
track_depth_one (struct engine *engine, bool woken)
{
  uint64_t now_us = woken ? clock_us () : 0;
  uint64_t since_us = now_us - engine->depth_one_ack_us;

  engine->depth_one_ack_us = now_us;
  return woken && since_us < ENGINE_DEPTH_ONE_US;
}

/* --------------------------------------------------- processing a frame */

static bool
is_data (const struct wire_frame *frame)
{
  return frame->type == WIRE_WRITE || frame->type == WIRE_ZERO;
}

/* Stores the parts of a frame that the engine needs itself. */
static void
note_frame_locked (struct engine *engine, uint32_t link,
                   const struct wire_frame *frame, const uint8_t *payload)
{
  if (frame->type == WIRE_HASH_REPLY && core_hash_wanted (engine->core, frame))
    memcpy (engine->chunks[frame->arg].hashes, payload, frame->payload_length);
  if (frame->type == WIRE_SNAPSHOT || frame->type == WIRE_SNAPSHOTS ||
      frame->type == WIRE_SNAPSHOT_DONE)
    engine_receive_snapshots_locked (engine, frame, payload);
  if (frame->type == WIRE_DIFFERENCE_REQUEST || frame->type == WIRE_DIFFERENCE)
    engine_on_difference_locked (engine, link, frame, payload);
  if (frame->type == WIRE_READ_REPLY)
    engine_on_read_reply_locked (engine, frame, payload);
  if (frame->type == WIRE_PONG)
    measure_rtt_locked (engine, frame->arg);
}

/* Carries out an action that must run in order with the peer's frames. */
static void
carry_out (struct engine *engine, const struct core_action *action)
{
  int error = 0;

  engine_apply_held (engine);
  if (action->type == ACT_SNAPSHOT)
    engine_run_snapshot (engine, action);
  else if (action->frame.type == WIRE_READ_REQUEST)
    error = engine_answer_read (engine, action->link, &action->frame);
  else
    error = engine_answer_hash (engine, action->link, &action->frame);
  if (error != 0)
    engine->batch.error = error;
}

static int
on_frame (void *opaque, uint32_t link, const struct wire_frame *frame,
          const uint8_t *payload, bool last)
{
  struct engine *engine = opaque;
  struct core_event event = {
    .type = EV_FRAME, .link = link, .frame = frame, .payload = payload
  };
  bool ack = wire_is_ack (frame->type), has_own, may_apply, woken;
  struct core_action own;
  struct wire_hello hello;

  if (frame->type == WIRE_HELLO_FRAME || frame->type == WIRE_ADOPT) {
    if (wire_decode_hello (payload, frame->payload_length, &hello) != WIRE_OK)
      return -1;
    event.hello = &hello;
  }
  /* Other frames may refer to all data that was sent before them. */
  if (!is_data (frame) && frame->type != WIRE_PREPARE)
    engine_apply_waiting (engine);
  /* A hole must not be reported if a write into it is still held. */
  if (frame->type == WIRE_HOLES_REQUEST)
    engine_apply_held (engine);
  pthread_mutex_lock (&engine->lock);
  note_frame_locked (engine, link, frame, payload);
  woken = ack && engine->free_request_count == CORE_REQUESTS_MAX - 1;
  has_own = engine_step_frame_locked (engine, &event, &own);
  woken = woken && engine->deferred.woken_count > 0;
  may_apply = is_data (frame) && engine_may_apply_locked (engine, frame->seq);
  engine_unlock_and_send (engine);
  if (has_own)
    carry_out (engine, &own);
  if (is_data (frame))
    engine_apply_frame (engine, frame, payload, may_apply);
  engine_apply_due (engine, last);
  /* A peer that requests answers and does not read them must not fill this
   * node's memory (invariant I9 in docs/dev/architecture.md).
   */
  if (atomic_load (&engine->unread) > ENGINE_UNREAD_MAX)
    return -1;
  return ack && track_depth_one (engine, woken) ? LINK_PAUSE : 0;
}

const struct link_callbacks engine_link_callbacks = {
  .up = on_up,
  .closing = on_closing,
  .down = on_down,
  .connect_failed = on_connect_failed,
  .refused = on_refused,
  .path_changed = on_path_changed,
  .frame = on_frame,
};
