/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * checksums.h: a CRC32C for each block of a copy.
 *
 * The checksums need no journal.  A page of them is *marked* in the metadata
 * before its data changes.  It is then current only in memory.  Its mark is
 * cleared when the data and the page are durable.  After a crash, the checksums
 * of a marked page are only hints, and are computed again.
 *
 * A wrong checksum would turn a good block into an error.  So after any fault
 * of the file of checksums, the affected checksums are unknown, and no request
 * fails.  A block without a checksum is returned as it is.
 *
 * Functions return 0, or -1 with errno.  Any thread may call them.
 */
#ifndef DUET_CHECKSUMS_H
#define DUET_CHECKSUMS_H

#include <errno.h>

#include "format/block-choice.h"
#include "format/checksum.h"

struct checksums;

/* The errno for a block that fails its checksum. */
#define CHECKSUMS_MISMATCH EBADE

enum checksums_file { FILE_DATA, FILE_SUMS, FILE_MARKS };

/* FILE_MARKS is a part of the metadata, and has its own offsets. */
struct checksums_io {
  /* Bytes beyond the end of FILE_SUMS and FILE_MARKS are zeros.  Unless
   * MAY_WAIT is true, this fails if it would need the disk.
   */
  int (*read) (void *opaque, enum checksums_file file, void *buffer,
               uint64_t offset, uint64_t length, bool may_wait);
  /* These two are not used for FILE_DATA. */
  int (*write_page) (void *opaque, enum checksums_file file,
                     const uint8_t page[CHECKSUM_PAGE], uint64_t offset);
  int (*sync) (void *opaque, enum checksums_file file);
  int (*empty_sums) (void *opaque);
  /* Returns the next offset that may have data, or UINT64_MAX. */
  uint64_t (*next_data) (void *opaque, enum checksums_file file,
                         uint64_t offset);
  /* For up to 64 blocks of the data: the bits of those that are holes. */
  uint64_t (*hole_blocks) (void *opaque, uint64_t offset, uint64_t length);
  /* Counts the changes of the data, and makes the first COUNT durable. */
  uint64_t (*count_changes) (void *opaque);
  int (*sync_changes) (void *opaque, uint64_t count);
  /* Should an idle range stay marked, so that its next write needs no sync? */
  bool (*keeps_mark) (void *opaque, uint64_t offset, uint64_t length);
};

struct checksums_config {
  const struct checksums_io *io;
  void *opaque;
  struct checksum_cache *cache; /* no other process uses it yet */
  uint64_t size;                /* of the volume */
  uint32_t id;                  /* not 0 */
};

/* Opens the checksums with this id, which the last run must have kept.  Writes
 * nothing.  Returns NULL if they are not valid.
 */
struct checksums *checksums_load (const struct checksums_config *config);
/* Begins without checksums, and with a random id.  Returns NULL with errno if
 * the files cannot be written.
 */
struct checksums *checksums_create (const struct checksums_config *config);
/* The caller records the id durably before the data changes. */
uint32_t checksums_id (const struct checksums *checksums);
/* Makes all checksums durable, and clears their marks.  No other call may be in
 * progress.
 */
void checksums_stop (struct checksums *checksums);
void checksums_free (struct checksums *checksums);

/* The volume now has SIZE bytes, and FILE_MARKS may be at another place.  The
 * caller has begun a save.  HAS_HOLES: the new part is a hole.
 */
int checksums_resize (struct checksums *checksums, uint64_t size,
                      bool has_holes);

/* Turns checksums into hints.  The first function does so for the whole copy,
 * and durably.  The second one does so where writes may have been lost.
 */
int checksums_doubt_all (struct checksums *checksums);
void checksums_doubt_recent (struct checksums *checksums);

/* ------------------------------------------------------ reads and writes */

/* Reads and checks any range.  Unless MAY_WAIT is true, this waits for nothing,
 * and an error proves nothing.
 */
int checksums_read (struct checksums *checksums, void *buffer, uint64_t offset,
                    uint64_t length, bool may_wait);

struct checksums_change {
  const void *data;     /* NULL: zeros */
  const uint32_t *sums; /* of the blocks of "data", if all are whole; or NULL */
  uint64_t offset, length;
  bool leaves_holes; /* the zeros will take no space, so they need no page */
  int (*apply) (void *opaque); /* changes the data */
  void *opaque;
};
/* If a block is changed only in part, this first checks the rest.  After a
 * mismatch, nothing is changed.
 */
int checksums_change (struct checksums *checksums,
                      const struct checksums_change *change);

/* Describes the block at OFFSET, whatever its state. */
void checksums_inspect (struct checksums *checksums, uint64_t offset,
                        struct block_copy *copy);
/* Drops the checksums of the blocks in a range.  If IS_LOST is true, reading
 * such a block fails until all of it is written.
 */
int checksums_forget (struct checksums *checksums, uint64_t offset,
                      uint64_t length, bool is_lost);
/* Sets *SUM to the checksum of the block at OFFSET, if that is known. */
bool checksums_of_block (struct checksums *checksums, uint64_t offset,
                         uint32_t *sum);
/* Sets *CRC to the CRC32C of a range of whole blocks.  Returns false if a
 * checksum is unknown.
 */
bool checksums_of_range (struct checksums *checksums, uint64_t offset,
                         uint64_t length, uint32_t *crc);
/* Returns the first offset from OFFSET on whose block should not be zeros, or
 * END.
 */
uint64_t checksums_next_data (struct checksums *checksums, uint64_t offset,
                              uint64_t end);
/* Counts the blocks that have failed their checksum and were written again. */
uint64_t checksums_repaired (const struct checksums *checksums);

/* ------------------------------------------------------------- the marks */

/* Lets the next save mark a range, because it is about to be written. */
void checksums_expect (struct checksums *checksums, uint64_t offset,
                       uint64_t length);
/* The marks share a sync of the metadata between these calls.  Always call
 * checksums_end_save after checksums_begin_save.  It preserves errno.
 */
void checksums_begin_save (struct checksums *checksums);
int checksums_write_marks (struct checksums *checksums);
void checksums_end_save (struct checksums *checksums, bool is_durable);

/* ------------------------------------------------------ in the background */

/* Writes the changed pages to their file, without a sync. */
void checksums_write_out (struct checksums *checksums);
/* Makes the pages durable that have not changed since the last call, and clears
 * their marks.
 */
void checksums_settle (struct checksums *checksums);

/* Returns an upper bound for the data that waits for its checksums. */
uint64_t checksums_uncovered (const struct checksums *checksums);
/* Should checksums_fill be called?  Not while the file cannot be written. */
bool checksums_may_fill (const struct checksums *checksums);
/* Computes the missing checksums of one page.  Returns the bytes that it has
 * read.  One thread at a time.
 */
uint64_t checksums_fill (struct checksums *checksums);

#endif /* DUET_CHECKSUMS_H */
