/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * flushed.h: the writes that a flush has made durable, and that must stay in
 * the write ring for a moment.  Until the state file names the flush's
 * generation, the proxy's next process could go to the other node, which may
 * lack them.  This module makes no system calls, and allocates nothing.
 */
#ifndef DUET_FLUSHED_H
#define DUET_FLUSHED_H

#include <sys/queue.h>

#include "last-served.h"

struct flushed_write {
  void *data;      /* belongs to the caller */
  uint64_t change; /* of last_served, at the flush */
  STAILQ_ENTRY (flushed_write) next;
};

/* The oldest write is first.  Begin with STAILQ_INIT. */
STAILQ_HEAD (flushed, flushed_write);

/* Adds WRITE with its DATA.  LAST must know the generation of the flush. */
void flushed_add (struct flushed *flushed, struct flushed_write *write,
                  void *data, const struct last_served *last);
/* Removes the oldest write if it may be freed, and returns its data, or NULL.
 */
void *flushed_take_saved (struct flushed *flushed,
                          const struct last_served *last);
/* The same, without regard to the state file. */
void *flushed_take (struct flushed *flushed);

#endif /* DUET_FLUSHED_H */
