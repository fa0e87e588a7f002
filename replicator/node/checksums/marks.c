/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * marks.c: records durably which pages of checksums may be out of date.
 *
 * A page is marked before its data changes.  Usually that costs nothing,
 * because the store expects the write and saves the mark with the region's
 * dirty bit.  Otherwise the change saves its mark itself, as in a resync, or on
 * a node that serves alone.
 *
 * A mark is cleared when both the data and the page are durable.  That needs no
 * sync, because a mark that stays does no harm.
 */
#include <string.h>

#include "format/little-endian.h"
#include "checksums/internal.h"

enum {
  /* After so many saves of their own, changes also mark their neighbours.  The
   * number of pages doubles with each further save, up to 2^AHEAD_BITS.
   */
  SINGLE_SAVES = 8,
  AHEAD_BITS = 11,
};

bool
marks_load (struct checksums *checksums, struct checksum_label *newest)
{
  uint8_t bytes[CHECKSUM_PAGE];
  bool has_any = false;

  *newest = (struct checksum_label){ .kind = CHECKSUM_MARKS };
  for (uint32_t i = 0; i < checksums->group_count; i++) {
    struct checksum_label label = { CHECKSUM_MARKS, checksums->id, i, 0, 0 };
    const uint32_t first = i * GROUP_PAGES;
    bool is_valid = checksums->io->read (checksums->opaque, FILE_MARKS, bytes,
                                         (uint64_t) i * CHECKSUM_PAGE,
                                         sizeof bytes, true) == 0 &&
      checksum_get_label (bytes, &label);

    if (!is_valid)
      memset (bytes, 0xff, sizeof bytes);
    has_any |= is_valid;
    if (label.saves > newest->saves)
      *newest = label;
    for (uint32_t at = 0; at < GROUP_PAGES && first + at < checksums->pages;
         at++)
      if (bytes[at / 8] == 0)
        at |= 7;
      else if ((bytes[at / 8] >> at % 8 & 1) != 0)
        pages_set (checksums, PAGE_WANTED, first + at, true);
  }
  return has_any;
}

/* ------------------------------------------------------------- saving them */

void
marks_rewrite_all (struct checksums *checksums)
{
  for (uint32_t i = 0; i < checksums->group_count; i++)
    checksums->groups[i].has_changed = true;
}

void
checksums_begin_save (struct checksums *checksums)
{
  pthread_mutex_lock (&checksums->saving);
}

/* Returns false if group NUMBER has not changed. */
static bool
encode_group (struct checksums *checksums, uint32_t number,
              uint8_t bytes[CHECKSUM_PAGE])
{
  pthread_mutex_lock (&checksums->lock);
  struct group *group = &checksums->groups[number];
  bool has_changed = group->has_changed;

  for (unsigned i = 0; i < CHECKSUM_MARK_WORDS && has_changed; i++) {
    group->bits[PAGE_SAVING][i] = group->bits[PAGE_WANTED][i];
    put_u64 (bytes + 8 * i, group->bits[PAGE_WANTED][i]);
  }
  group->is_unsynced |= has_changed;
  group->has_changed = false;
  pthread_mutex_unlock (&checksums->lock);
  return has_changed;
}

int
checksums_write_marks (struct checksums *checksums)
{
  struct checksum_label label = { CHECKSUM_MARKS, checksums->id, 0,
                                  checksums->saves + 1,
                                  checksums->durable_syncs };
  uint8_t bytes[CHECKSUM_PAGE];

  for (; label.number < checksums->group_count; label.number++) {
    if (!encode_group (checksums, label.number, bytes))
      continue;
    checksum_put_label (bytes, &label);
    if (checksums->io->write_page (checksums->opaque, FILE_MARKS, bytes,
                                   (uint64_t) label.number * CHECKSUM_PAGE) ==
        -1) {
      pthread_mutex_lock (&checksums->lock);
      checksums->groups[label.number].has_changed = true;
      pthread_mutex_unlock (&checksums->lock);
      return -1;
    }
    checksums->saves = label.saves;
  }
  return 0;
}

void
checksums_end_save (struct checksums *checksums, bool is_durable)
{
  int saved = errno;

  pthread_mutex_lock (&checksums->lock);
  if (is_durable)
    checksums->durable_saves = checksums->saves;
  for (uint32_t i = 0; i < checksums->group_count && is_durable; i++) {
    struct group *group = &checksums->groups[i];

    if (group->is_unsynced)
      memcpy (group->bits[PAGE_MARKED], group->bits[PAGE_SAVING],
              sizeof group->bits[PAGE_MARKED]);
    group->is_unsynced = false;
  }
  pthread_mutex_unlock (&checksums->lock);
  pthread_mutex_unlock (&checksums->saving);
  errno = saved;
}

/* Ends a save that has begun. */
static int
finish_save (struct checksums *checksums)
{
  int r = checksums_write_marks (checksums) == 0
    ? checksums->io->sync (checksums->opaque, FILE_MARKS)
    : -1;

  checksums_end_save (checksums, r == 0);
  return r;
}

int
marks_save (struct checksums *checksums)
{
  checksums_begin_save (checksums);
  return finish_save (checksums);
}

/* ------------------------------------------------------------ setting them */

static void
want (struct checksums *checksums, uint64_t first, uint64_t end,
      bool only_absent)
{
  for (uint32_t page = (uint32_t) first; page < end && page < checksums->pages;
       page++)
    if (!only_absent || !pages_test (checksums, PAGE_PRESENT, page)) {
      pages_set (checksums, PAGE_WANTED, page, true);
      pages_set (checksums, PAGE_ACTIVE, page, true);
    }
}

void
checksums_expect (struct checksums *checksums, uint64_t offset, uint64_t length)
{
  pthread_mutex_lock (&checksums->lock);
  want (checksums, offset / CHECKSUM_PAGE_SPAN,
        units_for (offset + length, CHECKSUM_PAGE_SPAN), false);
  pthread_mutex_unlock (&checksums->lock);
}

/* Lets the next changes near PAGE share this save.  An absent page has no
 * checksums that a crash could take.
 */
static void
want_ahead (struct checksums *checksums, uint64_t page)
{
  uint64_t group = page - page % GROUP_PAGES, count = 1;

  if (checksums->own_saves < SINGLE_SAVES + AHEAD_BITS)
    checksums->own_saves++;
  if (checksums->own_saves > SINGLE_SAVES) {
    count <<= checksums->own_saves - SINGLE_SAVES;
    want (checksums, group, group + GROUP_PAGES, true);
  }
  want (checksums, page - page % count, page - page % count + count, false);
}

bool
marks_want (struct checksums *checksums, uint32_t page)
{
  pthread_mutex_lock (&checksums->lock);
  bool is_marked = pages_test (checksums, PAGE_MARKED, page);

  want (checksums, page, page + 1, false);
  pthread_mutex_unlock (&checksums->lock);
  return is_marked;
}

/* Changes that wait for the same save share it. */
int
marks_await (struct checksums *checksums, uint32_t page)
{
  bool is_due = false;

  checksums_begin_save (checksums);
  pthread_mutex_lock (&checksums->lock);
  for (uint32_t i = 0; i < checksums->group_count; i++)
    is_due |= checksums->groups[i].has_changed ||
      checksums->groups[i].is_unsynced;
  if (is_due)
    want_ahead (checksums, page);
  pthread_mutex_unlock (&checksums->lock);
  if (is_due)
    return finish_save (checksums);
  checksums_end_save (checksums, false);
  return 0;
}

/* ----------------------------------------------------------- clearing them */

/* A page that is being changed or filled is active.  Needs "lock". */
static void
note_work_in_progress (struct checksums *checksums)
{
  const struct claim *claim;

  LIST_FOREACH (claim, &checksums->claims, entry)
    if (claim->changes_data)
      pages_note_activity (checksums, claim);
  if (checksums->filling != NO_PAGE)
    pages_set (checksums, PAGE_ACTIVE, checksums->filling, true);
}

/* Sets PAGE_IDLE, and begins the next period of activity. */
static void
find_idle (struct checksums *checksums)
{
  pthread_mutex_lock (&checksums->lock);
  note_work_in_progress (checksums);
  for (uint32_t i = 0; i < checksums->group_count; i++) {
    uint64_t (*bits)[CHECKSUM_MARK_WORDS] = checksums->groups[i].bits;

    for (unsigned j = 0; j < CHECKSUM_MARK_WORDS; j++)
      if ((bits[PAGE_WANTED][j] | bits[PAGE_IDLE][j]) != 0) {
        bits[PAGE_IDLE][j] = bits[PAGE_WANTED][j] & ~bits[PAGE_ACTIVE][j] &
          ~bits[PAGE_TO_FILL][j];
        bits[PAGE_ACTIVE][j] = 0;
      }
  }
  checksums->own_saves /= 2;
  pthread_mutex_unlock (&checksums->lock);
}

static void
exclude_kept (struct checksums *checksums)
{
  for (uint32_t page = 0;
       (page = page_next (checksums, PAGE_IDLE, page)) != NO_PAGE; page++)
    if (checksums->io->keeps_mark (checksums->opaque,
                                   (uint64_t) page * CHECKSUM_PAGE_SPAN,
                                   CHECKSUM_PAGE_SPAN)) {
      pthread_mutex_lock (&checksums->lock);
      pages_set (checksums, PAGE_IDLE, page, false);
      pthread_mutex_unlock (&checksums->lock);
    }
}

static void
clear_idle (struct checksums *checksums)
{
  checksums_begin_save (checksums);
  pthread_mutex_lock (&checksums->lock);
  note_work_in_progress (checksums);
  for (uint32_t page = 0;
       (page = pages_next (checksums, PAGE_IDLE, page)) != NO_PAGE; page++)
    if (!pages_test (checksums, PAGE_ACTIVE, page) &&
        !pages_test (checksums, PAGE_TO_FILL, page)) {
      pages_set (checksums, PAGE_WANTED, page, false);
      pages_set (checksums, PAGE_SAVING, page, false);
      pages_set (checksums, PAGE_MARKED, page, false);
    }
  pthread_mutex_unlock (&checksums->lock);
  checksums_write_marks (checksums);
  checksums_end_save (checksums, false);
}

/* Returns true if it has cleared marks.  The first CHANGES of the data include
 * all changes of the idle pages.
 */
static bool
settle_idle (struct checksums *checksums, uint64_t changes)
{
  bool has_idle = page_next (checksums, PAGE_IDLE, 0) != NO_PAGE;

  /* While all marks stay, a sync would only cost a flush. */
  if (table_write_out (checksums) == -1 ||
      ((has_idle || checksums->has_failed) && table_sync (checksums) == -1) ||
      !has_idle ||
      checksums->io->sync_changes (checksums->opaque, changes) == -1)
    return false;
  clear_idle (checksums);
  return true;
}

void
checksums_settle (struct checksums *checksums)
{
  pthread_mutex_lock (&checksums->settling);
  uint64_t changes = checksums->settled_changes;

  find_idle (checksums);
  checksums->settled_changes = checksums->io->count_changes (checksums->opaque);
  exclude_kept (checksums);
  settle_idle (checksums, changes);
  pthread_mutex_unlock (&checksums->settling);
}

void
checksums_stop (struct checksums *checksums)
{
  find_idle (checksums);
  find_idle (checksums); /* no page was active since the first call */
  if (settle_idle (checksums, checksums->io->count_changes (checksums->opaque)))
    checksums->io->sync (checksums->opaque, FILE_MARKS);
}
