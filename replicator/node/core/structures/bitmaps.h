/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * bitmaps.h: bitmaps of the parts in which the two copies may differ.
 *
 *   region map   One bit per region (4 MiB by default), on disk.  It is set
 *                before the first write to the region.  So after a crash,
 *                each difference is in a region with a set bit
 *                (invariant I5 in docs/dev/architecture.md).
 *   compare map  One bit per chunk (256 KiB).  If it is set, the node does not
 *                know which blocks of the chunk differ, so it compares hashes.
 *   block map    One dirty bit per 4 KiB block, which must be sent to the
 *                peer.  One 64-bit word covers one chunk.
 *
 * A chunk is "marked" if it has a compare bit or a dirty bit.  The compare map
 * and the block map exist only in memory.  The functions do no I/O: they record
 * which pages of the region map must be saved, and bitmaps_take_pages returns
 * those.
 */
#ifndef DUET_CORE_BITMAPS_H
#define DUET_CORE_BITMAPS_H

#include <stddef.h>
#include <stdint.h>

#include "format/bitmaps-sizes.h"

enum { BITMAPS_WORKING_SET_MAX = 256 }; /* regions */

/* All three bitmaps of a volume. */
struct bitmaps;

/* Neighbouring regions whose bits are set together while they are busy. */
struct bitmaps_group {
  uint32_t regions; /* in each group; 0: there are no groups */
  uint32_t busy;    /* so many recently written regions make a group busy */
};

/* REGION_SIZE is a power of two, at least BITMAPS_CHUNK.  Returns NULL if there
 * is no memory.
 */
struct bitmaps *bitmaps_new (uint64_t size, uint32_t region_size);
void bitmaps_free (struct bitmaps *bitmaps);

/* Enlarges BITMAPS to the size of ROOM, and frees ROOM.  ROOM must be unused,
 * at least as large, and have the same region size.  The new bits are clear,
 * because the new bytes are zeros on both nodes.
 */
void bitmaps_grow (struct bitmaps *bitmaps, struct bitmaps *room);

/* Returns the size of the volume in bytes. */
uint64_t bitmaps_size (const struct bitmaps *bitmaps);

/* Returns the raw region map, for loading, saving or sending it to the peer.
 * Region r is bit r%8 of byte r/8.  The map is padded with zeros to whole
 * pages.
 */
uint8_t *bitmaps_map (struct bitmaps *bitmaps);
uint64_t bitmaps_map_bytes (const struct bitmaps *bitmaps);
uint64_t bitmaps_regions (const struct bitmaps *bitmaps);
uint64_t bitmaps_chunks (const struct bitmaps *bitmaps);
uint32_t bitmaps_pages (const struct bitmaps *bitmaps);

/* An array that grows with the volume, and is all zeros for a clean one. */
struct bitmaps_array {
  void *start;
  size_t bytes;
  bool is_zero; /* false: only some pages may be */
};

enum { BITMAPS_ARRAYS = 5 };

/* Returns the array NUMBER, so that the caller can release the memory of its
 * zeros.  The largest ones have no bytes unless they are all zeros.
 */
struct bitmaps_array bitmaps_array (struct bitmaps *bitmaps, unsigned number);
/* Returns how often the bit of a region has been cleared. */
uint64_t bitmaps_cleared_regions (const struct bitmaps *bitmaps);

/* Call this after loading the region map.  Its bits count as durable, and all
 * set regions are marked for comparison.
 */
void bitmaps_loaded (struct bitmaps *bitmaps);

/* Schedules a comparison of every active region.  Used when it is not
 * known which blocks are dirty, for example after a takeover.
 */
void bitmaps_compare_active (struct bitmaps *bitmaps);
/* Undoes bitmaps_compare_active, unless anything else has scheduled a
 * comparison too.  The dirty bits stay.
 */
void bitmaps_cancel_active (struct bitmaps *bitmaps);
/* Is no comparison scheduled?  With CANCELS: after bitmaps_cancel_active. */
bool bitmaps_compares_nothing (const struct bitmaps *bitmaps, bool cancels);

/* --- regions ---------------------------------------------------------- */

/* Call bitmaps_use when a write to the range begins, and bitmaps_unuse when it
 * has ended on both nodes.  The bits of its regions stay set in between.
 */
void bitmaps_use (struct bitmaps *bitmaps, uint64_t offset, uint64_t length,
                  uint64_t now_ms);
void bitmaps_unuse (struct bitmaps *bitmaps, uint64_t offset, uint64_t length,
                    uint64_t now_ms);

/* Returns when the region with OFFSET was last written, or 0 if its bit has
 * been cleared since.
 */
uint64_t bitmaps_last_use_ms (const struct bitmaps *bitmaps, uint64_t offset);

/* Records the time of a write that came from the peer. */
void bitmaps_note_write (struct bitmaps *bitmaps, uint64_t offset,
                         uint64_t length, uint64_t now_ms);

/* Sets the region bits of the range.  Returns true if all of them are already
 * durable, and false if the map must be saved first.
 */
bool bitmaps_set_regions (struct bitmaps *bitmaps, uint64_t offset,
                          uint64_t length);
bool bitmaps_durable (const struct bitmaps *bitmaps, uint64_t offset,
                      uint64_t length);

/* If the group with OFFSET is busy, sets the bits of all its regions ahead of
 * their writes.  Only writes after SINCE_MS count.
 */
void bitmaps_set_ahead (struct bitmaps *bitmaps,
                        const struct bitmaps_group *group, uint64_t offset,
                        uint64_t since_ms);
/* Makes up to COUNT regions the working set: those with a set bit that were
 * written last, and after SINCE_MS.  Where bitmaps_clear_idle or
 * bitmaps_clear_region would clear such a bit, it stays set ahead of the next
 * write.
 */
void bitmaps_choose_working_set (struct bitmaps *bitmaps, uint32_t count,
                                 uint64_t since_ms);
/* Looks at the regions that are set ahead, and were last written after AFTER_MS
 * and until UNTIL_MS.  Returns the one that was written last, or UINT64_MAX.
 */
uint64_t bitmaps_newest_ahead (const struct bitmaps *bitmaps, uint64_t after_ms,
                               uint64_t until_ms);
/* Clears the bit of REGION if it is only set ahead. */
void bitmaps_evict (struct bitmaps *bitmaps, uint64_t region);
/* Clears the bits that are set ahead, except in busy groups and in the working
 * set.
 */
void bitmaps_clear_ahead (struct bitmaps *bitmaps,
                          const struct bitmaps_group *group, uint64_t since_ms);
/* Is the bit of REGION set, and not only ahead of a write? */
bool bitmaps_region_active (const struct bitmaps *bitmaps, uint64_t region);
/* Returns the size of all regions whose bit is set, which a crash compares. */
uint64_t bitmaps_marked_bytes (const struct bitmaps *bitmaps);

/* Clears the bits of up to COUNT regions that were last written before
 * IDLE_BEFORE_MS and have no in-flight write, dirty block or chunk to compare.
 * Stores the region numbers in REGIONS, and returns their count.  The scan
 * resumes where the previous call stopped.
 */
uint32_t bitmaps_clear_idle (struct bitmaps *bitmaps, uint64_t idle_before_ms,
                             uint64_t *regions, uint32_t count);

/* Called when the primary reports that REGION is equal on both nodes.  Clears
 * the region's bit, however recent its last write, unless it has an in-flight
 * write, a dirty block or a chunk to compare on this node.
 */
void bitmaps_clear_region (struct bitmaps *bitmaps, uint64_t region);

/* Begins a write of the region map.  Sets *FIRST and *LAST to a range that
 * includes all changed pages.  Returns false if no page has changed, or if a
 * write is in progress.
 *
 * Call bitmaps_pages_durable when the write is durable.  Bits that have stayed
 * set since bitmaps_take_pages count as durable then.
 */
bool bitmaps_take_pages (struct bitmaps *bitmaps, uint32_t *first,
                         uint32_t *last);
void bitmaps_pages_durable (struct bitmaps *bitmaps);
bool bitmaps_pages_taken (const struct bitmaps *bitmaps);
bool bitmaps_pages_wanted (const struct bitmaps *bitmaps);

/* Includes page 0 in the next write, even if its bits are unchanged. */
void bitmaps_want_first (struct bitmaps *bitmaps);

/* Is there a set bit that is neither durable nor being written?  A cleared bit
 * must be saved too, but that can wait.
 */
bool bitmaps_pages_urgent (const struct bitmaps *bitmaps);

/* ------------------------------------------ dirty bits and compare bits */

/* Sets the dirty bits of all blocks that the range touches, and their region
 * bits (invariant I5 in docs/dev/architecture.md).
 */
void bitmaps_dirty (struct bitmaps *bitmaps, uint64_t offset, uint64_t length);

/* Marks the chunks of the range for comparison, except those whose blocks are
 * all dirty.
 */
void bitmaps_compare_range (struct bitmaps *bitmaps, uint64_t offset,
                            uint64_t length);

/* Clears the dirty bits of the blocks that lie wholly in the range.  The
 * volume's last block counts as whole when the range reaches the end.
 */
void bitmaps_clean (struct bitmaps *bitmaps, uint64_t offset, uint64_t length);

/* Merges a page of the peer's region map into this node's.  Each region that is
 * set in the page is also scheduled for comparison.
 */
void bitmaps_merge_page (struct bitmaps *bitmaps, uint32_t page,
                         const uint8_t *bits);
/* Like bitmaps_merge_page, but schedules no comparison.  Use it when this node
 * already knows where the copies differ.  The peer's region bits are merged
 * anyway.  Without them, this node would never tell the peer to clear those
 * bits.
 */
void bitmaps_join_page (struct bitmaps *bitmaps, uint32_t page,
                        const uint8_t *bits);

/* Finds the next range of at most COUNT chunks, from *FIRST on, in which a
 * search for holes may save work.  Returns false if there is none.
 */
bool bitmaps_next_to_search (const struct bitmaps *bitmaps, uint64_t count,
                             uint64_t *first, uint64_t *end);
/* The chunks from FIRST to END were holes on both nodes at SINCE_MS.  They
 * become clean, except in regions that were written since then.
 */
void bitmaps_common_hole (struct bitmaps *bitmaps, uint64_t first, uint64_t end,
                          uint64_t since_ms);
/* Each chunk from FIRST to END that has a compare bit becomes dirty as a whole.
 */
void bitmaps_skip_compare (struct bitmaps *bitmaps, uint64_t first,
                           uint64_t end);

/* Sets all region bits, and marks the whole volume for comparison. */
void bitmaps_compare_all (struct bitmaps *bitmaps);

/* Clears the block map and the compare map, but not the region map. */
void bitmaps_forget (struct bitmaps *bitmaps);

/* Does the range touch a dirty block, or a chunk that must be compared? */
bool bitmaps_overlap (const struct bitmaps *bitmaps, uint64_t offset,
                      uint64_t length);

/* Is no chunk dirty, and none to be compared? */
bool bitmaps_are_clean (const struct bitmaps *bitmaps);
/* Sets *FOUND to the next chunk that is dirty or must be compared.  The search
 * starts at CHUNK and wraps around.  Returns false if there is none.
 */
bool bitmaps_next_chunk (const struct bitmaps *bitmaps, uint64_t chunk,
                         uint64_t *found);
/* Finds the first dirty blocks at or after *OFFSET, a multiple of the block's
 * size.  They end within one chunk.  Returns their length, or 0.
 */
uint64_t bitmaps_next_dirty (const struct bitmaps *bitmaps, uint64_t *offset);
uint64_t bitmaps_chunk_blocks (const struct bitmaps *bitmaps, uint64_t chunk);
bool bitmaps_chunk_to_compare (const struct bitmaps *bitmaps, uint64_t chunk);

/* Records the result of a comparison: BLOCKS become the dirty bits of CHUNK,
 * and its compare bit is cleared.
 */
void bitmaps_chunk_compared (struct bitmaps *bitmaps, uint64_t chunk,
                             uint64_t blocks);

/* Returns an upper bound for the bytes that differ: the dirty blocks plus the
 * chunks to compare.
 */
uint64_t bitmaps_dirty_bytes (const struct bitmaps *bitmaps);

/* Checks all invariants, and aborts if one is broken.  For test builds. */
void bitmaps_check (const struct bitmaps *bitmaps);

#endif /* DUET_CORE_BITMAPS_H */
