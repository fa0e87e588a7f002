/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verify.c: compares both copies while clients go on (duetctl verify).
 * Each chunk is locked, hashed at the peer, read here and compared.  The lock
 * prevents writes to the chunk on both nodes until the comparison is over, so
 * the result is exact.
 *
 * Chunks that are holes on both nodes are skipped.  The search for them covers
 * one range at a time (resync-holes.c).
 *
 * A block that is unreadable or fails its checksum on one node is copied from
 * the other.  If it is bad on both, it is reported as lost, or accepted.
 *
 * If two blocks differ and neither is bad, the node reports that.  With repair,
 * the primary's block is sent by a resync, and clients that access the block
 * wait until it is durable at the peer.
 *
 * A node that serves alone only reads its own copy.  That is no comparison, so
 * the recorded result of the last one stays.
 *
 * A chunk waits for the command's rate, and for the host's budget.
 *
 *   start --> [wait for the rate] --> lock --> hash-request --> hash-reply
 *               ^                                                  |
 *               +------- [reconcile what differs] <--- compare <---+
 */
#include "core/commands/resize.h"
#include "core/internal.h"
#include "core/state/action.h"
#include "core/state/chunk.h"
#include "core/state/etcd-key.h"
#include "core/state/peering.h"
#include "core/state/reboot.h"
#include "core/state/record.h"
#include "core/state/resync-progress.h"
#include "core/structures/bitmaps.h"
#include "resync-holes.h"
#include "resync-speed.h"
#include "verify.h"

static struct verify *
own (struct core *core)
{
  return (struct verify *) &core->verify;
}

/* A complete comparison replaces the earlier result.  An incomplete one only
 * adds to it.  Blocks that were repaired do not count as different.
 */
static void
keep_result (struct core *core)
{
  const struct core_verify *view = &core->verify.view;
  struct gen_compared compared = core->record.compared;

  if (view->ended == REASON_NONE)
    compared = (struct gen_compared){ .whole_s = core->wall_s };
  if (!view->repair && view->different_blocks != 0 &&
      view->different_blocks >= compared.different_blocks) {
    compared.found_s = core->wall_s;
    compared.different_bytes = view->different_bytes;
    compared.different_blocks = view->different_blocks;
  }
  record_compared (core, compared);
}

/* Forgets the differences, because a resync compares and repairs the peer's
 * whole copy.
 */
void
verify_forget (struct core *core)
{
  record_compared (
    core, (struct gen_compared){ .whole_s = core->record.compared.whole_s });
}

static void
end (struct core *core, enum reason why)
{
  own (core)->view.active = false;
  own (core)->view.ended = why;
  own (core)->slot = NO_SLOT;
  if (core->verify.view.one_copy)
    resync_holes_reset (core);
  else
    keep_result (core);
}

static bool
is_in_sync (const struct core *core)
{
  return core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC;
}

/* Does this node serve alone, without a resync in progress? */
static bool
has_one_copy (const struct core *core)
{
  const struct gen_record *record = &core->record;

  return !record->both && record->data == DATA_CURRENT && !record->outdated &&
    !record->possibly_outdated && !reboot_awaits_peer (core) &&
    !etcd_key_is_ahead (core) &&
    (core->peering.relation == REL_NONE ||
     core->peering.relation == REL_DIVERGED);
}

/* Starts a verify, and returns NONE.  If it cannot start, returns the reason.
 */
enum reason
verify_begin (struct core *core, const struct core_command *command)
{
  bool one_copy = command->one_copy && !command->repair && has_one_copy (core);

  if (core->verify.view.active)
    return REASON_VERIFY_RUNS;
  if (!one_copy && !is_in_sync (core))
    return REASON_VERIFY_NOT_IN_SYNC;
  if (!core_is_primary (core))
    return REASON_NOT_PRIMARY;
  if (resize_runs (core))
    return REASON_VERIFY_GROWING;
  *own (core) = (struct verify){
    .view = { .active = true,
              .repair = command->repair,
              .accept = command->accept,
              .one_copy = one_copy,
              .started_ms = core->now_ms },
    .slot = NO_SLOT,
    .rate = command->rate,
  };
  return REASON_NONE;
}

enum reason
verify_stop (struct core *core)
{
  if (!core->verify.view.active)
    return REASON_VERIFY_NONE;
  own (core)->stop = true;
  return REASON_NONE;
}

/* Is a chunk being compared, or a search for holes running?  Then the primary
 * must not change.  Writes of the new primary would look like differences, and
 * a primary refuses a request for its holes.
 */
bool
verify_runs (const struct core *core)
{
  return core->verify.view.active &&
    (core->verify.slot != NO_SLOT || resync_holes_wanted (core));
}

/* Counts the next chunks as compared, as long as they are holes on both nodes.
 */
static void
skip_holes (struct core *core)
{
  struct verify *verify = own (core);
  uint64_t begin = verify->next * BITMAPS_CHUNK, end;

  if (!verify->has_searched)
    return;
  verify->next = resync_holes_skip (core, verify->next);
  end = verify->next * BITMAPS_CHUNK;
  if (end > core->record.size)
    end = core->record.size;
  if (end > begin)
    verify->view.checked_bytes += end - begin;
}

static void
start_next (struct core *core)
{
  struct verify *verify = own (core);
  uint32_t slot;

  if (!verify->has_searched || verify->next == resync_holes_searched (core)) {
    verify->has_searched = true;
    resync_holes_search (core, verify->next);
    return;
  }
  for (slot = 0; slot < CORE_CHUNKS_MAX; slot++)
    if (core->chunks[slot].state == CHUNK_FREE &&
        !core->chunks[slot].buffer_busy)
      break;
  if (slot == CORE_CHUNKS_MAX)
    return;
  verify->slot = slot;
  chunk_begin (core, slot, verify->next++, true);
  resync_speed_chunk_begun (core);
  if (verify->rate != 0)
    verify->wait_ms = core->now_ms +
      core->chunks[slot].length * 1000 / verify->rate;
  if (chunk_lock (core, slot))
    chunk_locked (core, slot);
}

/* Returns why the verify cannot continue, or NONE. */
static enum reason
obstacle (const struct core *core)
{
  if (!core->verify.view.one_copy && !is_in_sync (core))
    return REASON_VERIFY_LINK_LOST;
  if (core->verify.view.one_copy && !has_one_copy (core))
    return core->disk.failed ? REASON_VERIFY_FAILED : REASON_VERIFY_NOT_ALONE;
  return core_is_primary (core) ? REASON_NONE : REASON_VERIFY_NOT_PRIMARY;
}

/* A handshake that fails cancels the chunk or the search in progress, but does
 * not end a verify of one copy.
 */
static void
repeat_cancelled (struct core *core)
{
  struct verify *verify = own (core);

  if (verify->slot != NO_SLOT &&
      core->chunks[verify->slot].state == CHUNK_FREE) {
    verify->next--;
    verify->slot = NO_SLOT;
  }
  if (!core->holes.for_verify)
    verify->has_searched = false;
}

void
verify_advance (struct core *core)
{
  struct verify *verify = own (core);

  if (!verify->view.active)
    return;
  if (obstacle (core) != REASON_NONE) {
    end (core, obstacle (core));
    return;
  }
  if (verify->view.one_copy)
    repeat_cancelled (core);
  if (verify_runs (core) || core->resync.phase != SYNC_OFF)
    return;
  skip_holes (core);
  resync_speed_refill (core);
  if (core->disk.failed)
    end (core, REASON_VERIFY_FAILED);
  else if (verify->stop)
    end (core, REASON_VERIFY_STOPPED);
  else if (verify->next == bitmaps_chunks (core->bitmaps))
    end (core, REASON_NONE);
  else if (core_may_serve (core) && core->peering.switching == SWITCH_NONE &&
           core->now_ms >= verify->wait_ms &&
           !resync_speed_is_held_by_host (core) && action_has_room (core))
    start_next (core);
}

/* Appends a range to LIST, which has *COUNT entries, if there is room. */
static void
add_range (struct core_difference list[CORE_DIFFERENCES], uint32_t *count,
           uint64_t offset, uint64_t length)
{
  struct core_difference *last = *count > 0 ? &list[*count - 1] : NULL;

  if (last != NULL && last->offset + last->length == offset)
    last->length += length;
  else if (*count < CORE_DIFFERENCES)
    list[(*count)++] = (struct core_difference){ offset, length };
}

/* Starts a resync that sends the differing blocks.  The peer remains the backup
 * meanwhile.
 */
static void
repair (struct core *core)
{
  assert (core->peering.relation == REL_SYNC && core->resync.phase == SYNC_OFF);
  resync_progress_begin (core);
  resync_progress_copy (core);
  resync_speed_begin (core);
}

/* Records the result of a chunk.  The range is still locked.  If this copy has
 * failed meanwhile, the result does not count.  Blocks that the peer cannot
 * read do not count as different: they are sent in any case, because a write
 * makes them readable.
 */
void
verify_on_chunk (struct core *core, const struct core_event *event)
{
  struct core_verify *view = &own (core)->view;
  const struct chunk *chunk = &core->chunks[event->slot];
  const uint64_t unequal = chunk->compare ? event->blocks & ~event->unreadable
                                          : 0;
  const uint64_t different = unequal & ~event->peer_unreadable;
  const uint64_t to_send = view->repair ? unequal : unequal & ~different;
  const uint64_t repaired = (event->repaired | (unequal & ~different)) &
    ~event->accepted;

  if (core->verify.slot != event->slot) {
    assert (!chunk->compare); /* the verify of one copy has ended */
    return;
  }
  own (core)->slot = NO_SLOT;
  if (core->disk.failed)
    return;
  view->checked_bytes += chunk->length;
  resync_speed_chunk_verified (core);
  for (uint64_t i = 0; i * BITMAPS_BLOCK < chunk->length; i++) {
    uint64_t offset = chunk->offset + i * BITMAPS_BLOCK;
    uint64_t left = chunk->offset + chunk->length - offset;
    uint64_t length = left < BITMAPS_BLOCK ? left : BITMAPS_BLOCK;

    view->repaired_blocks += repaired >> i & 1;
    view->accepted_blocks += event->accepted >> i & 1;
    if ((event->unreadable >> i & 1) != 0) {
      add_range (view->lost, &view->lost_count, offset, length);
      view->lost_blocks++;
    }
    if ((different >> i & 1) != 0) {
      add_range (view->list, &view->count, offset, length);
      view->different_bytes += length;
      view->different_blocks++;
    }
    if ((to_send >> i & 1) != 0)
      bitmaps_dirty (core->bitmaps, offset, length);
  }
  if (to_send != 0)
    repair (core);
}

/* The peer has missed the blocks that this node has accepted alone, like a
 * client's write.  That also holds if the chunk's result is ignored.
 */
void
verify_mark_accepted (struct core *core, const struct core_event *event)
{
  const struct chunk *chunk = &core->chunks[event->slot];

  for (uint64_t i = 0; i * BITMAPS_BLOCK < chunk->length; i++)
    if ((event->accepted >> i & 1) != 0)
      bitmaps_dirty (core->bitmaps, chunk->offset + i * BITMAPS_BLOCK, 1);
}

/* The only copy keeps serving, although its disk cannot read a whole chunk. */
void
verify_on_read_error (struct core *core, uint32_t slot)
{
  if (core->verify.slot == slot)
    end (core, REASON_VERIFY_READ_ERROR);
}

uint64_t
verify_deadline (const struct core *core)
{
  const struct verify *verify = &core->verify;

  if (!verify->view.active || verify->slot != NO_SLOT)
    return UINT64_MAX;
  return verify->wait_ms > core->now_ms ? verify->wait_ms
                                        : resync_speed_host_deadline (core);
}
