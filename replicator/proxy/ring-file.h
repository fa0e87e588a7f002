/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ring-file.h: the file in /dev/shm that holds a proxy's write ring
 * (core/write-ring.h).  It takes memory only while the ring is in use.
 */
#ifndef DUET_RING_FILE_H
#define DUET_RING_FILE_H

#include "proxy/core/write-ring.h"

struct ring_file {
  char path[256];
  struct write_ring *ring; /* NULL: the file is not open */
  int fd;
  size_t size;
  uint32_t allocated; /* bytes of data that have memory */
  bool was_used;      /* since ring_file_trim */
};

/* Opens the file that the proxy CLIENT with this STATE_PATH has left, if there
 * is one.  Returns 0 or an errno; EINVAL: the file is not such a ring.
 */
int ring_file_recover (struct ring_file *file, const char *state_path,
                       uint64_t client);
/* Creates the file, after ring_file_recover.  Returns 0 or an errno. */
int ring_file_create (struct ring_file *file, uint32_t capacity,
                      uint32_t bytes);
/* Makes sure that BYTES at the position AT have memory, because a store would
 * otherwise raise SIGBUS.  Returns false if they have not, or AT is RING_NONE.
 */
bool ring_file_allocate (struct ring_file *file, uint32_t at, uint32_t bytes);
/* Returns the memory of a ring that was not used since the last call. */
void ring_file_trim (struct ring_file *file);
/* Also deletes the file if the ring is empty. */
void ring_file_close (struct ring_file *file);

#endif /* DUET_RING_FILE_H */
