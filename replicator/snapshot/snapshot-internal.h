/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-internal.h: declarations for these source files:
 *
 *   snapshot.c         the list: make, delete, find
 *   snapshot-open.c    read the snapshots at the start
 *   snapshot-reclaim.c free space
 *   snapshot-index.c   the list on disk
 *   snapshot-missed.c  changes that the peer may have missed
 *   snapshot-file.c    the file of a snapshot
 *   snapshot-limit.c   the volume's size after a rollback to a smaller snapshot
 *   snapshot-copy.c    copy old content before a write
 *   snapshot-read.c    read a snapshot, and what has changed since
 *
 * Locks are taken in this order: "command", "list", then "copy_lock" or
 * "index_lock".  Threads that write to the volume or read a snapshot hold a
 * read lock on "list", even during system calls.  A thread that changes the
 * list of snapshots takes the write lock.  It blocks the other threads for at
 * most one fdatasync of the index file.
 */
#ifndef DUET_SNAPSHOT_INTERNAL_H
#define DUET_SNAPSHOT_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "snapshot-file.h"
#include "snapshot.h"

struct snapshot {
  struct snapshot_label label;
  uint64_t size;  /* size of the data file when the snapshot was made */
  uint64_t limit; /* size of the volume if that was less than "size", else 0 */
  _Atomic int state; /* enum snapshot_state; may become LOST at any time */
  _Atomic int error;
  /* NULL if the snapshot was lost before its file was opened. */
  struct snapshot_file *file;
  atomic_uint readers;
  /* The old content was freed.  Guarded by the "command" mutex. */
  bool emptied;
  /* True while new readers are refused, see snapshots_block_readers.  Guarded
   * by the "list" lock.
   */
  bool closed;
};

/* The peer may not have deleted or released this snapshot yet. */
struct snapshot_missed {
  uint64_t id;
  uint32_t made_s;
};

struct copy_waiter;

struct snapshots {
  /* These do not change after snapshots_open. */
  struct store *store;
  char *folder;
  uint64_t node;

  pthread_mutex_t command; /* held while the list is changed */
  /* Made by snapshots_prepare.  Guarded by the "command" mutex. */
  struct snapshot *prepared;

  pthread_rwlock_t list;
  /* Oldest first.  Old content is copied only to the newest one. */
  struct snapshot *all[SNAPSHOTS_MAX];
  uint32_t count;
  /* True if writes must copy old content, because a snapshot exists that is not
   * lost.
   */
  atomic_bool any;

  /* The state of snapshot-copy.c.  "copy_lock" protects all but "claimed". */
  pthread_mutex_t copy_lock;
  pthread_cond_t copied;
  bool copying;
  struct copy_waiter *first_waiter, **last_waiter;
  /* One bit for each 64 KiB piece of the volume.  The bit is set once the
   * piece's old content is scheduled to be copied to the newest snapshot.
   */
  uint64_t *claimed;

  /* Protects the following fields.  Also serializes calls to snapshots_lose().
   */
  pthread_mutex_t index_lock;
  int index; /* descriptor of the index file; -1: no file yet */
  /* Id of the target snapshot of an unfinished rollback, or 0.  To change this
   * field, hold the "command" mutex instead of index_lock.
   */
  _Atomic uint64_t rollback;
  /* Size of the volume if it is smaller than the data file, else 0.  To change
   * this field, hold the "command" mutex instead of index_lock.
   */
  _Atomic uint64_t limit;
  uint64_t sequence; /* number of the newest list on disk */
  struct snapshot_missed missed[SNAPSHOTS_MISSED];
  uint32_t missed_count;
};

/* From snapshot-index.c: */
/* Reads the list.  Returns 0, or -1 with errno set: ENOENT if there is none,
 * EINVAL if it is damaged, ESTALE if it belongs to another copy.
 */
int snapshot_index_open (struct snapshots *snapshots);
int snapshot_make_folder (const struct snapshots *snapshots);
int snapshot_index_create (struct snapshots *snapshots);
/* Both functions write the list of snapshots to the index file, and return 0
 * once it is durable.  The caller holds the "list" lock.  The caller of the
 * _locked variant also holds index_lock.
 */
int snapshot_index_save (struct snapshots *snapshots);
int snapshot_index_save_locked (struct snapshots *snapshots);

/* From snapshot-limit.c: */
/* Saves snapshot->limit, unless it is 0.  The caller syncs the folder.  Returns
 * 0 or -1.
 */
int snapshot_limit_write (const struct snapshots *snapshots,
                          const struct snapshot *snapshot);
void snapshot_limit_read (const struct snapshots *snapshots,
                          struct snapshot *snapshot);
void snapshot_limit_remove (const struct snapshots *snapshots, uint64_t id);

/* From snapshot-missed.c: */
enum { SNAPSHOT_MISSED_BYTES = 12 }; /* size of an entry in the index */
void snapshot_missed_read (struct snapshots *snapshots, const uint8_t *from,
                           uint32_t count);
/* Encodes snapshots->missed into the buffer TO.  That list has the snapshots
 * that the peer may still have to delete or release.  The caller holds
 * "index_lock".
 */
void snapshot_missed_write (const struct snapshots *snapshots, uint8_t *to);
/* Like snapshot_index_save, but also records that the peer may still have to
 * delete or release the snapshot LABEL.
 */
int snapshot_save_missed (struct snapshots *snapshots,
                          const struct snapshot_label *label);

/* From snapshot.c; the caller holds the "list" lock: */
/* Is the old content in snapshot number I needed, because that snapshot or an
 * older one can still be read?
 */
bool snapshot_content_wanted (const struct snapshots *snapshots, uint32_t i);
/* Marks all snapshots as lost, because old content cannot be copied any more.
 */
void snapshots_lose (struct snapshots *snapshots, int error);
/* Returns the index of the snapshot in the list, or snapshots->count if the
 * snapshot does not exist or is deleted.
 */
uint32_t snapshot_number (const struct snapshots *snapshots, uint64_t id);

bool snapshots_have (const struct snapshots *snapshots, uint64_t id);
void snapshot_set_lost (struct snapshot *snapshot, int error);
/* Updates snapshots->any after a change of the list.  The caller holds the
 * "list" lock for writing.
 */
void snapshots_update_any (struct snapshots *snapshots);
/* Returns the path of a snapshot's file.  The caller frees it. */
char *snapshot_path (const struct snapshots *snapshots, uint64_t id);
void snapshot_free (struct snapshot *snapshot);
/* Frees the snapshot and deletes its file.  Preserves errno. */
void snapshot_remove (struct snapshots *snapshots, struct snapshot *snapshot);

static inline bool
snapshot_is_alive (const struct snapshot *snapshot)
{
  return snapshot->error == 0 && snapshot->file != NULL;
}

/* The following functions are in snapshot-open.c.  The caller holds the rwlock
 * "list" for writing, except while the node is starting.
 */
/* Allocates the bitmap snapshots->claimed for a volume of SIZE bytes.  Returns
 * -1 if there is no memory.
 */
int snapshots_new_claimed (struct snapshots *snapshots, uint64_t size);

/* From snapshot-read.c; the caller holds the "list" lock: */
/* Was PIECE written between the snapshots FROM and TO? */
bool snapshot_is_changed (const struct snapshots *snapshots, uint32_t from,
                          uint32_t to, uint64_t piece);

/* From snapshot-copy.c: */
int snapshot_copy_init (struct snapshots *snapshots);
void snapshot_copy_end (struct snapshots *snapshots);

#endif /* DUET_SNAPSHOT_INTERNAL_H */
