/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * write-ring.c: see write-ring.h.  Each change becomes valid with one atomic
 * store, after all that it refers to.
 *
 * The data of a write is in one piece, and follows that of the previous write,
 * or begins at position 0.  The end of the data never reaches its beginning
 * from below, so equal positions mean that there is no data.
 */
#include <assert.h>
#include <string.h>

#include "nbd/nbd-protocol.h"
#include "write-ring.h"

#define RING_MAGIC UINT64_C (0x3167697274657564)

size_t
write_ring_size (uint32_t capacity, uint32_t bytes)
{
  return sizeof (struct write_ring) +
    (size_t) capacity * sizeof (struct ring_write) + bytes;
}

void
write_ring_init (struct write_ring *ring, uint32_t capacity, uint32_t bytes)
{
  ring->capacity = capacity;
  ring->bytes = bytes;
  ring->magic = RING_MAGIC;
}

const struct ring_write *
write_ring_get (const struct write_ring *ring, uint64_t number)
{
  return &ring->writes[number % ring->capacity];
}

const uint8_t *
write_ring_data (const struct write_ring *ring, uint64_t number)
{
  return (const uint8_t *) &ring->writes[ring->capacity] +
    write_ring_get (ring, number)->at;
}

static struct ring_write *
write_at (struct write_ring *ring, uint64_t number)
{
  return (struct ring_write *) write_ring_get (ring, number);
}

static uint32_t
bytes_of (const struct ring_write *write)
{
  return write->command == NBD_CMD_WRITE ? write->length : 0;
}

/* An empty ring begins anew, so that a light load touches few pages. */
static void
skip_free (struct write_ring *ring)
{
  uint64_t first = ring->first;

  while (first < ring->next && write_ring_get (ring, first)->state == RING_FREE)
    first++;
  if (first >= ring->next)
    ring->next = first = 0;
  ring->first = first;
}

static bool
is_valid (const struct write_ring *ring, const struct ring_write *write)
{
  return write->state <= RING_STORED && write->length > 0 &&
    (uint64_t) write->at + bytes_of (write) <= ring->bytes &&
    (write->command == NBD_CMD_WRITE || write->command == NBD_CMD_TRIM ||
     write->command == NBD_CMD_WRITE_ZEROES);
}

bool
write_ring_recover (struct write_ring *ring, size_t size)
{
  if (size < sizeof *ring || ring->magic != RING_MAGIC || ring->capacity == 0 ||
      size != write_ring_size (ring->capacity, ring->bytes) ||
      (ring->next > ring->first && ring->next - ring->first > ring->capacity))
    return false;
  for (uint64_t number = ring->first; number < ring->next; number++) {
    struct ring_write *write = write_at (ring, number);

    if (!is_valid (ring, write))
      return false;
    if (write->state == RING_BEGUN)
      write->state = RING_FREE;
  }
  skip_free (ring);
  return true;
}

/* The turn file can lag behind the ring, after "duetctl take". */
bool
write_ring_belongs_to (const struct write_ring *ring, uint64_t turn)
{
  return turn != 0 && turn <= ring->turn;
}

/* -------------------------------------------------------------------- room */

/* Returns the end of the data if BYTES fit there, or else RING_NONE. */
static uint32_t
room_at_end (const struct write_ring *ring, uint32_t bytes)
{
  const struct ring_write *last = write_ring_get (ring, ring->next - 1);
  const uint32_t begin = write_ring_get (ring, ring->first)->at;
  const uint32_t end = last->at + bytes_of (last);

  return bytes <= (end < begin ? begin - 1 : ring->bytes) - end ? end
                                                                : RING_NONE;
}

uint32_t
write_ring_room (const struct write_ring *ring, uint32_t bytes)
{
  if (write_ring_is_empty (ring))
    return bytes <= ring->bytes ? 0 : RING_NONE;
  if (ring->next - ring->first == ring->capacity)
    return RING_NONE;

  const uint32_t begin = write_ring_get (ring, ring->first)->at;
  const uint32_t end = room_at_end (ring, bytes);
  const bool has_wrapped = write_ring_get (ring, ring->next - 1)->at < begin;

  return end == RING_NONE && !has_wrapped && bytes < begin ? 0 : end;
}

uint32_t
write_ring_room_after (const struct write_ring *ring, uint64_t number,
                       uint32_t bytes)
{
  return number + 1 == ring->next ? room_at_end (ring, bytes) : RING_NONE;
}

/* ----------------------------------------------------------------- changes */

uint64_t
write_ring_add (struct write_ring *ring, const struct ring_write *write,
                const void *data)
{
  const uint64_t number = ring->next;

  assert (write->at == write_ring_room (ring, bytes_of (write)));
  *write_at (ring, number) = (struct ring_write){ .offset = write->offset,
                                                  .length = write->length,
                                                  .at = write->at,
                                                  .command = write->command,
                                                  .flags = write->flags,
                                                  .state = RING_BEGUN };
  if (bytes_of (write) > 0)
    memcpy ((uint8_t *) write_ring_data (ring, number), data, write->length);
  ring->next = number + 1;
  return number;
}

void
write_ring_append (struct write_ring *ring, uint64_t number, const void *data,
                   uint32_t bytes)
{
  struct ring_write *write = write_at (ring, number);

  assert (write_ring_room_after (ring, number, bytes) != RING_NONE);
  memcpy ((uint8_t *) write_ring_data (ring, number) + write->length, data,
          bytes);
  write->length += bytes;
}

void
write_ring_mark (struct write_ring *ring, uint64_t number,
                 enum ring_state state)
{
  assert (number >= ring->first && number < ring->next);
  write_at (ring, number)->state = state;
  if (state == RING_FREE && number == ring->first)
    skip_free (ring);
}
