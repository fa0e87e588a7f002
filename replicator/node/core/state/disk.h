/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * disk.h: durability of this node's files, and a disk that fails or hangs.
 */
#ifndef DUET_CORE_DISK_H
#define DUET_CORE_DISK_H

#include "core.h"

struct disk {
  /* Numbers of the last requested and the last completed fdatasync of the data
   * file.
   */
  uint64_t sync_version, sync_durable;
  bool map_writing; /* pages of the region map are being written */
  /* Start times of the pending map write and of the oldest pending fdatasync.
   */
  uint64_t map_ms, sync_ms;
  uint64_t awake_ms;  /* the disk is known not to have hung before this */
  uint64_t worked_ms; /* when the disk last completed a request of any volume */
  bool late;          /* an operation has taken longer than dead_ms */
  /* The errno with which a write of the metadata waits for room, or 0. */
  int metadata_full;
  /* The store has failed since this process started. */
  bool failed;
  enum core_setback setback; /* SETBACK_NONE: the node needs a restart */
  bool
    is_sound; /* no operation has had an error in or since the last failure */
  enum reason reason;
  int error;

  /* The following fields are reset when the link is lost. */

  /* Send NACK or HANDOVER when DATA_FAILED is durable. */
  bool notice_pending;
  uint8_t notice_type;
  int full_error; /* errno of a write that only the backup had room for, or 0 */
};

/* Requests an fdatasync of the data file. */
void disk_want_sync (struct core *core);
void disk_repeat_sync (struct core *core, uint64_t began_ms);
/* Have all requested fdatasyncs completed? */
bool disk_is_synced (const struct core *core);
void disk_sync_done (struct core *core, uint64_t version);
void disk_save_map (struct core *core);
void disk_map_written (struct core *core, int error);
void disk_save (struct core *core);
void disk_superblock_written (struct core *core);

void disk_note_awake (struct core *core, uint64_t now_ms);
uint64_t disk_late_at (const struct core *core, uint64_t factor);
uint64_t disk_stalled_at (const struct core *core, uint64_t factor);
bool disk_note_busy (struct core *core);
bool disk_hangs (const struct core *core);
bool disk_may_fail_over (const struct core *core);
bool disk_may_delay_peer (const struct core *core);
void disk_update_late (struct core *core);
uint64_t disk_late_ms (const struct core *core);
uint64_t disk_deadline (const struct core *core);

/* Does ERROR mean that the file system or a quota is full? */
bool disk_is_full (int error);
void disk_write_found_full (struct core *core, int error);
int disk_leaving_error (const struct core *core);
void disk_on_metadata_full (struct core *core, const struct core_event *event);
void disk_recover (struct core *core);
bool disk_has_lost_nothing (const struct core *core);
void disk_note_error (struct core *core);
void disk_restart_sync (struct core *core);

bool disk_set_failed (struct core *core, int error, enum reason reason);
void disk_prepare_notice (struct core *core, enum reason reason);
void disk_cancel_notice (struct core *core);
void disk_notify_peer (struct core *core);
void disk_link_lost (struct core *core);

#endif /* DUET_CORE_DISK_H */
