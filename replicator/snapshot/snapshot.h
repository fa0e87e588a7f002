/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot.h: the volume as it was at certain times, and what has changed
 * since.
 *
 * Before a 64 KiB piece of the volume is written for the first time after the
 * newest snapshot, its old content is copied to the file of that snapshot.  So
 * a snapshot is read from its own file, from those of all newer ones, and from
 * the volume.  docs/disk-format.md describes the files.
 *
 * A snapshot never harms the volume: if the disk of the snapshots is full or
 * has an error, all snapshots are lost, and writes continue.
 *
 * The functions return 0, or -1 with errno set.  They may block.  Any thread
 * may call them, unless their comment says otherwise.
 */
#ifndef DUET_SNAPSHOT_H
#define DUET_SNAPSHOT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct snapshots;
struct store;

enum {
  /* Unit in which changes are recorded and copied. */
  SNAPSHOT_PIECE = 64 * 1024,
  SNAPSHOT_NAME = 64, /* longest name, with its zero byte */
  SNAPSHOTS_MAX = 256,
  /* Maximum number of snapshot deletions and releases that are remembered until
   * the peer carries them out.
   */
  SNAPSHOTS_MISSED = 336,
};

struct snapshot_label {
  /* Equal on both nodes for the same snapshot; not 0. */
  uint64_t id;
  uint64_t made_ms; /* creation time, in ms since 1970 */
  char name[SNAPSHOT_NAME];
};

enum snapshot_state {
  SNAPSHOT_KEPT,     /* the snapshot can be read */
  SNAPSHOT_RELEASED, /* only the list of changed ranges is kept */
  SNAPSHOT_LOST,     /* unusable after a disk error or a full disk */
  SNAPSHOT_DELETED,  /* not listed; older snapshots need its content */
};

struct snapshot_range {
  uint64_t offset, length;
};

/* The time between two snapshots. */
struct snapshot_interval {
  uint64_t from, to; /* ids of snapshots; "to" is 0 for the present */
};

struct snapshot_info {
  struct snapshot_label label;
  enum snapshot_state state;
  int error;     /* with SNAPSHOT_LOST, the errno that caused the loss */
  uint64_t size; /* size of the volume when the snapshot was created */
  /* Bytes written between this snapshot and the next one, or until now. */
  uint64_t changed_bytes;
  uint64_t disk_bytes; /* size of its file on disk */
};

/* Reads the snapshots of the copy with the id NODE.  Ignores those of another
 * copy.  The first snapshot creates FOLDER.  If some snapshots cannot be read,
 * WHY explains it, and the volume is opened without them.  Otherwise WHY is "".
 * Returns NULL if there is no memory.
 */
struct snapshots *snapshots_open (struct store *store, const char *folder,
                                  uint64_t node, char *why, size_t why_size);
void snapshots_close (struct snapshots *snapshots);

/* Returns true if NAME is valid for a snapshot: it consists of letters, digits
 * and ".:_+@-", and begins with a letter or digit.
 */
bool snapshot_is_name (const char *name);

/* Makes a snapshot of the volume as it is now; it is durable when this returns
 * 0.  No write may be in progress.  Fails with EEXIST if the name or the id
 * exists already, and with EMFILE if there are too many snapshots.
 */
int snapshots_make (struct snapshots *snapshots,
                    const struct snapshot_label *label);
/* Creates the files of snapshot ID in advance, while writes continue, so that
 * snapshots_make is faster.
 */
int snapshots_prepare (struct snapshots *snapshots, uint64_t id);

/* Deletes a snapshot, durably.  Fails with ENOENT if the snapshot does not
 * exist, with EBUSY if it is being read, and with ETXTBSY if a rollback to it
 * is not finished.
 */
int snapshots_delete (struct snapshots *snapshots, uint64_t id);
/* Frees the content of a snapshot, durably, but keeps the list of changed
 * ranges.  Fails like snapshots_delete, or with ENODATA if the snapshot is
 * lost.
 */
int snapshots_release (struct snapshots *snapshots, uint64_t id);
/* Blocks new readers of the snapshot until snapshots_unblock_readers, to
 * prepare its deletion or release.  STATE is the intended state.  Fails like
 * snapshots_delete or snapshots_release.
 */
int snapshots_block_readers (struct snapshots *snapshots, uint64_t id,
                             enum snapshot_state state);
void snapshots_unblock_readers (struct snapshots *snapshots, uint64_t id);

/* Fills IDS with the snapshots whose deletion or release the peer may have
 * missed, and returns their number.  IDS has room for SNAPSHOTS_MISSED.  An id
 * stays in this list, even after a restart, until snapshots_forget_missed
 * removes it.
 */
uint32_t snapshots_missed (struct snapshots *snapshots, uint64_t *ids);
void snapshots_forget_missed (struct snapshots *snapshots, const uint64_t *ids,
                              uint32_t count);
/* Records that the peer must still delete a snapshot that this node does not
 * have.  The snapshot's id then appears in snapshots_missed.
 */
int snapshots_delete_at_peer (struct snapshots *snapshots,
                              const struct snapshot_label *label);

/* Records durably that a rollback to snapshot ID has begun, or, if ID is 0,
 * that the rollback has ended.  This node need not have the snapshot.  Fails
 * with ENOSPC if the overwritten data would not fit into the newest snapshot.
 *
 * LIMIT is the size of the volume in bytes if that is less than the size of the
 * data file, else 0.  New snapshots have this size.
 */
int snapshots_set_rollback (struct snapshots *snapshots, uint64_t id,
                            uint64_t limit);
uint64_t snapshots_rollback (const struct snapshots *snapshots);
uint64_t snapshots_limit (const struct snapshots *snapshots);
/* Frees some space of deleted snapshots.  This may take a moment.  Returns true
 * if there is more to do.
 */
bool snapshots_reclaim (struct snapshots *snapshots);

/* Stores the snapshots in LIST, oldest first, and returns their count.  LIST
 * must have room for SNAPSHOTS_MAX entries.
 */
uint32_t snapshots_list (struct snapshots *snapshots,
                         struct snapshot_info *list);
/* Finds a snapshot by name.  Fails with ENOENT if there is none. */
int snapshots_find (struct snapshots *snapshots, const char *name,
                    struct snapshot_info *info);

/* Register and unregister a reader.  A snapshot with readers cannot be deleted
 * or released.  snapshots_add_reader fails with EIO if the snapshot is lost,
 * and with ENODATA if it was released.
 */
int snapshots_add_reader (struct snapshots *snapshots, uint64_t id);
void snapshots_remove_reader (struct snapshots *snapshots, uint64_t id);

/* Reads a part of a snapshot, after snapshots_add_reader. */
int snapshots_read (struct snapshots *snapshots, uint64_t id, void *buffer,
                    uint64_t length, uint64_t offset);
/* Like store_extents, but may report only the first extents of the range.
 * Continue where the last one ends.
 */
int snapshots_extents (struct snapshots *snapshots, uint64_t id,
                       struct snapshot_range range,
                       int (*extent) (void *opaque, uint64_t offset,
                                      uint64_t length, bool hole),
                       void *opaque);

/* Calls CHANGED for each range that was written in INTERVAL.  Begins at OFFSET,
 * in ascending order, and stops if CHANGED returns -1.  The ranges are aligned
 * to SNAPSHOT_PIECE (64 KiB), except at the end of the volume.  Fails with
 * ENOENT if one of the snapshots does not exist, with EINVAL if "to" is older
 * than "from", and with EIO if "from" is lost.
 */
int snapshots_changes (struct snapshots *snapshots,
                       struct snapshot_interval interval, uint64_t offset,
                       int (*changed) (void *opaque, uint64_t offset,
                                       uint64_t length),
                       void *opaque);

/* Copies old content before the store writes to these ranges.  Returns -1 if
 * the store itself has failed; then nothing may be written.
 */
int snapshots_before_writes (struct snapshots *snapshots,
                             const struct snapshot_range *ranges,
                             uint32_t count);
/* Marks all snapshots as lost and frees their space, because the store's disk
 * is full.  Returns false if there are none.
 */
bool snapshots_make_room (struct snapshots *snapshots);

/* Is less than a twentieth of the snapshots' disk free, so that they may soon
 * be lost?  Sets FREE_BYTES.  False if there is no snapshot.
 */
bool snapshots_nearly_full (const struct snapshots *snapshots,
                            uint64_t *free_bytes);

/* Returns true if there is a snapshot to preserve when the volume is written.
 */
bool snapshots_any (const struct snapshots *snapshots);
/* Returns true if a write to this range must copy the old content first. */
bool snapshots_would_copy (struct snapshots *snapshots, uint64_t offset,
                           uint64_t length);

#endif /* DUET_SNAPSHOT_H */
