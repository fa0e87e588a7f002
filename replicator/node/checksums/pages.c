/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pages.c: the bits that describe each page of checksums.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "checksums/internal.h"

/* If the volume shrinks, its further pages were never written. */
int
pages_resize (struct checksums *checksums, uint64_t size)
{
  uint64_t pages = units_for (size, CHECKSUM_PAGE_SPAN);
  uint32_t count = (uint32_t) units_for (pages, GROUP_PAGES);

  if (pages >= NO_PAGE) {
    errno = EFBIG;
    return -1;
  }
  if (count > checksums->group_count) {
    struct group *groups = calloc (count, sizeof *groups);

    if (groups == NULL)
      return -1;
    if (checksums->groups != NULL)
      memcpy (groups, checksums->groups,
              checksums->group_count * sizeof *groups);
    free (checksums->groups);
    checksums->groups = groups;
    checksums->group_count = count;
  }
  if (pages > checksums->pages)
    checksums->pages = (uint32_t) pages;
  checksums->size = size;
  return 0;
}

static uint64_t *
word_of (const struct checksums *checksums, enum page_bit bit, uint32_t page)
{
  assert (page < checksums->pages);
  return &checksums->groups[page / GROUP_PAGES]
            .bits[bit][page % GROUP_PAGES / 64];
}

bool
pages_test (const struct checksums *checksums, enum page_bit bit, uint32_t page)
{
  return (*word_of (checksums, bit, page) >> page % 64 & 1) != 0;
}

void
pages_set (struct checksums *checksums, enum page_bit bit, uint32_t page,
           bool value)
{
  if (pages_test (checksums, bit, page) == value)
    return;
  *word_of (checksums, bit, page) ^= UINT64_C (1) << page % 64;
  if (bit == PAGE_WANTED)
    checksums->groups[page / GROUP_PAGES].has_changed = true;
  if (bit == PAGE_TO_FILL)
    checksums->to_fill += value ? 1 : UINT32_MAX;
}

uint32_t
pages_next_before (const struct checksums *checksums, enum page_bit bit,
                   uint32_t from, uint32_t end)
{
  for (uint64_t page = from; page < checksums->pages && page < end;
       page = (page | 63) + 1) {
    uint64_t rest = *word_of (checksums, bit, (uint32_t) page) >> page % 64;

    if (rest != 0)
      return (uint32_t) page + (uint32_t) __builtin_ctzll (rest);
  }
  return NO_PAGE;
}

uint32_t
pages_next (const struct checksums *checksums, enum page_bit bit, uint32_t from)
{
  return pages_next_before (checksums, bit, from, NO_PAGE);
}

uint32_t
page_next (struct checksums *checksums, enum page_bit bit, uint32_t from)
{
  pthread_mutex_lock (&checksums->lock);
  uint32_t page = pages_next (checksums, bit, from);

  pthread_mutex_unlock (&checksums->lock);
  return page;
}

void
page_set (struct checksums *checksums, enum page_bit bit, uint32_t page)
{
  pthread_mutex_lock (&checksums->lock);
  pages_set (checksums, bit, page, true);
  pthread_mutex_unlock (&checksums->lock);
}

void
pages_note_activity (struct checksums *checksums, const struct claim *claim)
{
  for (uint32_t page = page_of_block (claim->first);
       page <= page_of_block (claim->end - 1); page++)
    if (pages_test (checksums, PAGE_WANTED, page))
      pages_set (checksums, PAGE_ACTIVE, page, true);
}
