/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * heap.h: settings of malloc for nbdkit's request buffers.
 */
#ifndef DUET_HEAP_H
#define DUET_HEAP_H

/* Makes malloc use mmap for large tables, so that their unused parts take no
 * memory.  Call this before the engine is created.
 */
void heap_map_large_blocks (void);
/* Makes malloc take request buffers from its heap.  Call this after the engine
 * has started, and before clients connect.
 */
void heap_prepare_requests (void);
/* Returns freed memory to the system.  Call this when a connection closes: its
 * worker threads have exited by then, and their buffers are free.
 */
void heap_trim (void);

#endif /* DUET_HEAP_H */
