/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * local-disk.h: the system calls that read a local copy.  Any of them may wait
 * for the disk, so only the disk thread makes them, without the mutex (loop.c).
 */
#ifndef DUET_LOCAL_DISK_H
#define DUET_LOCAL_DISK_H

#include <sys/uio.h>

#include <liburing.h>

#include "local-copy.h"

enum { LOCAL_DISK_READS_MAX = 256 }; /* at a time */

struct disk_read {
  struct local_copy *copy;
  struct iovec buffer;
  uint64_t offset;
  /* If the copy has checksums, the range has whole blocks, and this has room
   * for each chunk that it touches.
   */
  struct checksum_chunk *chunks;
  bool has_chunks; /* they were in memory when the read began */
  bool is_good; /* the result: the buffer has all the data, and it is right */
};

struct disk_reads {
  struct disk_read *reads[LOCAL_DISK_READS_MAX];
  uint32_t count;
};

/* Initialize it with zeros, and set "eventfd". */
struct local_disk {
  int eventfd; /* is signalled when a read has ended */
  struct io_uring ring;
  bool has_ring; /* the first read that is not cached creates the ring */
};

/* Starts the reads in QUEUED.  Adds all reads that have ended to ENDED, also
 * those of earlier calls.  Returns 0, or the errno with which io_uring has
 * failed.  The next call tries again.
 */
int local_disk_run (struct local_disk *disk, const struct disk_reads *queued,
                    struct disk_reads *ended);
/* Has a read ended since local_disk_run?  Needs no system call. */
bool local_disk_has_results (const struct local_disk *disk);
void local_disk_end (struct local_disk *disk);

#endif /* DUET_LOCAL_DISK_H */
