/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * faulty-file.h: a small sparse file under a page cache, for simulators.  A
 * power cut keeps or loses each sector that was not synced.  A failed writeback
 * loses its page, and the next sync reports that once, as in Linux.
 */
#ifndef DUET_FAULTY_FILE_H
#define DUET_FAULTY_FILE_H

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "splitmix.h"

enum { FAULTY_PAGE = 4096, FAULTY_SECTOR = 512, FAULTY_PAGES = 40 };

struct faulty_file {
  uint32_t count;
  bool has_error;
  struct faulty_page {
    uint64_t number;
    bool is_dirty;
    bool is_hole, is_hole_on_disk;
    uint8_t cache[FAULTY_PAGE], disk[FAULTY_PAGE];
  } pages[FAULTY_PAGES];
};

static inline void
faulty_copy (struct faulty_file *to, const struct faulty_file *from)
{
  memcpy (
    to, from,
    (size_t) ((const char *) &from->pages[from->count] - (const char *) from));
}

static inline struct faulty_page *
faulty_find (struct faulty_file *file, uint64_t number)
{
  for (uint32_t i = 0; i < file->count; i++)
    if (file->pages[i].number == number)
      return &file->pages[i];
  return NULL;
}

static inline struct faulty_page *
faulty_page (struct faulty_file *file, uint64_t number)
{
  struct faulty_page *page = faulty_find (file, number);

  if (page == NULL) {
    assert (file->count < FAULTY_PAGES);
    page = &file->pages[file->count++];
    *page = (struct faulty_page){ number, false, true, true, { 0 }, { 0 } };
  }
  return page;
}

/* Returns how many bytes of the range are in PAGE, and sets *AT to the first.
 */
static inline uint64_t
faulty_overlap (const struct faulty_page *page, uint64_t offset,
                uint64_t length, uint64_t *at)
{
  uint64_t begin = page->number * FAULTY_PAGE, end = begin + FAULTY_PAGE;

  *at = offset > begin ? offset : begin;
  if (end > offset + length)
    end = offset + length;
  return end > *at ? end - *at : 0;
}

static inline void
faulty_read (const struct faulty_file *file, uint8_t *to, uint64_t offset,
             uint64_t length)
{
  uint64_t at, part;

  memset (to, 0, length);
  for (uint32_t i = 0; i < file->count; i++)
    if ((part = faulty_overlap (&file->pages[i], offset, length, &at)) > 0)
      memcpy (to + (at - offset), file->pages[i].cache + at % FAULTY_PAGE,
              part);
}

/* If FROM is NULL, punches a hole. */
static inline void
faulty_write (struct faulty_file *file, const uint8_t *from, uint64_t offset,
              uint64_t length)
{
  uint64_t at, part;

  for (at = offset / FAULTY_PAGE;
       from != NULL && at * FAULTY_PAGE < offset + length; at++)
    faulty_page (file, at);
  for (struct faulty_page *page = file->pages; page < file->pages + file->count;
       page++) {
    if ((part = faulty_overlap (page, offset, length, &at)) == 0)
      continue;
    if (from != NULL)
      memcpy (page->cache + at % FAULTY_PAGE, from + (at - offset), part);
    else
      memset (page->cache + at % FAULTY_PAGE, 0, part);
    page->is_hole = from == NULL && (page->is_hole || part == FAULTY_PAGE);
    page->is_dirty = true;
  }
}

static inline uint64_t
faulty_next_data (const struct faulty_file *file, uint64_t offset)
{
  uint64_t next = UINT64_MAX, at;

  for (uint32_t i = 0; i < file->count; i++)
    if (!file->pages[i].is_hole &&
        faulty_overlap (&file->pages[i], offset, next - offset, &at) > 0)
      next = at;
  return next;
}

static inline void
faulty_keep (struct faulty_page *page)
{
  memcpy (page->disk, page->cache, FAULTY_PAGE);
  page->is_hole_on_disk = page->is_hole;
  page->is_dirty = false;
}

static inline void
faulty_lose (struct faulty_page *page)
{
  memcpy (page->cache, page->disk, FAULTY_PAGE);
  page->is_hole = page->is_hole_on_disk;
  page->is_dirty = false;
}

static inline int
faulty_sync (struct faulty_file *file)
{
  for (uint32_t i = 0; i < file->count; i++)
    if (file->pages[i].is_dirty)
      faulty_keep (&file->pages[i]);
  if (!file->has_error)
    return 0;
  file->has_error = false;
  errno = EIO;
  return -1;
}

/* Each dirty page is kept, lost or torn. */
static inline void
faulty_cut_power (struct faulty_file *file, uint64_t *random)
{
  for (struct faulty_page *page = file->pages; page < file->pages + file->count;
       page++) {
    uint64_t dice = splitmix_next (random), sectors = dice >> 8;

    if (page->is_dirty && dice % 3 == 0)
      faulty_keep (page);
    for (unsigned at = 0; page->is_dirty && dice % 3 == 1 && at < FAULTY_PAGE;
         at += FAULTY_SECTOR, sectors >>= 1)
      if ((sectors & 1) != 0) {
        memcpy (page->disk + at, page->cache + at, FAULTY_SECTOR);
        page->is_hole_on_disk = false;
      }
    if (page->is_dirty)
      faulty_lose (page);
  }
  file->has_error = false;
}

static inline void
faulty_fail_writeback (struct faulty_file *file, uint64_t *random)
{
  bool has_error = file->has_error;

  for (uint32_t i = 0; i < file->count; i++)
    has_error |= file->pages[i].is_dirty;
  faulty_cut_power (file, random);
  file->has_error = has_error;
}

#endif /* DUET_FAULTY_FILE_H */
