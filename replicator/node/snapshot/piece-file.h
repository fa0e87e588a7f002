/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * piece-file.h: the file of one snapshot.  One thread at a time may add pieces;
 * any thread may read.  The functions return 0, or -1 with errno set.
 */
#ifndef DUET_PIECE_FILE_H
#define DUET_PIECE_FILE_H

#include <errno.h>
#include <stdint.h>

#include "base/piece-set.h"

struct piece_file;
struct store;

enum { PIECE_FILE_BATCH = 4096 }; /* most pieces that a new batch may have */

/* A piece of zeros, for piece_file_put. */
extern const uint8_t piece_file_zeros[];

/* The errno of a read that touches a damaged piece. */
#define PIECE_FILE_DAMAGED ENOTRECOVERABLE

/* Creates the file for a volume of SIZE bytes.  The caller syncs the folder.
 * TWIN is NULL, or the path for a twin of the journal (twin.h).  Returns NULL
 * with errno set if it fails.
 */
struct piece_file *piece_file_new (const char *path, const char *twin,
                                   uint64_t id, uint64_t size);

/* What piece_file_open needs to know about a file. */
struct piece_file_opening {
  uint64_t id, size;
  /* The content is needed, so the newest batch is checked. */
  bool content;
  /* The content of these pieces is not checked, because an older file has them
   * and their space may have been freed.  May be NULL.
   */
  const struct piece_set *unused;
  /* A killed process may have left a complete batch that is not durable. */
  bool sync;
  /* Pieces of the newest batch with wrong content are kept as damaged.  The
   * caller then asks piece_file_is_torn.  Otherwise the batch ends before them.
   */
  bool keeps_wrong;
  const char *twin; /* as for piece_file_new */
};
/* Opens an existing file, and adds its pieces to the empty set PIECES. */
struct piece_file *piece_file_open (const char *path,
                                    const struct piece_file_opening *opening,
                                    struct piece_set *pieces);
void piece_file_close (struct piece_file *file);
/* Has a crash interrupted the newest batch?  If so, the file must be opened
 * again without keeps_wrong.  READ_SOURCE reads what the snapshot would show
 * without this file.  Call this once, before adding pieces.
 */
bool piece_file_is_torn (struct piece_file *file,
                         int (*read_source) (void *opaque, void *buffer,
                                             uint64_t length, uint64_t offset),
                         void *opaque);

/* Return the file's descriptor, and the offset of its content area. */
int piece_file_descriptor (const struct piece_file *file);
uint64_t piece_file_content_at (const struct piece_file *file);

/* Is there a piece of which the file records only that it has changed? */
bool piece_file_lacks_content (const struct piece_file *file);
/* Returns the file's size on disk, without a system call. */
uint64_t piece_file_disk_bytes (const struct piece_file *file);

/* Adds PIECE, which the file does not have yet, to the current batch.  CONTENT
 * has SNAPSHOT_PIECE bytes.  If it is NULL, the file records only that the
 * piece has changed.
 */
int piece_file_put (struct piece_file *file, uint64_t piece,
                    const uint8_t *content);
/* Like piece_file_put, for a piece whose content cannot be read. */
int piece_file_put_damaged (struct piece_file *file, uint64_t piece);
/* Like piece_file_put for the pieces from FIRST up to END, but shares their
 * blocks with the data file of STORE.  Returns 1, or 0 if the file system has
 * refused and nothing was added, or -1 with errno set.
 */
int piece_file_share (struct piece_file *file, struct store *store,
                      uint64_t first, uint64_t end);
/* Returns the number of pieces in the current batch. */
uint32_t piece_file_batched (const struct piece_file *file);
/* Makes the batch durable.  If this fails, the batch is dropped.  Further
 * batches are then possible only if the disk was full.
 */
int piece_file_commit (struct piece_file *file);
/* Adds the committed batch to PIECES, and begins the next batch. */
void piece_file_publish (struct piece_file *file, struct piece_set *pieces);
/* Drops the current batch and frees its space.  Preserves errno. */
void piece_file_abort (struct piece_file *file);

/* Reads the old content of a range of the volume.  The file must contain every
 * piece that the range touches.  If a piece fails its checksum, *WRONG is that
 * piece, and errno is PIECE_FILE_DAMAGED.  Otherwise *WRONG is NO_PIECE.
 */
int piece_file_read (struct piece_file *file, void *buffer, uint64_t length,
                     uint64_t offset, uint64_t *wrong);
/* Treats PIECE as damaged until the file is closed.  Freed content fails its
 * checksum too, so the caller checks first that the piece is still in use.
 * Returns false if the damage was known.
 */
bool piece_file_mark_damaged (struct piece_file *file, uint64_t piece);
/* Returns the first damaged piece from PIECE on, or NO_PIECE. */
uint64_t piece_file_next_damaged (struct piece_file *file, uint64_t piece);
/* Returns the first offset at or after OFFSET that may have data, or END.  This
 * function and the next one make no system call.
 */
uint64_t piece_file_next_data (const struct piece_file *file, uint64_t offset,
                               uint64_t end);
/* Returns the first offset at or after OFFSET that is in a hole, or END. */
uint64_t piece_file_next_hole (const struct piece_file *file, uint64_t offset,
                               uint64_t end);

/* Frees the space of the content of the pieces from FIRST up to END.  The
 * journal is kept.
 */
void piece_file_free_content (struct piece_file *file, uint64_t first,
                              uint64_t end);
/* Truncates the file, which is not used any more.  If DURABLE is true, also
 * syncs the truncation.
 */
void piece_file_truncate (struct piece_file *file, bool durable);

#endif /* DUET_PIECE_FILE_H */
