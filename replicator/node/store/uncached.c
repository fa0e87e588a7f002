/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * uncached.c: early writeback, and a limit for the page cache.
 *
 * The local proxy reads with direct I/O.  Writes pass through the page cache:
 * they are faster there, and can have any alignment.  The kernel writes dirty
 * pages back before it reads their range directly, so both see the same data.
 */
#include "uncached.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fileio.h"
#include "base/jobs.h"

enum {
  /* The cache is dropped after this many bytes, and not after each sync.  So a
   * client that appends sectors to a log still finds the last page there.
   */
  DROP_BYTES = 32 << 20,
  /* Writeback starts after this many bytes, so that a flush has little left. */
  WRITEBACK_BYTES = 512 << 10,
  PAGE_BYTES = 4096,
};

struct uncached {
  int fd;
  struct jobs *jobs;
  _Atomic uint64_t used_bytes;  /* since the last drop began */
  _Atomic uint64_t dirty_bytes; /* since the last writeback began */
};

struct uncached *
uncached_new (int fd, const char **why)
{
  struct uncached *uncached = calloc (1, sizeof *uncached);

  *why = "out of memory";
  if (uncached == NULL)
    return NULL;
  uncached->jobs = jobs_new (1, uncached);
  uncached->fd = fileio_reopen (fd, O_DIRECT);
  if (uncached->fd == -1)
    *why = "the file cannot be opened for direct I/O";
  else if (uncached->jobs != NULL) {
    *why = NULL;
    return uncached;
  }
  uncached_free (uncached);
  return NULL;
}

void
uncached_free (struct uncached *uncached)
{
  if (uncached == NULL)
    return;
  if (uncached->jobs != NULL)
    jobs_stop (uncached->jobs);
  jobs_free (uncached->jobs);
  if (uncached->fd != -1)
    close (uncached->fd);
  free (uncached);
}

int
uncached_switch (struct uncached *uncached, int fd)
{
  return uncached != NULL ? fileio_reopen_as (fd, O_DIRECT, uncached->fd) : 0;
}

/* Dirty pages stay until the next drop. */
static void
run_drop (void *owner, void *job)
{
  struct uncached *uncached = owner;

  (void) job;
  atomic_store (&uncached->used_bytes, 0);
  fileio_drop_cache (uncached->fd, 0, INT64_MAX);
}

/* The next fdatasync reports an error. */
static void
run_writeback (void *owner, void *job)
{
  struct uncached *uncached = owner;

  (void) job;
  atomic_store (&uncached->dirty_bytes, 0);
  sync_file_range (uncached->fd, 0, 0, SYNC_FILE_RANGE_WRITE);
}

/* Adds at least a page to SUM.  Returns true if SUM has just reached LIMIT. */
static bool
add_bytes (_Atomic uint64_t *sum, uint64_t length, uint64_t limit)
{
  uint64_t bytes = length > PAGE_BYTES ? length : PAGE_BYTES;
  uint64_t before = atomic_fetch_add (sum, bytes);

  return before < limit && before + bytes >= limit;
}

void
uncached_note_use (struct uncached *uncached, uint64_t length, bool written)
{
  if (uncached == NULL)
    return;
  if (written && add_bytes (&uncached->dirty_bytes, length, WRITEBACK_BYTES))
    jobs_add (uncached->jobs, run_writeback, job_new (0));
  if (add_bytes (&uncached->used_bytes, length, DROP_BYTES))
    jobs_add (uncached->jobs, run_drop, job_new (0));
}
