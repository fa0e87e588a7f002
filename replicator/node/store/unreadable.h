/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * unreadable.h: which parts of the data cannot be read.  This header is private
 * to the code in store/.  The engine uses the functions in store.h.
 */
#ifndef DUET_UNREADABLE_H
#define DUET_UNREADABLE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

#include "format/meta.h"

struct store;

struct unreadable {
  atomic_bool any; /* the list is not empty; can be read without the lock */
  atomic_bool *reported; /* gets each new value of "any"; may be NULL */
  pthread_mutex_t lock;
  /* The lock protects the following fields. */
  struct meta_unreadable list;
  bool unsaved;       /* the superblock has an older list */
  uint64_t rewritten; /* unreadable blocks that were written later */
  /* "found" counts the unreadable blocks that were found since the time
   * "hour_ms".
   */
  uint64_t hour_ms, found;
};

/* Loads the list of unreadable ranges from the superblock.  The metadata file
 * must already be open.
 */
void unreadable_load (struct store *store);
/* Returns true if a part of the range is marked invalid: the volume's content
 * there is lost, so reads must fail.
 */
bool unreadable_is_invalid (struct store *store, uint64_t offset,
                            uint64_t length);
/* Returns the first offset from OFFSET on that is in the list of unreadable
 * blocks, or UINT64_MAX.
 */
uint64_t unreadable_next (struct store *store, uint64_t offset);
/* Call this after a successful read.  Removes earlier read errors in the range
 * from the list of unreadable blocks.
 */
void unreadable_was_read (struct store *store, uint64_t offset,
                          uint64_t length);
/* Call this after a write.  Removes the range from the list of unreadable
 * blocks, so that it can be read again, even after a crash.  Returns -1 with
 * errno set if the change could not be made durable.
 */
int unreadable_was_written (struct store *store, uint64_t offset,
                            uint64_t length);

#endif /* DUET_UNREADABLE_H */
