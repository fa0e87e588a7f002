/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * heap.c: settings of malloc for nbdkit's request buffers.
 *
 * Each thread of nbdkit keeps a buffer for its largest request until its
 * connection ends.  If malloc uses mmap for a buffer, the buffer begins 16
 * bytes after the start of a page.  AMD Zen 3 processors copy from the page
 * cache to such an address six times as slowly as to others.  So this file
 * raises malloc's mmap threshold to 32 MiB, and the buffers come from the heap.
 * After they are freed, the heap must be trimmed to return their memory to the
 * system.
 *
 * This has a cost, because the threshold applies to all later allocations.
 * When the volume is resized, the node allocates new bitmaps.  A bitmap below
 * the threshold comes from the heap, where calloc writes zeros to all of it.
 * So even its unused parts take memory, until the node is restarted.
 */
#include "heap.h"

#include <malloc.h>

enum {
  LARGE_TABLE = 128 << 10,
  LARGEST_THRESHOLD = 32 << 20, /* glibc's maximum on 64-bit machines */
};

void
heap_map_large_blocks (void)
{
  mallopt (M_MMAP_THRESHOLD, LARGE_TABLE);
}

void
heap_prepare_requests (void)
{
  mallopt (M_MMAP_THRESHOLD, LARGEST_THRESHOLD);
}

void
heap_trim (void)
{
  malloc_trim (0);
}
