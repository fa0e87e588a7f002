/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fingerprint-file.h: the two slots of the metadata file that hold the
 * fingerprint of the data.  Only the files of the store use this
 * header.  change-detector.c explains the fingerprint.
 */
#ifndef DUET_FINGERPRINT_FILE_H
#define DUET_FINGERPRINT_FILE_H

#include <stdint.h>

#include "format/fingerprint.h"

struct fingerprint_file;

/* Creates a handle for reading and writing the fingerprint in the metadata file
 * FD.  The caller remains responsible for closing FD.  Returns NULL if there is
 * no memory.
 */
struct fingerprint_file *fingerprint_file_new (int fd);
void fingerprint_file_free (struct fingerprint_file *file);

/* Reads both slots.  SEQUENCE is the sequence number of the newest superblock.
 */
void fingerprint_file_read (struct fingerprint_file *file, uint64_t sequence);

/* Returns the fingerprint that was read, or NULL if there is none.  COUNTED is
 * the node's write counter, as stored in the region map.
 *
 * Also returns NULL if the fingerprint is older than the superblock or than
 * COUNTED.  That happens when the volume was last used by an earlier release,
 * which does not update the fingerprint.
 */
const struct fingerprint *
fingerprint_file_found (const struct fingerprint_file *file, uint32_t counted);

/* Returns the number of the newest fingerprint, or 0 if there is none. */
uint64_t fingerprint_file_number (struct fingerprint_file *file);

/* Writes FINGERPRINT, together with the superblock's current sequence number,
 * the write counter from the region map, and the times and samples that were
 * set last.  The fingerprint survives the end of the process.  It survives a
 * power failure only after the metadata file is synced.  Returns 0, or -1 with
 * errno set.  Any thread may call it.
 */
int fingerprint_file_write (struct fingerprint_file *file,
                            const struct fingerprint *fingerprint);
/* Like fingerprint_file_write, with the fingerprint of its last call. */
int fingerprint_file_rewrite (struct fingerprint_file *file);

/* Set the data file's times, or FINGERPRINT_SAMPLES samples, for all later
 * fingerprints.
 */
void fingerprint_file_set_times (struct fingerprint_file *file,
                                 const struct file_times *times);
void fingerprint_file_set_samples (struct fingerprint_file *file,
                                   const struct fingerprint_sample *samples);
/* Does the last written fingerprint have the samples that were set last? */
bool fingerprint_file_has_samples (struct fingerprint_file *file);

/* Call this when a superblock with the number SEQUENCE is written.  Updates the
 * fingerprint, if there is one.  The caller then syncs the metadata file, which
 * holds both the superblock and the fingerprint.
 */
void fingerprint_file_on_superblock (struct fingerprint_file *file,
                                     uint64_t sequence);
/* Call this when the region map is written.  COUNTED is the node's write
 * counter, which is stored in that map.  Updates the fingerprint, if there is
 * one.  The caller then syncs the metadata file, which holds both the map and
 * the fingerprint.
 */
void fingerprint_file_on_map (struct fingerprint_file *file, uint32_t counted);

/* Between these calls, no fingerprint is written. */
void fingerprint_file_lock (struct fingerprint_file *file);
void fingerprint_file_unlock (struct fingerprint_file *file);

#endif /* DUET_FINGERPRINT_FILE_H */
