/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * meta.h: encoding of the metadata file: two superblock slots and the
 * pages of the region map.  Pure: bytes in, bytes out.  The layout is
 * described at the head of meta.c and in docs/dev/disk-format.md.
 */
#ifndef DUET_CORE_META_H
#define DUET_CORE_META_H

#include <stdint.h>

#include "bitmaps-sizes.h"
#include "generation.h"

enum {
  META_SLOT = 4096, /* bytes of a superblock slot */
  META_SLOTS = 2,
  META_PAGE = 4096,        /* bytes of a map page on disk */
  META_MAP_OFFSET = 16384, /* first map page */
  META_VERSION = 1,
  META_DISK_NAME = 112, /* bytes, with the terminating zero */
  META_SAMPLES = 16,
  META_SAMPLE_BYTES = 4096,
  /* Maximum number of unreadable ranges in a superblock. */
  META_UNREADABLE = 120,
};

/* Ranges of the data that cannot be read, ascending, without overlaps. */
struct meta_unreadable {
  uint32_t count;
  struct meta_range {
    uint64_t offset, length;
    /* True if the data file has wrong content in this range, even if it can be
     * read.  False if the disk gave a read error there.
     */
    bool invalid;
  } ranges[META_UNREADABLE];
};

/* Identifies a node's data, in case file= later refers to another disk: the
 * permanent name of the disk, and hashes of blocks that were not being written.
 */
struct meta_disk {
  char name[META_DISK_NAME]; /* "": the disk has no permanent name */
  uint32_t sample_count;
  struct {
    uint64_t offset, hash;
  } samples[META_SAMPLES]; /* sorted by offset */
};

#define META_REASONS(X)                           \
  X (META_OK, "ok")                               \
  X (META_EMPTY, "never written")                 \
  X (META_BAD_MAGIC, "not duet metadata")         \
  X (META_BAD_VERSION, "written by a newer duet") \
  X (META_BAD_CRC, "checksum mismatch")           \
  X (META_BAD_VALUE, "a field is out of range")
#define META_REASON_ENUM(name, text) name,
enum meta_reason { META_REASONS (META_REASON_ENUM) META_REASON_COUNT };

const char *meta_reason_text (enum meta_reason reason);

/* Is SIZE a power of two from BITMAPS_CHUNK to 1 GiB? */
bool meta_is_region_size (uint32_t size);

/* Encodes RECORD as a superblock slot.  SEQUENCE increases by one at each
 * write.
 */
void meta_encode (const struct gen_record *record, uint64_t sequence,
                  uint8_t slot[META_SLOT]);
enum meta_reason meta_decode (const uint8_t slot[META_SLOT],
                              struct gen_record *record, uint64_t *sequence);

/* These functions access the optional parts of a superblock: the identity of
 * the disk, and the unreadable ranges.  Call a put function after meta_encode
 * has filled SLOT.  Call a get function after meta_decode has accepted SLOT.
 */
void meta_put_disk (uint8_t slot[META_SLOT], const struct meta_disk *disk);
void meta_get_disk (const uint8_t slot[META_SLOT], struct meta_disk *disk);
void meta_put_unreadable (uint8_t slot[META_SLOT],
                          const struct meta_unreadable *unreadable);
void meta_get_unreadable (const uint8_t slot[META_SLOT],
                          struct meta_unreadable *unreadable);

/* Decodes the newer valid slot, and sets *SLOT to its index.  Write the other
 * slot next.
 *
 * If neither slot is valid, returns the worse error; META_EMPTY only if both
 * are all zeros.  A slot with a correct checksum and META_BAD_VERSION or
 * META_BAD_VALUE was not torn by a crash.  That error is returned even if the
 * other slot is valid.
 */
enum meta_reason meta_newest (const uint8_t slots[META_SLOTS * META_SLOT],
                              struct gen_record *record, uint64_t *sequence,
                              unsigned *slot);

/* One page of the region map: BITS is BITMAPS_PAGE_BYTES long. */
void meta_encode_page (uint32_t page, const uint8_t *bits,
                       uint8_t out[META_PAGE]);
/* For a damaged page, sets all BITS and returns false.  For a page that was
 * never written (all zeros), clears all BITS and returns true.
 */
bool meta_decode_page (uint32_t page, const uint8_t in[META_PAGE],
                       uint8_t *bits);

/* The write counters of both nodes, as one node stores them (write-counter.c).
 */
struct meta_count {
  uint32_t own;  /* 0: never counted; META_UNKNOWN: the page was damaged */
  uint32_t peer; /* the peer's newest known counter; 0: none */
};

#define META_UNKNOWN UINT32_MAX

/* Page 0 also holds the write counters.  Call meta_encode_count after
 * meta_encode_page.  Call meta_decode_count before meta_decode_page.
 *
 * meta_decode_count extracts the counters and converts PAGE to an ordinary map
 * page.  It returns false if the page has no counters or is damaged;
 * meta_decode_page detects the damage.
 */
void meta_encode_count (struct meta_count count, uint8_t page[META_PAGE]);
bool meta_decode_count (uint8_t page[META_PAGE], struct meta_count *count);

#endif /* DUET_CORE_META_H */
