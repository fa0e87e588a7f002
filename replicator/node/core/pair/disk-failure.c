/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * disk-failure.c: reacts to a disk that has failed, hangs or is full.
 *
 * If an operation on this node's files takes longer than dead_ms, the status
 * reports a slow disk.  After CORE_STALL_FACTOR times dead_ms, a primary treats
 * its own disk as failed and hands its role over, provided that the backup is
 * in sync.  The reason is that a hung system call can neither be cancelled nor
 * waited for.  That time begins again whenever the disk completes a request of
 * any volume, but an operation has at most CORE_BUSY_FACTOR times dead_ms.
 *
 * The former primary's copy needs a resync even if all its system calls return
 * a moment later.  Those calls may have changed the data after the peer took
 * over (invariants I1 and I8 in docs/dev/architecture.md).  The node links
 * again when the last of them has returned.  If none had an error, the resync
 * covers only the dirty regions.
 *
 * After the same time, a backup ends the link.  The primary cannot always
 * detect such a disk: the page cache accepts writes while an fdatasync hangs.
 *
 * A full disk fails a copy until there is room again.  Both disks are often
 * full at the same time, and one copy should still serve reads.  So a backup
 * fails only for a data frame that it has not answered, and a primary fails
 * only when all its data frames are answered.  A solo node does not fail: its
 * clients get the error.
 *
 * A copy whose files were deleted fails only if the peer is in sync, and until
 * the files are saved.  A last current copy keeps serving from its open files.
 *
 * A failed fdatasync always fails the copy, so the last current copy can fail,
 * too.  When its disk works again, an intact copy (gen_is_intact) recovers: the
 * node continues as after a power cut.  A solo node does so at once.  Any other
 * node may have allowed its peer to serve alone, so it waits for a handshake
 * that shows no better copy (gen_can_recover).
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/commands/link-pause.h"
#include "core/internal.h"
#include "core/state/disk.h"
#include "core/state/generation-change.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/record.h"
#include "core/state/write-counter.h"
#include "core/structures/bitmaps.h"
#include "disk-failure.h"

/* Marks this copy as failed.  It serves no client until it has been resynced.
 */
void
disk_failure_begin (struct core *core, int error, enum reason reason)
{
  if (!disk_set_failed (core, error, reason))
    return;
  /* Do not grant a switchover: a grant means that both copies are equal, and
   * this one may have missed a write.
   */
  if (core->peering.switching == SWITCH_GRANTING)
    peering_switch (core, SWITCH_NONE, 0);
  /* The region map then shows which data is in doubt (core_is_in_doubt). */
  if (core->record.data == DATA_SYNCING)
    bitmaps_compare_all (core->bitmaps);
  record_fail (core);
  generation_change_abort (core);
  /* If the peer is up to date, proxies get ESHUTDOWN, which makes them fail
   * over to it.  All other clients get the disk's error.
   */
  if (core->record.both)
    client_requests_end_conns (core, false, ESHUTDOWN);
  client_requests_end_conns (core, true, error);
  disk_prepare_notice (core, reason);
}

/* Called when the data file has become shorter.  Any data may be lost. */
void
disk_failure_truncated (struct core *core)
{
  disk_failure_begin (core, EIO, REASON_DATA_SHORTER);
  record_damage (core);
  bitmaps_compare_all (core->bitmaps);
}

/* Called while a restart would lose this copy.  The primary waits longer, so
 * that one node still serves if the files of both were deleted together.
 */
void
disk_failure_missing (struct core *core, uint64_t missing_ms)
{
  bool is_backup = disk_may_delay_peer (core) &&
    core->record.data == DATA_CURRENT && !core->disk.failed && !core->stopping;

  if (is_backup
        ? missing_ms >= CORE_MISSING_MS
        : disk_may_fail_over (core) && missing_ms >= 2 * CORE_MISSING_MS)
    disk_failure_begin (core, EIO, REASON_FILES_MISSING);
}

/* Makes this copy current again; see record_recover for CHOSEN.  A failed
 * fdatasync can undo writes that the peer has, so the block map is not enough.
 */
void
disk_failure_recover (struct core *core, bool chosen)
{
  record_recover (core, chosen);
  bitmaps_compare_active (core->bitmaps);
  write_counter_write_failed (core);
  if (core->pause.here && !link_pause_is_safe (core))
    link_pause_end (core);
}

/* Called when the store works again, at the start or after a setback.
 *
 * A copy that has served clients alone recovers, because the peer cannot
 * replace it.  A copy that failed in its first resync has no generation in
 * common with the peer, so only the state "syncing" shows that it is the
 * target.
 */
void
disk_failure_end (struct core *core)
{
  const struct gen_record *record = &core->record;

  if (record->data == DATA_FAILED && record->history_count == 0)
    record_continue_first_resync (core);
  else if (gen_is_intact (record) && !record->both && !record->outdated &&
           record->answered && record->idle == 0)
    disk_failure_recover (core, false);
}

/* Does the peer wait for this node to store something? */
static bool
peer_waits (const struct core *core)
{
  return core->peering.relation == REL_TARGET ||
    (core->peering.relation == REL_SYNC &&
     core->target.rx_seq > core->target.reply_seq);
}

void
disk_failure_advance_full (struct core *core)
{
  int leaving = disk_leaving_error (core);

  if (leaving != 0 && disk_may_fail_over (core) &&
      core->unacked.seen == core->unacked.count)
    disk_failure_begin (core, leaving, REASON_DATA_ERROR);
  if (core->disk.metadata_full == 0)
    return;
  if (peer_waits (core))
    disk_failure_begin (core, core->disk.metadata_full, REASON_DATA_ERROR);
  /* The peer must not wait for a report or a hello that needs the metadata. */
  if (core->disk.notice_pending || core->phase == LINK_DRAINING)
    link_bye (core, WIRE_BYE_STORE, REASON_METADATA_FULL);
}

void
disk_failure_advance_hung (struct core *core)
{
  if (core->requests.local > 0 && core->now_ms >= disk_late_at (core, 1))
    client_requests_find_oldest (core);
  disk_update_late (core);
  if (!core->disk.late ||
      core->now_ms < disk_stalled_at (core, CORE_STALL_FACTOR))
    return;
  if (disk_may_fail_over (core))
    disk_failure_begin (core, EIO, REASON_DISK_HANGS);
  else if (disk_may_delay_peer (core))
    link_bye (core, WIRE_BYE_DEADLINE, REASON_DISK_LATE_HERE);
}
