/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * checksums.c: opens the checksums of a copy.  The stored ones are used only if
 * the last run has kept them, and if their file fits the marks.  Otherwise they
 * get a new id, which makes all old pages invalid.
 */
#include <stdlib.h>

#include "checksums/internal.h"

/* A backup may have counters that a power cut has taken.  A start skips them,
 * so that they never stand for other content.
 */
enum { COUNTER_GAP = 1 << 24 };

static struct checksums *
allocate (const struct checksums_config *config)
{
  struct checksums *checksums = calloc (1, sizeof *checksums);

  if (checksums == NULL)
    return NULL;
  checksums->io = config->io;
  checksums->opaque = config->opaque;
  checksums->cache = config->cache;
  checksums->id = config->id;
  checksums->filling = NO_PAGE;
  pthread_mutex_init (&checksums->settling, NULL);
  pthread_mutex_init (&checksums->saving, NULL);
  pthread_mutex_init (&checksums->syncing, NULL);
  for (unsigned i = 0; i < CHECKSUM_SLOTS; i++)
    pthread_mutex_init (&checksums->slots[i].lock, NULL);
  pthread_mutex_init (&checksums->header_lock, NULL);
  pthread_mutex_init (&checksums->lock, NULL);
  pthread_cond_init (&checksums->released, NULL);
  for (unsigned i = 0; i < CHECKSUM_SLOTS; i++)
    if (config->cache->tags[i].page != 0)
      config->cache->tags[i].page = 0;
  if (pages_resize (checksums, config->size) == 0)
    return checksums;
  checksums_free (checksums);
  return NULL;
}

void
checksums_free (struct checksums *checksums)
{
  int saved = errno;

  if (checksums != NULL)
    free (checksums->groups);
  free (checksums);
  errno = saved;
}

uint32_t
checksums_id (const struct checksums *checksums)
{
  return checksums->id;
}

/* Lets checksums_fill compute all pages from OFFSET on.  Needs "lock". */
static void
fill_from (struct checksums *checksums, uint64_t offset)
{
  for (uint64_t page = offset / CHECKSUM_PAGE_SPAN; page < checksums->pages;
       page++) {
    pages_set (checksums, PAGE_WANTED, (uint32_t) page, true);
    pages_set (checksums, PAGE_TO_FILL, (uint32_t) page, true);
  }
}

/* The pages that a killed process has not made durable are all marked. */
static bool
load_stored (struct checksums *checksums)
{
  struct checksum_label marks;

  if (!table_read_header (checksums) || !marks_load (checksums, &marks) ||
      !checksum_labels_fit (&checksums->header, &marks))
    return false;
  checksums->durable_saves = marks.saves;
  checksums->durable_syncs = marks.syncs;
  checksums->saves = marks.saves + COUNTER_GAP;
  checksums->syncs = checksums->header.syncs + COUNTER_GAP;
  table_find_pages (checksums);
  checksums_doubt_recent (checksums);
  return true;
}

static int
start_anew (struct checksums *checksums)
{
  if (checksums->io->empty_sums (checksums->opaque) == -1 ||
      table_sync (checksums) == -1)
    return -1;
  fill_from (checksums,
             checksums->io->next_data (checksums->opaque, FILE_DATA, 0));
  marks_rewrite_all (checksums);
  return marks_save (checksums);
}

struct checksums *
checksums_load (const struct checksums_config *config)
{
  struct checksums *checksums = allocate (config);

  if (checksums == NULL || load_stored (checksums))
    return checksums;
  checksums_free (checksums);
  return NULL;
}

struct checksums *
checksums_create (const struct checksums_config *config)
{
  struct checksums *checksums = allocate (config);

  if (checksums == NULL || start_anew (checksums) == 0)
    return checksums;
  checksums_free (checksums);
  return NULL;
}

int
checksums_resize (struct checksums *checksums, uint64_t size, bool has_holes)
{
  const uint64_t old_size = checksums->size;

  pthread_mutex_lock (&checksums->lock);
  int r = pages_resize (checksums, size);

  if (r == 0 && size > old_size && !has_holes)
    fill_from (checksums, old_size);
  marks_rewrite_all (checksums);
  pthread_mutex_unlock (&checksums->lock);
  return r;
}

void
checksums_doubt_recent (struct checksums *checksums)
{
  for (uint32_t page = 0;
       (page = page_next (checksums, PAGE_WANTED, page)) != NO_PAGE; page++)
    table_doubt (checksums, page);
}

int
checksums_doubt_all (struct checksums *checksums)
{
  pthread_mutex_lock (&checksums->lock);
  fill_from (checksums, 0);
  pthread_mutex_unlock (&checksums->lock);
  checksums_doubt_recent (checksums);
  return marks_save (checksums);
}
