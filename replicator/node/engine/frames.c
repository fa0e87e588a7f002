/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * frames.c: queues frames for the peer.  The payload is a client's buffer, a
 * chunk's buffer, or a copy of data in the core.
 *
 * With durability=flush, short frames are held back for batching, at most one
 * for every four frames in flight.  This halves the number of send calls.  With
 * durability=write, batching would gain no throughput, because the disk is the
 * limit.
 */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "format/little-endian.h"
#include "internal.h"

static void
run_chunk_free (void *engine, void *slot)
{
  struct core_event event = { .type = EV_CHUNK_FREE,
                              .slot = *(uint32_t *) slot };

  engine_step (engine, &event);
}

static void
chunk_frame_done (struct engine *engine, uint32_t slot)
{
  uint32_t *job;

  if (atomic_fetch_sub (&engine->chunks[slot].frames_out, 1) != 1)
    return;
  job = job_new (sizeof *job);
  *job = slot;
  jobs_add (engine->jobs, run_chunk_free, job);
}

/* The frame was sent or dropped, so its payload is no longer needed.  Called
 * by any thread.
 */
static void
frame_done (struct link_frame *link_frame)
{
  struct out_frame *frame = (struct out_frame *) link_frame;
  struct engine *engine = frame->engine;
  uint32_t request = frame->request, chunk = frame->chunk;

  if (frame->counted)
    atomic_fetch_sub (&engine->unread, 1);
  if (!frame->embedded)
    free (frame);
  if (chunk != NO_SLOT)
    chunk_frame_done (engine, chunk);
  if (request == NO_SLOT ||
      atomic_fetch_sub (&engine->requests[request].frames_out, 1) !=
        ENGINE_FRAMES_AWAITED + 1)
    return;
  if (engine->requests[request].call != NULL)
    engine_call_frames_done (engine, request);
  else
    sem_post (&engine->requests[request].wake);
}

struct out_frame *
engine_new_frame (struct engine *engine, const struct core_action *action,
                  size_t payload)
{
  struct out_frame *frame = malloc (sizeof *frame + payload);

  if (frame == NULL)
    abort ();
  *frame = (struct out_frame){
    .link = { .frame = action->frame,
              .link = action->link,
              .done = frame_done },
    .engine = engine,
    .request = NO_SLOT,
    .chunk = NO_SLOT,
    .counted = action->frame.type != WIRE_MARKS,
  };
  if (frame->counted)
    atomic_fetch_add (&engine->unread, 1);
  if (payload > 0) {
    frame->link.payload = frame + 1;
    frame->link.frame.payload_length = (uint32_t) payload;
  }
  return frame;
}

/* Create a control frame.  Its payload is copied from the core now. */
static struct out_frame *
control_frame (struct engine *engine, const struct core_action *action)
{
  size_t length = action->frame.payload_length, i;
  struct out_frame *frame;
  uint8_t *payload;

  if (action->frame.type == WIRE_HELLO_FRAME ||
      action->frame.type == WIRE_ADOPT)
    length = WIRE_HELLO;
  if (action->frame.type == WIRE_SNAPSHOT ||
      action->frame.type == WIRE_SNAPSHOTS)
    length = engine_snapshot_payload (engine, action);
  frame = engine_new_frame (engine, action, length);
  payload = (uint8_t *) (frame + 1);
  switch (action->frame.type) {
  case WIRE_HELLO_FRAME:
  case WIRE_ADOPT:
    wire_encode_hello (core_hello (engine->core), payload);
    break;
  case WIRE_MARKS:
    memcpy (payload,
            core_map_page (engine->core, (uint32_t) action->frame.offset),
            BITMAPS_PAGE_BYTES);
    break;
  case WIRE_HOLES:
    memcpy (payload, core_holes (engine->core), BITMAPS_PAGE_BYTES);
    break;
  case WIRE_HOLDER_FRAME:
    wire_encode_holder (core_holder (engine->core), payload);
    break;
  case WIRE_SNAPSHOT:
  case WIRE_SNAPSHOTS:
    engine_fill_snapshot_locked (engine, action, payload);
    break;
  case WIRE_CLEAR:
    for (i = 0; i < length / 8; i++)
      put_u64 (payload + 8 * i, core_clear (engine->core)[i]);
    break;
  }
  return frame;
}

static struct out_frame *
request_frame (struct engine *engine, const struct core_action *action)
{
  struct engine_request *request = &engine->requests[action->slot];
  struct out_frame *frame;

  /* A request has one embedded frame.  Further frames are allocated. */
  if (atomic_load (&request->frames_out) == 0) {
    frame = &request->frame;
    *frame = (struct out_frame){
      .link = { .frame = action->frame,
                .link = action->link,
                .done = frame_done },
      .engine = engine,
      .chunk = NO_SLOT,
      .embedded = true,
    };
  }
  else
    frame = engine_new_frame (engine, action, 0);
  frame->request = action->slot;
  if (action->frame.type == WIRE_WRITE) {
    uint64_t at = action->frame.offset - request->event.request.offset;

    frame->link.payload = (const uint8_t *) request->buffer + at;
    if (request->sums != NULL)
      frame->link.frame.block_sums = request->sums + at / CHECKSUM_BLOCK;
  }
  atomic_fetch_add (&request->frames_out, 1);
  return frame;
}

void
engine_queue_locked (struct engine *engine, const struct core_action *action)
{
  bool data = action->frame.type == WIRE_WRITE ||
    action->frame.type == WIRE_ZERO;
  struct out_frame *frame;

  if (data && (action->frame.flags & WIRE_RESYNC) == 0)
    frame = request_frame (engine, action);
  else {
    frame = data ? engine_new_frame (engine, action, 0)
                 : control_frame (engine, action);
    if (action->frame.type == WIRE_WRITE) {
      struct engine_chunk *chunk = &engine->chunks[action->slot];

      engine->work.sent_bytes += action->frame.length;
      frame->chunk = action->slot;
      frame->link.payload = chunk->data + action->frame.offset % BITMAPS_CHUNK;
      atomic_fetch_add (&chunk->frames_out, 1);
    }
  }
  if (action->frame.type == WIRE_PING) {
    engine->ping_token = action->frame.arg;
    engine->ping_us = clock_us ();
  }
  link_queue (engine->link, &frame->link);
  if (data && (action->frame.flags & WIRE_RESYNC) == 0 &&
      action->frame.payload_length <= ENGINE_BATCHED_BYTES)
    engine->deferred.batched++;
  else
    engine->deferred.flush = true;
}
