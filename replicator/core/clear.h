/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * clear.h: regions that nobody writes any more are cleared.
 */
#ifndef DUET_CORE_CLEAR_H
#define DUET_CORE_CLEAR_H

#include "core.h"

/* The bits of regions that are cleared.  Everybody reads it as
 * core->clearing.
 */
struct clearing {
  uint64_t next_ms;    /* when idle regions are looked for again */
  uint64_t demoted_ms; /* when the peer became primary, while regions that were
                         written before are set; 0: none */
  uint64_t regions[WIRE_REGIONS_MAX]; /* the last ones, for WIRE_CLEAR */
};

void clear_tick (struct core *core);
void clear_switched (struct core *core);
void clear_lost (struct core *core);
uint64_t clear_deadline (const struct core *core);
void on_clear (struct core *core, const struct wire_frame *frame,
               const uint8_t *payload);

#endif /* DUET_CORE_CLEAR_H */
