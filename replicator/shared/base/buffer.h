/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * buffer.h: memory for received data.
 *
 * Data is received into a chunk of memory, and stays there.  The messages in a
 * chunk share it, and it is freed with the last of them.  Only a message that
 * does not fit into its chunk is copied.
 *
 * Free chunks are kept in a pool for reuse.  Only one thread at a time may use
 * a pool.
 *
 * If the pool has an arena, a request that needs a chunk of its own is received
 * into that shared memory.
 */
#ifndef DUET_BUFFER_H
#define DUET_BUFFER_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum {
  BUFFER_CHUNK = 512 << 10,      /* size of a chunk for received data */
  BUFFER_SPARE_BYTES = 48 << 20, /* limit for the free chunks of a pool */
  BUFFER_KEPT_BYTES = 8 << 20,   /* the same after buffer_pool_trim */
  BUFFER_ALIGN = 4096,           /* of a slice; enough for direct I/O */
};

struct arena;

/* Free chunks of at least BUFFER_CHUNK bytes.  Initialize it with zeros. */
struct pool {
  struct chunk *spare;
  size_t bytes;
  struct chunk *sliced; /* short slices share this chunk */
  size_t sliced_bytes;
  struct arena *arena; /* may be NULL; the pool does not own it */
  bool freed;          /* chunks were freed since buffer_pool_trim */
  bool needs_trim;     /* malloc may still have the memory of freed chunks */
};

struct chunk {
  struct pool *pool;
  struct chunk *next; /* the next free chunk */
  uint32_t refs;
  size_t size;
  uint8_t *bytes;
  struct arena *arena; /* has the bytes, or NULL: they follow this struct */
};

/* Creates a chunk of SIZE bytes with one reference.  Returns NULL if there is
 * no memory.
 */
struct chunk *buffer_chunk_new (struct pool *pool, size_t size);
struct chunk *buffer_chunk_ref (struct chunk *chunk);
void buffer_chunk_unref (struct chunk *chunk); /* Does nothing for NULL. */
/* Returns LENGTH aligned bytes, and sets *CHUNK to a new reference to their
 * chunk.  Returns NULL if there is no memory.
 */
uint8_t *buffer_slice (struct pool *pool, size_t length, struct chunk **chunk);
void buffer_pool_empty (struct pool *pool);
/* Releases freed memory to the system; call this every few seconds.  The
 * release is skipped if a chunk was freed since the previous call, because
 * under heavy load the memory would soon be needed again.
 */
void buffer_pool_trim (struct pool *pool);

/* The receive buffer of a connection.  The bytes of the chunk from "begin" to
 * "end" are not processed yet.
 */
struct input {
  struct pool *pool;
  struct chunk *chunk;
  size_t begin, end;
  bool uses_arena;
};

static inline const uint8_t *
buffer_input_bytes (const struct input *input)
{
  return input->chunk->bytes + input->begin;
}

static inline size_t
buffer_input_count (const struct input *input)
{
  return input->end - input->begin;
}

/* Makes room for a message of NEED bytes, which begins with the buffered data,
 * and for at least one more byte.  Returns -1 if there is no memory.
 */
int buffer_input_reserve (struct input *input, size_t need);

/* Returns the free space after the buffered data.  The caller receives into it,
 * and then increases input->end.
 */
static inline size_t
buffer_input_space (const struct input *input)
{
  return input->chunk->size - input->end;
}

void buffer_input_free (struct input *input);
/* Returns the chunk to the pool, if it has no data and no other reference. */
void buffer_input_trim (struct input *input);

#endif /* DUET_BUFFER_H */
