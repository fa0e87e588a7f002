/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * store-events.h: results of operations on this node's files.
 */
#ifndef DUET_CORE_STORE_EVENTS_H
#define DUET_CORE_STORE_EVENTS_H

#include "core.h"

void store_events_on_local_done (struct core *core,
                                 const struct core_event *event);
void store_events_on_synced (struct core *core, const struct core_event *event);
void store_events_on_flushed (struct core *core,
                              const struct core_event *event);
void store_events_on_map (struct core *core, const struct core_event *event);
void store_events_on_superblock (struct core *core,
                                 const struct core_event *event);
void store_events_on_progress (struct core *core);
void store_events_on_busy (struct core *core);
void store_events_on_back (struct core *core);

#endif /* DUET_CORE_STORE_EVENTS_H */
