/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * table.c: the pages of checksums, in the cache and in their file.
 *
 * A page that cannot be read, written or synced loses its checksums.  A failed
 * sync is not repeated: the pages are computed and written again.
 */
#include <sys/param.h>

#include "checksums/internal.h"

static struct checksum_label
label_of (const struct checksums *checksums, enum checksum_kind kind,
          uint32_t number)
{
  return (struct checksum_label){ .kind = kind,
                                  .id = checksums->id,
                                  .number = number };
}

/* ------------------------------------------------------------ the header */

bool
table_read_header (struct checksums *checksums)
{
  uint8_t bytes[CHECKSUM_PAGE];

  checksums->header = label_of (checksums, CHECKSUM_HEADER, 0);
  return checksums->io->read (checksums->opaque, FILE_SUMS, bytes, 0,
                              sizeof bytes, true) == 0 &&
    checksum_get_label (bytes, &checksums->header);
}

/* Records the present saves of the marks, and SYNCS unless that is 0. */
static int
update_header (struct checksums *checksums, uint64_t syncs)
{
  struct checksum_label label = label_of (checksums, CHECKSUM_HEADER, 0);
  int r = 0;

  pthread_mutex_lock (&checksums->header_lock);
  label.saves = checksums->durable_saves;
  label.syncs = syncs > 0 ? syncs : checksums->header.syncs;
  if (syncs > 0 || label.saves != checksums->header.saves) {
    uint8_t bytes[CHECKSUM_PAGE] = { 0 };

    checksum_put_label (bytes, &label);
    r = checksums->io->write_page (checksums->opaque, FILE_SUMS, bytes, 0);
  }
  if (r == 0)
    checksums->header = label;
  pthread_mutex_unlock (&checksums->header_lock);
  return r;
}

void
table_find_pages (struct checksums *checksums)
{
  for (uint64_t page = 0; page < checksums->pages; page++) {
    uint64_t at = checksums->io->next_data (checksums->opaque, FILE_SUMS,
                                            checksum_page_offset (page));

    page = at / CHECKSUM_PAGE - 1;
    if (page >= checksums->pages)
      break;
    page_set (checksums, PAGE_PRESENT, (uint32_t) page);
    page_set (checksums, PAGE_HAS_DATA, (uint32_t) page);
  }
}

/* ------------------------------------------------------------- the slots */

static uint32_t
page_in (const struct checksums *checksums, uint32_t slot)
{
  return checksums->cache->tags[slot].page - 1;
}

static void
doubt_stored (struct checksums *checksums, uint32_t page)
{
  pthread_mutex_lock (&checksums->lock);
  pages_set (checksums, PAGE_DOUBTFUL, page, true);
  pages_set (checksums, PAGE_TO_FILL, page, true);
  pthread_mutex_unlock (&checksums->lock);
}

/* Writes the page in SLOT, whose lock is held, if it has changed. */
static int
write_slot (struct checksums *checksums, uint32_t slot)
{
  const uint32_t page = page_in (checksums, slot);
  struct checksum_label label = label_of (checksums, CHECKSUM_SUMS, page);
  uint8_t bytes[CHECKSUM_PAGE];

  if (!checksums->slots[slot].is_dirty)
    return 0;
  label.saves = checksums->durable_saves;
  checksum_cache_encode (checksums->cache, page, bytes);
  checksum_put_label (bytes, &label);
  int r = update_header (checksums, 0) == 0
    ? checksums->io->write_page (checksums->opaque, FILE_SUMS, bytes,
                                 checksum_page_offset (page))
    : -1;

  page_set (checksums, PAGE_UNSYNCED, page);
  if (r == 0)
    checksums->slots[slot].is_dirty = false;
  else
    checksums->has_failed = true;
  return r;
}

static bool
read_page (struct checksums *checksums, uint32_t page,
           uint8_t bytes[CHECKSUM_PAGE])
{
  struct checksum_label label = label_of (checksums, CHECKSUM_SUMS, page);

  return checksums->io->read (checksums->opaque, FILE_SUMS, bytes,
                              checksum_page_offset (page), CHECKSUM_PAGE,
                              true) == 0 &&
    checksum_get_label (bytes, &label) &&
    label.saves <= checksums->durable_saves;
}

/* Brings PAGE into its slot, whose lock is held. */
static void
load (struct checksums *checksums, uint32_t page)
{
  const uint32_t slot = page % CHECKSUM_SLOTS;
  uint8_t bytes[CHECKSUM_PAGE];

  if (page_in (checksums, slot) == page)
    return;
  if (write_slot (checksums, slot) == -1)
    doubt_stored (checksums, page_in (checksums, slot));
  pthread_mutex_lock (&checksums->lock);
  bool is_present = pages_test (checksums, PAGE_PRESENT, page);
  bool is_doubtful = pages_test (checksums, PAGE_DOUBTFUL, page);

  checksums->slots[slot].is_empty = !pages_test (checksums, PAGE_HAS_DATA,
                                                 page);
  pages_set (checksums, PAGE_PRESENT, page, true);
  pages_set (checksums, PAGE_DOUBTFUL, page, false);
  pthread_mutex_unlock (&checksums->lock);
  bool is_valid = is_present && read_page (checksums, page, bytes);

  checksum_cache_load (checksums->cache, page, is_valid ? bytes : NULL);
  if (is_doubtful)
    checksum_cache_doubt (checksums->cache, page);
  if (is_present && !is_valid) {
    page_set (checksums, PAGE_TO_FILL, page);
    /* A page that is too new would fit later saves.  So they must mark it until
     * it is durably replaced.
     */
    page_set (checksums, PAGE_WANTED, page);
  }
  checksums->slots[slot].is_dirty = is_doubtful || !is_valid;
}

void
table_get (struct checksums *checksums, struct checksum_run run,
           struct checksum_chunk *chunk)
{
  const uint32_t page = page_of_block (run.first);
  struct slot *slot = &checksums->slots[page % CHECKSUM_SLOTS];

  pthread_mutex_lock (&checksums->lock);
  bool is_present = pages_test (checksums, PAGE_PRESENT, page);

  pthread_mutex_unlock (&checksums->lock);
  if (!is_present) {
    *chunk = (struct checksum_chunk){ 0 };
    return;
  }
  pthread_mutex_lock (&slot->lock);
  load (checksums, page);
  checksum_cache_get (checksums->cache, run, chunk);
  pthread_mutex_unlock (&slot->lock);
}

void
table_put (struct checksums *checksums, struct checksum_run run,
           const struct checksum_chunk *chunk)
{
  const uint32_t page = page_of_block (run.first);
  struct slot *slot = &checksums->slots[page % CHECKSUM_SLOTS];

  pthread_mutex_lock (&slot->lock);
  load (checksums, page);
  checksum_cache_put (checksums->cache, run, chunk);
  if (slot->is_empty)
    page_set (checksums, PAGE_HAS_DATA, page);
  slot->is_empty = false;
  atomic_store_explicit (&slot->is_dirty, true, memory_order_release);
  pthread_mutex_unlock (&slot->lock);
}

/* Returns the first block from FIRST up to END that has a known checksum other
 * than that of zeros, or END.  All are in one page.
 */
static uint64_t
find_data (struct checksums *checksums, uint64_t first, uint64_t end)
{
  const uint32_t page = page_of_block (first);
  struct slot *slot = &checksums->slots[page % CHECKSUM_SLOTS];

  pthread_mutex_lock (&slot->lock);
  load (checksums, page);
  uint64_t found = checksum_cache_find_data (checksums->cache, first, end);

  if (found - first == CHECKSUM_PAGE_BLOCKS) {
    slot->is_empty = true;
    pthread_mutex_lock (&checksums->lock);
    pages_set (checksums, PAGE_HAS_DATA, page, false);
    pthread_mutex_unlock (&checksums->lock);
  }
  pthread_mutex_unlock (&slot->lock);
  return found;
}

/* A page that was trimmed is read only once. */
uint64_t
checksums_next_data (struct checksums *checksums, uint64_t offset, uint64_t end)
{
  const uint64_t end_block = units_for (end, CHECKSUM_BLOCK);

  for (uint64_t block = offset / CHECKSUM_BLOCK;
       offset < end && block < end_block;) {
    pthread_mutex_lock (&checksums->lock);
    const uint32_t page = pages_next_before (checksums, PAGE_HAS_DATA,
                                             page_of_block (block),
                                             page_of_block (end_block) + 1);

    pthread_mutex_unlock (&checksums->lock);
    const uint64_t first = MAX (block, first_block_of (page));

    if (first >= end_block)
      break;
    const uint64_t last = MIN (first_block_of (page + 1), end_block);

    block = find_data (checksums, first, last);
    if (block < last)
      return MAX (block * CHECKSUM_BLOCK, offset);
  }
  return end;
}

void
table_doubt (struct checksums *checksums, uint32_t page)
{
  struct slot *slot = &checksums->slots[page % CHECKSUM_SLOTS];

  pthread_mutex_lock (&slot->lock);
  if (page_in (checksums, page % CHECKSUM_SLOTS) == page) {
    checksum_cache_doubt (checksums->cache, page);
    slot->is_dirty = true;
    page_set (checksums, PAGE_TO_FILL, page);
  }
  else
    doubt_stored (checksums, page);
  pthread_mutex_unlock (&slot->lock);
}

/* ---------------------------------------------------------- to the disk */

int
table_write_out (struct checksums *checksums)
{
  int r = 0;

  for (uint32_t i = 0; i < CHECKSUM_SLOTS && r == 0; i++)
    if (checksums->slots[i].is_dirty) {
      pthread_mutex_lock (&checksums->slots[i].lock);
      r = write_slot (checksums, i);
      pthread_mutex_unlock (&checksums->slots[i].lock);
    }
  return r;
}

void
checksums_write_out (struct checksums *checksums)
{
  table_write_out (checksums);
}

/* Moves PAGE_UNSYNCED to PAGE_SYNCING.  Returns false if no page has it. */
static bool
take_unsynced (struct checksums *checksums)
{
  uint32_t page = 0, count = 0;

  pthread_mutex_lock (&checksums->lock);
  for (; (page = pages_next (checksums, PAGE_UNSYNCED, page)) != NO_PAGE;
       count++) {
    pages_set (checksums, PAGE_UNSYNCED, page, false);
    pages_set (checksums, PAGE_SYNCING, page, true);
  }
  pthread_mutex_unlock (&checksums->lock);
  return count > 0;
}

static void
end_sync (struct checksums *checksums, bool has_failed)
{
  uint32_t page = 0;

  /* The error may also stand for a page that was written meanwhile. */
  if (has_failed)
    take_unsynced (checksums);
  while ((page = page_next (checksums, PAGE_SYNCING, page)) != NO_PAGE) {
    if (has_failed)
      table_doubt (checksums, page);
    pthread_mutex_lock (&checksums->lock);
    pages_set (checksums, PAGE_SYNCING, page, false);
    pthread_mutex_unlock (&checksums->lock);
  }
  checksums->has_failed = has_failed;
}

/* The first call of a run syncs even without a change.  A backup may have pages
 * that a power cut has taken, and only a higher counter makes them invalid.
 */
int
table_sync (struct checksums *checksums)
{
  int r = 0;

  pthread_mutex_lock (&checksums->syncing);
  if (take_unsynced (checksums) || checksums->has_failed ||
      checksums->durable_syncs == 0 ||
      checksums->durable_syncs != checksums->syncs) {
    r = update_header (checksums, ++checksums->syncs) == 0
      ? checksums->io->sync (checksums->opaque, FILE_SUMS)
      : -1;
    int saved = errno;

    if (r == 0)
      checksums->durable_syncs = checksums->syncs;
    end_sync (checksums, r == -1);
    errno = saved;
  }
  pthread_mutex_unlock (&checksums->syncing);
  return r;
}
