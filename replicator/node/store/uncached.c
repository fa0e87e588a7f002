/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * uncached.c: direct reads with io_uring, and a limit for the page cache.
 *
 * Writes still pass through the page cache: they are faster there, and can have
 * any alignment.  The kernel writes dirty pages back before it reads their
 * range directly, so both ways see the same data.
 */
#include "uncached.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <liburing.h>

#include "base/fileio.h"
#include "base/jobs.h"
#include "commit-fdatasync.h"

enum {
  /* The cache is dropped after this many bytes, and not after each sync.  So a
   * client that appends sectors to a log still finds the last page there.
   */
  DROP_BYTES = 32 << 20,
  /* Writeback starts after this many bytes, so that a flush has little left. */
  WRITEBACK_BYTES = 128 << 10,
  SUBMITTED_MAX = 8, /* reads in one system call */
};

struct uncached {
  int fd;
  struct commit *commit;

  struct io_uring ring;
  uint32_t in_flight;
  _Atomic bool is_broken; /* its entries must never be submitted */

  struct jobs *jobs;
  _Atomic uint64_t used_bytes;  /* since the last drop began */
  _Atomic uint64_t dirty_bytes; /* since the last writeback began */
};

struct uncached *
uncached_new (int fd, struct commit *commit, const char **why)
{
  struct io_uring_params params = { .flags = IORING_SETUP_CQSIZE,
                                    .cq_entries = UNCACHED_READS };
  struct uncached *uncached = calloc (1, sizeof *uncached);
  char path[32];

  *why = "out of memory";
  if (uncached == NULL)
    return NULL;
  if (io_uring_queue_init_params (SUBMITTED_MAX, &uncached->ring, &params) <
      0) {
    *why = "the kernel refuses io_uring";
    free (uncached);
    return NULL;
  }
  uncached->commit = commit;
  uncached->jobs = jobs_new (1, uncached);
  snprintf (path, sizeof path, "/proc/self/fd/%d", fd);
  uncached->fd = open (path, O_RDONLY | O_DIRECT | O_CLOEXEC);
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
  io_uring_queue_exit (&uncached->ring);
  if (uncached->fd != -1)
    close (uncached->fd);
  free (uncached);
}

/* ------------------------------------------------------------ direct reads */

uint32_t
uncached_start_reads (struct uncached *uncached,
                      struct uncached_read *const *reads, uint32_t count)
{
  uint32_t prepared = 0, started = 0;
  struct io_uring_sqe *entry;

  if (count > UNCACHED_READS - uncached->in_flight)
    count = UNCACHED_READS - uncached->in_flight;
  while (started < count && !uncached->is_broken) {
    while (prepared < count &&
           (entry = io_uring_get_sqe (&uncached->ring)) != NULL) {
      struct uncached_read *next = reads[prepared++];

      io_uring_prep_read (entry, uncached->fd, next->buffer, next->length,
                          next->offset);
      io_uring_sqe_set_data (entry, next);
    }
    int submitted = io_uring_submit (&uncached->ring);

    if (submitted > 0)
      started += (uint32_t) submitted;
    else
      uncached->is_broken = true;
  }
  uncached->in_flight += started;
  return started;
}

uint32_t
uncached_end_reads (struct uncached *uncached,
                    struct uncached_read *reads[UNCACHED_READS])
{
  struct io_uring_cqe *ended[UNCACHED_READS];
  uint32_t count = io_uring_peek_batch_cqe (&uncached->ring, ended,
                                            UNCACHED_READS);
  bool is_current = commit_check (uncached->commit) == 0;

  for (uint32_t i = 0; i < count; i++) {
    reads[i] = io_uring_cqe_get_data (ended[i]);
    reads[i]->is_complete = is_current &&
      ended[i]->res == (int64_t) reads[i]->length;
  }
  io_uring_cq_advance (&uncached->ring, count);
  uncached->in_flight -= count;
  return count;
}

bool
uncached_is_broken (const struct uncached *uncached)
{
  return uncached != NULL && uncached->is_broken;
}

int
uncached_poll_fd (const struct uncached *uncached)
{
  return uncached->ring.ring_fd;
}

/* ---------------------------------------------------------- the page cache */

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
  uint64_t bytes = length > UNCACHED_ALIGN ? length : UNCACHED_ALIGN;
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
