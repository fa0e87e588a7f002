/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * uncached.h: cache=none keeps the data file out of the page cache.
 */
#ifndef DUET_UNCACHED_H
#define DUET_UNCACHED_H

#include <stdint.h>

struct uncached;

/* Returns NULL and sets *WHY if the file FD does not allow direct reads. */
struct uncached *uncached_new (int fd, const char **why);
void uncached_free (struct uncached *uncached);
/* Continues with the file FD.  Returns 0, or -1 with errno set. */
int uncached_switch (struct uncached *uncached, int fd);

/* Call this after LENGTH bytes have passed through the page cache.  UNCACHED
 * may be NULL.
 */
void uncached_note_use (struct uncached *uncached, uint64_t length,
                        bool written);

#endif /* DUET_UNCACHED_H */
