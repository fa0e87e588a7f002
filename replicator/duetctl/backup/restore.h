/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * restore.h: copies ranges of a snapshot back into its volume, over NBD.
 */
#ifndef DUET_DUETCTL_RESTORE_H
#define DUET_DUETCTL_RESTORE_H

#include "snapshot.h"

struct restore_job {
  struct nbd_handle *snapshot, *volume;
  /* The node and the snapshot's name, for more connections to the volume. */
  const char *uri, *name;
  /* Called for up to 64 KiB that "snapshot" cannot read.  Returns 1 if it has
   * filled BUFFER from another node, 0 if it has made the range of the volume
   * unreadable too, or -1 after printing an error.
   */
  int (*replace) (void *opaque, uint8_t *buffer, uint64_t length,
                  uint64_t offset);
  void *opaque;
  uint64_t written; /* bytes that were written or zeroed */
};

/* Makes the RANGES of the volume equal to the snapshot, durably.  NULL means
 * all data.  If the volume has grown since the snapshot, the added part is
 * zeroed.
 *
 * Returns false after printing an error.  The job's connections may then have
 * in-flight requests with freed buffers, so the caller must only close them.
 */
bool restore_run (struct restore_job *job, const struct byte_ranges *ranges);

#endif /* DUET_DUETCTL_RESTORE_H */
