/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * arena.h: shared memory that one process fills and another one reads.
 *
 * The proxy receives large writes into an arena, and tells the local node only
 * their position.  The node reads them through a view.
 *
 * Only one thread at a time may use an arena.
 */
#ifndef DUET_ARENA_H
#define DUET_ARENA_H

#include <stddef.h>
#include <stdint.h>

enum {
  /* Enough for the unflushed writes and the requests of one client.  Only the
   * parts in use need memory.
   */
  ARENA_BYTES = 128 << 20,
  ARENA_UNIT = 64 << 10, /* an allocation takes whole units */
};

struct arena;

/* Creates an arena, and sets *FD to a descriptor for arena_view_map, which the
 * caller closes.  Returns NULL if the system refuses that.
 */
struct arena *arena_new (int *fd);

/* Returns SIZE bytes that end at a page boundary, so that the data behind a
 * header is aligned.  Returns NULL if there is no room or no memory.  OWNER
 * must not be NULL.
 */
uint8_t *arena_allocate (struct arena *arena, size_t size, void *owner);
/* Call this only if the reader has finished with BYTES, or after arena_retire.
 */
void arena_release (struct arena *arena, const uint8_t *bytes, size_t size);

/* If BYTES points into an allocation, returns its owner, and sets *POSITION for
 * arena_view_at.  Otherwise returns NULL.
 */
void *arena_find (const struct arena *arena, const void *bytes,
                  uint64_t *position);

/* Returns to the system the memory that was unused since the previous call. */
void arena_trim (struct arena *arena);

/* Gives up ARENA, which may be NULL.  The reader may still use any allocation,
 * so their content never changes again, even after arena_release.  Allocate
 * nothing more.  The last release frees the arena, and the kernel frees the
 * memory when the view has ended too.
 */
void arena_retire (struct arena *arena);

/* A read-only mapping of an arena.  All zeros: there is none. */
struct arena_view {
  const uint8_t *bytes;
  size_t size;
};

/* Maps FD, which the caller closes.  Returns false if that fails, or if a read
 * of this file could raise SIGBUS.
 */
bool arena_view_map (struct arena_view *view, int fd);
/* Returns NULL unless all LENGTH bytes at POSITION are in the view. */
const uint8_t *arena_view_at (const struct arena_view *view, uint64_t position,
                              size_t length);
void arena_view_unmap (struct arena_view *view);

#endif /* DUET_ARENA_H */
