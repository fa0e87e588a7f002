/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-source.h: the sending side of a resync.  The same code does a
 * "reconcile", in which neither copy is outdated, and only the differences left
 * by interrupted writes are repaired.
 */
#ifndef DUET_CORE_RESYNC_SOURCE_H
#define DUET_CORE_RESYNC_SOURCE_H

#include "core.h"

enum {
  /* Maximum number of frames per chunk: one for each block. */
  CORE_CHUNK_FRAMES = 64,
  /* Number of extra chunks that may be in the hashing stage, on top of the
   * limit on chunks in flight (speed_window).
   */
  CORE_CHUNKS_HASHED = 4,
};

void source_start (struct core *core);
void source_reset (struct core *core);
void source_advance (struct core *core);
void source_joined (struct core *core);
void on_chunk_done (struct core *core, const struct core_event *event);
void on_marks (struct core *core, const struct wire_frame *frame,
               const uint8_t *payload);
void on_hash_reply (struct core *core, const struct wire_frame *frame);

#endif /* DUET_CORE_RESYNC_SOURCE_H */
