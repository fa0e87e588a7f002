/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * uncached.h: cache=none keeps the data file out of the page cache.
 */
#ifndef DUET_UNCACHED_H
#define DUET_UNCACHED_H

#include <stdbool.h>
#include <stdint.h>

enum {
  UNCACHED_ALIGN = 4096, /* of a direct read's buffer, offset and length */
  UNCACHED_READS = 256,  /* direct reads in flight */
};

struct commit;
struct uncached;

struct uncached_read {
  void *buffer;
  uint64_t offset;
  uint32_t length;
  bool is_complete; /* the result; after an error, read the range as usual */
};

/* Opens the file FD again, for direct reads.  Returns NULL and sets *WHY if the
 * file system or the kernel does not allow that.  After a failure of COMMIT, no
 * read counts as complete.
 */
struct uncached *uncached_new (int fd, struct commit *commit, const char **why);
/* No read may be in flight. */
void uncached_free (struct uncached *uncached);

/* Only one thread may call the next two functions.  Neither waits. */
/* Starts the first of the COUNT READS, and returns their number. */
uint32_t uncached_start_reads (struct uncached *uncached,
                               struct uncached_read *const *reads,
                               uint32_t count);
/* Stores the reads that have ended in READS, and returns their number. */
uint32_t uncached_end_reads (struct uncached *uncached,
                             struct uncached_read *reads[UNCACHED_READS]);

/* Has io_uring failed, so that no more reads start?  UNCACHED may be NULL. */
bool uncached_is_broken (const struct uncached *uncached);
/* Returns a descriptor that is readable when a read has ended. */
int uncached_poll_fd (const struct uncached *uncached);

/* Call this after LENGTH bytes have passed through the page cache.  UNCACHED
 * may be NULL.
 */
void uncached_note_use (struct uncached *uncached, uint64_t length,
                        bool written);

#endif /* DUET_UNCACHED_H */
