/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * flush.c: with durability=flush, tracks the writes that were acknowledged but
 * are not durable yet.
 *
 * A write is acknowledged when it is written on both nodes.  A flush is
 * acknowledged when all writes before it are durable on both.  The primary
 * sends WIRE_FLUSH to make the peer flush its copy.  Flushes are numbered on
 * each link.  If no data was sent since the newest WIRE_FLUSH, a client's flush
 * waits for that one instead of sending another.  For a write with FUA, the
 * WIRE_FLUSH follows the data at once, so both share one round trip.
 *
 * The node flushes by itself when too many bytes are unflushed, when the disks
 * would need too long for them (flush-window.h), or when the oldest unflushed
 * write is too old.  Before a switchover, both nodes flush twice: first while
 * requests continue, and then for the few writes of that time.
 *
 * When a node's process ends, its unflushed writes may be lost.  So
 *
 *   - if one node of a pair in sync restarts, its copy is possibly outdated.
 *     If the peer stayed up, the peer is the source of a resync
 *     (generation.c).  Without the peer, record_needs_peer decides;
 *   - if both were restarted, neither copy is better, and they reconcile: all
 *     flushed writes are on both;
 *   - a node that has lost its peer syncs its store before it goes solo.
 *     Otherwise it could lose writes that the peer's outdated copy still has;
 *   - a region bit is cleared only when both nodes have flushed after the last
 *     write there (invariant I5 in docs/dev/architecture.md).  So each lost
 *     write is in a region with a set bit.
 */
#include "core/internal.h"
#include "core/state/action.h"
#include "core/state/disk.h"
#include "core/state/heartbeat.h"
#include "core/state/link.h"
#include "core/state/record.h"
#include "core/state/write-counter.h"
#include "flush.h"

static struct flush *
own (struct core *core)
{
  return (struct flush *) &core->flush;
}

/* Does this node start flushes?  Only the node that serves clients does. */
static bool
is_flusher (const struct core *core)
{
  return core_uses_flush (core) && core_may_serve (core);
}

static struct flush_totals
totals (const struct flush *f)
{
  return (struct flush_totals){ f->wrote, f->window.added };
}

void
flush_init (struct core *core)
{
  flush_window_init (&own (core)->window);
}

/* -------------------------------------------------------------- the link */

void
flush_link_up (struct core *core)
{
  struct flush *f = own (core);

  f->asked = f->done = 0;
  f->wanted = f->wanted_seq = f->begun = 0;
  f->sent_data = true;
}

void
flush_link_lost (struct core *core)
{
  struct flush *f = own (core);

  if (f->target_version != 0 && core->disk.late && !core->disk.failed)
    disk_repeat_sync (core, f->target_ms);
  f->asked = f->done = 0;
  f->mutual_done = false;
  f->running = false;
  f->target_version = 0;
  f->wanted = f->begun = 0;
  if (core_uses_flush (core) && core->record.both)
    f->sync_due = true;
}

/* Have all writes from before the loss of the peer become durable here? Until
 * then, this node must not serve alone: after a power cut, its copy could miss
 * writes that the peer's outdated copy still has.
 */
bool
flush_is_synced (const struct core *core)
{
  return !core_uses_flush (core) ||
    (!core->flush.sync_due && disk_is_synced (core));
}

/* ----------------------------------------------------------- both nodes */

/* Request a flush from the peer, unless the newest one covers everything that
 * was sent.  Returns the number of the flush.
 */
static uint64_t
ask_peer (struct core *core)
{
  struct flush *f = own (core);

  if (f->sent_data) {
    f->sent_data = false;
    if (core->unacked.count == 0 && f->asked == f->done)
      heartbeat_progress (core);
    link_send (core, WIRE_FLUSH)->frame.arg = ++f->asked;
  }
  return f->asked;
}

/* Called for each data frame.  The next flush needs a new WIRE_FLUSH. */
void
flush_sends (struct core *core)
{
  own (core)->sent_data = true;
}

/* Records a completed flush, which began at BEGAN_MS with the totals BEGAN.
 * MUTUAL is true if both nodes flushed.
 */
static void
flushed (struct core *core, struct flush_totals began, uint64_t began_ms,
         bool mutual)
{
  struct flush *f = own (core);
  uint64_t bytes = began.bytes;

  flush_window_flushed (&f->window, began.cost, began_ms, core->now_ms);
  if (bytes > f->durable) {
    f->durable = bytes;
    write_counter_wrote (core);
  }
  /* The flush may have missed a write that ended in the millisecond in which
   * the flush began.  So such a write still counts as unflushed.
   */
  if (f->oldest_ms <= began_ms)
    f->oldest_ms = f->newest_ms >= began_ms ? began_ms : 0;
  if (!mutual)
    return;
  if (!f->mutual_done || began_ms > f->mutual_ms)
    f->mutual_ms = began_ms;
  if (!f->mutual_done || bytes > f->mutual_bytes)
    f->mutual_bytes = bytes;
  f->mutual_done = true;
}

static void
maybe_flushed (struct core *core)
{
  struct flush *f = own (core);

  if (!f->running || !f->local_done || (f->mutual && f->done < f->number))
    return;
  f->running = false;
  flushed (core, f->began, f->began_ms, f->mutual);
}

/* Handles WIRE_FLUSHED.  Returns false if the frame violates the protocol. */
bool
flush_on_done (struct core *core, uint64_t number)
{
  struct flush *f = own (core);

  if (core->peering.relation != REL_SYNC || !core_is_primary (core) ||
      number > f->asked || number < f->done) {
    link_error (core, REASON_BAD_FLUSH_DONE);
    return false;
  }
  f->done = number;
  heartbeat_progress (core);
  maybe_flushed (core);
  return true;
}

/* Have both nodes flushed since the last write? */
bool
flush_covers_all (const struct core *core)
{
  const struct flush *f = &core->flush;

  return !core_uses_flush (core) || !core_is_primary (core) ||
    (f->mutual_done && f->mutual_bytes == f->wrote && f->asked == f->done);
}

/* Returns the earlier of two times: IDLE_BEFORE_MS, and the start of the last
 * flush that both nodes completed.  Only bits of regions last written before
 * that time may be cleared.
 */
uint64_t
flush_clear_before (const struct core *core, uint64_t idle_before_ms)
{
  const struct flush *f = &core->flush;

  if (!core_uses_flush (core))
    return idle_before_ms;
  if (!f->mutual_done)
    return 0;
  return f->mutual_ms < idle_before_ms ? f->mutual_ms : idle_before_ms;
}

/* Time limit for a switchover.  It is longer with durability=flush, because
 * both nodes flush first.
 */
uint64_t
flush_timeout_ms (const struct core *core)
{
  return core->config.dead_ms *
    (core_uses_flush (core) ? (uint64_t) CORE_STALL_FACTOR : 1);
}

/* Called when this primary has agreed to a switchover. */
void
flush_prepare_switch (struct core *core)
{
  own (core)->prepare_bytes = core->flush.wrote;
}

/* Does a switchover still wait for the writes from before its request? */
bool
flush_prepares_switch (const struct core *core)
{
  return core->peering.switching == SWITCH_GRANTING &&
    core->flush.durable < core->flush.prepare_bytes;
}

/* ----------------------------------------------------------- requests */

void
flush_begin_request (struct core *core, struct request *r)
{
  r->began = totals (&core->flush);
  r->flush = 0;
  if (!core->record.both)
    return;
  r->flush = ask_peer (core);
  r->peer_needed = r->flush > core->flush.done;
}

void
flush_end_request (struct core *core, const struct request *r)
{
  flushed (core, r->began, r->local_ms, r->flush != 0);
}

/* The window counts a write at its start, so that a deep queue cannot overfill
 * the window.
 */
void
flush_begin_write (struct core *core, const struct request *r)
{
  if (core_uses_flush (core))
    flush_window_add (&own (core)->window, r->offset,
                      r->kind == REQ_WRITE ? r->length : 0, core->now_ms);
}

/* Counts a finished write as unflushed.  A punched hole has no data to flush,
 * so it counts as one block.
 */
void
flush_wrote (struct core *core, const struct request *r)
{
  struct flush *f = own (core);

  if (!core_uses_flush (core) || r->changes.length == 0)
    return;
  f->wrote += r->punch ? BITMAPS_BLOCK : r->changes.length;
  f->newest_ms = core->now_ms;
  if (f->oldest_ms == 0)
    f->oldest_ms = core->now_ms;
}

/* Must new writes wait for the running flush? Making them wait limits the
 * amount of unflushed data.
 */
bool
flush_holds_back (const struct core *core)
{
  const struct flush *f = &core->flush;

  return f->running &&
    (f->wrote - f->began.bytes >= core->config.flush_bytes ||
     flush_window_is_full (&f->window, f->began.cost));
}

/* ----------------------------------------------------- background flush */

static bool
is_due (const struct core *core)
{
  const struct flush *f = &core->flush;

  if (f->running || !is_flusher (core))
    return false;
  if (flush_prepares_switch (core))
    return true;
  if (core->peering.switching == SWITCH_GRANTING)
    return core->requests.lists[R_RUNNING].head == NO_SLOT &&
      !flush_covers_all (core);
  return f->wrote - f->durable >= core->config.flush_bytes ||
    flush_window_is_full (&f->window, f->window.flushed) ||
    (f->oldest_ms != 0 && core->now_ms >= f->oldest_ms + core->config.flush_ms);
}

static void
begin (struct core *core)
{
  struct flush *f = own (core);

  f->running = true;
  f->local_done = false;
  f->began = totals (f);
  f->began_ms = core->now_ms;
  f->local_version = ++f->version;
  action_emit (core, ACT_FLUSH_STORE)->version = f->local_version;
  f->mutual = core->record.both;
  f->number = f->mutual ? ask_peer (core) : 0;
}

/* ------------------------------------------------------------- backup */

void
flush_on_request (struct core *core, uint64_t number)
{
  struct flush *f = own (core);

  if (core->disk.failed)
    return;
  if (!core_uses_flush (core) || core->peering.relation != REL_SYNC ||
      core_is_primary (core) || number != f->wanted + 1) {
    link_error (core, REASON_BAD_FLUSH);
    return;
  }
  f->wanted = number;
  f->wanted_seq = core->target.rx_seq;
}

/* Starts the backup's flush when all frames before the newest WIRE_FLUSH are
 * written.
 */
static void
advance_backup (struct core *core)
{
  struct flush *f = own (core);

  if (core->phase != LINK_DECIDED || core->disk.failed ||
      f->target_version != 0 || f->begun == f->wanted ||
      core->target.applied_seq < f->wanted_seq || !record_is_saved (core))
    return;
  f->begun = f->wanted;
  f->target_version = ++f->version;
  f->target_ms = core->now_ms;
  action_emit (core, ACT_FLUSH_STORE)->version = f->target_version;
}

/* Called when the ACT_FLUSH_STORE numbered VERSION has succeeded. */
void
flush_store_done (struct core *core, uint64_t version)
{
  struct flush *f = own (core);

  if (f->target_version == version) {
    f->target_version = 0;
    write_counter_wrote (core);
    link_send (core, WIRE_FLUSHED)->frame.arg = f->begun;
  }
  if (f->running && f->local_version == version) {
    f->local_done = true;
    maybe_flushed (core);
  }
}

/* Called when that action has failed.  The copy can recover without a restart
 * and without a link, and must not wait for this flush then.
 */
void
flush_store_failed (struct core *core, uint64_t version)
{
  if (core->flush.local_version == version)
    own (core)->running = false;
}

/* ----------------------------------------------------- after each event */

void
flush_advance (struct core *core)
{
  struct flush *f = own (core);

  /* After a change from durability=flush to durability=write, record when the
   * old writes have become durable.
   */
  if (!core_uses_flush (core)) {
    if (core->record.cached && !core->record.possibly_outdated &&
        disk_is_synced (core))
      record_flushed (core);
    return;
  }
  if (!core->record.possibly_outdated)
    record_cache_is_whole (core);
  /* If the disk hangs, each refused link would queue another fdatasync. */
  if (f->sync_due && core->phase == LINK_NONE && core->requests.local == 0 &&
      !core->disk.failed && !disk_hangs (core)) {
    f->sync_due = false;
    disk_want_sync (core);
  }
  advance_backup (core);
  if (!core_is_primary (core)) {
    f->durable = f->wrote;
    flush_window_forget (&f->window);
    f->oldest_ms = 0;
    f->mutual_done = false;
    return;
  }
  /* Schedule a flush even without new writes.  Data may still be unflushed from
   * before the link came up, or from before this node became the primary.
   */
  if (core->record.both && !f->mutual_done && f->oldest_ms == 0 &&
      is_flusher (core))
    f->oldest_ms = core->now_ms;
  if (is_due (core))
    begin (core);
}

uint64_t
flush_deadline (const struct core *core)
{
  const struct flush *f = &core->flush;

  if (f->running || f->oldest_ms == 0 || !is_flusher (core))
    return UINT64_MAX;
  return f->oldest_ms + core->config.flush_ms;
}
