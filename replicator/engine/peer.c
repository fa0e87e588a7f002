/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * peer.c: frames from the peer, processed by the link's receiver thread.  The
 * thread writes all frames that have arrived, then does one fdatasync and sends
 * one acknowledgement.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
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
  engine->apply_seq = 0;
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

  while (engine->held.count > 0)
    free (engine->held.payloads[--engine->held.count]);
  pthread_mutex_lock (&engine->lock);
  while (engine->syncing.running)
    pthread_cond_wait (&engine->applied, &engine->lock);
  core_view (engine->core, &view);
  if (engine->dropped_link == link)
    why = reason_text (engine->drop_reason);
  if (!view.refused) /* a refusal has already been logged */
    engine_log_once_locked (engine, "link to %s closed: %s",
                            engine->config.peer, why);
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

/* Wait until the core allows the frame to be written; LOCK is held.  Returns
 * false if the link is dropped or this node's store fails first.
 */
static bool
wait_to_apply_locked (struct engine *engine, uint32_t link, uint64_t seq)
{
  for (;;) {
    if (engine->dropped_link == link || !core_takes_data (engine->core))
      return false;
    if (engine->apply_link == link && engine->apply_seq >= seq)
      return true;
    pthread_cond_wait (&engine->applied, &engine->lock);
  }
}

static int
access_store (struct engine *engine, const struct wire_frame *frame,
              const uint8_t *payload)
{
  if (frame->type == WIRE_WRITE)
    return store_write (engine->store, payload, frame->offset, frame->length);
  if ((frame->flags & WIRE_UNREADABLE) == 0)
    return store_zero (engine->store, frame->offset, frame->length,
                       (frame->flags & WIRE_PUNCH) != 0, false);
  engine_log_range (
    engine, frame->offset, frame->length,
    "can be read from neither copy: reading them is an error until they are "
    "written again");
  return store_invalidate (engine->store, frame->offset, frame->length);
}

static void
write_frame (struct engine *engine, const struct wire_frame *frame,
             const uint8_t *payload)
{
  int r = access_store (engine, frame, payload);

  if (r == -1 && store_is_medium_error (errno) &&
      engine_invalidate_edges (engine, frame->offset, frame->length))
    r = access_store (engine, frame, payload);
  if (r == -1 && engine->batch.error == 0)
    engine->batch.error = errno;
  if (frame->type == WIRE_WRITE && engine->batch.sync &&
      frame->length >= ENGINE_WRITEBACK_BYTES)
    store_begin_writeback (engine->store, frame->offset, frame->length);
}

static struct snapshot_write
write_of (const struct wire_frame *frame)
{
  return (struct snapshot_write){ frame->offset, frame->length,
                                  frame->type == WIRE_ZERO &&
                                    (frame->flags & WIRE_UNREADABLE) == 0 };
}

/* Holds FRAME back if snapshots need the data that it overwrites, or if an
 * earlier frame is held.  Returns true if it did.
 */
static bool
hold (struct engine *engine, const struct wire_frame *frame,
      const uint8_t *payload)
{
  const struct snapshot_write write = write_of (frame);
  struct held_frames *held = &engine->held;
  uint8_t *copy = NULL;

  if (held->count == 0 &&
      !snapshots_would_copy (engine->snapshots.store, &write))
    return false;
  if (frame->payload_length > 0) {
    copy = malloc (frame->payload_length);
    if (copy == NULL)
      abort ();
    memcpy (copy, payload, frame->payload_length);
  }
  held->frames[held->count] = *frame;
  held->payloads[held->count++] = copy;
  return true;
}

/* Writes the frames in engine->held to the data file, in order.  They were held
 * back because the data that they overwrite must first be copied to the
 * snapshots.  This function makes that copy, too.
 */
static void
release_held (struct engine *engine)
{
  struct held_frames *held = &engine->held;
  struct snapshot_write writes[ENGINE_SYNC_FRAMES];
  uint32_t i;

  if (held->count == 0)
    return;
  for (i = 0; i < held->count; i++)
    writes[i] = write_of (&held->frames[i]);
  /* If this fails, each write tries again and reports its own error. */
  snapshots_before_writes (engine->snapshots.store, writes, held->count);
  for (i = 0; i < held->count; i++) {
    write_frame (engine, &held->frames[i], held->payloads[i]);
    free (held->payloads[i]);
  }
  held->count = 0;
}

static void
apply (struct engine *engine, const struct wire_frame *frame,
       const uint8_t *payload)
{
  if (!hold (engine, frame, payload))
    write_frame (engine, frame, payload);
  engine->batch.seq = frame->seq;
  engine->batch.bytes += frame->length;
  engine->batch.frames++;
}

/* Returns true if BATCH must be synced and reported now.  LAST is true if no
 * further frame has arrived yet.  Held frames share an fdatasync of the
 * snapshot's file, during which nothing is received.  So their batch is large.
 */
static bool
is_due (const struct engine *engine, bool last)
{
  const struct engine_batch *batch = &engine->batch;
  bool early = batch->sync && engine->held.count == 0;

  if (batch->error != 0)
    return true;
  return batch->frames > 0 &&
    (last || batch->frames >= ENGINE_SYNC_FRAMES ||
     batch->bytes >=
       (early ? ENGINE_BACKGROUND_SYNC_BYTES : ENGINE_SYNC_BYTES));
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

  release_held (engine);
  if (action->type == ACT_SNAPSHOT)
    engine_run_snapshot (engine, action);
  else if (action->frame.type == WIRE_READ_REQUEST)
    error = engine_answer_read (engine, action->link, &action->frame);
  else
    error = engine_answer_hash (engine, action->link, &action->frame);
  if (error != 0)
    engine->batch.error = error;
}

/* Sends the frames that the last call of core_step queued, then waits like
 * wait_to_apply_locked.  LOCK is held before and after.
 */
static bool
admit_data_locked (struct engine *engine, uint32_t link, uint64_t seq)
{
  if (engine->deferred.flush || engine->deferred.woken_count > 0) {
    engine_unlock_and_send (engine);
    pthread_mutex_lock (&engine->lock);
  }
  if (!wait_to_apply_locked (engine, link, seq))
    return false;
  engine->batch.sync |= engine->apply_sync;
  return true;
}

static int
on_frame (void *opaque, uint32_t link, const struct wire_frame *frame,
          const uint8_t *payload, bool last)
{
  struct engine *engine = opaque;
  struct core_event event = {
    .type = EV_FRAME, .link = link, .frame = frame, .payload = payload
  };
  bool ack = wire_is_ack (frame->type), has_own, writes, woken;
  struct core_action own;
  struct wire_hello hello;

  if (frame->type == WIRE_HELLO_FRAME || frame->type == WIRE_ADOPT) {
    if (wire_decode_hello (payload, frame->payload_length, &hello) != WIRE_OK)
      return -1;
    event.hello = &hello;
  }
  pthread_mutex_lock (&engine->lock);
  note_frame_locked (engine, link, frame, payload);
  woken = ack && engine->free_request_count == CORE_REQUESTS_MAX - 1;
  has_own = engine_step_frame_locked (engine, &event, &own);
  woken = woken && engine->deferred.woken_count > 0;
  writes = is_data (frame) && admit_data_locked (engine, link, frame->seq);
  engine_unlock_and_send (engine);
  if (has_own)
    carry_out (engine, &own);
  if (writes)
    apply (engine, frame, payload);
  if (is_due (engine, last)) {
    release_held (engine);
    engine_sync_batch (engine, &engine->batch, !last);
    engine->batch = (struct engine_batch){ .link = link };
  }
  /* A peer that requests answers and does not read them must not fill this
   * node's memory (invariant I9 in docs/architecture.md).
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
  .frame = on_frame,
};
