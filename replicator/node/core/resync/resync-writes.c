/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-writes.c: decides when clients' writes wait during a resync.
 *
 * For clients, a resync has three stages:
 *
 *   1. A write is acknowledged when it is durable on the source.  While much is
 *      left to resync, or the send queue is long, its replication is deferred:
 *      the source stores the data and sets dirty bits, but does not send the
 *      write, as in DRBD's Ahead mode.  The resync sends these blocks later.  A
 *      block that was written many times is sent only once.
 *   2. If clients wrote faster than the link can carry the data, stage 1 would
 *      never end.  So in stage 2, each write is sent, and waits for room in the
 *      send queue.  resync_writes_may_be_deferred decides when this stage
 *      begins.
 *   3. When no dirty bit is left, writes also wait for the target's
 *      acknowledgement, so that the target can become the backup.
 *
 * With durability=flush, a resync begins in stage 2.  In all stages, a write
 * waits for the range lock of an overlapping chunk that is being read.
 *
 * A reconcile is a resync between two copies that both have all acknowledged
 * writes, as after a crash.  During a reconcile, each write waits for the
 * peer's acknowledgement.  Reads and writes also wait until their blocks are
 * equal on both nodes.
 */
#include "core/internal.h"
#include "core/pair/data-send.h"
#include "core/state/chunk.h"
#include "core/state/role.h"
#include "core/structures/bitmaps.h"
#include "resync-speed.h"
#include "resync-writes.h"

enum {
  /* The send queue is long if its delay exceeds this plus two round trips. */
  QUEUE_MS = 50,
  /* Clients' writes are not sent to the peer until the dirty bytes fall to 1/8
   * of their number at the start of the resync.
   */
  DEFER_DIVISOR = 8,
};

/* ------------------------------------------------------ when writes wait */

bool
resync_writes_go_to_peer (const struct core *core)
{
  if (!role_is_source (core))
    return false;
  return core->peering.relation == REL_SYNC ||
    (core->resync.phase != SYNC_OFF && core->resync.phase != SYNC_MARKS);
}

bool
resync_writes_wait_for_ack (const struct core *core)
{
  return core->peering.relation == REL_SYNC ||
    core->resync.phase == SYNC_DRAIN || core->resync.phase == SYNC_JOIN;
}

bool
resync_writes_wait_for_reconcile (const struct core *core,
                                  const struct request *r)
{
  return core->peering.relation == REL_SYNC &&
    bitmaps_overlap (core->bitmaps, r->offset, r->length);
}

static bool
serves_alone (const struct core *core)
{
  return core->peering.relation == REL_SOURCE &&
    core->resync.phase == SYNC_COPY && !core->record.both &&
    !core_uses_flush (core);
}

/* Stage 1 ends when clients keep the resync from finishing.  There are two
 * signs of this:
 *
 *   - The resync has sent 1.5 times the amount that was dirty at its start.
 *   - Clients' writes are sent again, because little is left to resync, and
 *     the link has carried more of them than was left.  Such clients fill the
 *     send queue again and again, and each time their deferred writes create
 *     new dirty blocks.  The first sign would come late, because the resync
 *     gets only a small share of the link.
 */
bool
resync_writes_may_be_deferred (const struct core *core)
{
  return serves_alone (core) &&
    core->resync.done_bytes / 3 <= core->resync.total_bytes / 2 &&
    core->resync.client_bytes <= core->resync.total_bytes / DEFER_DIVISOR;
}

static uint64_t
long_queue_ms (const struct core *core)
{
  return QUEUE_MS + 2 * core->heartbeat.base_rtt_ms;
}

bool
resync_writes_are_deferred (const struct core *core)
{
  if (!resync_writes_may_be_deferred (core))
    return false;
  if (core->resync.done_bytes < core->resync.total_bytes &&
      bitmaps_dirty_bytes (core->bitmaps) >
        core->resync.total_bytes / DEFER_DIVISOR)
    return true;
  return data_send_oldest_ms (core) > long_queue_ms (core);
}

/* The send queue is kept short during a resync, because the target can become
 * the backup only after it has received the whole queue.  It is also kept short
 * with arbiter=etcd, because the lease expires if heartbeats are queued for too
 * long.  While the rate of the link is unknown, that queue is at most what a
 * twelfth of a gigabit link carries in 200 ms.
 */
static uint64_t
queue_max (const struct core *core)
{
  enum { MIN_BYTES = 256 << 10, UNKNOWN_BYTES = 2 << 20, LEASE_PART = 4 };
  uint64_t max_ms = UINT64_MAX, max_bytes = CORE_SENT_BYTES_MAX, bytes;

  if (core_uses_etcd (core) && !resync_speed_flow_is_known (core))
    max_bytes = UNKNOWN_BYTES;
  if (core_uses_etcd (core))
    max_ms = core->config.lease_ms / LEASE_PART;
  if (serves_alone (core) && long_queue_ms (core) < max_ms)
    max_ms = long_queue_ms (core);
  if (max_ms == UINT64_MAX || core->speed.flow_rate == 0)
    return max_bytes;
  bytes = core->speed.flow_rate * max_ms;
  if (bytes > max_bytes)
    return max_bytes;
  return bytes > MIN_BYTES ? bytes : MIN_BYTES;
}

/* Is there room in the send window for a client's write of COST bytes?  A part
 * of the window is reserved for chunks.  Otherwise, clients could fill the
 * window and starve a resync.
 */
bool
resync_writes_have_room (const struct core *core, uint64_t cost)
{
  enum {
    FRAMES_PER_STEP = 80,
    FOR_CHUNKS = CORE_CHUNKS_MAX * CORE_CHUNK_FRAMES
  };
  uint64_t bytes = core->unacked.bytes - core->unacked.chunk_bytes;

  return core->unacked.count + FRAMES_PER_STEP + FOR_CHUNKS <= CORE_SENT_MAX &&
    (bytes == 0 || bytes + cost <= queue_max (core));
}

/* ------------------------------------------------------- deferred writes */

/* Defers the replication of a client's write: marks its blocks as dirty, so
 * that the resync sends them later.
 *
 * Frames that are already in flight have older data, so their acknowledgement
 * must not clear these dirty bits.  For the same reason, a comparison that
 * began before the write is not valid for its blocks.
 */
void
resync_writes_defer (struct core *core, uint64_t offset, uint64_t length)
{
  bitmaps_dirty (core->bitmaps, offset, length);
  data_send_note_deferred (core);
  chunks_note_deferred (core, offset, length);
}

/* May the chunk at OFFSET be compared?  A deferred write changes this copy
 * without being sent, so frames that were sent before it may carry stale data.
 * The comparison must wait while such a frame for this chunk is in flight.
 * Otherwise the target could hash the chunk first, and then overwrite an equal
 * block with the stale data.
 */
bool
resync_writes_allow_compare (const struct core *core, uint64_t offset)
{
  uint32_t i;

  if (core->stream.acked_seq >= core->stream.deferred_seq)
    return true;
  for (i = 0; i < core->unacked.count; i++) {
    const struct sent *s = &core->unacked
                              .frames[(core->unacked.head + i) % CORE_SENT_MAX];

    if (s->seq > core->stream.deferred_seq)
      return true;
    if (s->offset < offset + BITMAPS_CHUNK && offset < s->offset + s->length)
      return false;
  }
  return true;
}

/* Clears the dirty bits of the acknowledged frame SENT, except for blocks that
 * have been written again since.
 */
void
resync_writes_clear_acked (struct core *core, const struct sent *sent)
{
  uint64_t end = sent->offset + sent->length, deferred, at, next;

  if (sent->chunk == NO_SLOT && sent->seq <= core->stream.deferred_seq)
    return;
  deferred = sent->chunk == NO_SLOT ? 0 : core->chunks[sent->chunk].deferred;
  if (deferred == 0) {
    bitmaps_clean (core->bitmaps, sent->offset, sent->length);
    return;
  }
  for (at = sent->offset; at < end; at = next) {
    next = end - at < BITMAPS_BLOCK ? end : at + BITMAPS_BLOCK;
    if ((deferred >> at % BITMAPS_CHUNK / BITMAPS_BLOCK & 1) == 0)
      bitmaps_clean (core->bitmaps, at, next - at);
  }
}
