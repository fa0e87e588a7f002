/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * buffer.c: memory for received data.  Several messages share a chunk.
 */
#include <assert.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "arena.h"
#include "buffer.h"

/* If a receive buffer's chunk has less free space than this,
 * buffer_input_reserve moves the unprocessed bytes to a new chunk.  Exception:
 * if there are at least ROOM_MIN unprocessed bytes, and the rest of their
 * message fits into the current chunk, they are not moved.
 */
enum { ROOM_MIN = 16 << 10 };

struct chunk *
buffer_chunk_new (struct pool *pool, size_t size)
{
  struct chunk **link = &pool->spare, *chunk = NULL;

  while (size >= BUFFER_CHUNK && (chunk = *link) != NULL && chunk->size != size)
    link = &chunk->next;
  if (chunk != NULL) {
    *link = chunk->next;
    pool->bytes -= size;
  }
  else {
    chunk = malloc (sizeof *chunk + size);
    if (chunk == NULL)
      return NULL;
    *chunk = (struct chunk){ .size = size, .bytes = (uint8_t *) (chunk + 1) };
  }
  chunk->pool = pool;
  chunk->refs = 1;
  return chunk;
}

/* Returns NULL if the arena has no room. */
static struct chunk *
new_in_arena (struct pool *pool, size_t size)
{
  struct chunk *chunk = malloc (sizeof *chunk);

  if (chunk == NULL)
    return NULL;
  *chunk = (struct chunk){ .pool = pool,
                           .refs = 1,
                           .size = size,
                           .bytes = arena_allocate (pool->arena, size, chunk),
                           .arena = pool->arena };
  if (chunk->bytes != NULL)
    return chunk;
  free (chunk);
  return NULL;
}

struct chunk *
buffer_chunk_ref (struct chunk *chunk)
{
  chunk->refs++;
  return chunk;
}

void
buffer_chunk_unref (struct chunk *chunk)
{
  struct pool *pool;

  if (chunk == NULL)
    return;
  assert (chunk->refs > 0);
  if (--chunk->refs > 0)
    return;
  if (chunk->arena != NULL) {
    arena_release (chunk->arena, chunk->bytes, chunk->size);
    free (chunk);
    return;
  }
  pool = chunk->pool;
  if (chunk->size < BUFFER_CHUNK ||
      pool->bytes + chunk->size > BUFFER_SPARE_BYTES) {
    free (chunk);
    pool->freed = true;
    return;
  }
  chunk->next = pool->spare;
  pool->spare = chunk;
  pool->bytes += chunk->size;
}

static uint8_t *
align (uint8_t *bytes)
{
  return bytes + -(uintptr_t) bytes % BUFFER_ALIGN;
}

uint8_t *
buffer_slice (struct pool *pool, size_t length, struct chunk **chunk)
{
  enum { SHARED_MAX = 64 << 10 };
  size_t size = length + BUFFER_ALIGN;
  uint8_t *slice;

  if (length > SHARED_MAX) {
    *chunk = buffer_chunk_new (pool, size > BUFFER_CHUNK ? size : BUFFER_CHUNK);
    return *chunk != NULL ? align ((*chunk)->bytes) : NULL;
  }
  if (pool->sliced != NULL && pool->sliced->refs == 1)
    pool->sliced_bytes = 0;
  if (pool->sliced == NULL || pool->sliced_bytes + size > BUFFER_CHUNK) {
    buffer_chunk_unref (pool->sliced);
    pool->sliced = buffer_chunk_new (pool, BUFFER_CHUNK);
    pool->sliced_bytes = 0;
  }
  if (pool->sliced == NULL)
    return NULL;
  *chunk = buffer_chunk_ref (pool->sliced);
  slice = align (pool->sliced->bytes + pool->sliced_bytes);
  pool->sliced_bytes = (size_t) (slice - pool->sliced->bytes) + length;
  return slice;
}

void
buffer_pool_empty (struct pool *pool)
{
  buffer_chunk_unref (pool->sliced);
  pool->sliced = NULL;
  while (pool->spare != NULL) {
    struct chunk *chunk = pool->spare;

    pool->spare = chunk->next;
    free (chunk);
  }
  pool->bytes = 0;
}

void
buffer_pool_trim (struct pool *pool)
{
  struct chunk **link = &pool->spare, *chunk;

  /* Larger chunks of a size that is no longer used would fill the pool. */
  while ((chunk = *link) != NULL)
    if (chunk->size == BUFFER_CHUNK && pool->bytes <= BUFFER_KEPT_BYTES)
      link = &chunk->next;
    else {
      *link = chunk->next;
      pool->bytes -= chunk->size;
      pool->freed = true;
      free (chunk);
    }
  if (pool->arena != NULL)
    arena_trim (pool->arena);
  if (pool->needs_trim && !pool->freed)
    malloc_trim (0);
  pool->needs_trim = pool->freed;
  pool->freed = false;
}

int
buffer_input_reserve (struct input *input, size_t need)
{
  size_t count = input->end - input->begin;
  struct chunk *chunk = input->chunk, *next = NULL;

  if (chunk != NULL) {
    /* A node may still read a chunk of a retired arena. */
    if (chunk->refs == 1 && count == 0 && chunk->arena == NULL)
      input->begin = input->end = 0;
    if (need <= chunk->size - input->begin && chunk->size > input->end &&
        (count >= ROOM_MIN || chunk->size - input->end >= ROOM_MIN))
      return 0;
  }
  if (need > BUFFER_CHUNK && input->uses_arena && input->pool->arena != NULL)
    next = new_in_arena (input->pool, need);
  if (next == NULL)
    next = buffer_chunk_new (input->pool,
                             need > BUFFER_CHUNK ? need : BUFFER_CHUNK);
  if (next == NULL)
    return -1;
  if (count > 0)
    memcpy (next->bytes, chunk->bytes + input->begin, count);
  buffer_chunk_unref (chunk);
  input->chunk = next;
  input->begin = 0;
  input->end = count;
  return 0;
}

void
buffer_input_free (struct input *input)
{
  buffer_chunk_unref (input->chunk);
  input->chunk = NULL;
  input->begin = input->end = 0;
}

void
buffer_input_trim (struct input *input)
{
  if (input->chunk != NULL && input->chunk->refs == 1 &&
      input->begin == input->end)
    buffer_input_free (input);
}
