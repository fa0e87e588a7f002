/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * unreadable.c: blocks that cannot be read.  A disk often loses single sectors
 * long before it fails.
 *
 * There are two kinds of ranges.  In a range that was "seen", the disk has
 * returned an error.  Each read tries it again, because the error may
 * disappear.  In an "invalid" range, the data file does not have the volume's
 * content, and no other copy has it.  Reading returns an error until the range
 * is written.  An invalid range is saved in the superblock before
 * store_invalidate reports success.  The range is removed only after its new
 * content is durable.  So after a crash, wrong content never looks valid.
 *
 * If the data file is too short, or the disk has errors everywhere, the whole
 * disk counts as failed.  Repairing single blocks would only hide such a fault.
 * Blocks that fail their checksum never count for that: the checksums remember
 * them, so they are listed only while there is room.
 */
#include "unreadable.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "format/zeros.h"
#include "base/fileio.h"
#include "change-detector.h"
#include "store-internal.h"
#include "store.h"

enum {
  RANGES_MAX = META_UNREADABLE / 2, /* a write may split a range in two */
  MISMATCH_RANGES_MAX = RANGES_MAX / 2,
  HOUR_MS = 3600 * 1000,
};

/* The pattern that fills an invalid range.  Reads of such a range must fail.
 * If the range were filled with zeros, it could become a hole.  Clients would
 * then be told that the range is zero, and might never see the error.
 */
static const char filling[32] = "duet: no copy could read this.\n";

static uint64_t
end_of (const struct meta_range *range)
{
  return range->offset + range->length;
}

/* ------------------------------------------------------------- the list */

/* Returns the index of the first range that ends after OFFSET. */
static uint32_t
find (const struct meta_unreadable *list, uint64_t offset)
{
  uint32_t i = 0;

  while (i < list->count && end_of (&list->ranges[i]) <= offset)
    i++;
  return i;
}

static bool
append (struct meta_unreadable *list, struct meta_range range)
{
  struct meta_range *last;

  if (range.length == 0)
    return true;
  if (list->count > 0) {
    last = &list->ranges[list->count - 1];
    if (end_of (last) == range.offset && last->invalid == range.invalid) {
      last->length += range.length;
      return true;
    }
  }
  if (list->count == META_UNREADABLE)
    return false;
  list->ranges[list->count++] = range;
  return true;
}

/* Replaces the part of LIST in [OFFSET, OFFSET + LENGTH) by NEW.  NEW covers
 * exactly that range, or has the length 0 to remove the range.  Returns false
 * if there is no room; then LIST is unchanged.
 */
static bool
replace (struct meta_unreadable *list, uint64_t offset, uint64_t length,
         struct meta_range new)
{
  struct meta_unreadable next = { .count = 0 };
  uint64_t end = offset + length;
  bool fits = true;
  uint32_t i;

  for (i = 0; i < list->count && list->ranges[i].offset < offset; i++) {
    struct meta_range head = list->ranges[i];

    if (end_of (&head) > offset)
      head.length = offset - head.offset;
    fits = fits && append (&next, head);
  }
  fits = fits && append (&next, new);
  for (i = find (list, end); i < list->count; i++) {
    struct meta_range tail = list->ranges[i];

    if (tail.offset < end) {
      tail.length = end_of (&tail) - end;
      tail.offset = end;
    }
    fits = fits && append (&next, tail);
  }
  if (fits)
    *list = next;
  return fits;
}

/* Removes a range from LIST.  If there is no room to split a range that was
 * only seen, all of that goes: its next read finds the errors again.
 */
static bool
remove_range (struct meta_unreadable *list, uint64_t offset, uint64_t length)
{
  if (replace (list, offset, length, (struct meta_range){ 0 }))
    return true;
  const struct meta_range split = list->ranges[find (list, offset)];

  return !split.invalid &&
    replace (list, split.offset, split.length, (struct meta_range){ 0 });
}

/* Returns true if a range in LIST overlaps the given range.  If INVALID is
 * true, only invalid ranges count.
 */
static bool
overlaps (const struct meta_unreadable *list, uint64_t offset, uint64_t length,
          bool invalid)
{
  for (uint32_t i = find (list, offset);
       i < list->count && list->ranges[i].offset < offset + length; i++)
    if (!invalid || list->ranges[i].invalid)
      return true;
  return false;
}

/* Must be called after each change of the list.  The lock is held. */
static void
note_list_changed (struct unreadable *unreadable)
{
  unreadable->unsaved = true;
  atomic_store (&unreadable->any, unreadable->list.count > 0);
  if (unreadable->reported != NULL)
    *unreadable->reported = unreadable->list.count > 0;
}

/* Saves the list in the superblock.  The lock is held. */
static int
save_locked (struct store *store)
{
  struct unreadable *unreadable = &store->unreadable;

  metafile_set_unreadable (store->meta, &unreadable->list);
  if (metafile_save_disk (store->meta) == -1)
    return -1;
  unreadable->unsaved = false;
  return 0;
}

void
unreadable_load (struct store *store)
{
  store->unreadable.list = *metafile_unreadable (store->meta);
  atomic_store (&store->unreadable.any, store->unreadable.list.count > 0);
}

void
store_save_unreadable (struct store *store)
{
  struct unreadable *unreadable = &store->unreadable;

  pthread_mutex_lock (&unreadable->lock);
  if (unreadable->unsaved)
    /* An error can be ignored here: metafile.c stores it, and the next save
     * returns it.
     */
    save_locked (store);
  pthread_mutex_unlock (&unreadable->lock);
}

/* ----------------------------------------------------- reads and writes */

bool
unreadable_is_invalid (struct store *store, uint64_t offset, uint64_t length)
{
  struct unreadable *unreadable = &store->unreadable;

  if (!atomic_load (&unreadable->any))
    return false;
  pthread_mutex_lock (&unreadable->lock);
  bool invalid = overlaps (&unreadable->list, offset, length, true);
  pthread_mutex_unlock (&unreadable->lock);
  return invalid;
}

uint64_t
unreadable_next (struct store *store, uint64_t offset)
{
  struct unreadable *unreadable = &store->unreadable;
  uint64_t next = UINT64_MAX;

  if (!atomic_load (&unreadable->any))
    return next;
  pthread_mutex_lock (&unreadable->lock);
  uint32_t i = find (&unreadable->list, offset);

  if (i < unreadable->list.count)
    next = unreadable->list.ranges[i].offset;
  pthread_mutex_unlock (&unreadable->lock);
  return next > offset ? next : offset;
}

void
unreadable_was_read (struct store *store, uint64_t offset, uint64_t length)
{
  struct unreadable *unreadable = &store->unreadable;

  if (!atomic_load (&unreadable->any))
    return;
  pthread_mutex_lock (&unreadable->lock);
  if (overlaps (&unreadable->list, offset, length, false) &&
      !overlaps (&unreadable->list, offset, length, true) &&
      replace (&unreadable->list, offset, length, (struct meta_range){ 0 }))
    note_list_changed (unreadable);
  pthread_mutex_unlock (&unreadable->lock);
}

/* Returns how many blocks of the range are in LIST.  The lock is held. */
static uint64_t
count_blocks (const struct meta_unreadable *list, uint64_t offset,
              uint64_t length)
{
  uint64_t blocks = 0, at = offset - offset % STORE_BLOCK;

  for (; at < offset + length; at += STORE_BLOCK)
    blocks += overlaps (list, at, STORE_BLOCK, false);
  return blocks;
}

int
unreadable_was_written (struct store *store, uint64_t offset, uint64_t length)
{
  struct unreadable *unreadable = &store->unreadable;
  int r = 0;

  if (!atomic_load (&unreadable->any))
    return 0;
  pthread_mutex_lock (&unreadable->lock);
  if (overlaps (&unreadable->list, offset, length, false)) {
    bool invalid = overlaps (&unreadable->list, offset, length, true);
    uint64_t blocks = count_blocks (&unreadable->list, offset, length);

    /* The new content must be durable before the range counts as valid. */
    r = invalid ? store_sync (store) : 0;
    if (r == 0 && !remove_range (&unreadable->list, offset, length)) {
      errno = EIO;
      r = -1;
    }
    if (r == 0) {
      unreadable->rewritten += blocks;
      note_list_changed (unreadable);
      r = invalid ? save_locked (store) : 0;
    }
  }
  pthread_mutex_unlock (&unreadable->lock);
  return r;
}

/* ---------------------------------------------------- what cannot be read */

bool
store_is_medium_error (int error)
{
  return error == EIO || error == EILSEQ || error == ENODATA ||
    error == EBADMSG;
}

/* Records that the disk has returned an error.  Returns false if there are so
 * many errors that the disk counts as failed.  The lock is held.
 */
static bool
note_locked (struct unreadable *unreadable, uint64_t offset, uint64_t length)
{
  struct meta_unreadable *list = &unreadable->list;
  uint64_t end = offset + length, now_ms = clock_ms (), next;

  if (now_ms - unreadable->hour_ms > HOUR_MS) {
    unreadable->hour_ms = now_ms;
    unreadable->found = 0;
  }
  /* Add only the parts of the range that are not listed yet. */
  for (; offset < end; offset = next) {
    uint32_t i = find (list, offset);
    struct meta_range range = { .offset = offset, .length = end - offset };

    next = end;
    if (i < list->count && list->ranges[i].offset <= offset) {
      next = end_of (&list->ranges[i]);
      continue;
    }
    if (i < list->count && list->ranges[i].offset < end)
      range.length = list->ranges[i].offset - offset;
    if (++unreadable->found > STORE_UNREADABLE_HOUR ||
        list->count >= RANGES_MAX ||
        !replace (list, offset, range.length, range))
      return false;
    note_list_changed (unreadable);
    next = offset + range.length;
  }
  return true;
}

/* The lock is held. */
static void
note_mismatch_locked (struct unreadable *unreadable, uint64_t offset,
                      uint64_t length)
{
  struct meta_unreadable *list = &unreadable->list;

  if (list->count < MISMATCH_RANGES_MAX &&
      !overlaps (list, offset, length, false) &&
      replace (list, offset, length,
               (struct meta_range){ .offset = offset, .length = length }))
    note_list_changed (unreadable);
}

/* Reads the range block by block, to find those that cannot be read. */
static int
find_bad (struct store *store, uint8_t *buffer, uint64_t offset,
          uint64_t length, uint64_t *bad)
{
  struct unreadable *unreadable = &store->unreadable;
  uint64_t at, part;
  bool below_limit = true;

  for (at = 0; at < length && below_limit; at += part) {
    part = length - at < STORE_BLOCK ? length - at : STORE_BLOCK;
    if (store_read_checked (store, buffer + at, offset + at, part) == 0)
      continue;
    bool is_mismatch = errno == CHECKSUMS_MISMATCH;

    if ((!is_mismatch && !store_is_medium_error (errno)) ||
        store_check (store) == -1)
      return -1;
    *bad |= UINT64_C (1) << at / STORE_BLOCK;
    if (unreadable_is_invalid (store, offset + at, part))
      continue; /* the block is marked invalid; this is not a disk error */
    pthread_mutex_lock (&unreadable->lock);
    if (is_mismatch)
      note_mismatch_locked (unreadable, offset + at, part);
    else
      below_limit = note_locked (unreadable, offset + at, part);
    pthread_mutex_unlock (&unreadable->lock);
  }
  errno = EIO;
  return below_limit ? 0 : -1;
}

int
store_read_blocks (struct store *store, void *buffer, uint64_t offset,
                   uint64_t length, uint64_t *bad)
{
  assert (length <= 64 * STORE_BLOCK);
  *bad = 0;
  if (store_read (store, buffer, offset, length) == 0)
    return 0;
  /* Past the end of a shortened file, an error is not a bad sector. */
  if (!store_is_medium_error (errno) || !store_is_whole (store))
    return -1;
  return find_bad (store, buffer, offset, length, bad);
}

int
store_rewrite (struct store *store, const void *content, uint64_t offset,
               uint64_t length)
{
  uint8_t found[STORE_BLOCK];

  assert (length <= STORE_BLOCK);
  /* The content of the volume does not change, so nothing is copied to the
   * snapshots.
   */
  if (store_overwrite (store, content, offset, length) == -1 ||
      store_sync (store) == -1)
    return -1;
  /* Reads the content again from the disk, and not from the page cache. */
  fileio_drop_cache (store->fd, offset, length);
  if (fileio_read (store->fd, found, length, offset) == -1)
    return -1;
  errno = EIO;
  return memcmp (found, content, length) == 0
    ? unreadable_was_written (store, offset, length)
    : -1;
}

int
store_accept (struct store *store, const void *content, uint64_t offset,
              uint64_t length)
{
  /* Unlike a repair, this changes the volume. */
  if (store_keep_old (store, offset, length, false) == -1 ||
      (store->checksums != NULL &&
       checksums_forget (store->checksums, offset, length, true) == -1))
    return -1;
  return store_rewrite (store, content, offset, length);
}

void
store_inspect (struct store *store, uint64_t offset, struct block_copy *copy)
{
  uint64_t left = store->size - offset;
  uint64_t length = left < STORE_BLOCK ? left : STORE_BLOCK;

  *copy = (struct block_copy){ .state = BLOCK_UNREADABLE };
  if (store->checksums != NULL)
    checksums_inspect (store->checksums, offset, copy);
  else if (store_read_data (store, copy->data, offset, length, true) == 0)
    copy->state = BLOCK_GOOD;
  if (copy->state != BLOCK_UNREADABLE &&
      unreadable_is_invalid (store, offset, length)) {
    copy->state = BLOCK_LOST;
    copy->has_sum = copy->is_hint = false;
  }
  if (copy->state == BLOCK_LOST &&
      memcmp (copy->data, filling, sizeof filling) == 0)
    copy->state = BLOCK_UNREADABLE;
}

/* Does the range have readable data that may help a manual recovery, even if it
 * is old?  Then it is not overwritten.
 */
static bool
is_worth_keeping (struct store *store, uint64_t offset, uint64_t length)
{
  uint8_t block[STORE_BLOCK];

  return store_next_data (store, offset) < offset + length &&
    fileio_read (store->fd, block, length, offset) == 0 &&
    !is_zeros (block, length);
}

int
store_invalidate (struct store *store, uint64_t offset, uint64_t length)
{
  struct unreadable *unreadable = &store->unreadable;
  struct meta_range range = { offset, length, .invalid = true };
  uint8_t block[STORE_BLOCK];
  uint64_t at, part;
  int r = -1;

  for (at = 0; at < sizeof block; at += sizeof filling)
    memcpy (block + at, filling, sizeof filling);
  if (store_keep_old (store, offset, length, false) == -1)
    return -1;
  /* Durably mark the range as invalid before overwriting it. */
  pthread_mutex_lock (&unreadable->lock);
  errno = EIO;
  bool is_listed = unreadable->list.count < RANGES_MAX &&
    replace (&unreadable->list, offset, length, range);

  if (is_listed) {
    note_list_changed (unreadable);
    r = save_locked (store);
  }
  pthread_mutex_unlock (&unreadable->lock);
  if (!is_listed && store->checksums != NULL)
    r = 0;
  for (at = 0; at < length && r == 0; at += part) {
    part = length - at < STORE_BLOCK ? length - at : STORE_BLOCK;
    if (!is_worth_keeping (store, offset + at, part))
      r = store_overwrite (store, block, offset + at, part);
  }
  if (r == -1 || store->checksums == NULL)
    return r;
  return detector_begin_writes (store->detector) == 0
    ? checksums_forget (store->checksums, offset, length, !is_listed)
    : -1;
}

void
store_unreadable (struct store *store, struct store_unreadable *unreadable)
{
  pthread_mutex_lock (&store->unreadable.lock);
  unreadable->list = store->unreadable.list;
  unreadable->rewritten_blocks = store->unreadable.rewritten;
  pthread_mutex_unlock (&store->unreadable.lock);
  unreadable->bytes = 0;
  for (uint32_t i = 0; i < unreadable->list.count; i++)
    unreadable->bytes += unreadable->list.ranges[i].length;
}
