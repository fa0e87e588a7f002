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
 * A difference means that a disk has changed data, or that another program
 * wrote to a data file.  The node reports it.  With repair, the primary's block
 * is sent by a resync, and clients that access the block wait until it is
 * durable at the peer.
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
#include "core/state/peering.h"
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
  keep_result (core);
}

/* Starts comparing the two copies, and returns NONE.  If the comparison cannot
 * start, returns the reason.
 */
enum reason
verify_begin (struct core *core, const struct core_command *command)
{
  if (core->verify.view.active)
    return REASON_VERIFY_RUNS;
  if (core->phase != LINK_DECIDED || core->peering.relation != REL_SYNC)
    return REASON_VERIFY_NOT_IN_SYNC;
  if (!core_is_primary (core))
    return REASON_NOT_PRIMARY;
  if (resize_runs (core))
    return REASON_VERIFY_GROWING;
  *own (core) = (struct verify){
    .view = { .active = true,
              .repair = command->repair,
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

void
verify_advance (struct core *core)
{
  struct verify *verify = own (core);

  if (!verify->view.active)
    return;
  if (core->phase != LINK_DECIDED || core->peering.relation != REL_SYNC) {
    end (core, REASON_VERIFY_LINK_LOST);
    return;
  }
  if (!core_is_primary (core)) {
    end (core, REASON_VERIFY_NOT_PRIMARY);
    return;
  }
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

static void
add_difference (struct core *core, uint64_t offset, uint64_t length)
{
  struct core_verify *view = &own (core)->view;
  struct core_difference *last = NULL;

  if (view->count > 0)
    last = &view->list[view->count - 1];
  if (last != NULL && last->offset + last->length == offset)
    last->length += length;
  else if (view->count < CORE_DIFFERENCES)
    view->list[view->count++] = (struct core_difference){ offset, length };
  view->different_bytes += length;
  view->different_blocks++;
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

/* Records that BLOCKS of the chunk differ.  The range is still locked.  If this
 * copy has failed meanwhile, the comparison does not count.  Blocks that the
 * peer cannot read do not count as different: they are sent in any case,
 * because a write makes them readable.
 */
void
verify_compared (struct core *core, uint32_t slot, uint64_t blocks,
                 uint64_t peer_unreadable)
{
  struct verify *verify = own (core);
  const struct chunk *chunk = &core->chunks[slot];
  unsigned i;

  assert (verify->slot == slot);
  verify->slot = NO_SLOT;
  if (core->disk.failed)
    return;
  verify->view.checked_bytes += chunk->length;
  resync_speed_chunk_verified (core);
  for (i = 0; i < 64; i++) {
    uint64_t offset = chunk->offset + i * (uint64_t) BITMAPS_BLOCK;
    uint64_t left = chunk->offset + chunk->length - offset;
    uint64_t length = left < BITMAPS_BLOCK ? left : BITMAPS_BLOCK;

    if ((blocks >> i & 1) == 0)
      continue;
    if ((peer_unreadable >> i & 1) == 0)
      add_difference (core, offset, length);
    if (verify->view.repair || (peer_unreadable >> i & 1) != 0)
      bitmaps_dirty (core->bitmaps, offset, length);
  }
  if ((blocks & (verify->view.repair ? UINT64_MAX : peer_unreadable)) != 0)
    repair (core);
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
