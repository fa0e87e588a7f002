/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fingerprint-file.h: the two slots of the metadata file with the fingerprint
 * of the data.  Only metafile.c and change-detector.c use it.
 * change-detector.c explains the fingerprint.
 */
#ifndef DUET_FINGERPRINT_FILE_H
#define DUET_FINGERPRINT_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include "core/fingerprint.h"

struct fingerprint_file;

/* Creates the state for the metadata file FD, which the caller closes.  Returns
 * NULL if there is no memory.
 */
struct fingerprint_file *fingerprint_file_new (int fd);
void fingerprint_file_free (struct fingerprint_file *file);

/* Reads both slots.  SEQUENCE is the number of the newest superblock. */
void fingerprint_file_read (struct fingerprint_file *file, uint64_t sequence);

/* Returns the fingerprint that was read.  Returns NULL if there is none, or if
 * it is older than the superblock or than COUNTED, the number in the region
 * map.  Then an earlier release has run since.
 */
const struct fingerprint *
fingerprint_file_found (const struct fingerprint_file *file, uint32_t counted);

/* Writes FINGERPRINT, with the numbers of the present superblock and region
 * map.  The fingerprint survives the end of the process.  It survives a power
 * failure only after the metadata file was synced.  Returns 0, or -1 with
 * errno set.  Any thread may call it.
 */
int fingerprint_file_write (struct fingerprint_file *file,
                            const struct fingerprint *fingerprint);

/* Call this when a superblock with the number SEQUENCE is written.  Updates the
 * fingerprint, if there is one.  The caller syncs both.
 */
void fingerprint_file_on_superblock (struct fingerprint_file *file,
                                     uint64_t sequence);
/* Call this when a region map with the number COUNTED is written.  Updates the
 * fingerprint, if there is one.  The caller syncs both.
 */
void fingerprint_file_on_map (struct fingerprint_file *file, uint32_t counted);

#endif /* DUET_FINGERPRINT_FILE_H */
