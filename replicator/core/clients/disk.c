/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * disk.c: makes this node's files durable, and reacts to a disk that has
 * failed, hangs or is full.  Only this file changes core->disk.
 *
 * If an operation on this node's files takes longer than dead_ms, the status
 * reports a slow disk.  After CORE_STALL_FACTOR times dead_ms, a primary treats
 * its own disk as failed and hands its role over, provided that the backup is
 * in sync.  The reason is that a hung system call can neither be cancelled nor
 * waited for.
 *
 * The former primary counts as failed even if all its system calls return a
 * moment later.  Those calls may have changed the data after the peer took over
 * (invariants I1 and I8 in docs/architecture.md).
 *
 * A full disk fails a copy until there is room again.  Both disks are often
 * full at the same time, and two failed copies cannot resync each other.  So a
 * backup fails only for a data frame that it has not answered, and a primary
 * fails only when all its data frames are answered.  A solo node does not fail:
 * its clients get the error.
 */
#include <errno.h>

#include "client-requests.h"
#include "disk.h"
#include "core/internal.h"
#include "core/state/link.h"
#include "core/commands/resize.h"
#include "core/pair/serve-alone.h"
#include "core/state/write-counter.h"

static struct disk *
own (struct core *core)
{
  return (struct disk *) &core->disk;
}

/* ------------------------------------------------------- durable files */

void
core_want_sync (struct core *core)
{
  struct disk *disk = own (core);
  struct core_action *action = core_emit (core, ACT_SYNC_STORE);

  if (core_synced (core))
    disk->sync_ms = core->now_ms;
  action->version = ++disk->sync_version;
}

bool
core_synced (const struct core *core)
{
  return core->disk.sync_durable == core->disk.sync_version;
}

void
on_store_synced (struct core *core, const struct core_event *event)
{
  struct disk *disk = own (core);

  if (event->error != 0)
    core_fail (core, event->error, REASON_DATA_NOT_DURABLE);
  else if (event->version > disk->sync_durable) {
    disk->sync_durable = event->version;
    disk->sync_ms = core->now_ms;
  }
}

/* Starts writing the changed pages of the region map, unless such a write is
 * already in flight.
 */
void
disk_save_map (struct core *core)
{
  struct core_action *action;
  uint32_t first, last;

  if (core->disk.map_writing ||
      !bitmaps_take_pages (core->bitmaps, &first, &last))
    return;
  own (core)->map_writing = true;
  own (core)->map_ms = core->now_ms;
  action = core_emit (core, ACT_PERSIST_MAP);
  action->first = first;
  action->last = last;
  if (first == 0)
    counter_saving (core);
}

void
on_map_durable (struct core *core, const struct core_event *event)
{
  own (core)->map_writing = false;
  own (core)->metadata_full = 0;
  if (event->error != 0) {
    core_fail (core, event->error, REASON_METADATA_ERROR);
    return;
  }
  bitmaps_pages_durable (core->bitmaps);
  counter_durable (core);
}

/* Starts the metadata writes that cannot wait.  If bits of the region map were
 * only cleared, saving them is left to the next tick.
 */
void
disk_save (struct core *core)
{
  if (!counter_forgets_peer (core))
    record_write (core);
  if (bitmaps_pages_urgent (core->bitmaps) || counter_forgets_peer (core))
    disk_save_map (core);
}

/* If the superblock cannot be written, the failure cannot be recorded either:
 * the peer is notified now, and the link ends.
 */
void
on_sb_durable (struct core *core, const struct core_event *event)
{
  own (core)->metadata_full = 0;
  if (event->error == 0) {
    record_written (core, event->version);
    return;
  }
  core_fail (core, event->error, REASON_METADATA_ERROR);
  record_written (core, core->saving.version);
  core->this_link.notice_pending = false;
  link_bye (core, WIRE_BYE_STORE, REASON_METADATA_ERROR);
}

/* ------------------------------------------------------ a disk that hangs */

/* Detects that this process was suspended, so that the lost time is not
 * mistaken for a slow disk.  The sign is a timer that is late by more than half
 * of dead_ms.  That is reliable, because the timer is always set for the next
 * heartbeat or for an operation in progress.
 */
void
disk_note_time (struct core *core, uint64_t now_ms)
{
  uint64_t dead_ms = core->config.dead_ms, due_ms;

  if (now_ms - core->now_ms <= dead_ms)
    return;
  due_ms = core_deadline (core);
  if (now_ms > due_ms && now_ms - due_ms > dead_ms / 2)
    own (core)->awake_ms = now_ms;
}

static void
keep_oldest (uint64_t *since_ms, bool runs, uint64_t began_ms)
{
  if (runs && began_ms < *since_ms)
    *since_ms = began_ms;
}

/* Returns the start time of the oldest disk operation in progress, or
 * UINT64_MAX if there is none.  For a client's request, the result may be
 * earlier than the real start.
 */
static uint64_t
busy_since (const struct core *core)
{
  uint64_t since_ms = UINT64_MAX;
  unsigned i;

  keep_oldest (&since_ms, core->requests.local > 0, core->requests.local_ms);
  keep_oldest (&since_ms, core->saving.writing != 0, core->saving.began_ms);
  keep_oldest (&since_ms, core->disk.map_writing, core->disk.map_ms);
  keep_oldest (&since_ms, !core_synced (core), core->disk.sync_ms);
  keep_oldest (&since_ms, core->flush.running && !core->flush.local_done,
               core->flush.began_ms);
  keep_oldest (&since_ms, core->flush.target_version != 0,
               core->flush.target_ms);
  keep_oldest (&since_ms, core->snapshot.local_busy, core->snapshot.local_ms);
  keep_oldest (&since_ms,
               core->phase != LINK_NONE &&
                 core->target.issued_seq > core->target.applied_seq,
               core->target.since_ms);
  for (i = 0; i < CORE_CHUNKS_MAX; i++)
    keep_oldest (&since_ms, core->chunks[i].state == CHUNK_READING,
                 core->chunks[i].since_ms);
  /* Time in which this node was suspended does not count. */
  return since_ms < core->disk.awake_ms ? core->disk.awake_ms : since_ms;
}

static uint64_t
late_at (const struct core *core, uint64_t factor)
{
  uint64_t since_ms = busy_since (core);
  uint64_t wait_ms = core->config.dead_ms * factor;

  return since_ms > UINT64_MAX - wait_ms ? UINT64_MAX : since_ms + wait_ms;
}

/* Is there a backup that has all acknowledged writes? */
static bool
may_fail_over (const struct core *core)
{
  return core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC &&
    core->record.both && core->record.data == DATA_CURRENT &&
    core_is_primary (core) && core->peering.peer_joined && !core->disk.failed &&
    !core->stopping;
}

/* --------------------------------------------------- a disk that is full */

bool
disk_is_full (int error)
{
  return error == ENOSPC || error == EDQUOT;
}

/* Called on the primary when only the backup had room for a write. */
void
disk_write_found_full (struct core *core, int error)
{
  core->this_link.full_error = error;
}

/* Returns the errno if this primary is about to fail for lack of room, else 0.
 * No write starts meanwhile.
 */
int
disk_leaving_error (const struct core *core)
{
  if (core->disk.failed)
    return 0;
  if (core->this_link.full_error != 0)
    return core->this_link.full_error;
  return may_fail_over (core) ? core->disk.metadata_full : 0;
}

void
on_metadata_full (struct core *core, const struct core_event *event)
{
  own (core)->metadata_full = event->error;
  own (core)->awake_ms = core->now_ms; /* the disk does not hang */
}

/* Does the peer wait for this node to store something? */
static bool
peer_waits (const struct core *core)
{
  return core->peering.relation == REL_TARGET ||
    (core->peering.relation == REL_SYNC &&
     core->target.rx_seq > core->target.reply_seq);
}

static void
advance_full (struct core *core)
{
  int leaving = disk_leaving_error (core);

  if (leaving != 0 && may_fail_over (core) &&
      core->unacked.seen == core->unacked.count)
    core_fail (core, leaving, REASON_DATA_ERROR);
  if (core->disk.metadata_full == 0)
    return;
  if (peer_waits (core))
    core_fail (core, core->disk.metadata_full, REASON_DATA_ERROR);
  /* The peer must not wait for a report or a hello that needs the metadata. */
  if (core->this_link.notice_pending || core->phase == LINK_DRAINING)
    link_bye (core, WIRE_BYE_STORE, REASON_METADATA_FULL);
}

bool
core_awaits_room (const struct core *core)
{
  return core->disk.failed && core->disk.only_full && !core->stopping &&
    core->phase == LINK_NONE && core_drained (core) &&
    core->saving.durable == core->saving.version && !resize_runs (core);
}

/* The node continues as after a restart: its copy stays failed until a resync
 * has compared all data.
 */
void
on_store_room (struct core *core)
{
  if (!core_awaits_room (core))
    return;
  own (core)->failed = false;
  alone_reset (core);
  resize_resume (core);
  core_want_sync (core);
  own (core)->sync_ms = core->now_ms;
  reconnect_now (core);
}

/* ------------------------------------------------------ after each event */

void
disk_advance (struct core *core)
{
  advance_full (core);
  if (core->requests.local > 0 && core->now_ms >= late_at (core, 1))
    client_find_oldest (core);
  own (core)->late = !core->disk.failed && core->now_ms >= late_at (core, 1);
  if (core->disk.late && may_fail_over (core) &&
      core->now_ms >= late_at (core, CORE_STALL_FACTOR))
    core_fail (core, EIO, REASON_DISK_HANGS);
}

/* Returns the age of the oldest operation if it exceeds dead_ms, else 0. */
uint64_t
disk_late_ms (const struct core *core)
{
  return core->disk.late ? core->now_ms - busy_since (core) : 0;
}

uint64_t
disk_deadline (const struct core *core)
{
  if (core->disk.failed)
    return UINT64_MAX;
  if (!core->disk.late)
    return late_at (core, 1);
  return may_fail_over (core) ? late_at (core, CORE_STALL_FACTOR) : UINT64_MAX;
}

/* ------------------------------------------------------ a disk that fails */

/* Prepares to tell the peer that this copy has failed.  The peer acts on that
 * report, so disk_notify_peer sends it only after the failure is durably
 * recorded.
 */
static void
prepare_notice (struct core *core, enum reason reason)
{
  enum relation relation = core->peering.relation;

  if (relation != REL_SYNC && relation != REL_TARGET) {
    link_bye (core, WIRE_BYE_STORE, reason);
    return;
  }
  core->this_link.notice_pending = true;
  core->this_link.notice_type = relation == REL_SYNC && core_is_primary (core)
    ? WIRE_HANDOVER
    : WIRE_NACK;
  heartbeat_await_answer (core);
}

void
core_fail (struct core *core, int error, enum reason reason)
{
  struct disk *disk = own (core);
  /* After a failed fdatasync, the metadata file is not written again. */
  bool full = disk_is_full (error) && reason != REASON_METADATA_ERROR;

  if (disk->failed && (full || !disk->only_full))
    return;
  disk->only_full = full;
  disk->reason = !full ? reason
    : error == ENOSPC  ? REASON_DATA_NO_SPACE
                       : REASON_DATA_NO_QUOTA;
  if (disk->failed)
    return;
  disk->failed = true;
  disk->error = error;
  /* Do not grant a switchover: a grant means that both copies are equal, and
   * this one may have missed a write.
   */
  if (core->peering.switching == SWITCH_GRANTING)
    peering_switch (core, SWITCH_NONE, 0);
  record_fail (core);
  change_abort (core);
  /* If the peer is up to date, proxies get ESHUTDOWN, which makes them fail
   * over to it.  All other clients get the disk's error.
   */
  if (core->record.both)
    client_end (core, false, ESHUTDOWN);
  client_end (core, true, error);
  prepare_notice (core, reason);
}

void
disk_notify_peer (struct core *core)
{
  if (!core->this_link.notice_pending || !core_record_saved (core))
    return;
  core->this_link.notice_pending = false;
  link_send (core, (enum wire_type) core->this_link.notice_type)
    ->frame.arg = (uint64_t) core->disk.error;
  heartbeat_await_answer (core);
}
