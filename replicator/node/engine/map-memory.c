/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * map-memory.c: returns the memory of cleared maps to the system.
 *
 * The core's large arrays take memory only where they were written.  A page
 * that has only zeros again reads the same after MADV_DONTNEED.  LOCK is held
 * from the check of a page until its release, but only for one slice at a time.
 */
#include <sys/mman.h>
#include <unistd.h>

#include "internal.h"
#include "format/zeros.h"

enum {
  SLICE_PAGES = 256,
  INTERVAL_MS = 5000,
  CLEARED_REGIONS_MIN = 256,
};

/* mincore would spare the look at untouched pages, but systemd's filter for
 * services forbids it.
 */
static void
release_zero_pages (uint8_t *start, size_t pages, size_t page_bytes,
                    bool is_zero)
{
  for (size_t first = 0, end; first < pages; first = end + 1) {
    for (end = first; end < pages &&
         (is_zero || is_zeros (start + end * page_bytes, page_bytes));
         end++)
      continue;
    if (end > first)
      madvise (start + first * page_bytes, (end - first) * page_bytes,
               MADV_DONTNEED);
  }
}

/* Handles the whole pages of the array NUMBER from page FIRST on.  Returns
 * false if this was the last slice.  The array can change between two calls.
 */
static bool
release_slice_locked (const struct engine *engine, unsigned number,
                      size_t first)
{
  const size_t page_bytes = (size_t) sysconf (_SC_PAGESIZE);
  const struct bitmaps_array array = core_map_array (engine->core, number);
  size_t skipped = -(uintptr_t) array.start % page_bytes + first * page_bytes;
  size_t pages = array.bytes > skipped ? (array.bytes - skipped) / page_bytes
                                       : 0;

  if (pages > 0)
    release_zero_pages ((uint8_t *) array.start + skipped,
                        pages < SLICE_PAGES ? pages : SLICE_PAGES, page_bytes,
                        array.is_zero);
  return pages > SLICE_PAGES;
}

static bool
take_turn (struct engine *engine)
{
  struct engine_map_memory *memory = &engine->map_memory;

  pthread_mutex_lock (&engine->lock);
  uint64_t now_ms = engine_now_ms ();
  uint64_t cleared = core_cleared_regions (engine->core);
  bool is_due = now_ms >= memory->next_ms &&
    cleared - memory->cleared >= CLEARED_REGIONS_MIN;

  pthread_mutex_unlock (&engine->lock);
  if (is_due)
    *memory = (struct engine_map_memory){ now_ms + INTERVAL_MS, cleared };
  return is_due;
}

void
engine_release_map_memory (struct engine *engine)
{
  if (!take_turn (engine))
    return;
  for (unsigned array = 0; array < BITMAPS_ARRAYS; array++) {
    bool has_more = true;

    for (size_t first = 0; has_more; first += SLICE_PAGES) {
      pthread_mutex_lock (&engine->lock);
      has_more = release_slice_locked (engine, array, first);
      pthread_mutex_unlock (&engine->lock);
    }
  }
}
