/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * store.h: the data file (or block device) and the metadata file.
 *
 * Functions return 0, or -1 with errno.  They may block.  Any thread may call
 * them, unless their comment says otherwise.  Only store_open has messages for
 * the user.  The caller explains later errors.
 */
#ifndef DUET_STORE_H
#define DUET_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "commit-fdatasync.h"
#include "format/block-choice.h"
#include "format/generation.h"
#include "format/meta.h"
#include "base/latency.h"
#include "format/read-permit.h"

struct store;

enum {
  STORE_BLOCK = 4096, /* unit for data that cannot be read */
  /* If more blocks than this become unreadable within an hour, the whole disk
   * counts as failed.
   */
  STORE_UNREADABLE_HOUR = 1024,
};

enum store_cache { STORE_CACHE_DEFAULT, STORE_CACHE_NONE };
enum store_checksums_mode {
  STORE_CHECKSUMS_AUTO, /* unless the file system has its own */
  STORE_CHECKSUMS_YES,
  STORE_CHECKSUMS_NO,
};

struct store_config {
  const char *file; /* data: a regular file or block device */
  const char *meta; /* NULL: FILE.duet; required for a block device */
  uint64_t size;    /* 0: that of the existing file or device, else 256 GiB */
  uint32_t region_size; /* 0: that of the existing volume, else 4 MiB */
  bool existing;        /* a new volume uses the present content of the file */
  bool moved; /* the disk is accepted although it was not recognized */
  enum store_cache cache;
  enum store_checksums_mode checksums;
  /* The memory for the checksums, until store_close.  NULL turns them off. */
  struct checksum_cache *checksum_cache;
  /* Called if the data may have changed since the last run, before the metadata
   * accepts that data.  May be NULL.
   */
  void (*before_distrust) (const struct store_config *config);
};

/* Opens or creates both files and locks them, so that a second process is
 * refused.  Reads the superblock and the region map.
 *
 * *RECORD is the superblock's, or that of a new volume, which has a new random
 * id of the node.  It is durable when this returns.  As long as the volume is
 * not created on both nodes, has_data is set anew at each start: true if FILE
 * has data, or if the first or last MiB of a device is not zero.  It is false
 * after the operator has discarded the data.
 *
 * Returns NULL if it fails; ERROR says what happened, to what, and what to do.
 * A size or region size that differs from the superblock's is an error, except
 * for a former size of a volume that has grown.  A device may be larger than
 * the volume.  A file must have the volume's size; if a growth was not
 * finished, it is undone.
 */
struct store *store_open (const struct store_config *config,
                          struct gen_record *record, char *error,
                          size_t error_size);
/* Saves the state of the data for the next start.  No other call may be in
 * progress.
 */
void store_close (struct store *store);

/* Call this before store_close if the start is refused for another reason.
 * Deletes the files that store_open has created, and restores the size of the
 * data file.  Nothing may have been written.
 */
void store_undo (struct store *store);

/* Returns the size that both files have room for.  At first, that of the
 * volume.
 */
uint64_t store_size (const struct store *store);
/* Returns the region map as it was read by store_open, in the layout of
 * bitmaps_map.  *BYTES is its size.
 */
const uint8_t *store_map (const struct store *store, uint64_t *bytes);
/* The counts that were saved with the region map, see format/meta.h. */
struct meta_count store_count (const struct store *store);
/* Returns the path of the data or metadata file, if it is in memory.  Otherwise
 * NULL.
 */
const char *store_in_memory (const struct store *store);
/* Returns how many pages of the region map were damaged.  All their bits are
 * set.
 */
uint32_t store_bad_pages (const struct store *store);

/* Explains why another program has, or may have, changed the data since the
 * last run.  "" if none has.  Then all bits of the region map are set.
 */
const char *store_changed_why (const struct store *store);
/* Returns true if the data may differ from that of the last run, because it was
 * changed, restored or moved.
 */
bool store_is_distrusted (const struct store *store);

/* The stamp is a number in the metadata.  It decreases only if older metadata
 * is restored.  store_renew_stamp increases it durably, and sets *STAMP.
 */
uint64_t store_stamp (const struct store *store);
int store_renew_stamp (struct store *store, uint64_t *stamp);

/* Protects the old content of the volume; the snapshots set this. */
struct store_guard {
  /* Called before a range is changed.  If it fails, so does the write. */
  int (*before_write) (void *opaque, uint64_t offset, uint64_t length,
                       bool zeros);
  /* Called if the disk is full.  Returns true if it has freed space. */
  bool (*make_room) (void *opaque);
  void *opaque;
};
/* GUARD may be NULL.  No write may be in progress. */
void store_set_guard (struct store *store, const struct store_guard *guard);
/* Returns -1 with errno if an fdatasync or a writeback has failed.  From then
 * on, each read and each sync fails, and no function reports a hole.
 */
int store_check (const struct store *store);
/* Returns the next offset, from OFFSET on, that may have data. */
uint64_t store_next_data (const struct store *store, uint64_t offset);
/* Returns the next offset in a hole, or the size.  This can take long. */
uint64_t store_next_hole (const struct store *store, uint64_t offset);
/* On a block device, all of the volume counts as data. */
bool store_is_device (const struct store *store);
/* Returns a number that the stores in one file system have in common.  All
 * block devices have the same number, because they are often on one disk.
 */
uint64_t store_disk_number (const struct store *store);
/* Gives the file FD the content of a range, at its offset AT, without a copy:
 * both files share the blocks (a reflink).  After a failure, any part of the
 * range may be shared.  Offsets and length are multiples of store_share_unit,
 * which is 0 if sharing is known to be impossible.
 */
int store_share (struct store *store, uint64_t offset, uint64_t length, int fd,
                 uint64_t at);
uint64_t store_share_unit (const struct store *store);

/* Returns -1 with errno if the range is unreadable, or store_check fails.  Here
 * and below, a block that fails its checksum counts as unreadable.
 */
int store_read (struct store *store, void *buffer, uint64_t offset,
                uint64_t length);
/* Like store_read, but only from the page cache.  Returns false if the data is
 * not there or after an error: then call store_read.
 */
bool store_read_cached (struct store *store, void *buffer, uint64_t offset,
                        uint64_t length);
int store_write (struct store *store, const void *buffer, uint64_t offset,
                 uint64_t length);

/* Like store_write.  SUMS is NULL, or has the checksum of each block of a range
 * of whole blocks.
 */
int store_write_summed (struct store *store, const void *buffer,
                        const uint32_t *sums, uint64_t offset, uint64_t length);

static inline bool
store_is_partial (uint64_t offset, uint64_t length)
{
  return (offset | length) % STORE_BLOCK != 0;
}

/* If a write covers only a part of a block, the kernel reads the rest, and
 * delays the file's other writes meanwhile.  This call starts those reads, so
 * that they overlap for several writes.
 */
void store_prepare_write (struct store *store, uint64_t offset,
                          uint64_t length);

/* Explains why cache=none has no effect, or returns NULL. */
const char *store_cached_why (const struct store *store);

/* From now on, the store reports lost writes and bad blocks in PERMIT. */
void store_report_to (struct store *store, struct read_permit *permit);
/* Opens the data for another process that only reads; with cache=none, for
 * direct I/O.  After each read, that process must check the permit, and call
 * fileio_take_writeback_error.  Returns -1 if the file cannot be used so.
 */
int store_open_for_reader (struct store *store);
/* The same for the file of the checksums.  Returns -1 if they are off. */
int store_open_sums_for_reader (struct store *store);

/* Can a single bad sector be the reason of this error? */
bool store_is_medium_error (int error);
/* Like store_read, for up to 64 blocks, of which some may be unreadable.  Sets
 * their bits in *BAD and records them.  The others are in BUFFER.  Returns -1
 * with errno if the disk has failed.
 */
int store_read_blocks (struct store *store, void *buffer, uint64_t offset,
                       uint64_t length, uint64_t *bad);
/* Writes CONTENT, the peer's content of a block that cannot be read here.  When
 * this returns 0, the content is durable and was read again.  Returns -1 with
 * errno if the disk has failed.  No other thread may write there.
 */
int store_rewrite (struct store *store, const void *content, uint64_t offset,
                   uint64_t length);
/* Describes the block at OFFSET, even if it is unreadable. */
void store_inspect (struct store *store, uint64_t offset,
                    struct block_copy *copy);
/* May store_rewrite write a whole block while other threads write to a part of
 * it?  True if the others get an error until the block was rewritten.  That is
 * so with checksums, and if the file system writes only whole blocks.
 */
bool store_blocks_are_whole (const struct store *store);
/* Records that no copy has the content of this range.  Reading it returns an
 * error until it is written, also after a restart.  This is durable when the
 * call returns 0, unless the superblock's list is full.  The checksums then
 * record it, and a crash can lose that like any checksum.
 */
int store_invalidate (struct store *store, uint64_t offset, uint64_t length);

/* Like store_rewrite, for the best bytes of a block that no copy has. */
int store_accept (struct store *store, const void *content, uint64_t offset,
                  uint64_t length);

struct store_checksums {
  const char *off_why; /* NULL if they are on */
  /* Data that waits for its checksums; an upper bound. */
  uint64_t uncovered_bytes;
  /* Blocks that have failed their checksum and were written again. */
  uint64_t repaired_blocks;
};
struct store_checksums store_checksums (struct store *store);
/* Sets *CRC to the CRC32C of a range of whole blocks, without reading them.
 * Returns false if a checksum is unknown.
 */
bool store_checksum_of (struct store *store, uint64_t offset, uint64_t length,
                        uint32_t *crc);
/* Do the checksums from before the last crash tell an older data file from
 * newer writes?  After a power cut, they can be older than flushed data.
 */
bool store_trusts_hints (const struct store *store);
/* Writes the checksums to their file.  One thread calls this each second. */
void store_poll_checksums (struct store *store, uint64_t now_ms);
/* Computes the missing checksums for a few MiB.  Returns the bytes that it has
 * read, or -1.  One thread calls this while the first function returns true.
 */
bool store_may_fill_checksums (const struct store *store);
int64_t store_fill_checksums (struct store *store);

/* Saves the list of unreadable blocks, so that the status shows it after a
 * restart.  Call this now and then.
 */
void store_save_unreadable (struct store *store);
/* The ranges that cannot be read now, and how many unreadable blocks were
 * written since the start, by clients or with the peer's content.
 */
struct store_unreadable {
  struct meta_unreadable list;
  uint64_t bytes, rewritten_blocks;
};
void store_unreadable (struct store *store,
                       struct store_unreadable *unreadable);
/* Lets the disk begin to write this range.  The next store_sync is faster then.
 */
void store_begin_writeback (struct store *store, uint64_t offset,
                            uint64_t length);
/* Writes zeros.  PUNCH: frees the space if the file system can; otherwise the
 * space stays allocated if possible.  If neither is possible, zeros are sent.
 * FAST: returns EOPNOTSUPP instead of sending zeros.
 */
int store_zero (struct store *store, uint64_t offset, uint64_t length,
                bool punch, bool fast);

/* Can store_zero work without sending zeros, as far as is known? */
bool store_zero_is_fast (const struct store *store, bool punch);

/* Can an error of store_write or store_zero mean that earlier writes are lost?
 * Then the store has failed.
 */
bool store_write_errors_are_fatal (const struct store *store);

/* Does the data file still have the volume's size?  Only duet may change it.
 * If the file was shortened, a write behind its end would fill the gap with
 * zeros.  Also returns false after a `zfs rollback` below the node.
 */
bool store_is_whole (const struct store *store);

/* Returns the path of the data or the metadata if a restart would not find the
 * open file there, because it was deleted or replaced.  Otherwise returns NULL.
 * This writes nothing.
 */
const char *store_missing_file (const struct store *store);
/* Is the data's path now in another file system, as after a new mount? */
bool store_is_mounted_over (const struct store *store);
/* Copies the missing files to their paths, and continues with these copies.
 * Other calls may be in progress, but only one of this function.  See
 * rescue_begin for errno.
 */
int store_rescue (struct store *store);
/* Returns a number that grows when store_rescue has switched to a new data
 * file.  Descriptors of store_open_for_reader then show old data.
 */
uint64_t store_file_number (const struct store *store);

/* The space in the file system of the data file.  All are 0 for a block device,
 * or if unknown.
 */
struct store_space {
  uint64_t used_bytes; /* used by the data file, without holes */
  uint64_t free_bytes; /* available for this process */
  uint64_t size_bytes; /* size of the file system */
};
struct store_space store_space (const struct store *store);
/* Fails with ENOSPC if LENGTH new bytes in the file system of the data file
 * would use its margin, which keeps the metadata writable on ZFS, and the
 * system running if it shares that file system.
 */
int store_check_margin (struct store *store, uint64_t length);
/* Is PATH in the file system of the data file? */
bool store_shares_disk (const struct store *store, const char *path);
/* Reserves space for the metadata, see reserve.c.  Call this now and then. */
void store_fill_reserve (struct store *store, struct store_space space);
/* A store_save_* has failed with ERROR.  May it be repeated when there is room?
 * That is never so after a failed fdatasync.
 */
bool store_metadata_lacks_room (struct store *store, int error);
/* Returns true if a store that was full has room, and can be written again.
 * Earlier writes may be lost, so all data must be compared with the peer's
 * copy.  No write or sync may be in progress.
 */
bool store_resume (struct store *store);

/* Makes both files ready for a volume of SIZE bytes, which is at least its
 * present size.  The new part of the data reads as zeros, and the new pages of
 * the region map are empty.  All is durable when this returns 0.  On a device,
 * this may take as long as writing the new part.  Returns -1 with errno: ENOSPC
 * if the device is too small, which has *DEVICE_BYTES, E2BIG if the region map
 * would be too large, ECANCELED after store_stop_growing.  One caller at a
 * time.
 */
int store_grow (struct store *store, uint64_t size, uint64_t *device_bytes);
void store_stop_growing (struct store *store);

/* Takes samples by which the data can be recognized, see disk-identity.c.  One
 * thread calls this about every second.
 */
void store_poll (struct store *store, uint64_t now_ms);

/* Makes everything durable that was written before the call.  Concurrent
 * callers share an fdatasync.  A caller that comes during an fdatasync waits
 * for the next one.  After one has failed, each later call returns the same
 * errno, because the kernel may have dropped the data.
 */
int store_sync (struct store *store);
/* Returns a number that grows while a long fdatasync advances; see
 * sync_progress_poll.
 */
uint64_t store_sync_progress (struct store *store, uint64_t late_ms);
/* Has the disk completed a request of any program since the last call?  Only
 * one thread may call this.  It does not wait for the disk.  SEEMS_TO_WORK is
 * the answer for a file system that does not tell.
 */
bool store_disk_is_busy (struct store *store, bool seems_to_work);
/* Returns when a read or an fdatasync last succeeded after a long wait for the
 * disk (clock_ms), or 0.
 */
uint64_t store_disk_answered_ms (const struct store *store);
/* Returns the time in all fdatasyncs of the data, also in a running one. */
uint64_t store_sync_us (const struct store *store);
/* Begins a sync.  Does not wait for an fdatasync of another caller, see
 * commit_start and commit_on_done.
 */
void store_start_sync (struct store *store, struct commit_waiter *first,
                       struct commit_waiter *last);
void store_on_synced (struct store *store,
                      void (*synced) (void *opaque, struct commit_waiter *list,
                                      int error),
                      void *opaque);
/* Counts the fdatasyncs that have begun, and the callers that they have served.
 */
void store_sync_counts (struct store *store, uint64_t *syncs, uint64_t *served);
/* See commit_histograms. */
void store_sync_histograms (const struct store *store,
                            struct latency_counts *duration,
                            struct latency_counts *group);

/* Calls EXTENT for each extent of the range, in order and without gaps. */
int store_extents (struct store *store, uint64_t offset, uint64_t length,
                   int (*extent) (void *opaque, uint64_t offset,
                                  uint64_t length, bool hole),
                   void *opaque);
/* Gives BITS one bit for each UNIT bytes of the range, and sets it if they are
 * certainly a hole.  Returns the next offset after the range that may have
 * data, or the size.
 */
uint64_t store_holes (struct store *store, uint64_t offset, uint64_t length,
                      uint64_t unit, uint8_t *bits);
/* For up to 64 blocks: returns the bits of those that are certainly holes.  If
 * the range ends with data, only a hole at its start is found.
 */
uint64_t store_hole_blocks (struct store *store, uint64_t offset,
                            uint64_t length);
/* Sets *HEAD and *TAIL to the bytes of holes at the beginning and at the end of
 * the range.  They may be too small.
 */
void store_hole_edges (struct store *store, uint64_t offset, uint64_t length,
                       uint64_t *head, uint64_t *tail);
/* Asks the kernel to read ahead (posix_fadvise). */
int store_cache (struct store *store, uint64_t offset, uint64_t length);

/* Writes RECORD to the older slot; it is durable when this returns 0. */
int store_save_record (struct store *store, const struct gen_record *record);
/* Writes COUNT pages of the region map from FIRST on, with BITS.  COUNTS is
 * saved with page 0.  All is durable when this returns 0.
 */
int store_save_pages (struct store *store, uint32_t first, uint32_t count,
                      const uint8_t *bits, struct meta_count counts);

#endif /* DUET_STORE_H */
