/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * write-ring.h: with write-back=yes, the unflushed writes in the order of their
 * arrival, in memory that outlives the proxy's process.  The process may be
 * killed between any two instructions.  Its successor sends the writes again
 * that a client may have an answer for.
 *
 * The caller provides the memory.  This module makes no system calls.  The
 * simulator runs the same code.
 */
#ifndef DUET_WRITE_RING_H
#define DUET_WRITE_RING_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

enum ring_state {
  RING_FREE,
  RING_BEGUN,    /* nobody has answered the write */
  RING_PROMISED, /* only the proxy has */
  RING_STORED,   /* a node has, but has not flushed it */
};

/* A write, trim or zeroing. */
struct ring_write {
  uint64_t offset;
  _Atomic uint32_t length;
  uint32_t at;             /* position of its data */
  uint16_t command, flags; /* as in NBD; only NBD_CMD_WRITE has data */
  _Atomic uint32_t state;  /* enum ring_state */
};

/* The next release reads this format after a crash.  A change needs a new magic
 * number, and code that reads the old one.
 */
struct write_ring {
  _Atomic uint64_t magic;
  uint32_t capacity, bytes;
  _Atomic uint64_t turn; /* the proxy's newest turn; the caller sets it */
  _Atomic uint64_t first, next; /* the numbers of the writes */
  struct ring_write writes[];   /* the data follows */
};

#define RING_NONE UINT32_MAX

/* Returns the size of a ring for CAPACITY writes with BYTES of data. */
size_t write_ring_size (uint32_t capacity, uint32_t bytes);
/* Formats memory that is all zeros. */
void write_ring_init (struct write_ring *ring, uint32_t capacity,
                      uint32_t bytes);
/* Checks the SIZE bytes that a predecessor has left, and removes the writes
 * that have no answer.  Returns false if the memory is not a ring.
 */
bool write_ring_recover (struct write_ring *ring, size_t size);
/* May the writes be sent in TURN, which is from the turn file?  In a newer one,
 * they could overwrite what another host has written in between.
 */
bool write_ring_belongs_to (const struct write_ring *ring, uint64_t turn);

static inline bool
write_ring_is_empty (const struct write_ring *ring)
{
  return ring->first >= ring->next;
}

/* Returns the position that the next write with BYTES of data gets, or
 * RING_NONE if there is no room.
 */
uint32_t write_ring_room (const struct write_ring *ring, uint32_t bytes);
/* Copies WRITE, whose "at" is from write_ring_room, in the state RING_BEGUN.
 * Returns its number.
 */
uint64_t write_ring_add (struct write_ring *ring,
                         const struct ring_write *write, const void *data);
/* Returns the position at which BYTES can be appended to the write NUMBER, or
 * RING_NONE.
 */
uint32_t write_ring_room_after (const struct write_ring *ring, uint64_t number,
                                uint32_t bytes);
void write_ring_append (struct write_ring *ring, uint64_t number,
                        const void *data, uint32_t bytes);
/* RING_FREE removes the write.  Of two writes that overlap and have an answer,
 * remove the older one first.
 */
void write_ring_mark (struct write_ring *ring, uint64_t number,
                      enum ring_state state);

/* NUMBER is from ring->first up to ring->next. */
const struct ring_write *write_ring_get (const struct write_ring *ring,
                                         uint64_t number);
const uint8_t *write_ring_data (const struct write_ring *ring, uint64_t number);

#endif /* DUET_WRITE_RING_H */
