/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * local-copy.h: the copy of the node on this machine, opened for reading.
 */
#ifndef DUET_LOCAL_COPY_H
#define DUET_LOCAL_COPY_H

#include <sys/queue.h>

#include "net/read-page.h"

struct local_copy {
  struct read_page *page; /* NULL: the copy cannot be read */
  int fd;
  int sums_fd;            /* the file of the checksums; -1: the node has none */
  bool is_direct;         /* FD has O_DIRECT */
  bool is_in_memory;      /* the file is on tmpfs */
  atomic_bool has_failed; /* the kernel has reported a failed writeback */
  uint64_t resume_us;     /* no local read begins before this time */
  uint32_t refs;
  SLIST_ENTRY (local_copy) unused;
};
SLIST_HEAD (local_copy_list, local_copy);

/* Takes the data and its checksums from FILES, and has one reference.
 * Returns NULL if FILES has no data file, or if there is no memory.
 */
struct local_copy *local_copy_new (struct read_files *files);
/* This may wait for the disk. */
void local_copy_free (struct local_copy *copy);

#endif /* DUET_LOCAL_COPY_H */
