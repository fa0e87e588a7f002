/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-source.c: implements the sending side of a resync.  The source
 * receives the target's region map, then compares, reads and sends chunks.  The
 * same code runs a "reconcile": a resync whose target already has all
 * acknowledged writes, as after a crash.  The target's part is in
 * data-receive.c.
 */
#include <errno.h>
#include <string.h>

#include "core/clients/client-requests.h"
#include "core/internal.h"
#include "core/pair/active-regions.h"
#include "core/pair/data-receive.h"
#include "core/pair/data-send.h"
#include "core/pair/disk-failure.h"
#include "core/pair/new-generation.h"
#include "core/state/action.h"
#include "core/state/chunk.h"
#include "core/state/disk.h"
#include "core/state/generation-change.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/record.h"
#include "core/state/resync-progress.h"
#include "core/state/role.h"
#include "core/state/rollback.h"
#include "core/state/write-counter.h"
#include "core/structures/bitmaps.h"
#include "resync-holes.h"
#include "resync-source.h"
#include "resync-speed.h"
#include "resync-writes.h"
#include "verify.h"

/* --------------------------------------------------- source: region map */

void
resync_source_start (struct core *core)
{
  resync_progress_begin (core);
  resync_speed_begin (core);
  disk_want_sync (core);
}

/* The link was lost: drops all chunks in progress. */
void
resync_source_reset (struct core *core)
{
  uint32_t i;

  resync_progress_end (core);
  active_regions_link_lost (core);
  resync_holes_reset (core);
  for (i = 0; i < CORE_CHUNKS_MAX; i++) {
    const struct chunk *chunk = &core->chunks[i];

    if (chunk->state != CHUNK_READING &&
        (chunk->state == CHUNK_LOCKING || chunk->verify))
      client_requests_unlock (core, CORE_REQUESTS_MAX + i);
    chunk_lost (core, i);
  }
}

/* Called when the peer's whole region map has arrived.  If one copy was
 * restored to an older state, ends the link and returns true.  That copy gets a
 * resync after the next handshake.
 */
static bool
finds_restored_copy (struct core *core)
{
  enum restored restored = write_counter_map_received (core);

  if (restored == RESTORED_THERE)
    link_bye (core, WIRE_BYE_BEHIND, REASON_RESTORED_THERE_FULL);
  else if (restored == RESTORED_HERE) {
    data_receive_demote (core);
    link_bye (core, WIRE_BYE_AHEAD, REASON_RESTORED_HERE);
  }
  return restored != RESTORED_NONE;
}

void
resync_source_on_marks (struct core *core, const struct wire_frame *frame,
                        const uint8_t *payload)
{
  uint32_t page = core->resync.bitmaps_page,
           pages = bitmaps_pages (core->bitmaps);

  if (!role_is_source (core) || core->resync.phase != SYNC_MARKS ||
      frame->offset != page || frame->arg != pages ||
      frame->payload_length != BITMAPS_PAGE_BYTES) {
    link_bye (core, WIRE_BYE_PROTOCOL, REASON_BAD_MARKS);
    return;
  }
  if (page == 0)
    write_counter_compare (core, frame);
  if (core->counters.known)
    bitmaps_join_page (core->bitmaps, page, payload);
  else
    bitmaps_merge_page (core->bitmaps, page, payload);
  resync_progress_page (core);
  if (page + 1 < pages || finds_restored_copy (core))
    return;
  record_peer_gave_up (core);
  resync_progress_copy (core);
  resync_holes_start (core);
  if (core->resync.total_bytes >= core->record.size)
    verify_forget (core);
  if (core->peering.relation == REL_SOURCE && core->record.both &&
      !core_uses_etcd (core)) {
    /* The peer has durably recorded that its copy is outdated.  It cannot be
     * promoted, so this node may go solo.
     */
    new_generation_begin (core,
                          core_uses_flush (core) && !core_is_primary (core)
                            ? GEN_TAKEOVER
                            : GEN_SOLO,
                          0, 0);
    record_confirm (core);
  }
}

/* ------------------------------------------------------- source: chunks */

static bool
chunk_busy (const struct core *core, uint64_t number)
{
  unsigned i;

  for (i = 0; i < CORE_CHUNKS_MAX; i++)
    if (core->chunks[i].state != CHUNK_FREE && core->chunks[i].number == number)
      return true;
  return false;
}

static bool
any_chunk (const struct core *core)
{
  unsigned i;

  for (i = 0; i < CORE_CHUNKS_MAX; i++)
    if (core->chunks[i].state != CHUNK_FREE)
      return true;
  return false;
}

/* The next chunk to send: one that a client waits for, else the next after the
 * cursor.  Only the second kind waits for the host's budget and resync-rate=.
 */
static bool
next_chunk (struct core *core, uint64_t *number)
{
  uint32_t slot = core->requests.lists[R_RECONCILE].head;
  unsigned tries;

  for (tries = 0; slot != NO_SLOT && tries < CORE_CHUNKS_MAX; tries++) {
    const struct request *r = &core->requests.list[slot];
    uint64_t end = (r->offset + r->length - 1) / BITMAPS_CHUNK;

    if (bitmaps_next_chunk (core->bitmaps, r->offset / BITMAPS_CHUNK, number) &&
        *number >= r->offset / BITMAPS_CHUNK && *number <= end &&
        !chunk_busy (core, *number))
      return true;
    slot = r->next;
  }
  if (resync_speed_is_capped (core))
    return false;
  for (tries = 0; tries <= CORE_CHUNKS_MAX; tries++) {
    if (!bitmaps_next_chunk (core->bitmaps, core->resync.cursor, number))
      return false;
    resync_progress_seek (
      core, *number + 1 < bitmaps_chunks (core->bitmaps) ? *number + 1 : 0);
    if (!chunk_busy (core, *number))
      return true;
  }
  return false;
}

static void
lock_chunk (struct core *core, uint32_t slot)
{
  if (chunk_lock (core, slot) && !chunk_locked (core, slot))
    client_requests_unlock (core, CORE_REQUESTS_MAX + slot);
}

static void
start_chunk (struct core *core, uint32_t slot, uint64_t number)
{
  chunk_begin (core, slot, number, false);
  resync_speed_chunk_begun (core);
  if (core->chunks[slot].compare)
    chunk_ask_hashes (core, slot);
  else
    lock_chunk (core, slot);
}

bool
core_hash_wanted (const struct core *core, const struct wire_frame *frame)
{
  const struct chunk *chunk;
  uint64_t blocks;

  if (core->phase != LINK_DECIDED || frame->arg >= CORE_CHUNKS_MAX)
    return false;
  chunk = &core->chunks[frame->arg];
  blocks = (chunk->length + BITMAPS_BLOCK - 1) / BITMAPS_BLOCK;
  return chunk->state == CHUNK_HASHING && chunk->offset == frame->offset &&
    frame->payload_length == blocks * WIRE_HASH;
}

void
resync_source_on_hash_reply (struct core *core, const struct wire_frame *frame)
{
  bool wanted = core_hash_wanted (core, frame);

  if (wanted && core->chunks[frame->arg].verify)
    chunk_read (core, (uint32_t) frame->arg, UINT64_MAX);
  else if (wanted)
    chunk_enter (core, (uint32_t) frame->arg, CHUNK_HASHED);
  else
    link_bye (core, WIRE_BYE_PROTOCOL, REASON_BAD_HASHES);
}

/* Queue the blocks of a chunk that was read: runs of data, of zeros, or of
 * blocks that no copy can read.
 */
static void
send_chunk (struct core *core, uint32_t slot, uint64_t blocks, uint64_t zeros,
            uint64_t unreadable)
{
  const struct chunk *chunk = &core->chunks[slot];
  unsigned first = 0, last;
  uint64_t data_bytes = 0;

  while (first < 64) {
    uint64_t bit = UINT64_C (1) << first;
    bool lost = (unreadable & bit) != 0, zero = lost || (zeros & bit) != 0;
    struct wire_frame frame = { .type = zero ? WIRE_ZERO : WIRE_WRITE };
    uint64_t end;

    if ((blocks & bit) == 0) {
      first++;
      continue;
    }
    for (last = first + 1; last < 64; last++) {
      bit = UINT64_C (1) << last;
      if ((blocks & bit) == 0 || ((unreadable & bit) != 0) != lost ||
          (!lost && ((zeros & bit) != 0) != zero))
        break;
    }
    end = last * (uint64_t) BITMAPS_BLOCK;
    if (end > chunk->length)
      end = chunk->length;
    frame.offset = chunk->offset + first * (uint64_t) BITMAPS_BLOCK;
    frame.length = (uint32_t) (end - first * (uint64_t) BITMAPS_BLOCK);
    frame.flags = WIRE_RESYNC |
      (lost     ? WIRE_UNREADABLE
         : zero ? WIRE_PUNCH
                : 0);
    data_send_frame (core, &frame, slot, true);
    chunk_frame (core, slot, !zero);
    resync_progress_sent (core, frame.length);
    resync_speed_sent (core, frame.length);
    data_bytes += zero ? 0 : frame.length;
    first = last;
  }
  chunk_enter (core, slot, chunk->unacked > 0 ? CHUNK_SENT : CHUNK_FREE);
  resync_speed_chunk_sent (core, slot, data_bytes);
}

/* Handles a read error in a chunk.  If the peer has all acknowledged writes,
 * this node marks its own copy as failed, and the peer takes over.  If this
 * node has the only complete copy, the resync restarts, or the verify ends.
 */
static void
chunk_failed (struct core *core, uint32_t slot, int error)
{
  if (core->chunks[slot].verify && !core->chunks[slot].compare)
    verify_on_read_error (core, slot);
  else if (core->peering.relation == REL_SYNC)
    disk_failure_begin (core, error, REASON_DATA_ERROR);
  else
    link_drop_now (core, REASON_RESYNC_UNREADABLE);
}

void
resync_source_on_chunk_done (struct core *core, const struct core_event *event)
{
  const struct chunk *chunk;
  uint64_t valid, blocks;
  int error = event->error;

  assert (event->slot < CORE_CHUNKS_MAX);
  chunk = &core->chunks[event->slot];
  assert (chunk->state == CHUNK_READING);
  blocks = (chunk->length + BITMAPS_BLOCK - 1) / BITMAPS_BLOCK;
  valid = blocks == 64 ? UINT64_MAX : (UINT64_C (1) << blocks) - 1;
  blocks = event->blocks & valid;
  if (chunk->verify && !chunk->compare)
    verify_mark_accepted (core, event);
  if (chunk->stale || error != 0)
    chunk_enter (core, event->slot, CHUNK_FREE);
  else if (chunk->verify) {
    chunk_enter (core, event->slot, CHUNK_FREE);
    verify_on_chunk (core, event);
  }
  else {
    blocks |= chunk_take_deferred (core, event->slot);
    if (chunk->compare)
      bitmaps_chunk_compared (core->bitmaps, chunk->number, blocks);
    send_chunk (core, event->slot, blocks, event->zeros, event->unreadable);
  }
  client_requests_unlock (core, CORE_REQUESTS_MAX + event->slot);
  if (error != 0 && !chunk->stale)
    chunk_failed (core, event->slot, error);
}

/* Counts the chunks in the hash exchange, and those that count against the
 * resync window.
 */
static void
count_chunks (const struct core *core, uint32_t *hashing, uint32_t *moving)
{
  uint32_t i;

  *hashing = *moving = 0;
  for (i = 0; i < CORE_CHUNKS_MAX; i++) {
    enum chunk_state state = core->chunks[i].state;

    if (state == CHUNK_HASHING || state == CHUNK_HASHED)
      (*hashing)++;
    else if (state != CHUNK_FREE)
      (*moving)++;
  }
}

/* Is a client's request waiting for CHUNK to become equal on both nodes? */
static bool
is_awaited (const struct core *core, const struct chunk *chunk)
{
  uint32_t slot = core->requests.lists[R_RECONCILE].head;
  unsigned tries;

  for (tries = 0; slot != NO_SLOT && tries < CORE_CHUNKS_MAX; tries++) {
    const struct request *r = &core->requests.list[slot];

    if (r->offset < chunk->offset + chunk->length &&
        chunk->offset < r->offset + r->length)
      return true;
    slot = r->next;
  }
  return false;
}

/* The compared chunk that is sent next: one that a client waits for, else the
 * one that was compared first.  Selecting by slot number would starve the
 * chunks in the last slots.
 */
static uint32_t
next_hashed (const struct core *core)
{
  uint32_t best = NO_SLOT, i;
  bool best_is_awaited = false;

  for (i = 0; i < CORE_CHUNKS_MAX; i++) {
    const struct chunk *chunk = &core->chunks[i];
    bool awaited;

    if (chunk->state != CHUNK_HASHED)
      continue;
    awaited = is_awaited (core, chunk);
    if (best == NO_SLOT || awaited > best_is_awaited ||
        (awaited == best_is_awaited &&
         chunk->since_ms < core->chunks[best].since_ms)) {
      best = i;
      best_is_awaited = awaited;
    }
  }
  return best;
}

/* Starts as many chunks as the window allows.  Chunks that have their hashes go
 * first, then new ones.  A chunk that waits for hashes does not count against
 * the window.
 */
static void
pump_chunks (struct core *core)
{
  uint32_t most = resync_speed_window (core,
                                       resync_writes_may_be_deferred (core));
  uint32_t i, hashing, moving;
  uint64_t number;

  if (most == 0)
    return;
  count_chunks (core, &hashing, &moving);
  for (; moving < most && action_has_room (core); moving++, hashing--) {
    i = next_hashed (core);
    if (i == NO_SLOT)
      break;
    lock_chunk (core, i);
  }
  for (i = 0; i < CORE_CHUNKS_MAX; i++) {
    if (core->chunks[i].state != CHUNK_FREE || core->chunks[i].buffer_busy)
      continue;
    if (moving + hashing >= most + CORE_CHUNKS_HASHED ||
        !action_has_room (core) || !next_chunk (core, &number))
      return;
    if (bitmaps_chunk_to_compare (core->bitmaps, number) &&
        !resync_writes_allow_compare (core, number * BITMAPS_CHUNK)) {
      resync_progress_seek (core, number); /* retry after the next ack */
      return;
    }
    if (bitmaps_chunk_to_compare (core->bitmaps, number))
      hashing++;
    else if (moving < most)
      moving++;
    else {
      resync_progress_seek (core, number); /* retry when the window has room */
      return;
    }
    start_chunk (core, i, number);
  }
}

void
resync_source_advance (struct core *core)
{
  if (core->phase != LINK_DECIDED || core->resync.phase == SYNC_OFF ||
      core->resync.phase == SYNC_MARKS || core->resync.phase == SYNC_JOIN ||
      core->change.kind != GEN_NONE || !record_is_saved (core) ||
      !disk_is_synced (core) || core->disk.failed)
    return;
  /* Wait until the peer can accept data.  An up-to-date peer must first record
   * this node's generation.  If the peer is outdated, this node must first
   * become solo.
   */
  if ((core->peering.relation == REL_SYNC && !core->peering.peer_joined) ||
      (core->peering.relation == REL_SOURCE && core->record.both))
    return;
  if (core->resync.phase == SYNC_COPY) {
    resync_speed_refill (core);
    resync_holes_advance (core);
    if (!resync_holes_wanted (core) ||
        core->requests.lists[R_RECONCILE].head != NO_SLOT)
      pump_chunks (core);
    if (resync_holes_wanted (core) || any_chunk (core) ||
        !bitmaps_are_clean (core->bitmaps))
      return;
    if (core->peering.relation == REL_SYNC) {
      resync_progress_end (core);
      return;
    }
    if (!rollback_is_replicated (core))
      return;
    resync_progress_drain (core);
  }
  if (core->resync.phase == SYNC_DRAIN &&
      core->stream.acked_seq >= core->resync.drain_seq &&
      !core_uses_etcd (core)) {
    resync_progress_join (core);
    generation_change_bind_link (core);
    new_generation_begin (core, GEN_JOIN, 0, 0);
  }
}

/* Ends the resync.  Called when this node has durably recorded that both copies
 * are up to date (GEN_JOIN).
 */
void
resync_source_joined (struct core *core)
{
  assert (core->resync.phase == SYNC_JOIN);
  resync_progress_end (core);
  peering_joined (core);
}
