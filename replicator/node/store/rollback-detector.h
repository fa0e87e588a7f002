/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rollback-detector.h: notices a `zfs rollback` below a running node.  Only
 * metafile.c uses it, under its lock.
 */
#ifndef DUET_ROLLBACK_DETECTOR_H
#define DUET_ROLLBACK_DETECTOR_H

#include <stddef.h>
#include <stdint.h>

/* The blocks of the metadata file that never get an earlier content again. */
enum rollback_block {
  ROLLBACK_SUPERBLOCK,
  ROLLBACK_WRITE_COUNTER, /* the first page of the region map */
  ROLLBACK_BLOCKS,
};

struct rollback_detector {
  bool enabled;
  struct written_block {
    uint64_t offset, hash;
    size_t length; /* 0: the content is unknown */
  } blocks[ROLLBACK_BLOCKS];
};

/* Enables the detector if the metadata file FD is on ZFS. */
void rollback_detector_start (struct rollback_detector *detector, int fd);

/* Records what BLOCK contains now.  After a failed write, LENGTH is 0. */
void rollback_detector_note (struct rollback_detector *detector,
                             enum rollback_block block, const void *content,
                             size_t length, uint64_t offset);

/* Returns true if the file FD has lost what was last written to a block. */
bool rollback_detector_check (const struct rollback_detector *detector, int fd);

#endif /* DUET_ROLLBACK_DETECTOR_H */
