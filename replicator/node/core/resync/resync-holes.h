/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-holes.h: a resync or a verify skips chunks that are holes on both
 * nodes.
 */
#ifndef DUET_CORE_RESYNC_HOLES_H
#define DUET_CORE_RESYNC_HOLES_H

#include "core/structures/bitmaps.h"
#include "core.h"

struct holes {
  enum {
    HOLES_OFF,
    HOLES_NEXT,  /* continue with the next range */
    HOLES_HERE,  /* waiting for EV_HOLES */
    HOLES_THERE, /* waiting for the peer's WIRE_HOLES */
  } phase;
  bool asked;      /* target: a request of the peer is in progress */
  bool for_verify; /* the search ends after this range, and changes no bitmap */
  bool by_regions; /* the peer has release 0.8: a bit stands for a region */
  uint64_t first, end; /* the chunks that "bits" describes */
  uint64_t next_data;  /* the chunks from "end" up to this one are holes */
  uint64_t ticket;     /* number of the newest ACT_HOLES */
  uint64_t since_ms;
  uint8_t bits[BITMAPS_PAGE_BYTES];
};

void resync_holes_start (struct core *core);
void resync_holes_search (struct core *core, uint64_t first);
uint64_t resync_holes_searched (const struct core *core);
uint64_t resync_holes_skip (const struct core *core, uint64_t chunk);
bool resync_holes_wanted (const struct core *core);
void resync_holes_reset (struct core *core);
void resync_holes_advance (struct core *core);
void resync_holes_on_request (struct core *core,
                              const struct wire_frame *frame);
void resync_holes_on_found (struct core *core, const struct core_event *event);
void resync_holes_on_reply (struct core *core, const struct wire_frame *frame,
                            const uint8_t *payload);

#endif /* DUET_CORE_RESYNC_HOLES_H */
