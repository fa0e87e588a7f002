/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * disk-identity.h: do the data and the metadata belong together?  Only for
 * store-open.c and store.c.
 */
#ifndef DUET_DISK_IDENTITY_H
#define DUET_DISK_IDENTITY_H

#include <stddef.h>
#include <stdint.h>

#include "format/generation.h"

struct store;

enum identity_result {
  IDENTITY_MATCHES,
  IDENTITY_EDITED, /* the same disk or file, but some blocks have changed */
  /* The disk's persistent name changed, and no saved block hash proves that the
   * disk still holds this node's data.
   */
  IDENTITY_OTHER_DISK,
  /* Some blocks changed, and unlike with IDENTITY_EDITED, it is not certain
   * that this is still the node's own copy.
   */
  IDENTITY_OTHER_DATA,
};

/* Compares the data with the block hashes (samples) that are saved in the
 * metadata.  The region map must already be loaded.  TEXT explains a
 * difference.
 */
enum identity_result identity_check (struct store *store,
                                     const struct gen_record *record,
                                     char *text, size_t text_size);

/* Accepts the current disk as this node's copy, and records the disk's name for
 * later calls of identity_check.  If KEEP is false, discards the saved block
 * hashes (samples).
 */
void identity_adopt (struct store *store, bool keep);

/* Records the position of a write, so that the block can be sampled later.  Any
 * thread may call this.
 */
void identity_note_write (struct store *store, uint64_t offset,
                          uint64_t length);

/* Call this before writing BITS to COUNT pages of the region map.  The
 * superblock holds hashes of sample blocks, which become stale while their
 * region is dirty.  This call removes stale hashes before the region's dirty
 * bit is cleared on disk.  Returns 0, or -1 with errno set.
 */
int identity_before_map_write (struct store *store, uint32_t first,
                               uint32_t count, const uint8_t *bits);

#endif /* DUET_DISK_IDENTITY_H */
