/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * apply.c: writes the peer's data frames to the store, in order and in batches.
 * Only the link's receiver thread runs this code.
 *
 * A frame can wait in two queues, so that it shares a wait for the disk with
 * the frames behind it:
 *
 *   engine->waiting  until the dirty bits of its regions are durable;
 *   engine->held     until the snapshots have the data that it overwrites, or
 *                    the disk has read the rest of its partial blocks.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"

static void
enqueue (struct frame_queue *queue, const struct wire_frame *frame,
         const uint8_t *payload)
{
  uint8_t *copy = NULL;
  size_t sums_bytes = frame->block_sums != NULL
    ? frame->payload_length / CHECKSUM_BLOCK * sizeof (uint32_t)
    : 0;

  queue->frames[queue->count] = *frame;
  if (frame->payload_length > 0) {
    copy = malloc (frame->payload_length + sums_bytes);
    if (copy == NULL)
      abort ();
    memcpy (copy, payload, frame->payload_length);
  }
  if (sums_bytes > 0)
    queue->frames[queue->count].block_sums = memcpy (
      copy + frame->payload_length, frame->block_sums, sums_bytes);
  queue->payloads[queue->count++] = copy;
  queue->bytes += frame->payload_length;
}

static void
clear_queue (struct frame_queue *queue)
{
  while (queue->count > 0)
    free (queue->payloads[--queue->count]);
  queue->bytes = 0;
}

/* True if the link's frames will never be written. */
static bool
is_aborted_locked (const struct engine *engine)
{
  return engine->dropped_link == engine->batch.link ||
    !core_takes_data (engine->core);
}

static int
access_store (struct engine *engine, const struct wire_frame *frame,
              const uint8_t *payload)
{
  if (frame->type == WIRE_WRITE)
    return store_write_summed (engine->store, payload, frame->block_sums,
                               frame->offset, frame->length);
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

void
engine_apply_held (struct engine *engine)
{
  struct frame_queue *held = &engine->held;
  struct snapshot_write writes[ENGINE_SYNC_FRAMES];

  if (held->count == 0)
    return;
  for (uint32_t i = 0; i < held->count; i++)
    writes[i] = write_of (&held->frames[i]);
  /* If this fails, each write tries again and reports its own error. */
  if (snapshots_any (engine->snapshots.store))
    snapshots_before_writes (engine->snapshots.store, writes, held->count);
  for (uint32_t i = 0; i < held->count; i++)
    write_frame (engine, &held->frames[i], held->payloads[i]);
  clear_queue (held);
}

static void
apply (struct engine *engine, const struct wire_frame *frame,
       const uint8_t *payload)
{
  const struct snapshot_write write = write_of (frame);
  bool is_partial = frame->type == WIRE_WRITE &&
    frame->length < ENGINE_WRITEBACK_BYTES &&
    store_is_partial (frame->offset, frame->length);

  if (is_partial)
    store_prepare_write (engine->store, frame->offset, frame->length);
  if (engine->held.count > 0 || is_partial ||
      snapshots_would_copy (engine->snapshots.store, &write))
    enqueue (&engine->held, frame, payload);
  else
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

static void
finish_batch_if_due (struct engine *engine, bool last)
{
  if (!is_due (engine, last))
    return;
  engine_apply_held (engine);
  engine_sync_batch (engine, &engine->batch, !last);
  engine->batch = (struct engine_batch){ .link = engine->batch.link };
}

bool
engine_may_apply_locked (struct engine *engine, uint64_t seq)
{
  if (is_aborted_locked (engine) || engine->apply_link != engine->batch.link ||
      engine->apply_seq < seq)
    return false;
  engine->batch.sync |= seq <= engine->apply_sync_seq;
  return true;
}

/* Returns false if the link is dropped or the store fails first. */
static bool
wait_to_apply (struct engine *engine, uint64_t seq)
{
  pthread_mutex_lock (&engine->lock);
  while (!is_aborted_locked (engine) && !engine_may_apply_locked (engine, seq))
    pthread_cond_wait (&engine->applied, &engine->lock);
  bool may_apply = !is_aborted_locked (engine);

  pthread_mutex_unlock (&engine->lock);
  return may_apply;
}

void
engine_apply_waiting (struct engine *engine)
{
  struct frame_queue *waiting = &engine->waiting;

  for (uint32_t i = 0;
       i < waiting->count && wait_to_apply (engine, waiting->frames[i].seq);
       i++) {
    apply (engine, &waiting->frames[i], waiting->payloads[i]);
    finish_batch_if_due (engine, false);
  }
  clear_queue (waiting);
}

void
engine_apply_frame (struct engine *engine, const struct wire_frame *frame,
                    const uint8_t *payload, bool may_apply)
{
  if (may_apply && engine->waiting.count == 0)
    apply (engine, frame, payload);
  else
    enqueue (&engine->waiting, frame, payload);
}

void
engine_apply_due (struct engine *engine, bool last)
{
  if (last || engine->waiting.count == ENGINE_SYNC_FRAMES ||
      engine->waiting.bytes >= ENGINE_SYNC_BYTES)
    engine_apply_waiting (engine);
  finish_batch_if_due (engine, last);
}

void
engine_apply_abort (struct engine *engine)
{
  clear_queue (&engine->waiting);
  clear_queue (&engine->held);
}
