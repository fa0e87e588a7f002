/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * chunk.h: the chunks that a resync sends and a verify compares, and their
 * transitions.
 */
#ifndef DUET_CORE_CHUNK_H
#define DUET_CORE_CHUNK_H

#include "core.h"

/*
 * A chunk of a resync:
 *
 *   FREE -> [HASHING -> HASHED ->] LOCKING -> READING -> SENT -> FREE
 *
 * A chunk of a verify keeps its range locked while it is hashed:
 *
 *   FREE -> LOCKING -> HASHING -> READING -> FREE
 */
enum chunk_state {
  CHUNK_FREE,
  CHUNK_HASHING, /* the peer is asked for the hashes */
  CHUNK_HASHED,
  CHUNK_LOCKING, /* waits for its range lock */
  CHUNK_READING,
  CHUNK_SENT, /* waits for its acknowledgements */
};

struct chunk {
  enum chunk_state state;
  bool compare;
  bool verify;
  bool stale;       /* its link was lost: drop the result */
  bool buffer_busy; /* until EV_CHUNK_FREE */
  uint64_t later;   /* blocks that clients wrote meanwhile: dirty, not sent */
  uint64_t number;
  uint64_t offset, length; /* bytes */
  uint32_t unacked;        /* frames */
  uint64_t since_ms;       /* when it entered its last state other than FREE */
  uint64_t ahead_bytes;    /* clients' bytes in flight when it was sent */
};

/* Initializes a chunk.  Its state remains FREE. */
void chunk_begin (struct core *core, uint32_t slot, uint64_t number,
                  bool verify);
void chunk_enter (struct core *core, uint32_t slot, enum chunk_state next);
/* A frame of the chunk is sent; HAS_DATA: from its buffer. */
void chunk_frame (struct core *core, uint32_t slot, bool has_data);
/* A frame is acknowledged.  True: it was the last one, the chunk is FREE. */
bool chunk_acked (struct core *core, uint32_t slot);
void chunk_buffer_free (struct core *core, uint32_t slot);
/* The link is lost. */
void chunk_lost (struct core *core, uint32_t slot);
/* Records a client's write that was marked dirty and not sent, in each chunk
 * that it overlaps.
 */
void chunks_wrote (struct core *core, uint64_t offset, uint64_t length);
/* Returns the blocks that chunks_wrote has recorded, and clears them. */
uint64_t chunk_take_later (struct core *core, uint32_t slot);

#endif /* DUET_CORE_CHUNK_H */
