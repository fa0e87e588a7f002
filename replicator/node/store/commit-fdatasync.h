/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * commit-fdatasync.h: group commit: one fdatasync for all writes that came
 * before it.
 */
#ifndef DUET_COMMIT_H
#define DUET_COMMIT_H

#include <stdint.h>

#include "base/latency.h"

struct commit;

/* Creates the group commit for the file FD, which the caller keeps open until
 * commit_free.  Nothing else may call fsync or fdatasync for this open file,
 * see commit-fdatasync.c.  Returns NULL with errno if there is no memory.
 */
struct commit *commit_new (int fd);
void commit_free (struct commit *commit);

/* Makes everything durable that was written to the file before the call.
 * Returns 0, or -1 with errno if this or an earlier fdatasync has failed.  Any
 * thread may call it.
 */
int commit_sync (struct commit *commit);

/* Belongs to the caller of commit_start, which embeds it in its own struct. */
struct commit_waiter {
  /* Used by commit-fdatasync.c, and in the list for DONE. */
  struct commit_waiter *next;
};

/* Sets the callback for the results of commit_start.  LIST has all waiters of
 * the round, oldest first; they belong to the callee again.  ERROR is 0 or the
 * errno of the first error.  Any thread that syncs may call DONE, without a
 * lock.  Call this before the first commit_start.
 */
void commit_on_done (struct commit *commit,
                     void (*done) (void *opaque, struct commit_waiter *list,
                                   int error),
                     void *opaque);

/* Like commit_sync, but DONE reports the result, perhaps before this call
 * returns.  The caller does not wait for an fdatasync of another thread.  The
 * waiters from FIRST to LAST are linked by "next".
 */
void commit_start (struct commit *commit, struct commit_waiter *first,
                   struct commit_waiter *last);

/* Returns 0, or the errno of the first failure that is known. */
int commit_error (const struct commit *commit);

/* From now on, *HAS_FAILED is true while commit_error is not 0. */
void commit_report_to (struct commit *commit, atomic_bool *has_failed);

/* Opens the file again at PATH, so that commit_check notices a failed writeback
 * before an fdatasync does.  Returns -1 with errno if that fails.
 */
int commit_watch (struct commit *commit, const char *path);
/* Watches the file FD instead.  Returns -1 with errno if that fails. */
int commit_switch_watch (struct commit *commit, int fd);
/* Call this after each change of the file, also after a failed one. */
void commit_note_write (struct commit *commit);
/* Count these calls, and those of them that a successful fdatasync has covered.
 */
uint64_t commit_writes (const struct commit *commit);
uint64_t commit_synced_writes (const struct commit *commit);
/* Like commit_error, but also asks the kernel for a failed writeback.  After a
 * failure, the file may show old data or holes in place of written data.  So an
 * answer of the file is valid only if this returns 0 afterwards.
 */
int commit_check (struct commit *commit);

/* After an error, drops the file's page cache, and accepts new writes.  Earlier
 * writes may be lost, so the caller must compare all data with another copy.
 * No other call may be in progress.  Returns -1 with errno if the file still
 * cannot be written.
 */
int commit_start_over (struct commit *commit);

/* Returns when the running fdatasync began, by clock_ms; 0: none runs. */
uint64_t commit_began_ms (const struct commit *commit);

/* Counts the fdatasyncs that have begun, and the callers that they have served.
 */
void commit_counts (struct commit *commit, uint64_t *syncs, uint64_t *served);
/* Sets how long the fdatasyncs took, in microseconds, and how many callers each
 * one served.
 */
void commit_histograms (const struct commit *commit,
                        struct latency_counts *duration,
                        struct latency_counts *group);

/* Returns the duration of all fdatasyncs that have succeeded. */
uint64_t commit_total_us (const struct commit *commit);
/* Returns when an fdatasync last succeeded after DEVICE_PROGRESS_WAIT_MS or
 * more (clock_ms), or 0.
 */
uint64_t commit_slow_sync_ms (const struct commit *commit);

#endif /* DUET_COMMIT_H */
