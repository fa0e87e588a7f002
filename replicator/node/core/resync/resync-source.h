/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-source.h: the sending side of a resync.  The same code does a
 * "reconcile", in which neither copy is outdated, and only the differences left
 * by interrupted writes are repaired.
 */
#ifndef DUET_CORE_RESYNC_SOURCE_H
#define DUET_CORE_RESYNC_SOURCE_H

#include "core.h"

void resync_source_start (struct core *core);
void resync_source_reset (struct core *core);
void resync_source_on_marks (struct core *core, const struct wire_frame *frame,
                             const uint8_t *payload);

void resync_source_on_hash_reply (struct core *core,
                                  const struct wire_frame *frame);
void resync_source_on_chunk_done (struct core *core,
                                  const struct core_event *event);
void resync_source_advance (struct core *core);
void resync_source_joined (struct core *core);

#endif /* DUET_CORE_RESYNC_SOURCE_H */
