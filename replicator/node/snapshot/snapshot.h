/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot.h: the volume as it was at certain times, and what has changed
 * since.  This header is the interface of the folder.
 *
 * Before a 64 KiB piece of the volume is written for the first time after the
 * newest snapshot, its old content is copied to the file of that snapshot.  So
 * a snapshot is read from its own file, from those of all newer ones, and from
 * the volume.  docs/dev/disk-format.md describes the files.
 *
 * If the old content cannot be read, the piece is recorded as damaged, and the
 * write continues.  If it cannot be stored, enum snapshot_when_full decides.
 *
 * The functions return 0, or -1 with errno set.  They may block.  Any thread
 * may call them, unless their comment says otherwise.
 */
#ifndef DUET_SNAPSHOT_H
#define DUET_SNAPSHOT_H

#include <stddef.h>
#include <stdint.h>

struct snapshots;
struct store;

enum {
  /* Unit in which changes are recorded and copied. */
  SNAPSHOT_PIECE = 64 * 1024,
  SNAPSHOT_NAME = 64, /* longest name, with its zero byte */
  SNAPSHOTS_MAX = 256,
  /* Maximum number of snapshot deletions and releases that are remembered. */
  SNAPSHOTS_MISSED = 336,
  /* Bytes of a request for a difference, and the least room for its answer. */
  SNAPSHOT_REQUEST = 48,
  SNAPSHOT_ANSWER_MIN = SNAPSHOT_PIECE + 4096,
};

enum snapshot_when_full {
  SNAPSHOT_FULL_DROP, /* all snapshots are lost, and the write continues */
  SNAPSHOT_FULL_KEEP, /* the write fails */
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
  bool is_void;        /* the list of these changes may be incomplete */
};

struct snapshots_config {
  const char *beside; /* the first snapshot creates BESIDE.snapshots */
  uint64_t node;      /* id of this copy */
  enum snapshot_when_full when_full;
  bool is_alone; /* the volume has no second node: see twin.h */
};

/* Reads the snapshots of this copy, and ignores those of another one.  Until
 * snapshots_close, STORE copies old content before each write.  If some
 * snapshots are lost, or a list of changes has become void, WHY explains it.
 * Otherwise WHY is "".  Returns NULL if there is no memory.
 */
struct snapshots *snapshots_open (struct store *store,
                                  const struct snapshots_config *config,
                                  char *why, size_t why_size);
void snapshots_close (struct snapshots *snapshots);

/* Returns the folder of the snapshots if one of its files was deleted or
 * replaced, and otherwise NULL.  This writes nothing, but it may wait for
 * snapshots_rescue.
 */
const char *snapshots_missing_files (struct snapshots *snapshots);
/* Copies such files to their paths, and continues with the copies.  Returns 0,
 * or -1 with errno set; see rescue_begin.
 */
int snapshots_rescue (struct snapshots *snapshots);

struct snapshot_summary {
  uint32_t kept_count, ended_count;
  struct snapshot_label kept[SNAPSHOTS_MAX];
  /* Ids of the deleted and released snapshots that are still remembered. */
  uint64_t ended[SNAPSHOTS_MISSED];
};

/* Reads the index in BESIDE.snapshots, and changes nothing.  A node may use the
 * files meanwhile.  Without an index, the summary is empty.
 */
int snapshots_summarize (const char *beside, struct snapshot_summary *summary);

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

/* A snapshot that this node has deleted or released. */
struct snapshot_missed {
  uint64_t id;
  bool is_confirmed; /* the peer has done the same, or never had the snapshot */
};
/* Fills LIST, which has room for SNAPSHOTS_MISSED entries, and returns their
 * number.  The list survives a restart.  New entries displace confirmed ones.
 */
uint32_t snapshots_missed (struct snapshots *snapshots,
                           struct snapshot_missed *list);
int snapshots_confirm_missed (struct snapshots *snapshots, const uint64_t *ids,
                              uint32_t count);
int snapshots_forget_confirmed (struct snapshots *snapshots);
/* Records that the peer must still delete a snapshot that this node does not
 * have.  The snapshot's id then appears in snapshots_missed.
 */
int snapshots_delete_at_peer (struct snapshots *snapshots,
                              const struct snapshot_label *label);

/* Records durably that a rollback to snapshot ID has begun, or, if ID is 0,
 * that the rollback has ended.  This node need not have the snapshot.  Fails
 * with ENOSPC if the rollback would fill the disk.
 *
 * LIMIT is the size of the volume in bytes if that is less than the size of the
 * data file, else 0.  New snapshots have this size.
 */
int snapshots_set_rollback (struct snapshots *snapshots, uint64_t id,
                            uint64_t limit);
uint64_t snapshots_rollback (struct snapshots *snapshots);
uint64_t snapshots_limit (struct snapshots *snapshots);
/* Does one short step to free the space of deleted and released snapshots.
 * Returns false if there is nothing to do, or no room to do it.
 */
bool snapshots_reclaim (struct snapshots *snapshots);
/* Returns false if no snapshot is deleted or released. */
bool snapshots_may_reclaim (struct snapshots *snapshots);

/* Stores the snapshots in LIST, oldest first, and returns their count.  LIST
 * must have room for SNAPSHOTS_MAX entries.
 */
uint32_t snapshots_list (struct snapshots *snapshots,
                         struct snapshot_info *list);
/* Finds a snapshot by name.  Fails with ENOENT if there is none. */
int snapshots_find (struct snapshots *snapshots, const char *name,
                    struct snapshot_info *info);

/* Register and unregister a reader.  A snapshot with readers cannot be deleted
 * or released, except by temporary.c.  snapshots_add_reader fails with EIO if
 * the snapshot is lost, and with ENODATA if it was released.
 */
int snapshots_add_reader (struct snapshots *snapshots, uint64_t id);
void snapshots_remove_reader (struct snapshots *snapshots, uint64_t id);

/* Reads a part of a snapshot, after snapshots_add_reader.  Fails with EIO if
 * the part has a damaged piece.
 */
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

/* Stores the first MOST ranges of snapshot ID that are known to be unreadable
 * in LIST, and returns their number.  They are aligned like the changes.
 */
uint32_t snapshots_damage (struct snapshots *snapshots, uint64_t id,
                           struct snapshot_range *list, uint32_t most);
/* Counts the kept snapshots that have permanently lost a piece. */
uint32_t snapshots_count_damaged (struct snapshots *snapshots);
/* Counts the pieces that have failed their checksum in a read since the start.
 */
uint64_t snapshots_wrong_pieces (const struct snapshots *snapshots);

/* Calls CHANGED for each part of RANGE that was written in INTERVAL, in
 * ascending order, and stops if CHANGED returns -1.  The parts are aligned to
 * SNAPSHOT_PIECE (64 KiB), except at the end of the volume.  Fails with
 * ENOENT if one of the snapshots does not exist, with EINVAL if "to" is older
 * than "from", and with EIO if "from" is lost.  If a list in INTERVAL is void,
 * all of RANGE counts as written.
 */
int snapshots_changes (struct snapshots *snapshots,
                       struct snapshot_interval interval,
                       struct snapshot_range range,
                       int (*changed) (void *opaque, uint64_t offset,
                                       uint64_t length),
                       void *opaque);

/* Is a list of changes in INTERVAL void? */
bool snapshots_is_void (struct snapshots *snapshots,
                        struct snapshot_interval interval);
/* Makes the list of the changes after snapshot ID void, or the newest list if
 * ID is 0.  Returns false if there is no such list, or if it was void already.
 */
bool snapshots_void (struct snapshots *snapshots, uint64_t id);
/* Records durably that the next snapshots_open must make the newest list void.
 * BESIDE is that of struct snapshots_config.
 */
void snapshots_note_change (const char *beside);

#define SNAPSHOT_VOID_TEXT                                                  \
  "a list of changes is void, so the next incremental backup and the next " \
  "round of a mirror read all data"

struct snapshot_write {
  uint64_t offset, length;
  bool zeros; /* the range is zeroed or discarded */
};
/* Copies old content before the store writes to these ranges.  Fails if the
 * store itself has failed, or if the disk is full and the snapshots are kept.
 * Then nothing may be written.
 */
int snapshots_before_writes (struct snapshots *snapshots,
                             const struct snapshot_write *writes,
                             uint32_t count);
/* Frees space, because the store's disk is full.  Temporary snapshots give way
 * first, and then scheduled ones.  After that, all snapshots are marked as
 * lost, unless they are to be kept.  Returns true if the caller should repeat
 * its write.
 */
bool snapshots_make_room (struct snapshots *snapshots);
/* Releases or deletes the temporary snapshots if they take the last room, which
 * other volumes may need.  snapshots_reclaim then frees their space.  Returns
 * true if one has given way since the last call, here or to a write.
 */
bool snapshots_give_way (struct snapshots *snapshots);
/* Both functions also delete scheduled snapshots.  Returns the Unix time of the
 * last such deletion, or 0.
 */
uint64_t snapshots_scheduled_gave_way_s (const struct snapshots *snapshots);

/* Is less than a twentieth of the snapshots' disk free, so that they may soon
 * be lost?  Sets FREE_BYTES.  False if there is no snapshot.
 */
bool snapshots_nearly_full (const struct snapshots *snapshots,
                            uint64_t *free_bytes);

/* Returns true if there is a snapshot to preserve when the volume is written.
 */
bool snapshots_any (const struct snapshots *snapshots);
/* Returns true if WRITE may have to copy old content first. */
bool snapshots_would_copy (struct snapshots *snapshots,
                           const struct snapshot_write *write);

/* A client's trim or zero request. */
struct snapshot_discard {
  struct snapshot_range range; /* within the volume */
  bool may_leave_data;         /* it is a trim */
  bool must_be_fast; /* fail with EOPNOTSUPP instead of copying much */
  /* The peer may have to save pieces that this node has saved already. */
  bool peer_saves_more;
  /* Zeroes a part of the range on both nodes. */
  int (*run) (void *opaque, uint64_t offset, uint64_t length);
  void *opaque;
};
/* Carries out REQUEST, in steps if snapshots need much of the old data.  A trim
 * ends after a few seconds, even if "run" was not called for all of the range.
 */
int snapshots_discard (struct snapshots *snapshots,
                       const struct snapshot_discard *request);

/* Returns a number that increases whenever the disk has finished a part of a
 * command, or of the copying for a write.
 */
uint64_t snapshots_progress (const struct snapshots *snapshots);

/* ----------------------------------------------- transfer between copies */

/* Answers REQUEST, which has SNAPSHOT_REQUEST bytes and asks for the difference
 * between two snapshots.  Returns the length of ANSWER, at most ROOM.  An error
 * is part of the answer.
 */
size_t snapshots_answer (struct snapshots *snapshots, const uint8_t *request,
                         uint8_t *answer, size_t room);

/* A node whose volume is in sync with this one. */
struct snapshot_peer {
  /* Its snapshots that this node should have, oldest first. */
  const struct snapshot_info *list;
  uint32_t count;
  uint64_t newest; /* id of its newest snapshot, even if that is not listed */
  uint64_t barrier_id; /* a new id, not 0 */
  void *opaque;
  /* Lets the peer call snapshots_answer.  *ANSWER is valid until the next call.
   */
  int (*ask) (void *opaque, const uint8_t *request, const uint8_t **answer,
              size_t *length);
  /* Calls snapshots_barrier at an instant when no write is in progress on
   * either node.
   */
  int (*barrier) (void *opaque, uint64_t id);
  /* Reports that a missing snapshot is being fetched. */
  void (*began) (void *opaque, const struct snapshot_label *label);
};

/* Fetches one snapshot from PEER.  Returns 1 after progress, and 0 if there is
 * nothing to fetch now.  Fails with ENOSPC if the disk would become nearly
 * full, and with ESTALE if the snapshots of a node have changed meanwhile.  The
 * next call continues where this one has stopped.  One caller at a time.
 */
int snapshots_receive (struct snapshots *snapshots,
                       const struct snapshot_peer *peer);
/* The same caller uses this instead of snapshots_receive while it cannot fetch.
 * The space that was kept for the transfer can then be freed.
 */
void snapshots_pause_receiving (struct snapshots *snapshots);
/* Does nothing unless snapshots_receive waits for the barrier ID. */
int snapshots_barrier (struct snapshots *snapshots, uint64_t id);

#endif /* DUET_SNAPSHOT_H */
