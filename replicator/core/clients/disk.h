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
  uint64_t awake_ms; /* when this process last resumed after a suspension */
  bool late;         /* an operation has taken longer than dead_ms */
  /* The errno with which a write of the metadata waits for room, or 0. */
  int metadata_full;
  /* The store has failed since this process started. */
  bool failed;
  bool only_full; /* each of its errors was a lack of room */
  enum reason reason;
  int error;
};

/* Requests an fdatasync of the data file. */
void core_want_sync (struct core *core);
/* Have all requested fdatasyncs completed? */
bool core_synced (const struct core *core);
void disk_save (struct core *core);
void disk_save_map (struct core *core);
void on_sb_durable (struct core *core, const struct core_event *event);
void on_map_durable (struct core *core, const struct core_event *event);
void on_store_synced (struct core *core, const struct core_event *event);

/* Marks this copy as failed.  It serves no client until it has been resynced.
 */
void core_fail (struct core *core, int error, enum reason reason);
/* Does ERROR mean that the file system or a quota is full? */
bool disk_is_full (int error);
void disk_write_found_full (struct core *core, int error);
int disk_leaving_error (const struct core *core);
void on_metadata_full (struct core *core, const struct core_event *event);
void on_store_room (struct core *core);
void disk_notify_peer (struct core *core);
void disk_note_time (struct core *core, uint64_t now_ms);
void disk_advance (struct core *core);
uint64_t disk_late_ms (const struct core *core);
uint64_t disk_deadline (const struct core *core);

#endif /* DUET_CORE_DISK_H */
