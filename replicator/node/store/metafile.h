/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * metafile.h: the metadata file with its lock, superblocks and region map.
 * Only the files of the store use it.  format/meta.c converts the bytes.
 */
#ifndef DUET_METAFILE_H
#define DUET_METAFILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "format/generation.h"
#include "format/meta.h"

enum {
  METAFILE_PAGES_MAX = 16384, /* at most 64 MiB of region map */
};

struct fingerprint;
struct fingerprint_file;
struct metafile;

/* Opens and locks PATH, and reads the superblocks.  CREATE: makes a new file;
 * PATH must not exist.  Returns NULL with errno, and a message in ERROR: EBUSY
 * if another process has the lock.  Exception: ENOENT has no message; PATH does
 * not exist and CREATE is false.  A damaged superblock is an error.  A file
 * without a superblock is not, see metafile_is_new.
 */
struct metafile *metafile_open (const char *path, bool create, char *error,
                                size_t error_size);
void metafile_close (struct metafile *meta);

/* Is there no superblock yet?  Then call metafile_format next. */
bool metafile_is_new (const struct metafile *meta);

int metafile_descriptor (const struct metafile *meta);
/* Is FD open on the metadata file?  FD may be -1. */
bool metafile_is (const struct metafile *meta, int fd);

/* Is the file in memory, so that it is lost when the machine stops? */
bool metafile_is_memory (const struct metafile *meta);

/* Returns the content of the superblock.  Not for a new file. */
const struct gen_record *metafile_record (const struct metafile *meta);

/* Returns the fingerprint of the data that the last run has written, or NULL.
 * Call this after metafile_load_map.  The second function returns the file for
 * new fingerprints.
 */
const struct fingerprint *metafile_fingerprint (const struct metafile *meta);
struct fingerprint_file *metafile_fingerprints (const struct metafile *meta);
/* Makes everything durable that was written to the file.  Returns 0, or -1 with
 * errno.
 */
int metafile_sync (struct metafile *meta);

/* Information by which the data's disk can be recognized.  The first function
 * returns what the superblock had, or what the second one has set.  Each later
 * superblock contains it.  The third function writes the newest superblock
 * again to save it; returns 0, or -1 with errno.
 */
const struct meta_disk *metafile_disk (const struct metafile *meta);
void metafile_set_disk (struct metafile *meta, const struct meta_disk *disk);
int metafile_save_disk (struct metafile *meta);
/* Return and change the list of blocks that cannot be read.  metafile_save_disk
 * saves it.
 */
const struct meta_unreadable *metafile_unreadable (const struct metafile *meta);
void metafile_set_unreadable (struct metafile *meta,
                              const struct meta_unreadable *unreadable);

/* Is the copy current, by the newest superblock? */
bool metafile_is_current (struct metafile *meta);

/* Returns how many map pages the volume needs, or 0 if there would be more than
 * METAFILE_PAGES_MAX.
 */
uint32_t metafile_pages (uint64_t size, uint32_t region_size);

/* May this new file be formatted?  An interrupted creation leaves at most a
 * certain size.  A larger file is something else.
 */
bool metafile_may_format (const struct metafile *meta, uint64_t size,
                          uint32_t region_size);

/* Allocates the file, and writes an empty region map and then RECORD.  All is
 * durable when this returns 0.  Returns -1 with errno if it fails.
 */
int metafile_format (struct metafile *meta, const struct gen_record *record);

/* Writes empty map pages from FIRST on, for a volume that grows to SIZE bytes.
 * They are durable when this returns 0, but no superblock counts them yet.
 * Returns -1 with errno if it fails.
 */
int metafile_grow (struct metafile *meta, uint64_t size, uint32_t first);

/* Reads the whole region map of an existing volume.  All bits of a damaged page
 * are set, and *BAD_PAGES is the number of these pages.  The caller frees *MAP.
 * Returns 0, or -1 with errno.
 */
int metafile_load_map (struct metafile *meta, uint8_t **map,
                       uint64_t *map_bytes, uint32_t *bad_pages);
/* The counts that page 0 had when the map was read, see format/meta.h. */
struct meta_count metafile_count (const struct metafile *meta);
/* Makes the next write of page 0 say that this node has counted nothing. */
void metafile_forget_count (struct metafile *meta);

/* Writes RECORD; it is durable when this returns 0.  Returns -1 with errno if
 * this or an earlier sync has failed.  Any thread may call it.
 */
int metafile_save_record (struct metafile *meta,
                          const struct gen_record *record);
/* Writes COUNT map pages from FIRST on, in the same way.  COUNTS is saved in
 * page 0.
 */
int metafile_save_pages (struct metafile *meta, uint32_t first, uint32_t count,
                         const uint8_t *bits, struct meta_count counts);

/* Read and write a page of the marks of the checksums, which follow the
 * MAP_PAGES of the region map.  OFFSET counts from there.
 */
int metafile_read_marks (struct metafile *meta, uint32_t map_pages,
                         uint8_t page[META_PAGE], uint64_t offset);
int metafile_write_marks (struct metafile *meta, uint32_t map_pages,
                          const uint8_t page[META_PAGE], uint64_t offset);

/* Returns false after a failed fdatasync: then each save fails. */
bool metafile_is_writable (struct metafile *meta);
/* Returns true if the file system was rolled back while the file was open.
 * Each save then fails with ESTALE, so that the next start finds the old
 * metadata that belongs to the old data.
 */
bool metafile_was_rolled_back (struct metafile *meta);
/* Was the file deleted or replaced?  metafile_rescue then saves it at its path,
 * see rescue.h.  It returns 0, or -1 with errno.
 */
bool metafile_is_missing (const struct metafile *meta);
int metafile_rescue (struct metafile *meta);
/* See reserve.c. */
void metafile_fill_reserve (struct metafile *meta);

#endif /* DUET_METAFILE_H */
