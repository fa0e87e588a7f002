/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * invariants.c: asserts the invariants that are described in core.c, link.h and
 * client-requests.h.  For test builds only: each call checks the whole state,
 * except the bitmaps of large volumes.
 */
#include "core/commands/admin.h"
#include "core/commands/link-pause.h"
#include "core/commands/resize.h"
#include "core/commands/snapshot.h"
#include "core/pair/etcd.h"
#include "core/state/disk.h"
#include "core/state/holder.h"
#include "core/state/lease.h"
#include "core/state/record.h"
#include "core/structures/bitmaps.h"
#include "core/structures/range-locks.h"
#include "internal.h"

/* The bitmaps are checked only up to this number of regions (a 4 GiB volume
 * with 4 MiB regions).  Checking larger bitmaps would delay heartbeats.
 */
enum { BITMAPS_CHECKED_MAX = 1024 };

static void
check_lists (const struct core *core)
{
  uint32_t state, slot, prev, listed = 0;

  for (state = R_HELD; state < R_STATES; state++) {
    prev = NO_SLOT;
    for (slot = core->requests.lists[state].head; slot != NO_SLOT;
         slot = core->requests.list[slot].next) {
      assert (core->requests.list[slot].state == state);
      assert (core->requests.list[slot].prev == prev);
      prev = slot;
      listed++;
      assert (listed <= CORE_REQUESTS_MAX);
    }
    assert (core->requests.lists[state].tail == prev);
  }
  assert (listed == core->requests.used);
}

static void
check_request (const struct core *core, uint32_t slot)
{
  const struct request *r = &core->requests.list[slot];
  bool write = r->kind != REQ_READ && r->kind != REQ_FLUSH;
  bool holds = r->state == R_MARKING || r->state == R_READY ||
    r->state == R_RUNNING;

  assert (core->conns.list[r->conn].state == CONN_OPEN ||
          core->conns.list[r->conn].state == CONN_ENDED);
  assert (r->offset + r->length <= core->size);
  assert (ranges_entered (core->ranges, slot) ==
          (holds || r->state == R_LOCKING));
  if (holds)
    assert (ranges_held (core->ranges, slot));
  assert (r->used == (holds && write));
  /* The region bit is durable before the data (I5 in docs/dev/architecture.md).
   */
  if (write && (r->state == R_READY || r->state == R_RUNNING))
    assert (
      bitmaps_durable (core->bitmaps, r->changes.offset, r->changes.length));
  if (r->local_busy || r->peer_needed)
    assert (r->state == R_RUNNING);
  /* Only a primary's requests wait for the peer.  After this node is demoted,
   * its unfinished requests may still wait for the local disk.
   */
  if (r->peer_needed)
    assert (core->phase == LINK_DECIDED && core_is_primary (core));
}

static void
check_counts (const struct core *core)
{
  uint32_t i, used = 0, opening = 0, requests = 0;

  for (i = 0; i < CORE_CONNS_MAX; i++) {
    used += core->conns.list[i].state != CONN_FREE;
    opening += core->conns.list[i].state == CONN_OPENING;
    requests += core->conns.list[i].state != CONN_FREE
      ? core->conns.list[i].requests
      : 0;
  }
  assert (used == core->conns.used);
  assert (opening == core->conns.opening);
  assert (requests == core->requests.used);
}

static void
check_requests (const struct core *core)
{
  uint32_t i, local = 0, writes = 0, flushes = 0;

  for (i = 0; i < CORE_REQUESTS_MAX; i++) {
    const struct request *r = &core->requests.list[i];

    if (r->state == R_FREE)
      continue;
    check_request (core, i);
    local += r->local_busy;
    writes += r->kind != REQ_READ && r->kind != REQ_FLUSH;
    flushes += r->kind == REQ_FLUSH;
  }
  assert (local == core->requests.local);
  assert (writes == core->requests.writes);
  assert (flushes == core->requests.flushes);
}

static void
check_link (const struct core *core)
{
  assert (!core->link_lost);
  if (core->phase != LINK_DECIDED) {
    assert (core->peering.relation == REL_NONE);
    assert (core->resync.phase == SYNC_OFF);
    assert (core->peering.switching == SWITCH_NONE);
    assert (core->unacked.count == 0);
  }
  /* No local I/O of a request runs during the handshake. */
  if (core->phase == LINK_HELLO)
    assert (core->requests.local == 0);
  assert (core->stream.acked_seq <= core->stream.tx_seq);
  assert (core->target.reply_seq <= core->target.applied_seq);
  assert (core->target.durable_seq <= core->target.applied_seq);
  assert (core->target.ack_seq <= core->target.durable_seq);
  assert (core->unacked.seen <= core->unacked.count);
  assert (core->flush.done <= core->flush.asked);
  assert (core->flush.durable <= core->flush.wrote);
  assert (core->target.applied_seq <= core->target.issued_seq);
  assert (core->target.issued_seq <= core->target.rx_seq);
  if (core->peering.relation == REL_SYNC ||
      core->peering.relation == REL_TARGET)
    assert (core->record.data != DATA_BLANK ||
            core->peering.relation == REL_TARGET);
}

static void
check_generation (const struct core *core)
{
  const struct gen_record *record = &core->record;

  record_check (record);
  /* A failed copy stays failed, and its node grants no switchover. */
  if (core->disk.failed) {
    assert (record->data == DATA_FAILED || record->data == DATA_BLANK);
    assert (core->peering.switching != SWITCH_GRANTING);
  }
  assert (core->saving.durable <= core->saving.version);
  assert (core->saving.binding <= core->saving.version);
  /* While the link is paused, this node is solo or outdated, or it is about to
   * serve alone because the peer has failed.
   */
  if (core->pause.here && !link_pause_is_safe (core))
    assert (admin_pauses (core) || core->stopping || core->alone.consent);
  if (core->pause.here && core->phase == LINK_DECIDED)
    assert (core->pause.resigning == RESIGN_REPORTED);
  if (core_may_serve (core)) {
    /* Only the primary serves, and never from a copy that may be outdated (I2
     * and I7 in docs/dev/architecture.md).
     */
    assert (record->data == DATA_CURRENT);
    assert (!record->outdated);
    assert (core_is_primary (core));
    assert (record_is_saved (core) && disk_is_synced (core));
    assert (!record->both || core->peering.relation == REL_SYNC);
    assert (!record->both || !record->possibly_outdated);
    assert (lease_holds (core));
  }
}

void
core_check (const struct core *core)
{
  check_lists (core);
  check_counts (core);
  check_requests (core);
  check_link (core);
  check_generation (core);
  resize_check (core);
  snapshot_check (core);
  holder_check (core);
  lease_check (core);
  etcd_check (core);
  ranges_check (core->ranges);
  if (bitmaps_regions (core->bitmaps) <= BITMAPS_CHECKED_MAX)
    bitmaps_check (core->bitmaps);
}
