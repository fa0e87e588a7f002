/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * overruled.h: the snapshot of an overruled copy.
 */
#ifndef DUET_CORE_OVERRULED_H
#define DUET_CORE_OVERRULED_H

#include "core.h"

/* The snapshot of the overruled state. */
struct overruled {
  bool snapshot_busy;
  uint64_t snapshot_done; /* id of the last one that was made or has failed */
};

bool overruled_is_pending (const struct core *core);
bool overruled_awaits_snapshot (const struct core *core);
void overruled_advance (struct core *core);
void overruled_snapshot_done (struct core *core, uint64_t id);

#endif /* DUET_CORE_OVERRULED_H */
