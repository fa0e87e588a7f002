/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * bitmaps.h: bitmaps of the parts in which the two copies may differ.
 *
 *   region map   One bit per region (4 MiB by default), on disk.  It is set
 *                before the first write to the region.  So after a crash,
 *                each difference is in a region with a set bit (I5).
 *   compare map  One bit per chunk (256 KiB).  Unknown blocks of the chunk
 *                may differ, so it must be compared by hash.
 *   block map    One dirty bit per 4 KiB block, which must be sent to the
 *                peer.  One 64-bit word covers one chunk.
 *
 * A chunk is "marked" if it has a compare bit or a dirty bit.  These two maps
 * are only in memory.  The functions do no I/O: they record which pages of the
 * region map must be saved, and marks_take_pages returns those.
 */
#ifndef DUET_CORE_BITMAPS_H
#define DUET_CORE_BITMAPS_H

#include <stdbool.h>
#include <stdint.h>

enum {
  MARKS_BLOCK = 4096,             /* bytes */
  MARKS_CHUNK = 64 * MARKS_BLOCK, /* bytes: 256 KiB */
  MARKS_PAGE_BYTES = 4080,        /* bytes of region bits in a map page */
};

/* All three bitmaps of a volume. */
struct marks;

/* REGION_SIZE is a power of two, at least MARKS_CHUNK.  Returns NULL if there
 * is no memory.
 */
struct marks *marks_new (uint64_t size, uint32_t region_size);
void marks_free (struct marks *marks);

/* Enlarges MARKS to the size of ROOM, and frees ROOM.  ROOM must be unused, at
 * least as large, and have the same region size.  The new bits are clear,
 * because the new bytes are zeros on both nodes.
 */
void marks_grow (struct marks *marks, struct marks *room);

/* Returns the size of the volume in bytes. */
uint64_t marks_size (const struct marks *marks);

/* The region map as bytes, bit r%8 of byte r/8 is region r, padded with
 * zeros to whole pages.  For loading at start, for persisting, and for
 * sending to the peer.
 */
uint8_t *marks_map (struct marks *marks);
uint64_t marks_map_bytes (const struct marks *marks);
uint64_t marks_regions (const struct marks *marks);
uint64_t marks_chunks (const struct marks *marks);
uint32_t marks_pages (const struct marks *marks);

/* Call this after loading the region map.  Its bits count as durable, and all
 * set regions are marked for comparison.
 */
void marks_loaded (struct marks *marks);

/* Marks all set regions for comparison.  Used when the dirty blocks are
 * unknown, for example after a takeover.
 */
void marks_compare_active (struct marks *marks);

/* --- regions ---------------------------------------------------------- */

/* Call marks_use when a write to the range begins, and marks_unuse when it has
 * ended on both nodes.  The bits of its regions stay set in between.
 */
void marks_use (struct marks *marks, uint64_t offset, uint64_t length,
                uint64_t now_ms);
void marks_unuse (struct marks *marks, uint64_t offset, uint64_t length,
                  uint64_t now_ms);

/* Records the time of a write that came from the peer. */
void marks_note_write (struct marks *marks, uint64_t offset, uint64_t length,
                       uint64_t now_ms);

/* Sets the region bits of the range.  Returns true if all of them are already
 * durable, and false if the map must be saved first.
 */
bool marks_set_regions (struct marks *marks, uint64_t offset, uint64_t length);
bool marks_durable (const struct marks *marks, uint64_t offset,
                    uint64_t length);

/* Clears the bits of up to COUNT regions that are idle since before
 * IDLE_BEFORE_MS, and have no write in flight and no marked chunk.  Stores
 * their numbers in REGIONS, and returns how many.  Continues where the last
 * call ended.
 */
uint32_t marks_clear_idle (struct marks *marks, uint64_t idle_before_ms,
                           uint64_t *regions, uint32_t count);

/* The primary reports that REGION is equal on both nodes.  Clears its bit
 * regardless of its age, unless the region is in use here or has a marked
 * chunk.
 */
void marks_clear_region (struct marks *marks, uint64_t region);

/* Begins a write of the region map.  Sets *FIRST and *LAST to a range that
 * includes all changed pages.  Returns false if no page has changed, or if a
 * write is in progress.
 *
 * Call marks_pages_durable when the write is durable.  Bits that have stayed
 * set since marks_take_pages count as durable then.
 */
bool marks_take_pages (struct marks *marks, uint32_t *first, uint32_t *last);
void marks_pages_durable (struct marks *marks);
bool marks_pages_taken (const struct marks *marks);
bool marks_pages_wanted (const struct marks *marks);

/* Includes page 0 in the next write, even if its bits are unchanged. */
void marks_want_first (struct marks *marks);

/* Is there a set bit that is neither durable nor being written?  A cleared bit
 * must be saved too, but that can wait.
 */
bool marks_pages_urgent (const struct marks *marks);

/* ------------------------------------------ dirty bits and compare bits */

/* Sets the dirty bits of all blocks that the range touches, and their region
 * bits (I5).
 */
void marks_dirty (struct marks *marks, uint64_t offset, uint64_t length);

/* Marks the chunks of the range for comparison, except those whose blocks are
 * all dirty.
 */
void marks_compare_range (struct marks *marks, uint64_t offset,
                          uint64_t length);

/* Clears the dirty bits of the blocks that lie wholly in the range.  The
 * volume's last block counts as whole when the range reaches the end.
 */
void marks_clean (struct marks *marks, uint64_t offset, uint64_t length);

/* Merges a page of the peer's region map.  Its regions are set here and marked
 * for comparison.
 */
void marks_merge_page (struct marks *marks, uint32_t page, const uint8_t *bits);
/* Like marks_merge_page, if all differences are marked already.  Only sets the
 * region bits, so that they are later cleared on both nodes.
 */
void marks_join_page (struct marks *marks, uint32_t page, const uint8_t *bits);

/* Must any chunk in the regions of PAGE be compared? */
bool marks_page_to_compare (const struct marks *marks, uint32_t page);

/* OWN and PEER show which regions of PAGE are holes on each node.  Where the
 * peer has a hole, no comparison is needed.  If this node has a hole too, and
 * no write since SINCE_MS, the chunks to compare are equal.  Otherwise all
 * their blocks become dirty.
 */
void marks_holes (struct marks *marks, uint32_t page, const uint8_t *own,
                  const uint8_t *peer, uint64_t since_ms);

/* Sets all region bits, and marks the whole volume for comparison. */
void marks_compare_all (struct marks *marks);

/* Clears the block map and the compare map, but not the region map. */
void marks_forget (struct marks *marks);

/* Does the range touch a dirty block, or a chunk that must be compared? */
bool marks_overlap (const struct marks *marks, uint64_t offset,
                    uint64_t length);

/* Sets *FOUND to the first marked chunk from CHUNK on, wrapping around.
 * Returns false if there is none.
 */
bool marks_next_chunk (const struct marks *marks, uint64_t chunk,
                       uint64_t *found);
uint64_t marks_chunk_blocks (const struct marks *marks, uint64_t chunk);
bool marks_chunk_to_compare (const struct marks *marks, uint64_t chunk);

/* Records the result of a comparison: BLOCKS become the dirty bits of CHUNK,
 * and its compare bit is cleared.
 */
void marks_chunk_compared (struct marks *marks, uint64_t chunk,
                           uint64_t blocks);

/* Returns an upper bound for the bytes that differ: the dirty blocks plus the
 * chunks to compare.
 */
uint64_t marks_dirty_bytes (const struct marks *marks);

/* Checks all invariants, and aborts if one is broken.  For test builds. */
void marks_check (const struct marks *marks);

#endif /* DUET_CORE_BITMAPS_H */
