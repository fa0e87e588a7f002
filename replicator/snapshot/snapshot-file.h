/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-file.h: the file of one snapshot.  This header is private to
 * snapshot*.c.  A "piece" is 64 KiB of the volume (SNAPSHOT_PIECE).  One thread
 * may add pieces at a time; any thread may read.
 */
#ifndef DUET_SNAPSHOT_FILE_H
#define DUET_SNAPSHOT_FILE_H

#include <stdbool.h>
#include <stdint.h>

struct snapshot_file;

enum {
  /* Maximum number of 64 KiB pieces that one snapshot_file_add call can add. */
  SNAPSHOT_FILE_PIECES = 16384,
};

/* Reads the old content of a piece: LENGTH bytes at OFFSET of the volume.
 * Returns 0, or -1 with errno set.
 */
typedef int snapshot_source (void *opaque, uint64_t offset, uint64_t length,
                             void *buffer);

/* Creates the file for a volume of SIZE bytes.  The caller syncs the folder.
 * Returns NULL with errno set if it fails.
 */
struct snapshot_file *snapshot_file_new (const char *path, uint64_t id,
                                         uint64_t size);
/* Opens an existing snapshot file.  The file records which parts of the volume
 * were overwritten, and their old data.  CONTENT is true if the caller needs
 * the old data too.
 */
struct snapshot_file *snapshot_file_open (const char *path, uint64_t id,
                                          uint64_t size, bool content);
void snapshot_file_close (struct snapshot_file *file);
/* Frees the buffers for adding pieces.  snapshot_file_add allocates them again
 * if necessary.
 */
void snapshot_file_free_buffers (struct snapshot_file *file);

/* Return the number of pieces in the volume, the number of pieces in the file,
 * and the file's size on disk.
 */
uint64_t snapshot_file_pieces (const struct snapshot_file *file);
uint64_t snapshot_file_count (const struct snapshot_file *file);
uint64_t snapshot_file_disk_bytes (const struct snapshot_file *file);
bool snapshot_file_has (const struct snapshot_file *file, uint64_t piece);

/* Adds COUNT new 64 KiB pieces to the file, and reads their old content from
 * SOURCE.  If SOURCE is NULL, the file records only that these pieces changed.
 * The additions are durable when this returns 0.  After an error, nothing can
 * be added any more.
 */
int snapshot_file_add (struct snapshot_file *file, const uint64_t *pieces,
                       uint32_t count, snapshot_source *source, void *opaque);

/* Reads the old content of a range of the volume.  The file must contain every
 * 64 KiB piece that the range touches.
 */
int snapshot_file_read (struct snapshot_file *file, void *buffer,
                        uint64_t length, uint64_t offset);
/* Returns the first offset at or after OFFSET that may have data, or END. */
uint64_t snapshot_file_next_data (const struct snapshot_file *file,
                                  uint64_t offset, uint64_t end);
/* Returns the first offset at or after OFFSET that is in a hole, or END. */
uint64_t snapshot_file_next_hole (const struct snapshot_file *file,
                                  uint64_t offset, uint64_t end);

/* Frees the disk space of the old volume content in the file.  The journal,
 * which records where the volume changed, is kept.
 */
void snapshot_file_drop_content (struct snapshot_file *file);
/* Truncates the file, which is not used any more.  If DURABLE is true, also
 * syncs the truncation.
 */
void snapshot_file_drop_all (struct snapshot_file *file, bool durable);

#endif /* DUET_SNAPSHOT_FILE_H */
