/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * internal.h: the state of the snapshots, shared by the files of this folder.
 * README.md lists the files.
 *
 * The snapshots form a chain, oldest first.  A deleted snapshot stays in the
 * chain until its pieces have been moved to an older one.  A "head" is a
 * snapshot that is not deleted.  A "group" is a head and the deleted snapshots
 * that follow it.  Writes copy old content to the newest head.
 *
 * Locks are taken in this order: "command", snapshot->adding, "index_lock",
 * "lock".  Only "lock" is needed to read a snapshot, to list the snapshots, or
 * to write a piece that needs no copy.  It is never held during I/O.
 */
#ifndef DUET_SNAPSHOT_INTERNAL_H
#define DUET_SNAPSHOT_INTERNAL_H

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

#include "piece-file.h"
#include "snapshot.h"

/* Deleted snapshots do not count against SNAPSHOTS_MAX. */
enum { CHAIN_MAX = 2 * SNAPSHOTS_MAX };

enum {
  NEARLY_FULL_PART = 20, /* of a disk, which is free */
  /* A file system may need this time before freed space can be used. */
  FREEING_MS = 1000,
};

/* How far reclaim.c has come with a deleted or released snapshot. */
struct reclaim {
  uint64_t head; /* id of the head for which this state is valid */
  enum { RECLAIM_FREEING, RECLAIM_MOVING, RECLAIM_DONE, RECLAIM_FAILED } phase;
  uint64_t next; /* piece */
};

struct snapshot {
  /* These do not change while the snapshot is in the chain. */
  struct snapshot_label label;
  uint64_t size;  /* bytes that the file covers; never less than an older one */
  uint64_t limit; /* size of the volume if that was less than "size", else 0 */
  struct piece_file *file; /* NULL if the snapshot was lost before the start */

  atomic_uint refs;       /* the chain, and each thread that uses the file */
  pthread_mutex_t adding; /* held from the first piece of a batch to its end */
  struct reclaim reclaim; /* guarded by "command" */

  /* "lock" guards the following fields. */
  /* A piece is added when it is durable in the file, and before its source is
   * overwritten.
   */
  struct piece_set pieces;
  uint32_t readers;
  uint32_t blocked; /* commands that keep new readers away */
  /* The file has the content of all its pieces, and gets that of new ones. */
  bool has_content;
  /* The snapshot is deleted on disk, but counts as a kept head (receive.c). */
  bool is_barrier;
  /* "pieces" may have more than the peer's list, and is to be fetched again. */
  bool is_inexact;
  bool peer_lacks_content; /* the peer could not send the content either */
  /* The peer could not repair the file while it had so many damaged pieces. */
  uint64_t hopeless_count;
};

struct entry {
  struct snapshot *snapshot;
  enum snapshot_state state;
  int error;    /* errno that caused the loss; 0: not lost */
  bool is_void; /* more than its pieces may have changed, see void.c */
};

/* A deletion or release, see missed.c. */
struct missed {
  uint64_t id;
  /* When the snapshot was created.  For a confirmed entry: until when the entry
   * is worth keeping.
   */
  uint32_t time_s;
  bool is_confirmed;
};

/* All that the index file records. */
struct chain {
  uint32_t count;
  struct entry entries[CHAIN_MAX];
  uint64_t rollback; /* id of the snapshot of an unfinished rollback, or 0 */
  uint64_t limit;    /* size of the volume if the data file is larger, else 0 */
  uint32_t missed_count;
  struct missed missed[SNAPSHOTS_MISSED];
};

/* What discard.c knows about its recent steps. */
struct discard_pace {
  bool is_running;
  uint32_t pieces;              /* size of the next step */
  uint64_t fastest_us, last_us; /* durations */
  uint64_t ended_us;
  uint64_t rested_us; /* when trims have their whole time for copying again */
};

struct copy_waiter;

struct snapshots {
  /* These do not change after snapshots_open. */
  struct store *store;
  char *folder;
  uint64_t node;
  enum snapshot_when_full when_full;
  bool has_twins; /* see twin.h */

  /* Held by a command, or for one step of background work.  The order of the
   * entries changes only while this mutex is held.  See chain_lock_command.
   */
  pthread_mutex_t turnstile, command;
  /* "command" guards the following fields. */
  struct snapshot *prepared; /* made by snapshots_prepare */
  uint64_t awaited_barrier;  /* id for snapshots_barrier, or 0 */
  uint64_t incoming;         /* id that is being received; 0: none or aborted */
  /* Released snapshots keep their content, because an older snapshot that needs
   * it is still to be received.
   */
  bool keeps_released;
  bool may_have_partial; /* a file with FOLDER_NEW may exist */
  uint64_t stamp;        /* of the file with FOLDER_STAMP */

  pthread_mutex_t index_lock;
  /* "index_lock" guards the following fields. */
  int index;         /* descriptor of the index file; -1: no file yet */
  uint64_t sequence; /* number of the newest slot */
  struct chain draft;

  pthread_mutex_t lock;
  /* "lock" guards the following fields.  To change the first two, a thread
   * holds "index_lock" too.
   */
  struct chain chain;
  bool index_is_unsure; /* a write of the index has failed */
  /* The state of copy-on-write.c. */
  pthread_cond_t copied;
  const struct snapshot *copy_target; /* gets the batch in progress, or NULL */
  struct copy_waiter *first_waiter, **last_waiter;
  uint8_t copy_buffer[SNAPSHOT_PIECE]; /* for the batch in progress */
  /* The state of discard.c. */
  pthread_cond_t stepped;
  struct discard_pace pace;
  uint64_t zero_steps_queued, zero_steps_begun;

  /* The state of temporary.c. */
  _Atomic uint64_t freed_ms; /* when it last freed space; 0: nothing is left */
  atomic_bool gave_way;      /* see snapshots_give_way */
  _Atomic uint64_t scheduled_s; /* see snapshots_scheduled_gave_way_s */

  _Atomic uint64_t wrong_pieces; /* see snapshots_wrong_pieces */
  atomic_bool any;               /* see snapshots_any */
  _Atomic uint64_t progress;     /* see snapshots_progress */
  _Atomic uint64_t sync_us;      /* the fastest fdatasync so far; 0: none */
};

static inline uint64_t
pieces_in (uint64_t bytes)
{
  return bytes / SNAPSHOT_PIECE + (bytes % SNAPSHOT_PIECE != 0);
}

static inline uint64_t
least (uint64_t a, uint64_t b)
{
  return a < b ? a : b;
}

/* Returns the size of the volume as clients saw it. */
static inline uint64_t
visible_size (const struct snapshot *snapshot)
{
  return snapshot->limit != 0 ? snapshot->limit : snapshot->size;
}

/* Sets errno to ERROR.  Returns 0 if that is 0, otherwise -1. */
static inline int
result_of (int error)
{
  errno = error;
  return error == 0 ? 0 : -1;
}

/* chain.c */
/* Returns a snapshot with one reference and no file, or NULL. */
struct snapshot *chain_new_snapshot (const struct snapshot_label *label,
                                     uint64_t size);
/* Take and drop a reference.  Both accept NULL and preserve errno. */
struct snapshot *chain_hold (struct snapshot *snapshot);
void chain_put (struct snapshot *snapshot);
void chain_lock_command (struct snapshots *snapshots);
void chain_unlock_command (struct snapshots *snapshots);
void chain_insert (struct chain *chain, uint32_t i, struct entry entry);
/* If the entry's list is void, that of the preceding entry becomes void. */
void chain_remove (struct chain *chain, uint32_t i);
/* The following functions need "lock".  Those that search for an entry return
 * its index, or chain->count if there is none.
 */
uint32_t chain_find (const struct chain *chain, uint64_t id);
/* Like chain_find, but ignores deleted snapshots. */
uint32_t chain_find_listed (const struct chain *chain, uint64_t id);
uint32_t chain_find_name (const struct chain *chain, const char *name);
bool chain_has_slot (const struct chain *chain);
bool chain_is_head (const struct chain *chain, uint32_t i);
/* Finds the last head before entry I, unless that head is lost. */
uint32_t chain_head_before (const struct chain *chain, uint32_t i);
uint32_t chain_head_after (const struct chain *chain, uint32_t i);
void chain_update_any (struct snapshots *snapshots);
/* Must pieces that are added to entry I have content? */
bool chain_wants_content (const struct chain *chain, uint32_t i);
/* Is entry I or an older one kept? */
bool chain_is_read_through (const struct chain *chain, uint32_t i);
/* Do the files from entry I on have all content of the volume at that time? */
bool chain_has_content (const struct chain *chain, uint32_t i);
/* Returns the first piece from PIECE on that the entries from FIRST up to END
 * have, or NO_PIECE.
 */
uint64_t chain_next (const struct chain *chain, uint32_t first, uint32_t end,
                     uint64_t piece);
/* Marks the entries before END as lost because of ERROR. */
void chain_lose (struct chain *chain, uint32_t end, int error);
struct piece_range {
  uint64_t first, end;
};
/* Returns the first piece of PIECES that none of the entries from FIRST up to
 * END has, or the end of PIECES.
 */
uint64_t chain_next_gap (const struct chain *chain, uint32_t first,
                         uint32_t end, struct piece_range pieces);

/* batch.c */
/* Returns how many pieces with content belong into one batch. */
uint32_t batch_pieces (const struct snapshots *snapshots);
void batch_note_sync (struct snapshots *snapshots, uint64_t began_us);
/* Ends the batch of SNAPSHOT.  If R is 0, makes the batch durable and visible;
 * otherwise drops it.  Returns the result.
 */
int batch_end (struct snapshots *snapshots, struct snapshot *snapshot, int r);

/* folder.c */
#define FOLDER_NAME  "%s.snapshots"
#define FOLDER_STAMP "stamp" /* see void.c */
#define FOLDER_OLD   "old"   /* file of a snapshot */
#define FOLDER_NEW   "new"   /* file that is being received */
#define FOLDER_LIMIT "limit" /* snapshot->limit */
#define FOLDER_TWIN  "twin"  /* of a journal; with the id 0, of the index */
/* Returns the path of a file.  The caller frees it. */
char *folder_path (const struct snapshots *snapshots, uint64_t id,
                   const char *suffix);
/* The same for the twin of ID.  Returns NULL if this node has no twins. */
char *folder_twin (const struct snapshots *snapshots, uint64_t id);
int folder_make (const struct snapshots *snapshots);
int folder_sync (const struct snapshots *snapshots);
bool folder_has (const struct snapshots *snapshots, uint64_t id,
                 const char *suffix);
uint64_t folder_disk_bytes (const struct snapshots *snapshots, uint64_t id,
                            const char *suffix);
/* Frees the space of a file, but keeps its name. */
void folder_empty (const struct snapshots *snapshots, uint64_t id,
                   const char *suffix);
/* Delete one file, or all files of a snapshot.  Both preserve errno. */
void folder_remove (const struct snapshots *snapshots, uint64_t id,
                    const char *suffix);
void folder_remove_all (const struct snapshots *snapshots, uint64_t id);
/* Deletes the files with SUFFIX for whose id IS_NEEDED returns false. */
void folder_clean (struct snapshots *snapshots, const char *suffix,
                   bool (*is_needed) (struct snapshots *snapshots,
                                      uint64_t id));
/* Saves snapshot->limit, unless it is 0.  The caller syncs the folder. */
int folder_write_limit (const struct snapshots *snapshots,
                        const struct snapshot *snapshot);
void folder_read_limit (const struct snapshots *snapshots,
                        struct snapshot *snapshot);

/* index.c */
/* Reads the chain at the start.  Fails with ENOENT if there is no index, EINVAL
 * if it is damaged, and ESTALE if it belongs to another copy.
 */
int index_open (struct snapshots *snapshots);
/* Returns the path of the index.  The caller frees it. */
char *index_path (const struct snapshots *snapshots);
/* Deletes the index at the start, and empties the chain. */
void index_forget (struct snapshots *snapshots);
/* Creates the folder and the index, or repeats a write of the index that has
 * failed.  Does nothing if the index is in order.
 */
int index_ensure (struct snapshots *snapshots);
/* Takes "index_lock", and returns a copy of the chain that the caller changes.
 */
struct chain *index_begin (struct snapshots *snapshots);
/* Makes the copy durable. */
int index_save (struct snapshots *snapshots);
/* Lets the copy replace the chain.  The caller holds "lock". */
void index_publish_locked (struct snapshots *snapshots);
void index_end (struct snapshots *snapshots);
/* Calls index_save, then index_publish_locked if that worked, and index_end. */
int index_commit (struct snapshots *snapshots);

/* list.c; needs "lock" */
void list_describe (const struct chain *chain, uint32_t i,
                    struct snapshot_info *info);

/* missed.c */
/* Records that the peer may still have to delete or release LABEL. */
void missed_add (struct chain *chain, const struct snapshot_label *label);

/* space.c */
struct space {
  uint64_t free_bytes;
  uint64_t spare_bytes; /* what may be used before the disk is nearly full */
};
/* Both fields are INT64_MAX if the space is unknown. */
struct space space_measure (const struct snapshots *snapshots);
/* Fails with ENOSPC if another piece would use the margin of the store. */
int space_check_margin (const struct snapshots *snapshots);
/* If the disk is full, must a write fail so that the snapshots stay?  False if
 * all of them are temporary.
 */
bool space_must_keep (struct snapshots *snapshots);
/* Marks all snapshots as lost, and frees their space. */
void space_lose_all (struct snapshots *snapshots, int error);

/* temporary.c */
/* Could temporary_make_room succeed? */
bool temporary_may_make_room (struct snapshots *snapshots);
/* Frees space of temporary snapshots, after a write has found no room.  Returns
 * true if the write should be repeated.  The caller holds no lock.
 */
bool temporary_make_room (struct snapshots *snapshots);

/* scheduled.c */
bool scheduled_exist (struct snapshots *snapshots);
/* Deletes the oldest ones after a write has failed.  Returns false if there is
 * none.  The caller holds "command".
 */
bool scheduled_make_room (struct snapshots *snapshots);
/* Deletes the oldest ones if the disk is nearly full. */
void scheduled_keep_reserve (struct snapshots *snapshots);

/* reclaim.c */
/* Does one step that needs no room.  Returns false if there is none.  The
 * caller holds "command".
 */
bool reclaim_free_step (struct snapshots *snapshots);

/* read.c */
enum read_rule {
  READ_KEPT,      /* for clients */
  READ_RELEASED,  /* also a released snapshot whose content still exists */
  READ_UNCHECKED, /* any snapshot that is not lost */
};
/* Reads one piece of snapshot ID into BUFFER, padded with zeros.  Fails with
 * ESTALE if the snapshot is lost.
 */
int read_piece (struct snapshots *snapshots, uint64_t id, enum read_rule rule,
                uint64_t piece, uint8_t *buffer);

/* damage.c */
/* A piece could not be read because of ERROR.  Is only that piece affected? */
bool damage_is_local (const struct snapshots *snapshots, int error);
/* PIECE is in use in the file of SNAPSHOT, and has failed its checksum.  Does
 * nothing for NO_PIECE.  Preserves errno.
 */
void damage_note_wrong (struct snapshots *snapshots, struct snapshot *snapshot,
                        uint64_t piece);
/* Counts the pieces that the file of SNAPSHOT records as damaged. */
uint64_t damage_count_pieces (const struct snapshot *snapshot);

/* changes.c */
struct changes {
  struct snapshot_interval interval;
  struct piece_range pieces;
  /* If "to" is 0 and this is not, fails with ESTALE unless it is the id of the
   * newest snapshot.
   */
  uint64_t newest;
  /* Called for each run of changed pieces.  Returns -1 to stop. */
  int (*run) (void *opaque, struct piece_range run);
  void *opaque;
};
/* Fails like snapshots_changes. */
int changes_visit (struct snapshots *snapshots, const struct changes *changes);

/* void.c */
/* Is the list of an entry from FIRST up to END void?  Needs "lock". */
bool void_is_between (const struct chain *chain, uint32_t first, uint32_t end);
/* Makes the newest list void if the data has changed since the last run.
 * Returns true if that list was complete before.
 */
bool void_open (struct snapshots *snapshots);
/* Creates the file for the present stamp again.  Needs "command". */
int void_restore_stamp (struct snapshots *snapshots);
/* Call this before a snapshot is added, with "command" and an index that is in
 * order.  The caller syncs the folder.
 */
int void_renew_stamp (struct snapshots *snapshots);

/* copy-on-write.c */
/* Finds the first run in PIECES whose old content a write has to copy. */
bool copy_on_write_find (struct snapshots *snapshots, struct piece_range pieces,
                         struct piece_range *missing);
/* Moves left->first to the next piece that may need a copy.  With ZEROS, holes
 * are skipped.  Returns false if there is no such piece.
 */
bool copy_on_write_next (struct snapshots *snapshots, struct piece_range *left,
                         bool zeros);

/* commands.c */
/* Creates the file of snapshot ID, for snapshots_barrier.  The caller holds
 * "command".
 */
int commands_prepare (struct snapshots *snapshots, uint64_t id);
/* Deletes or releases the listed snapshot ID, even if it has readers.  The
 * caller holds "command".
 */
int commands_set_state (struct snapshots *snapshots, uint64_t id,
                        enum snapshot_state state);

/* plan.c */
/* The next snapshot to fetch from the peer. */
struct plan {
  struct snapshot_info info; /* from the peer's list */
  /* The snapshot that both nodes have and that will follow it; 0: the volume.
   */
  uint64_t base;
  bool content;
  enum {
    PLAN_INSERT,  /* this node does not have the snapshot, or has lost it */
    PLAN_REFILL,  /* a released snapshot needs its content again */
    PLAN_CORRECT, /* the list of changes is inexact */
    PLAN_REPAIR,  /* the file has damaged pieces */
  } kind;
};
/* Returns false if there is nothing to fetch.  Needs "lock". */
bool plan_next (const struct chain *chain, const struct snapshot_peer *peer,
                struct plan *plan);

/* install.c */
/* Records that the list of changes of SNAPSHOT is to be fetched again.  The
 * caller holds "command".
 */
int install_mark_inexact (struct snapshots *snapshots,
                          struct snapshot *snapshot);
/* Returns the size of the file for PLAN, given its size at the peer.  Returns 0
 * with errno set if the chain has no place for it in front of the id BEFORE.
 */
uint64_t install_size (struct snapshots *snapshots, const struct plan *plan,
                       uint64_t before, uint64_t peer_size);
/* Links the received snapshot into the chain, in front of the entry with the id
 * BEFORE.  Fails with ESTALE if the chain has changed, and with ENODATA if that
 * entry has no content.
 */
int install_snapshot (struct snapshots *snapshots, const struct plan *plan,
                      uint64_t before, struct snapshot *snapshot);

#endif /* DUET_SNAPSHOT_INTERNAL_H */
