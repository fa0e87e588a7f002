/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * disk.c: makes this node's files durable, and records that the disk is slow,
 * full or failed.  Only this file changes core->disk.  disk-failure.c has the
 * rules for such a disk.
 */
#include <errno.h>

#include "core/internal.h"
#include "core/structures/bitmaps.h"
#include "action.h"
#include "disk.h"
#include "heartbeat.h"
#include "link.h"
#include "record.h"
#include "write-counter.h"

static struct disk *
own (struct core *core)
{
  return (struct disk *) &core->disk;
}

/* ------------------------------------------------------- durable files */

void
disk_want_sync (struct core *core)
{
  struct disk *disk = own (core);
  struct core_action *action = action_emit (core, ACT_SYNC_STORE);

  if (disk_is_synced (core))
    disk->sync_ms = core->now_ms;
  action->version = ++disk->sync_version;
}

/* Like disk_want_sync.  The fdatasync replaces one that began at BEGAN_MS and
 * is no longer tracked, so the disk counts as busy since then.
 */
void
disk_repeat_sync (struct core *core, uint64_t began_ms)
{
  disk_want_sync (core);
  if (began_ms < core->disk.sync_ms)
    own (core)->sync_ms = began_ms;
}

bool
disk_is_synced (const struct core *core)
{
  return core->disk.sync_durable == core->disk.sync_version;
}

/* Records that the fdatasync numbered VERSION has succeeded. */
void
disk_sync_done (struct core *core, uint64_t version)
{
  struct disk *disk = own (core);

  if (version > disk->sync_durable) {
    disk->sync_durable = version;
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
  action = action_emit (core, ACT_PERSIST_MAP);
  action->first = first;
  action->last = last;
  if (first == 0)
    write_counter_saving (core);
}

/* Records that the write of the region map has ended, with the errno ERROR or
 * 0.
 */
void
disk_map_written (struct core *core, int error)
{
  own (core)->map_writing = false;
  own (core)->metadata_full = 0;
  if (error != 0)
    return;
  bitmaps_pages_durable (core->bitmaps);
  write_counter_durable (core);
}

/* Starts the metadata writes that cannot wait.  If bits of the region map were
 * only cleared, saving them is left to the next tick, unless the node stops.
 */
void
disk_save (struct core *core)
{
  if (!write_counter_forgets_peer (core))
    record_write (core);
  if (bitmaps_pages_urgent (core->bitmaps) ||
      write_counter_forgets_peer (core) ||
      (core->stopping && !core->disk.failed))
    disk_save_map (core);
}

/* Records that the write of the superblock has ended, even without success. */
void
disk_superblock_written (struct core *core)
{
  own (core)->metadata_full = 0;
}

/* ------------------------------------------------------ a disk that hangs */

/* Records that this process was suspended until NOW_MS, or that the disk has
 * made progress.  The time before is not mistaken for a slow disk.
 */
void
disk_note_awake (struct core *core, uint64_t now_ms)
{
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
  keep_oldest (&since_ms, !disk_is_synced (core), core->disk.sync_ms);
  keep_oldest (&since_ms, core->flush.running && !core->flush.local_done,
               core->flush.began_ms);
  keep_oldest (&since_ms, core->flush.target_version != 0,
               core->flush.target_ms);
  keep_oldest (&since_ms, core->snapshot.local_busy, core->snapshot.local_ms);
  keep_oldest (&since_ms, core->snapshot_link.busy,
               core->snapshot_link.busy_ms);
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

/* Returns when the oldest operation will have taken FACTOR times dead_ms. */
uint64_t
disk_late_at (const struct core *core, uint64_t factor)
{
  uint64_t since_ms = busy_since (core);
  uint64_t wait_ms = core->config.dead_ms * factor;

  return since_ms > UINT64_MAX - wait_ms ? UINT64_MAX : since_ms + wait_ms;
}

/* Like disk_late_at, but the time begins again when the disk was last busy. */
uint64_t
disk_stalled_at (const struct core *core, uint64_t factor)
{
  uint64_t late_ms = disk_late_at (core, factor);
  uint64_t idle_ms = core->disk.worked_ms + core->config.dead_ms * factor;

  return late_ms > idle_ms ? late_ms : idle_ms;
}

/* Records that the disk completes requests.  Returns false if that does not
 * count, because no operation is late, or one will reach its upper limit.
 */
bool
disk_note_busy (struct core *core)
{
  if (!core->disk.late ||
      core->now_ms >= disk_late_at (core, CORE_BUSY_FACTOR - CORE_STALL_FACTOR))
    return false;
  own (core)->worked_ms = core->now_ms;
  return true;
}

bool
core_disk_is_late (const struct core *core)
{
  return core->disk.late;
}

/* Must this node refuse new links, so that its peer can serve without waiting
 * for this disk?  The limit is half of the peer's timeout, because the peer's
 * timer starts before the operation.
 */
bool
disk_hangs (const struct core *core)
{
  return core->now_ms >= disk_stalled_at (core, CORE_STALL_FACTOR / 2);
}

/* Is there a backup that has all acknowledged writes? */
bool
disk_may_fail_over (const struct core *core)
{
  return core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC &&
    core->record.both && core->record.data == DATA_CURRENT &&
    core_is_primary (core) && core->peering.peer_joined && !core->disk.failed &&
    !core->stopping;
}

/* Is this node a backup, for whose disk the primary may be waiting? */
bool
disk_may_delay_peer (const struct core *core)
{
  return core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC &&
    !core_is_primary (core);
}

/* Notes whether an operation has taken longer than dead_ms. */
void
disk_update_late (struct core *core)
{
  own (core)->late = !core->disk.failed &&
    core->now_ms >= disk_late_at (core, 1);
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
    return disk_late_at (core, 1);
  return disk_may_fail_over (core) || disk_may_delay_peer (core)
    ? disk_stalled_at (core, CORE_STALL_FACTOR)
    : UINT64_MAX;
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
  own (core)->full_error = error;
}

/* Returns the errno if this primary is about to fail for lack of room, else 0.
 * No write starts meanwhile.
 */
int
disk_leaving_error (const struct core *core)
{
  if (core->disk.failed)
    return 0;
  if (core->disk.full_error != 0)
    return core->disk.full_error;
  return disk_may_fail_over (core) ? core->disk.metadata_full : 0;
}

void
disk_on_metadata_full (struct core *core, const struct core_event *event)
{
  own (core)->metadata_full = event->error;
  own (core)->awake_ms = core->now_ms; /* the disk does not hang */
}

/* Called when the disk has room or answers again.  The store is used again. */
void
disk_recover (struct core *core)
{
  own (core)->failed = false;
}

/* Has this copy failed without any error of its disk, and come back?  Then it
 * differs from the peer's only in dirty regions, as after a power cut.
 */
bool
disk_has_lost_nothing (const struct core *core)
{
  return gen_is_intact (&core->record) && core->disk.is_sound;
}

/* Called when a request ends with an error, which need not fail the copy. */
void
disk_note_error (struct core *core)
{
  own (core)->is_sound = false;
}

/* Requests an fdatasync after disk_recover.  An earlier one that has failed
 * does not count as a disk that hangs.
 */
void
disk_restart_sync (struct core *core)
{
  disk_want_sync (core);
  own (core)->sync_ms = core->now_ms;
}

/* ------------------------------------------------------ a disk that fails */

bool
core_disk_is_broken (const struct core *core)
{
  return core->disk.failed && core->disk.setback == SETBACK_NONE;
}

/* Records an error of the store.  Returns false if it had already failed. */
bool
disk_set_failed (struct core *core, int error, enum reason reason)
{
  struct disk *disk = own (core);
  /* After a failed fdatasync, the metadata file is not written again. */
  bool full = disk_is_full (error) && reason != REASON_METADATA_ERROR;

  if (disk->failed &&
      (disk->setback == SETBACK_NONE ||
       (disk->setback == SETBACK_FULL && full)))
    return false;
  disk->setback = full               ? SETBACK_FULL
    : reason == REASON_DISK_HANGS    ? SETBACK_SLOW
    : reason == REASON_FILES_MISSING ? SETBACK_MISSING
                                     : SETBACK_NONE;
  disk->is_sound = disk->setback == SETBACK_SLOW ||
    disk->setback == SETBACK_MISSING;
  disk->reason = !full ? reason
    : error == ENOSPC  ? REASON_DATA_NO_SPACE
                       : REASON_DATA_NO_QUOTA;
  if (disk->failed)
    return false;
  disk->failed = true;
  disk->error = error;
  return true;
}

/* Prepares to tell the peer that this copy has failed.  The peer acts on that
 * report, so disk_notify_peer sends it only after the failure is durably
 * recorded.
 */
void
disk_prepare_notice (struct core *core, enum reason reason)
{
  enum relation relation = core->peering.relation;

  if (relation != REL_SYNC && relation != REL_TARGET) {
    link_bye (core, WIRE_BYE_STORE, reason);
    return;
  }
  own (core)->notice_pending = true;
  own (core)->notice_type = relation == REL_SYNC && core_is_primary (core)
    ? WIRE_HANDOVER
    : WIRE_NACK;
  heartbeat_await_answer (core);
}

/* Called if the failure cannot be recorded, and so must not be reported. */
void
disk_cancel_notice (struct core *core)
{
  own (core)->notice_pending = false;
}

void
disk_notify_peer (struct core *core)
{
  if (!core->disk.notice_pending || !record_is_saved (core))
    return;
  own (core)->notice_pending = false;
  link_send (core, (enum wire_type) core->disk.notice_type)
    ->frame.arg = (uint64_t) core->disk.error;
  heartbeat_await_answer (core);
}

void
disk_link_lost (struct core *core)
{
  own (core)->notice_pending = false;
  own (core)->notice_type = 0;
  own (core)->full_error = 0;
}
