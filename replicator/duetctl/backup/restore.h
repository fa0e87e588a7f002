/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * restore.h: copies ranges of a snapshot back into its volume, over NBD.
 */
#ifndef DUET_DUETCTL_RESTORE_H
#define DUET_DUETCTL_RESTORE_H

#include <stdbool.h>
#include <stdint.h>

#include <libnbd.h>

struct restore;

/* Returns one more connection to the volume, or NULL. */
typedef struct nbd_handle *restore_connect (void *opaque);

/* The caller keeps SNAPSHOT and VOLUME open until restore_free. */
struct restore *restore_new (struct nbd_handle *snapshot,
                             struct nbd_handle *volume,
                             restore_connect *connect, void *opaque);

/* Makes this range of the volume equal to the snapshot, and zero beyond the end
 * of the snapshot.  The work may be left to a later call.  Returns false after
 * printing an error.
 */
bool restore_range (struct restore *restore, uint64_t offset, uint64_t length);

/* Completes all ranges, durably.  Returns false after printing an error. */
bool restore_finish (struct restore *restore);

/* Returns how many bytes were written or zeroed. */
uint64_t restore_written (const struct restore *restore);

void restore_free (struct restore *restore);

#endif /* DUET_DUETCTL_RESTORE_H */
