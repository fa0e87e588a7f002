/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * bitmaps-sizes.h: the units of the bitmaps.  They are part of the formats on
 * disk and on the link.
 */
#ifndef DUET_BITMAPS_SIZES_H
#define DUET_BITMAPS_SIZES_H

enum {
  BITMAPS_BLOCK = 4096,               /* bytes */
  BITMAPS_CHUNK = 64 * BITMAPS_BLOCK, /* bytes: 256 KiB */
  BITMAPS_PAGE_BYTES = 4080,          /* bytes of region bits in a map page */
};

/* Neighbouring regions whose bits are set together while they are busy. */
struct bitmaps_group {
  uint32_t regions; /* in each group; 0: there are no groups */
  uint32_t busy;    /* so many recently written regions make a group busy */
};

#endif /* DUET_BITMAPS_SIZES_H */
