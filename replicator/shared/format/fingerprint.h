/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fingerprint.h: hashes and file times of a node's data, as the node last wrote
 * it.  At the next start, they show whether another program has changed the
 * data.  These functions do no I/O.
 *
 * The metadata file has two slots for the fingerprint, which are written in
 * turn.  The valid slot with the higher number is the newest.  Older releases
 * do not update the slots.  The sequence number of their superblocks then shows
 * that the fingerprint is out of date.
 */
#ifndef DUET_CORE_FINGERPRINT_H
#define DUET_CORE_FINGERPRINT_H

#include <stdint.h>

enum {
  FINGERPRINT_SLOT = 4096, /* bytes */
  FINGERPRINT_SLOTS = 2,
  FINGERPRINT_OFFSET = 8192, /* of slot 0 in the metadata file */
  FINGERPRINT_BLOCKS = 120,
  FINGERPRINT_BLOCK_BYTES = 4096,
  FINGERPRINT_HASHES = 3,
  FINGERPRINT_SAMPLES = 13,
};

/* Identity and times of a regular file; zeros for a block device. */
struct file_times {
  uint64_t inode;
  uint64_t born_s, changed_s; /* btime and mtime */
  uint32_t born_ns, changed_ns;
  uint64_t status_s; /* ctime, which is not saved */
  uint32_t status_ns;
};

/* A block that was written recently; see write-samples.c. */
struct fingerprint_sample {
  uint64_t offset;
  uint32_t hash; /* 0: the entry is unused */
};

/* A block that holds a superblock, label or partition table. The XXH3 hashes of
 * its most recent contents are stored, newest first, because after a crash the
 * last write may not have reached the disk. Unused hashes are 0.
 */
struct signature_block {
  uint64_t offset;
  uint64_t hashes[FINGERPRINT_HASHES];
};

struct fingerprint {
  uint64_t number;       /* counts saves of the fingerprint; 0: none exists */
  uint64_t sequence;     /* superblock sequence number at this save */
  uint32_t counted;      /* the node's write counter at this save */
  uint64_t written_s;    /* time of this save, in seconds since 1970 */
  uint8_t boot[16];      /* the kernel's boot id */
  bool stopped;          /* clean shutdown: no write has followed "file" */
  uint32_t checksums_id; /* of those that this run keeps; 0: none */
  struct file_times file;
  uint32_t count;
  struct signature_block blocks[FINGERPRINT_BLOCKS];
  struct fingerprint_sample samples[FINGERPRINT_SAMPLES];
};

void fingerprint_encode (const struct fingerprint *fingerprint,
                         uint8_t slot[FINGERPRINT_SLOT]);
/* Decodes the newest valid slot, and sets *SLOT to its index.  Returns false if
 * neither slot is valid.
 */
bool
fingerprint_newest (const uint8_t slots[FINGERPRINT_SLOTS * FINGERPRINT_SLOT],
                    struct fingerprint *fingerprint, unsigned *slot);

/* SAVED are the times of the data file at some moment before its node crashed.
 * Do the times FOUND show that another program has replaced the file since?
 */
bool fingerprint_is_replaced (const struct file_times *saved,
                              const struct file_times *found);

#endif /* DUET_CORE_FINGERPRINT_H */
