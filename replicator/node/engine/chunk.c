/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * chunk.c: reads the chunks of a resync.  The target computes hashes of its
 * blocks, and the source compares its own blocks with them.  Neither node reads
 * a hole.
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

/* The blocks of one chunk.  Each mask has one bit for each block. */
struct blocks {
  uint8_t *data;
  uint64_t offset, length; /* bytes */
  bool repairs;            /* an unreadable block is fetched from the peer */
  bool accepts;            /* a block without a good copy is made valid */
  uint64_t repaired, accepted;
  uint64_t holes; /* these are zeros, and are not in "data" */
  uint64_t bad;   /* these cannot be read */
  uint8_t hole_hash[WIRE_HASH];
};

static size_t
block_length (const struct blocks *blocks, uint64_t i)
{
  uint64_t left = blocks->length - i * BITMAPS_BLOCK;

  return left < BITMAPS_BLOCK ? (size_t) left : BITMAPS_BLOCK;
}

static void
hash_of (const struct blocks *blocks, uint64_t i, uint8_t hash[WIRE_HASH])
{
  if ((blocks->holes >> i & 1) != 0)
    memcpy (hash, blocks->hole_hash, WIRE_HASH);
  else
    hash_block (blocks->data + i * BITMAPS_BLOCK, block_length (blocks, i),
                hash);
}

/* Reads the blocks from FIRST up to LAST, without that one. */
static int
read_run (struct engine *engine, struct blocks *blocks, uint64_t first,
          uint64_t last)
{
  uint8_t *data = blocks->data + first * BITMAPS_BLOCK;
  uint64_t offset = blocks->offset + first * BITMAPS_BLOCK;
  uint64_t length = (last - 1 - first) * BITMAPS_BLOCK +
    block_length (blocks, last - 1);
  uint64_t bad;

  engine->work.read_bytes += length;
  if (store_read_blocks (engine->store, data, offset, length, &bad) == -1)
    return -1;
  /* Repair first, so that repaired blocks do not count as accepted. */
  for (int pass = 0; bad != 0 && pass < blocks->repairs + blocks->accepts;
       pass++) {
    uint64_t before = bad;

    if ((pass == 0 ? engine_repair (engine, offset, length, false)
                   : engine_accept (engine, offset, length)) == REPAIR_FAILED ||
        store_read_blocks (engine->store, data, offset, length, &bad) == -1) {
      errno = EIO;
      return -1;
    }
    *(pass == 0 ? &blocks->repaired : &blocks->accepted) |= (before & ~bad)
      << first;
  }
  blocks->bad |= bad << first;
  return 0;
}

/* Reads the WANTED blocks, except for holes.  Adjacent blocks are read
 * together.  A single block is read without a search for holes.
 */
static int
read_blocks (struct engine *engine, struct blocks *blocks, uint64_t wanted)
{
  static const uint8_t zeros[BITMAPS_BLOCK];
  uint64_t count = (blocks->length + BITMAPS_BLOCK - 1) / BITMAPS_BLOCK;

  if ((wanted & (wanted - 1)) != 0)
    blocks->holes = wanted &
      store_hole_blocks (engine->store, blocks->offset, blocks->length);
  if (blocks->holes != 0)
    hash_block (zeros, sizeof zeros, blocks->hole_hash);
  wanted &= ~blocks->holes;
  for (uint64_t first = 0, last; first < count; first = last + 1) {
    last = first;
    while (last < count && (wanted >> last & 1) != 0)
      last++;
    if (last > first && read_run (engine, blocks, first, last) == -1)
      return -1;
  }
  return 0;
}

/* Block I differs from the peer's.  Returns true if the peer's was right, and
 * is now in BLOCKS.  A verify cannot choose: it expects no difference.
 */
static bool
takes_peers_block (struct engine *engine, struct blocks *blocks, uint64_t i)
{
  struct core_view view;

  if (!store_trusts_hints (engine->store))
    return false;
  pthread_mutex_lock (&engine->lock);
  core_view (engine->core, &view);
  pthread_mutex_unlock (&engine->lock);
  return view.resyncing &&
    engine_restore_hinted (engine, blocks->offset + i * BITMAPS_BLOCK,
                           (uint32_t) block_length (blocks, i),
                           blocks->data + i * BITMAPS_BLOCK);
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
  struct blocks blocks = { .data = chunk->data,
                           .offset = action->offset,
                           .length = action->length,
                           .repairs = true,
                           .accepts = action->accept };
  uint64_t i;

  if (read_blocks (engine, &blocks, action->blocks) == -1)
    event.error = errno;
  event.unreadable = blocks.bad;
  event.repaired = blocks.repaired;
  event.accepted = blocks.accepted;
  /* The core may also send an equal block, and the buffer lacks the holes. */
  event.zeros = blocks.holes;
  for (i = 0; event.error == 0 && i * BITMAPS_BLOCK < action->length; i++) {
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
      hash_of (&blocks, i, hash);
      if (memcmp (hash, chunk->hashes + i * WIRE_HASH, WIRE_HASH) == 0)
        continue;
      if (takes_peers_block (engine, &blocks, i)) {
        event.zeros &= ~(UINT64_C (1) << i);
        continue;
      }
    }
    event.blocks |= UINT64_C (1) << i;
    if ((blocks.holes >> i & 1) == 0 &&
        is_zeros (chunk->data + i * BITMAPS_BLOCK, block_length (&blocks, i)))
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
  size_t count = (request->length + BITMAPS_BLOCK - 1) / BITMAPS_BLOCK;
  struct core_action action = { .link = link, .frame = *request };
  struct blocks blocks = { .data = engine->hash_buffer,
                           .offset = request->offset,
                           .length = request->length };
  struct out_frame *frame;

  if (read_blocks (engine, &blocks, UINT64_MAX) == -1)
    return errno;
  action.frame.type = WIRE_HASH_REPLY;
  action.frame.flags = 0;
  frame = engine_new_frame (engine, &action, count * WIRE_HASH);
  memset (frame + 1, 0, count * WIRE_HASH);
  log_bad (engine, request, blocks.bad);
  for (size_t i = 0; i < count; i++)
    if ((blocks.bad >> i & 1) == 0)
      hash_of (&blocks, i, (uint8_t *) (frame + 1) + i * WIRE_HASH);
  pthread_mutex_lock (&engine->lock);
  link_queue (engine->link, &frame->link);
  engine->deferred.flush = true;
  engine_unlock_and_send (engine);
  return 0;
}
