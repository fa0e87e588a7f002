/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * chunk.c: tracks the chunks that are being resynced or verified.  Only this
 * file changes core->chunks, but resync-source.c and verify.c decide what
 * happens to each chunk.
 */
#include "core/internal.h"
#include "core/structures/bitmaps.h"
#include "core/structures/range-locks.h"
#include "action.h"
#include "chunk.h"
#include "link.h"
#include "role.h"

static struct chunk *
own (struct core *core, uint32_t slot)
{
  assert (slot < CORE_CHUNKS_MAX);
  return (struct chunk *) &core->chunks[slot];
}

void
chunk_begin (struct core *core, uint32_t slot, uint64_t number, bool verify)
{
  struct chunk *chunk = own (core, slot);
  uint64_t offset = number * BITMAPS_CHUNK;
  uint64_t left = core->record.size - offset;

  assert (chunk->state == CHUNK_FREE && !chunk->buffer_busy);
  *chunk = (struct chunk){
    .number = number,
    .offset = offset,
    .length = left < BITMAPS_CHUNK ? left : BITMAPS_CHUNK,
    .compare = verify ? !core->verify.view.one_copy
                      : bitmaps_chunk_to_compare (core->bitmaps, number),
    .verify = verify,
  };
}

void
chunk_enter (struct core *core, uint32_t slot, enum chunk_state next)
{
  static const uint8_t after[] = {
    [CHUNK_FREE] = 1 << CHUNK_HASHING | 1 << CHUNK_LOCKING,
    [CHUNK_HASHING] = 1 << CHUNK_HASHED | 1 << CHUNK_READING,
    [CHUNK_HASHED] = 1 << CHUNK_LOCKING,
    [CHUNK_LOCKING] = 1 << CHUNK_READING | 1 << CHUNK_HASHING | 1 << CHUNK_FREE,
    [CHUNK_READING] = 1 << CHUNK_SENT | 1 << CHUNK_FREE,
    [CHUNK_SENT] = 1 << CHUNK_FREE,
  };
  struct chunk *chunk = own (core, slot);

  assert ((after[chunk->state] & 1 << next) != 0);
  chunk->state = next;
  if (next != CHUNK_FREE)
    chunk->since_ms = core->now_ms;
  if (next == CHUNK_SENT)
    chunk->client_bytes = core->unacked.bytes - core->unacked.chunk_bytes;
}

void
chunk_frame (struct core *core, uint32_t slot, bool has_data)
{
  struct chunk *chunk = own (core, slot);

  assert (chunk->state == CHUNK_READING);
  chunk->unacked++;
  chunk->buffer_busy |= has_data;
}

bool
chunk_acked (struct core *core, uint32_t slot)
{
  struct chunk *chunk = own (core, slot);

  assert (chunk->state == CHUNK_SENT && chunk->unacked > 0);
  if (--chunk->unacked > 0)
    return false;
  chunk_enter (core, slot, CHUNK_FREE);
  return true;
}

void
chunk_buffer_free (struct core *core, uint32_t slot)
{
  own (core, slot)->buffer_busy = false;
}

/* Frees the chunk in SLOT, because the link was lost.  If the chunk is still
 * being read, it is only marked as stale, and keeps its slot until
 * EV_CHUNK_DONE.
 */
void
chunk_lost (struct core *core, uint32_t slot)
{
  struct chunk *chunk = own (core, slot);

  if (chunk->state == CHUNK_READING)
    chunk->stale = true;
  else
    chunk->state = CHUNK_FREE;
}

/* The blocks of CHUNK that the range touches. */
static uint64_t
blocks_of (const struct chunk *chunk, uint64_t offset, uint64_t length)
{
  uint64_t blocks = 0, i;

  for (i = 0; i * BITMAPS_BLOCK < chunk->length; i++) {
    uint64_t begin = chunk->offset + i * BITMAPS_BLOCK;

    if (offset < begin + BITMAPS_BLOCK && begin < offset + length)
      blocks |= UINT64_C (1) << i;
  }
  return blocks;
}

void
chunks_note_deferred (struct core *core, uint64_t offset, uint64_t length)
{
  uint32_t i;

  for (i = 0; i < CORE_CHUNKS_MAX; i++) {
    struct chunk *chunk = own (core, i);

    if (chunk->state != CHUNK_FREE && offset < chunk->offset + chunk->length &&
        chunk->offset < offset + length)
      chunk->deferred |= blocks_of (chunk, offset, length);
  }
}

uint64_t
chunk_take_deferred (struct core *core, uint32_t slot)
{
  struct chunk *chunk = own (core, slot);
  uint64_t deferred = chunk->deferred;

  chunk->deferred = 0;
  return deferred;
}

/* ----------------------------------------------------- locking and reading */

/* Requests the chunk's hashes from the peer.  During a resync, the request also
 * reports how much is left.
 */
void
chunk_ask_hashes (struct core *core, uint32_t slot)
{
  const struct chunk *chunk = &core->chunks[slot];
  struct core_action *action = link_send (core, WIRE_HASH_REQUEST);

  chunk_enter (core, slot, CHUNK_HASHING);
  action->frame.offset = chunk->offset;
  action->frame.length = (uint32_t) chunk->length;
  action->frame.arg = slot;
  if (!chunk->verify)
    action->frame.seq = bitmaps_dirty_bytes (core->bitmaps);
}

/* Requests the chunk's range lock.  Returns true if the lock is acquired at
 * once.
 */
bool
chunk_lock (struct core *core, uint32_t slot)
{
  const struct chunk *chunk = &core->chunks[slot];

  chunk_enter (core, slot, CHUNK_LOCKING);
  return ranges_enter (core->ranges, CORE_REQUESTS_MAX + slot, chunk->offset,
                       chunk->length, false);
}

/* Reads the BLOCKS of the chunk, or all of them if the chunk is compared. */
void
chunk_read (struct core *core, uint32_t slot, uint64_t blocks)
{
  const struct chunk *chunk = &core->chunks[slot];
  struct core_action *action = action_emit (core, ACT_CHUNK);

  chunk_enter (core, slot, CHUNK_READING);
  action->slot = slot;
  action->offset = chunk->offset;
  action->length = chunk->length;
  action->compare = chunk->compare;
  action->accept = chunk->verify && core->verify.view.accept;
  action->blocks = chunk->compare ? UINT64_MAX : blocks;
}

/* Called when the chunk in SLOT has acquired its range lock. The lock blocks
 * writes to the chunk until its frames are queued for sending.
 *
 * If the chunk has nothing left to send, or cannot be read now, frees it and
 * returns false.  The caller then releases the lock.
 */
bool
chunk_locked (struct core *core, uint32_t slot)
{
  const struct chunk *chunk = &core->chunks[slot];
  uint64_t blocks = bitmaps_chunk_blocks (core->bitmaps, chunk->number);

  assert (chunk->state == CHUNK_LOCKING);
  if (chunk->verify && !chunk->compare) {
    /* A handshake may have begun, or the verify may have ended, meanwhile. */
    if (core->verify.slot != slot || !role_is_serving (core)) {
      chunk_enter (core, slot, CHUNK_FREE);
      return false;
    }
    chunk_read (core, slot, UINT64_MAX);
    return true;
  }
  if (chunk->verify) {
    assert (core->resync.phase == SYNC_OFF);
    chunk_ask_hashes (core, slot);
    return true;
  }
  if (blocks == 0 && !chunk->compare) {
    chunk_enter (core, slot, CHUNK_FREE);
    return false;
  }
  /* Clients may have written blocks of this chunk while it waited for its lock.
   * Those blocks are dirty, so "blocks" already includes them.  The chunk's own
   * list of them is needed only if the chunk is compared.
   */
  if (!chunk->compare)
    chunk_take_deferred (core, slot);
  chunk_read (core, slot, blocks);
  return true;
}

/* Is any resync chunk using the disks or the link right now?  Such a chunk may
 * delay clients.
 */
bool
chunk_any_busy (const struct core *core)
{
  unsigned i;

  for (i = 0; i < CORE_CHUNKS_MAX && core->resync.phase != SYNC_OFF; i++)
    if (core->chunks[i].state != CHUNK_FREE &&
        core->chunks[i].state != CHUNK_HASHED)
      return true;
  return false;
}
