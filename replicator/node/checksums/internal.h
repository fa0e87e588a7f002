/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * internal.h: what the files of the checksums share.
 *
 * The order of the locks: a claim, "settling", "saving", "syncing", a slot's
 * lock, "header_lock", "lock".  Only "lock" is never held during I/O.
 */
#ifndef DUET_CHECKSUMS_INTERNAL_H
#define DUET_CHECKSUMS_INTERNAL_H

#include <pthread.h>
#include <sys/queue.h>

#include "checksums.h"

enum {
  GROUP_PAGES = 64 * CHECKSUM_MARK_WORDS, /* the pages of one page of marks */
  MISMATCHES_MAX = 1024,
};

#define NO_PAGE UINT32_MAX

/* Each page has one bit of each kind. */
enum page_bit {
  PAGE_WANTED,   /* the next save marks it */
  PAGE_SAVING,   /* the running save marks it */
  PAGE_MARKED,   /* its mark is durable */
  PAGE_ACTIVE,   /* it has changed since checksums_settle */
  PAGE_IDLE,     /* the running checksums_settle may clear its mark */
  PAGE_PRESENT,  /* it may be in the cache or in the file */
  PAGE_HAS_DATA, /* it may have a checksum other than that of zeros */
  PAGE_DOUBTFUL, /* the file has only hints for it */
  PAGE_UNSYNCED, /* it was written to the file after the last sync began */
  PAGE_SYNCING,  /* the running sync makes it durable */
  PAGE_TO_FILL,  /* some of its data has no checksums */
  PAGE_BITS,
};

struct group {
  uint64_t bits[PAGE_BITS][CHECKSUM_MARK_WORDS];
  bool has_changed; /* PAGE_WANTED differs from FILE_MARKS */
  bool is_unsynced; /* PAGE_SAVING was written, but may not be durable */
};

/* Keeps other threads from changing the blocks from FIRST up to END.  The core
 * locks only bytes, and some readers take no lock at all.
 */
struct claim {
  uint64_t first, end;
  bool changes_data; /* so its pages keep their marks */
  bool has_changed;  /* the blocks no longer have their former checksums */
  bool repairs;      /* they have new content, and are valid */
  LIST_ENTRY (claim) entry;
};

struct checksums {
  /* These do not change while the checksums are open. */
  const struct checksums_io *io;
  void *opaque;
  struct checksum_cache *cache;
  uint32_t id;

  _Atomic uint64_t size;
  /* Only counters that are durable may be recorded in the other file. */
  _Atomic uint64_t durable_saves, durable_syncs;
  _Atomic uint64_t repaired;
  _Atomic uint32_t to_fill; /* counts PAGE_TO_FILL */
  atomic_bool has_failed;   /* FILE_SUMS, since the last successful sync */

  pthread_mutex_t settling;
  uint64_t settled_changes; /* all later changes have set PAGE_ACTIVE */

  pthread_mutex_t saving;
  uint64_t saves;

  pthread_mutex_t syncing;
  uint64_t syncs;

  struct slot {
    pthread_mutex_t lock;
    atomic_bool is_dirty;
    bool is_empty; /* its page may lack PAGE_HAS_DATA */
  } slots[CHECKSUM_SLOTS];

  pthread_mutex_t header_lock;
  struct checksum_label header; /* as it was last written */

  pthread_mutex_t lock; /* guards all that follows */
  struct group *groups;
  uint32_t group_count, pages;
  LIST_HEAD (, claim) claims;
  pthread_cond_t released;
  uint32_t own_saves; /* recent saves that only a change has needed */
  uint32_t filling;   /* the page of checksums_fill, or NO_PAGE */
  uint32_t fill_from;
  /* The last blocks that have failed their checksum, and are not repaired. */
  uint64_t mismatches[MISMATCHES_MAX];
  uint32_t mismatch_count;
};

static inline uint32_t
page_of_block (uint64_t block)
{
  return (uint32_t) (block / CHECKSUM_PAGE_BLOCKS);
}

static inline uint64_t
first_block_of (uint32_t page)
{
  return (uint64_t) page * CHECKSUM_PAGE_BLOCKS;
}

/* Returns how many units are needed for COUNT. */
static inline uint64_t
units_for (uint64_t count, uint64_t unit)
{
  return (count + unit - 1) / unit;
}

/* pages.c.  The caller of pages_* holds "lock". */
int pages_resize (struct checksums *checksums, uint64_t size);
bool pages_test (const struct checksums *checksums, enum page_bit bit,
                 uint32_t page);
void pages_set (struct checksums *checksums, enum page_bit bit, uint32_t page,
                bool value);
/* Returns the first page from FROM on that has BIT, or NO_PAGE. */
uint32_t pages_next (const struct checksums *checksums, enum page_bit bit,
                     uint32_t from);
/* The same, but it may give up at END. */
uint32_t pages_next_before (const struct checksums *checksums,
                            enum page_bit bit, uint32_t from, uint32_t end);
/* Sets PAGE_ACTIVE for the marked pages of CLAIM. */
void pages_note_activity (struct checksums *checksums,
                          const struct claim *claim);
/* Like pages_next and pages_set, for a caller without "lock". */
uint32_t page_next (struct checksums *checksums, enum page_bit bit,
                    uint32_t from);
void page_set (struct checksums *checksums, enum page_bit bit, uint32_t page);

/* access.c */
/* Reads blocks without a check.  Zeros fill a last block that is short. */
int access_read (struct checksums *checksums, uint8_t *data, uint64_t first,
                 uint64_t count, bool may_wait);

/* claim.c */
/* Waits until no other claim has one of the blocks. */
void claim_begin (struct checksums *checksums, struct claim *claim);
/* Preserves errno. */
void claim_end (struct checksums *checksums, struct claim *claim);

/* table.c */
/* Returns false if the file has no valid header. */
bool table_read_header (struct checksums *checksums);
void table_find_pages (struct checksums *checksums);
void table_get (struct checksums *checksums, struct checksum_run run,
                struct checksum_chunk *chunk);
void table_put (struct checksums *checksums, struct checksum_run run,
                const struct checksum_chunk *chunk);
/* Turns the checksums of PAGE into hints. */
void table_doubt (struct checksums *checksums, uint32_t page);
/* Writes the changed pages to the file.  After an error, they stay changed. */
int table_write_out (struct checksums *checksums);
/* Makes the pages in the file durable.  If that fails, they become hints. */
int table_sync (struct checksums *checksums);

/* marks.c */
/* Returns false if no page of marks is valid.  Otherwise sets *NEWEST. */
bool marks_load (struct checksums *checksums, struct checksum_label *newest);
/* Lets the next save write all pages of marks.  Needs "lock". */
void marks_rewrite_all (struct checksums *checksums);
int marks_save (struct checksums *checksums);
/* Lets the next save mark PAGE.  Returns true if its mark is durable already.
 * It stays while the caller changes or fills the page.
 */
bool marks_want (struct checksums *checksums, uint32_t page);
/* Makes all wanted marks durable.  Further changes near PAGE may follow. */
int marks_await (struct checksums *checksums, uint32_t page);

#endif /* DUET_CHECKSUMS_INTERNAL_H */
