/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * clean-stop.h: ends the link and seals the copy when the node stops.
 */
#ifndef DUET_CORE_CLEAN_STOP_H
#define DUET_CORE_CLEAN_STOP_H

#include "core.h"

struct clean_stop {
  uint64_t bye_ms; /* the link ends at this time at the latest */
  bool syncs;      /* the last fdatasync was requested */
};

void clean_stop_begin (struct core *core);
void clean_stop_advance (struct core *core);
uint64_t clean_stop_deadline (const struct core *core);

#endif /* DUET_CORE_CLEAN_STOP_H */
