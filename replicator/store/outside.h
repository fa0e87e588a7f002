/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * outside.h: has another program changed the data while the node was stopped?
 * Only for store-open.c, store.c and recognise.c.
 */
#ifndef DUET_OUTSIDE_H
#define DUET_OUTSIDE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct commit;
struct metafile;
struct outside;
struct store;

enum outside_verdict {
  OUTSIDE_UNCHANGED, /* no change was found, or there is no fingerprint */
  OUTSIDE_POSSIBLE,  /* the data may have changed */
  OUTSIDE_CHANGED,   /* the superblocks of file systems differ */
};

/* Compares the store's data, which has SIZE bytes, with the fingerprint in the
 * metadata.  TEXT explains a difference.
 */
enum outside_verdict outside_check (const struct store *store, uint64_t size,
                                    char *text, size_t text_size);

/* Is FD the file that the last run has used, and not a copy of it? */
bool outside_is_same_file (int fd, const struct metafile *meta);

/* Hashes the blocks that are observed for changes: superblocks, labels and
 * partition tables.  Only reads, because the start may still be refused.
 * Returns NULL with errno set if it fails.
 */
struct outside *outside_start (int fd, bool is_device, uint64_t size,
                               struct metafile *meta);
/* Begins to update the hashes of observed blocks.  From now on, the saved mtime
 * is invalid.  Call this before any write to the data or metadata.  Returns 0,
 * or -1 with errno set.  Any thread may call it, also several times.
 */
int outside_begin (struct outside *outside);
/* Saves the state of the data, which has SIZE bytes and is durable, because the
 * node stops.  After an error, the next start checks the data as after a crash.
 */
void outside_stop (struct outside *outside, uint64_t size);
void outside_free (struct outside *outside);

/* Updates the fingerprint before a write of BUFFER, or of zeros if BUFFER is
 * NULL.  If the result is true, a lock is held: call outside_after_write after
 * the write.  Any thread may call it.
 */
bool outside_before_write (struct outside *outside, const uint8_t *buffer,
                           uint64_t offset, uint64_t length);
void outside_after_write (struct outside *outside);

/* Updates the fingerprint.  One thread calls this about every second.  COMMIT
 * syncs the data.
 */
void outside_poll (struct outside *outside, struct commit *commit,
                   uint64_t size, uint64_t now_ms);

#endif /* DUET_OUTSIDE_H */
