/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * active-regions.h: clears the region bits of idle regions.
 */
#ifndef DUET_CORE_ACTIVE_REGIONS_H
#define DUET_CORE_ACTIVE_REGIONS_H

#include "core.h"

struct clearing {
  uint64_t next_ms; /* time of the next scan for idle regions */
  /* When this node became the backup.  Reset to 0 once the region bits from its
   * time as primary are cleared.
   */
  uint64_t demoted_ms;
  /* The working set has the writes since this time; 0: there is none. */
  uint64_t in_sync_ms;
  uint64_t share_bytes; /* of the disk's working sets; 0: there is no limit */
  uint64_t evicted_ms;  /* evict_for_sample has covered the writes until then */
  uint32_t waited;   /* writes that waited for a new bit since the last scan */
  uint64_t burst_ms; /* when that number was last above the limit */
  uint32_t woken;    /* writes to an idle region since the last scan */
  bool has_more;     /* the last WIRE_CLEAR was full, and the next is due */
  uint64_t regions[WIRE_REGIONS_MAX]; /* payload of WIRE_CLEAR */
};

void active_regions_on_budget (struct core *core,
                               const struct core_budget *budget);
struct core_range
active_regions_changed_part (const struct core *core, struct core_range range,
                             const struct core_hole_edges *holes);
void active_regions_use (struct core *core, struct core_range range);
bool active_regions_set (struct core *core, uint64_t offset, uint64_t length);
void active_regions_switched (struct core *core);
void active_regions_link_lost (struct core *core);
void active_regions_advance (struct core *core);
bool active_regions_tick (struct core *core);
uint64_t active_regions_deadline (const struct core *core);
void active_regions_on_clear (struct core *core, const struct wire_frame *frame,
                              const uint8_t *payload);

#endif /* DUET_CORE_ACTIVE_REGIONS_H */
