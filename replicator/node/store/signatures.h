/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * signatures.h: finds the blocks of a disk that change when a file system is
 * mounted, a RAID is assembled or a volume group is changed: superblocks,
 * labels and partition tables.
 */
#ifndef DUET_SIGNATURES_H
#define DUET_SIGNATURES_H

#include <stdint.h>

enum { SIGNATURE_BLOCK = 4096 };

/* Finds the blocks that may hold superblocks, labels or partition tables.
 * Stores their offsets in OFFSETS and returns their number.  FD is a disk of
 * SIZE bytes.  The offsets are ascending multiples of SIGNATURE_BLOCK.  If
 * there are more than MAX, the least important kinds of superblock are left
 * out.
 */
uint32_t signatures_find (int fd, uint64_t size, uint64_t *offsets,
                          uint32_t max);

#endif /* DUET_SIGNATURES_H */
