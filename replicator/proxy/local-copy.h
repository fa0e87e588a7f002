/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * local-copy.h: the copy of the node on this machine, opened for reading.
 */
#ifndef DUET_LOCAL_COPY_H
#define DUET_LOCAL_COPY_H

#include "base/jobs.h"
#include "net/read-page.h"

struct local_copy {
  struct read_page *page;
  int fd;
  bool is_direct;     /* FD has O_DIRECT */
  bool is_in_memory;  /* the file is on tmpfs */
  bool has_failed;    /* the kernel has reported a failed writeback */
  uint64_t resume_us; /* no local read begins before this time */
  uint32_t refs;
};

/* Takes the data file from FILES, and has one reference.  Returns NULL if FILES
 * cannot be used.
 */
struct local_copy *local_copy_new (struct read_files *files);
/* Lets one of JOBS close the file after the last reference, because that may
 * wait for the disk.  COPY may be NULL.
 */
void local_copy_unref (struct local_copy *copy, struct jobs *jobs);

#endif /* DUET_LOCAL_COPY_H */
