/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * discard.h: gives up this copy in favour of the peer's after a fork.
 */
#ifndef DUET_CORE_DISCARD_H
#define DUET_CORE_DISCARD_H

#include "core.h"

/* The snapshot of the overruled state. */
struct discard {
  bool snapshot_busy;
  uint64_t snapshot_done; /* id of the last one that was made or has failed */
};

uint32_t discard_fencing (const struct core *core);
void discard_begin (struct core *core, bool overruled);
enum reason discard_if_decided (struct core *core);
bool discard_is_peers_turn (const struct core *core);
void discard_note_target (struct core *core);
bool discard_is_overruled (const struct core *core);
bool discard_awaits_snapshot (const struct core *core);
void discard_advance (struct core *core);
void discard_snapshot_done (struct core *core, uint64_t id);

#endif /* DUET_CORE_DISCARD_H */
