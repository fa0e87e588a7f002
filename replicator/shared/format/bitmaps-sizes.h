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

#endif /* DUET_BITMAPS_SIZES_H */
