/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * buffer.c: memory for received data.  Several messages share a chunk.
 */
#include <assert.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "buffer.h"

/* With less room than this, a new chunk is used, and the data is copied to it.
 */
enum { ROOM_MIN = 16 << 10 };

struct chunk *
chunk_new (struct pool *pool, size_t size)
{
  struct chunk *chunk = pool->spare;

  if (size == BUFFER_CHUNK && chunk != NULL) {
    pool->spare = chunk->next;
    pool->count--;
  }
  else {
    chunk = malloc (sizeof *chunk + size);
    if (chunk == NULL)
      return NULL;
    chunk->size = size;
  }
  chunk->pool = pool;
  chunk->refs = 1;
  return chunk;
}

struct chunk *
chunk_ref (struct chunk *chunk)
{
  chunk->refs++;
  return chunk;
}

void
chunk_unref (struct chunk *chunk)
{
  struct pool *pool;

  if (chunk == NULL)
    return;
  assert (chunk->refs > 0);
  if (--chunk->refs > 0)
    return;
  pool = chunk->pool;
  if (chunk->size != BUFFER_CHUNK || pool->count == BUFFER_SPARE_MAX) {
    free (chunk);
    pool->freed = true;
    return;
  }
  chunk->next = pool->spare;
  pool->spare = chunk;
  pool->count++;
}

void
pool_empty (struct pool *pool)
{
  while (pool->spare != NULL) {
    struct chunk *chunk = pool->spare;

    pool->spare = chunk->next;
    free (chunk);
  }
  pool->count = 0;
}

void
pool_trim (struct pool *pool)
{
  if (pool->needs_trim && !pool->freed)
    malloc_trim (0);
  pool->needs_trim = pool->freed;
  pool->freed = false;
}

int
intake_room (struct intake *intake, size_t need)
{
  size_t count = intake->end - intake->begin;
  struct chunk *chunk = intake->chunk, *next;

  if (chunk != NULL) {
    if (chunk->refs == 1 && count == 0)
      intake->begin = intake->end = 0;
    if (need <= chunk->size - intake->begin && chunk->size > intake->end &&
        (count >= ROOM_MIN || chunk->size - intake->end >= ROOM_MIN))
      return 0;
  }
  next = chunk_new (intake->pool, need > BUFFER_CHUNK ? need : BUFFER_CHUNK);
  if (next == NULL)
    return -1;
  if (count > 0)
    memcpy (next->bytes, chunk->bytes + intake->begin, count);
  chunk_unref (chunk);
  *intake = (struct intake){ intake->pool, next, 0, count };
  return 0;
}

void
intake_end (struct intake *intake)
{
  chunk_unref (intake->chunk);
  intake->chunk = NULL;
  intake->begin = intake->end = 0;
}

void
intake_trim (struct intake *intake)
{
  if (intake->chunk != NULL && intake->chunk->refs == 1 &&
      intake->begin == intake->end)
    intake_end (intake);
}
