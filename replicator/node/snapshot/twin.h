/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * twin.h: a second file with the bytes of the index, or of a journal.  One bad
 * sector in these would cost whole snapshots.  A node with a peer can fetch
 * them again, so only a node without a peer has twins.
 *
 * A twin that exists has all that the node has acted on.  If it cannot be
 * written, it is deleted, and the next start creates it again.  In each
 * function, FD is the original, and TWIN is a path or NULL.
 */
#ifndef DUET_SNAPSHOT_TWIN_H
#define DUET_SNAPSHOT_TWIN_H

#include <stdint.h>

/* Makes TWIN equal to the first LENGTH bytes of FD, which are durable.  One
 * thread at a time may call this with a LENGTH above 0.  With 0, the caller
 * syncs the folder.
 */
void twin_renew (int fd, const char *twin, uint64_t length);
/* Copies a range to TWIN, after it has become durable in FD. */
void twin_update (int fd, const char *twin, uint64_t offset, uint64_t length);
/* Replaces the unreadable blocks of a range by those of TWIN.  Returns true if
 * it has replaced one.  Preserves errno.
 */
bool twin_repair (int fd, const char *twin, uint64_t offset, uint64_t length);
/* Reads a range of TWIN.  Returns false if that is not possible. */
bool twin_read (const char *twin, void *buffer, uint64_t length,
                uint64_t offset);
/* Deletes TWIN durably. */
void twin_remove (const char *twin);

#endif /* DUET_SNAPSHOT_TWIN_H */
