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
  /* The ids of the last one that was made, and of the last one that failed. */
  uint64_t snapshot_done, snapshot_failed;
};

bool overruled_is_pending (const struct core *core);
bool overruled_is_stuck (const struct core *core);
bool overruled_awaits_snapshot (const struct core *core);
void overruled_advance (struct core *core);
void overruled_snapshot_done (struct core *core, uint64_t id, bool is_made);

#endif /* DUET_CORE_OVERRULED_H */
