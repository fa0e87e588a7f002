/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * checksum.h: the checksums of a copy's blocks, on disk and in the memory
 * that a node shares with its local proxy.  docs/dev/disk-format.md has the
 * layout.
 *
 * A chunk has the checksums of 64 blocks, and a page has 15 chunks.  Page 0 of
 * the file of checksums is its header.  The marks in the metadata have one bit
 * for each page.  All three kinds of pages end with the same label.
 */
#ifndef DUET_CHECKSUM_H
#define DUET_CHECKSUM_H

#include <stdatomic.h>
#include <stdint.h>

enum {
  CHECKSUM_BLOCK = 4096, /* bytes of data for one checksum */
  CHECKSUM_CHUNK_BLOCKS = 64,
  CHECKSUM_CHUNK_SPAN = CHECKSUM_CHUNK_BLOCKS * CHECKSUM_BLOCK, /* of data */
  CHECKSUM_PAGE_CHUNKS = 15,
  CHECKSUM_PAGE_BLOCKS = CHECKSUM_PAGE_CHUNKS * CHECKSUM_CHUNK_BLOCKS,
  CHECKSUM_PAGE_SPAN = CHECKSUM_PAGE_BLOCKS * CHECKSUM_BLOCK, /* of data */
  CHECKSUM_PAGE = 4096,                                       /* on disk */
  CHECKSUM_CHUNK_BYTES = 8 + 4 * CHECKSUM_CHUNK_BLOCKS,
  CHECKSUM_MARK_WORDS = 508, /* 64 marks each, in one page of marks */
  CHECKSUM_SLOTS = 2048,     /* pages in memory */
};

/* The checksum of a block of zeros. */
#define CHECKSUM_OF_ZEROS UINT32_C (0x98f94189)
/* In place of an unknown checksum: no copy has the content of this block. */
#define CHECKSUM_LOST     UINT32_C (0x54534f4c)

/* If a block's bit in "known" is clear, its entry is 0, CHECKSUM_LOST, or a
 * hint: the checksum that the block had at some time.
 */
struct checksum_chunk {
  uint64_t known;
  uint32_t sums[CHECKSUM_CHUNK_BLOCKS];
};

/* COUNT blocks from FIRST on, which all belong to one chunk. */
struct checksum_run {
  uint64_t first;
  uint32_t count;
};

/* Returns the longest run that begins at block FIRST and ends before END. */
struct checksum_run checksum_run_of (uint64_t first, uint64_t end);
/* Returns the bits of RUN in its chunk. */
uint64_t checksum_run_mask (struct checksum_run run);

/* BLOCK has CHECKSUM_BLOCK bytes.  A shorter last block is padded with zeros.
 */
uint32_t checksum_of (const void *block);
/* Returns the number of blocks in a range, or 0 if it has a part of one. */
uint64_t checksum_count (uint64_t offset, uint64_t length);
/* Sets SUMS to the checksums of COUNT blocks. */
void checksum_each (const uint8_t *blocks, uint64_t count, uint32_t *sums);
/* Returns the CRC32C of all the blocks with these COUNT checksums. */
uint32_t checksum_join (const uint32_t *sums, uint64_t count);
/* Returns the CRC32C of some bytes with the CRC32C BEFORE, followed by a block
 * with the checksum SUM.  The CRC32C of no bytes is 0.
 */
uint32_t checksum_append (uint32_t before, uint32_t sum);
/* Returns the bits of the blocks of RUN that are lost, or whose DATA fails a
 * known checksum.
 */
uint64_t checksum_failures (const struct checksum_chunk *chunk,
                            struct checksum_run run, const uint8_t *data);

/* ---------------------------------------------------------------- on disk */

enum checksum_kind { CHECKSUM_HEADER, CHECKSUM_SUMS, CHECKSUM_MARKS };

struct checksum_label {
  enum checksum_kind kind;
  uint32_t id;     /* random, not 0; the same in all pages of a copy */
  uint32_t number; /* the position among the pages of this kind */
  uint64_t saves;  /* of the marks */
  uint64_t syncs;  /* of the file of checksums */
};

void checksum_put_label (uint8_t page[CHECKSUM_PAGE],
                         const struct checksum_label *label);
/* Returns true if PAGE is intact, and has the kind, id and number of LABEL.
 * Then sets the counters of LABEL.
 */
bool checksum_get_label (const uint8_t page[CHECKSUM_PAGE],
                         struct checksum_label *label);
/* Do the file with this HEADER and the newest MARKS belong together?  They do
 * not if only one of them was restored.
 */
bool checksum_labels_fit (const struct checksum_label *header,
                          const struct checksum_label *marks);
/* Returns the offset of a page of checksums in its file. */
uint64_t checksum_page_offset (uint64_t page);

/* -------------------------------------------------------------- in memory */

/* Only the node writes this struct, which begins as zeros.  A page can only be
 * in the slot with its number modulo CHECKSUM_SLOTS.
 */
struct checksum_cache {
  atomic_bool is_used; /* the node has checksums */
  struct checksum_tag {
    _Atomic uint32_t version; /* odd while the slot gets another page */
    _Atomic uint32_t page;    /* its number plus 1; 0: none */
  } tags[CHECKSUM_SLOTS];
  struct checksum_slot {
    _Atomic uint64_t known[CHECKSUM_PAGE_CHUNKS];
    _Atomic uint32_t sums[CHECKSUM_PAGE_BLOCKS];
  } slots[CHECKSUM_SLOTS];
};

/* The caller of the next five functions excludes other writers of the slot. */

/* Fills the slot of PAGE from BYTES, or with unknown checksums if it is NULL.
 */
void checksum_cache_load (struct checksum_cache *cache, uint32_t page,
                          const uint8_t *bytes);
/* Writes all bytes of a page except its label. */
void checksum_cache_encode (const struct checksum_cache *cache, uint32_t page,
                            uint8_t bytes[CHECKSUM_PAGE]);
/* Copies the entries of RUN from CHUNK. */
void checksum_cache_put (struct checksum_cache *cache, struct checksum_run run,
                         const struct checksum_chunk *chunk);
/* Returns the first block from FIRST up to END, in one page, that has a known
 * checksum other than that of zeros.  Returns END if there is none.
 */
uint64_t checksum_cache_find_data (const struct checksum_cache *cache,
                                   uint64_t first, uint64_t end);
/* Turns all checksums of PAGE into hints. */
void checksum_cache_doubt (struct checksum_cache *cache, uint32_t page);

/* Copies the entries of RUN to CHUNK.  Returns false if the cache lacks them.
 * Needs no lock.
 */
bool checksum_cache_get (const struct checksum_cache *cache,
                         struct checksum_run run, struct checksum_chunk *chunk);

/* Reads from the file of checksums.  Bytes beyond its end are zeros. */
typedef bool checksum_reader (void *opaque, void *buffer, uint64_t offset,
                              uint64_t length);
/* Reads the entries of RUN.  This does not check their page, which may be
 * damaged or outdated.  So only the node can confirm a failure.
 */
bool checksum_read_chunk (checksum_reader *read, void *opaque,
                          struct checksum_run run,
                          struct checksum_chunk *chunk);
/* The same, but from the cache if that has the page. */
bool checksum_peek (const struct checksum_cache *cache, checksum_reader *read,
                    void *opaque, struct checksum_run run,
                    struct checksum_chunk *chunk);

#endif /* DUET_CHECKSUM_H */
