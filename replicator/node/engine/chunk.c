/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * chunk.c: reads the chunks of a resync.  The target computes hashes of its
 * blocks, and the source compares its own blocks with them.
 */
#include <errno.h>
#include <string.h>
#include <xxhash.h>

#include "format/zeros.h"
#include "internal.h"

static void
hash_block (const uint8_t *data, size_t length, uint8_t hash[WIRE_HASH])
{
  XXH128_canonical_t canonical;

  XXH128_canonicalFromHash (&canonical, XXH3_128bits (data, length));
  memcpy (hash, canonical.digest, WIRE_HASH);
}

/* Reads COUNT blocks of the chunk, starting with block FIRST.  Sets a bit in
 * *BAD for each block that is still unreadable after an attempt to repair it.
 */
static int
read_run (struct engine *engine, const struct core_action *action,
          uint64_t first, uint64_t count, uint64_t *bad)
{
  uint8_t *data = engine->chunks[action->slot].data;
  uint64_t begin = first * BITMAPS_BLOCK, end = begin + count * BITMAPS_BLOCK;
  uint64_t found;

  if (end > action->length)
    end = action->length;
  engine->work.read_bytes += end - begin;
  if (store_read_blocks (engine->store, data + begin, action->offset + begin,
                         end - begin, &found) == -1)
    return -1;
  if (found != 0) {
    if (engine_repair (engine, action->offset + begin, end - begin, false) ==
          REPAIR_FAILED ||
        store_read_blocks (engine->store, data + begin, action->offset + begin,
                           end - begin, &found) == -1) {
      errno = EIO;
      return -1;
    }
    *bad |= found << first;
  }
  return 0;
}

/* Reads the blocks of the chunk that action->blocks selects.  Adjacent blocks
 * are read together.
 */
static int
read_blocks (struct engine *engine, const struct core_action *action,
             uint64_t *bad)
{
  uint64_t first = 0, last,
           blocks = (action->length + BITMAPS_BLOCK - 1) / BITMAPS_BLOCK;

  for (; first < blocks; first = last + 1) {
    last = first;
    while (last < blocks && (action->blocks >> last & 1) != 0)
      last++;
    if (last > first &&
        read_run (engine, action, first, last - first, bad) == -1)
      return -1;
  }
  return 0;
}

/* After a crash, the copies differ only by writes, which the lists of changes
 * have.  But a difference that a verify finds has another cause.
 */
static void
note_difference (struct engine *engine)
{
  struct core_view view;

  if (!snapshots_any (engine->snapshots.store))
    return;
  pthread_mutex_lock (&engine->lock);
  core_view (engine->core, &view);
  pthread_mutex_unlock (&engine->lock);
  if (view.verify.active)
    engine_void_changes (engine, "the copies differ");
}

void
engine_read_chunk (struct engine *engine, const struct core_action *action)
{
  struct engine_chunk *chunk = &engine->chunks[action->slot];
  struct core_event event = { .type = EV_CHUNK_DONE, .slot = action->slot };
  uint64_t i;

  if (read_blocks (engine, action, &event.unreadable) == -1)
    event.error = errno;
  for (i = 0; event.error == 0 && i * BITMAPS_BLOCK < action->length; i++) {
    const uint8_t *data = chunk->data + i * BITMAPS_BLOCK;
    uint64_t left = action->length - i * BITMAPS_BLOCK;
    size_t length = left < BITMAPS_BLOCK ? (size_t) left : BITMAPS_BLOCK;
    uint8_t hash[WIRE_HASH];

    if ((action->blocks >> i & 1) == 0)
      continue;
    if ((event.unreadable >> i & 1) != 0) {
      event.blocks |= UINT64_C (1) << i;
      continue;
    }
    if (action->compare && is_zeros (chunk->hashes + i * WIRE_HASH, WIRE_HASH))
      event.peer_unreadable |= UINT64_C (1) << i;
    else if (action->compare) {
      hash_block (data, length, hash);
      if (memcmp (hash, chunk->hashes + i * WIRE_HASH, WIRE_HASH) == 0)
        continue;
    }
    event.blocks |= UINT64_C (1) << i;
    if (is_zeros (data, length))
      event.zeros |= UINT64_C (1) << i;
  }
  if (action->compare &&
      (event.blocks & ~event.unreadable & ~event.peer_unreadable) != 0)
    note_difference (engine);
  engine_step (engine, &event);
}

/* Logs the blocks of REQUEST that this node cannot read.  BAD has one bit set
 * for each such block.  Adjacent blocks are reported in a single log message.
 */
static void
log_bad (struct engine *engine, const struct wire_frame *request, uint64_t bad)
{
  for (uint64_t first = 0, last; first < 64 && bad >> first != 0;
       first = last + 1) {
    last = first;
    while (last < 64 && (bad >> last & 1) != 0)
      last++;
    if (last > first)
      engine_log_range (engine, request->offset + first * BITMAPS_BLOCK,
                        (last - first) * BITMAPS_BLOCK,
                        "cannot be read here: the peer is asked for them");
  }
}

int
engine_answer_hash (struct engine *engine, uint32_t link,
                    const struct wire_frame *request)
{
  uint32_t blocks = (request->length + BITMAPS_BLOCK - 1) / BITMAPS_BLOCK, i;
  struct core_action action = { .link = link, .frame = *request };
  struct out_frame *frame;
  uint64_t bad;

  if (store_read_blocks (engine->store, engine->hash_buffer, request->offset,
                         request->length, &bad) == -1)
    return errno;
  engine->work.read_bytes += request->length;
  action.frame.type = WIRE_HASH_REPLY;
  action.frame.flags = 0;
  frame = engine_new_frame (engine, &action, (size_t) blocks * WIRE_HASH);
  memset (frame + 1, 0, (size_t) blocks * WIRE_HASH);
  log_bad (engine, request, bad);
  for (i = 0; i < blocks; i++) {
    uint32_t left = request->length - i * BITMAPS_BLOCK;

    if ((bad >> i & 1) != 0)
      continue;
    hash_block (engine->hash_buffer + (size_t) i * BITMAPS_BLOCK,
                left < BITMAPS_BLOCK ? left : BITMAPS_BLOCK,
                (uint8_t *) (frame + 1) + (size_t) i * WIRE_HASH);
  }
  pthread_mutex_lock (&engine->lock);
  link_queue (engine->link, &frame->link);
  engine->deferred.flush = true;
  engine_unlock_and_send (engine);
  return 0;
}
