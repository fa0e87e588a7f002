/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sync-progress.h: tells a long fdatasync that advances from one that hangs.
 */
#ifndef DUET_SYNC_PROGRESS_H
#define DUET_SYNC_PROGRESS_H

#include <stdint.h>

struct sync_progress;

/* FD is the data file, and stays open.  Returns NULL if there is no memory. */
struct sync_progress *sync_progress_new (int fd);
void sync_progress_free (struct sync_progress *progress);

/* Call this after each write.  Any thread may. */
void sync_progress_note_write (struct sync_progress *progress, uint64_t offset);

/* Returns a number that grows while a long fdatasync advances.  The running
 * fdatasync began at BEGAN_MS of clock_ms; 0: none runs.  It counts as long
 * after half of LATE_MS.  One thread calls this regularly.  Never blocks.
 */
uint64_t sync_progress_poll (struct sync_progress *progress, uint64_t began_ms,
                             uint64_t late_ms);

#endif /* DUET_SYNC_PROGRESS_H */
