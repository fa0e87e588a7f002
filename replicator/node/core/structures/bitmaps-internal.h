/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * bitmaps-internal.h: private to bitmaps.c and bitmaps-regions.c.
 */
#ifndef DUET_CORE_BITMAPS_INTERNAL_H
#define DUET_CORE_BITMAPS_INTERNAL_H

#include "bitmaps.h"

enum {
  PAGE_REGIONS = BITMAPS_PAGE_BYTES * 8,
};

struct bitmaps {
  uint64_t size;        /* bytes */
  uint32_t region_size; /* bytes */
  uint64_t blocks;      /* size in blocks, rounded up */
  uint64_t chunks;      /* size in chunks, rounded up */
  uint64_t regions;
  uint32_t pages;

  /* One dirty bit per block.  Each word holds the 64 bits of one chunk. */
  uint64_t *block_map;
  uint64_t *compare_map; /* one bit per chunk: it must be compared */
  uint64_t *dirty_map;   /* one bit per chunk: it has a dirty block */
  uint64_t *summary; /* one bit per word of these two: one of them is not 0 */
  uint64_t compare_chunks;   /* number of bits set in compare_map */
  bool compares_only_active; /* bitmaps_compare_active has set all of them */
  /* Number of bits set in block_map, except in chunks to compare. */
  uint64_t dirty_blocks;

  uint8_t *map;
  uint8_t *durable;
  uint8_t *taken;
  uint8_t *ahead;
  bool has_ahead; /* "ahead" may have set bits */
  /* Regions written since then are the working set; 0: there is none. */
  uint64_t working_ms;
  uint64_t set_regions; /* number of bits set in "map" */
  uint64_t cleared_regions;
  /* Number of bits set in "map" that are neither durable nor being saved. */
  uint64_t urgent_regions;
  /* The pages wanted_first to wanted_last must be saved. */
  bool wanted;
  uint32_t wanted_first;
  uint32_t wanted_last;
  /* The pages taken_first to taken_last are being written. */
  bool taking;
  uint32_t taken_first;
  uint32_t taken_last;

  uint32_t *users;       /* per region: writes in flight */
  uint64_t *last_use_ms; /* per region */
  uint64_t cursor;       /* region where bitmaps_clear_idle goes on */
};

/* A half-open range of blocks, chunks or regions. */
struct span {
  uint64_t first;
  uint64_t end;
};

static inline uint64_t
divide_up (uint64_t n, uint64_t unit)
{
  return n / unit + (n % unit != 0);
}

static inline bool
get_region (const uint8_t *map, uint64_t region)
{
  return map[region / 8] >> (region % 8) & 1;
}

/* ------------------------------------------------------------- bitmaps.c */

/* Returns the blocks, chunks or regions that a byte range touches.  UNIT is
 * their size in bytes.
 */
struct span bitmaps_touched (const struct bitmaps *bitmaps, uint64_t offset,
                             uint64_t length, uint64_t unit);

/* Does any chunk of the region have a dirty bit or a compare bit set? */
bool bitmaps_region_marked (const struct bitmaps *bitmaps, uint64_t region);

/* ----------------------------------------------------- bitmaps-regions.c */

/* Sets a region's bit.  Returns true if the bit is already durable. */
bool bitmaps_set_region (struct bitmaps *bitmaps, uint64_t region);

/* For bitmaps_grow: copies the state of the region map to ROOM. */
void bitmaps_grow_regions (const struct bitmaps *bitmaps, struct bitmaps *room);

/* The region map's part of bitmaps_check. */
void bitmaps_check_regions (const struct bitmaps *bitmaps);

#endif /* DUET_CORE_BITMAPS_INTERNAL_H */
