/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * chunk.h: tracks the state of each chunk that is in flight for a resync or for
 * "duetctl verify".
 */
#ifndef DUET_CORE_CHUNK_H
#define DUET_CORE_CHUNK_H

#include "core.h"

enum {
  /* Maximum number of frames per chunk: one for each block. */
  CORE_CHUNK_FRAMES = 64,
  /* Number of extra chunks that may be in the hashing stage, on top of the
   * limit on chunks in flight (resync_speed_window).
   */
  CORE_CHUNKS_HASHED = 4,
};

/*
 * A chunk of a resync:
 *
 *   FREE -> [HASHING -> HASHED ->] LOCKING -> READING -> SENT -> FREE
 *
 * A chunk of a verify keeps its range locked while it is hashed:
 *
 *   FREE -> LOCKING -> [HASHING ->] READING -> FREE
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
  bool stale;       /* the link was lost, so the result is ignored */
  bool buffer_busy; /* queued frames use the buffer, until EV_CHUNK_FREE */
  /* Blocks that clients have written since work on the chunk began, and that
   * were recorded as dirty instead of being sent to the peer.
   */
  uint64_t deferred;
  uint64_t number;
  uint64_t offset, length; /* bytes */
  uint32_t unacked;        /* number of unacknowledged frames */
  uint64_t since_ms;       /* time of the last state change, except to FREE */
  /* Bytes of client writes that were in flight when the chunk was sent. */
  uint64_t client_bytes;
};

/* Initializes a chunk.  Its state remains FREE. */
void chunk_begin (struct core *core, uint32_t slot, uint64_t number,
                  bool verify);
void chunk_enter (struct core *core, uint32_t slot, enum chunk_state next);
/* Counts a sent frame.  HAS_DATA is true if the frame uses the chunk's buffer.
 */
void chunk_frame (struct core *core, uint32_t slot, bool has_data);
/* Counts an acknowledged frame.  After the last one, frees the chunk and
 * returns true.
 */
bool chunk_acked (struct core *core, uint32_t slot);
void chunk_buffer_free (struct core *core, uint32_t slot);
/* Aborts the chunk, because the link was lost. */
void chunk_lost (struct core *core, uint32_t slot);
/* Called for a client's write that set dirty bits instead of being sent to the
 * peer.  Records the written blocks in each active chunk that they overlap.
 */
void chunks_note_deferred (struct core *core, uint64_t offset, uint64_t length);
/* Returns the blocks that chunks_note_deferred has recorded, and clears them.
 */
uint64_t chunk_take_deferred (struct core *core, uint32_t slot);
void chunk_ask_hashes (struct core *core, uint32_t slot);
bool chunk_lock (struct core *core, uint32_t slot);
void chunk_read (struct core *core, uint32_t slot, uint64_t blocks);
bool chunk_locked (struct core *core, uint32_t slot);
bool chunk_any_busy (const struct core *core);

#endif /* DUET_CORE_CHUNK_H */
