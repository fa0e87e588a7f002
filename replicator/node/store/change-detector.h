/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * change-detector.h: has another program changed the data while the node was
 * stopped? Only for store-open.c, store.c and disk-identity.c.
 */
#ifndef DUET_CHANGE_DETECTOR_H
#define DUET_CHANGE_DETECTOR_H

#include <stddef.h>
#include <stdint.h>

struct commit;
struct metafile;
struct change_detector;
struct store;

enum detector_result {
  DETECTED_NOTHING, /* no change was found, or there is no fingerprint */
  DETECTED_POSSIBLE_CHANGE, /* the data may have changed */
  /* A superblock, label or partition table in the volume no longer matches its
   * saved hash, or flushed writes are missing.
   */
  DETECTED_CHANGE,
};

/* Compares the store's data, which has SIZE bytes, with the fingerprint in the
 * metadata.  TEXT explains a difference.
 */
enum detector_result detector_check (const struct store *store, uint64_t size,
                                     char *text, size_t text_size);

/* Is the machine still in the boot of the last run, or was the data file
 * written after the present boot?
 */
bool detector_may_be_put_back (const struct store *store);

/* Is FD the file that the node's previous run used, and not a copy of it? */
bool detector_is_same_file (int fd, const struct metafile *meta);

/* Hashes the blocks that are monitored for changes: superblocks, labels and
 * partition tables.  This function writes nothing, because the node may still
 * refuse to start.  Returns NULL with errno set if it fails.
 */
struct change_detector *detector_new (int fd, bool is_device, uint64_t size,
                                      struct metafile *meta,
                                      uint32_t checksums_id);
/* Call this before any write to the data or metadata.  From then on, the
 * detector maintains the hashes of superblocks, labels and partition tables,
 * and the saved mtime is only a lower bound.  Returns 0, or -1 with errno set.
 * Any thread may call this function, and repeated calls are harmless.
 */
int detector_begin_writes (struct change_detector *detector);
/* Like detector_begin_writes, but always writes a new fingerprint.  The caller
 * syncs the metadata.
 */
int detector_save (struct change_detector *detector);
/* Lets the next fingerprint have the data file's present times. */
void detector_note_times (struct change_detector *detector);
/* Call this when the node stops, after the data is durable.  Saves the
 * fingerprint of the data, which has SIZE bytes.  After an error, the next
 * start checks the data as after a crash.
 */
void detector_stop (struct change_detector *detector, uint64_t size);
void detector_free (struct change_detector *detector);

/* Updates the fingerprint before a write of BUFFER, or of zeros if BUFFER is
 * NULL.  Any thread may call this function.  If it returns true, the thread
 * holds a lock, and must release it with detector_after_write after the write.
 */
bool detector_before_write (struct change_detector *detector,
                            const uint8_t *buffer, uint64_t offset,
                            uint64_t length);
void detector_after_write (struct change_detector *detector);

/* Updates the data's fingerprint (the hashes of its superblocks, labels and
 * partition tables), and makes the fingerprint durable.  Before this function
 * drops outdated hashes, it syncs the data through COMMIT.  One thread calls it
 * about every second.
 */
void detector_poll (struct change_detector *detector, struct commit *commit,
                    uint64_t size, uint64_t now_ms);

#endif /* DUET_CHANGE_DETECTOR_H */
