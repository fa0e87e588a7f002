/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-source.h: the sending side of a resync.  The same code does a
 * "reconcile", in which neither copy is outdated, and only the differences left
 * by interrupted writes are repaired.
 */
#ifndef DUET_CORE_RESYNC_SOURCE_H
#define DUET_CORE_RESYNC_SOURCE_H

#include "core.h"

void source_start (struct core *core);
void source_reset (struct core *core);
void on_marks (struct core *core, const struct wire_frame *frame,
               const uint8_t *payload);

void on_hash_reply (struct core *core, const struct wire_frame *frame);
void on_chunk_done (struct core *core, const struct core_event *event);
void source_advance (struct core *core);
void source_joined (struct core *core);

#endif /* DUET_CORE_RESYNC_SOURCE_H */
