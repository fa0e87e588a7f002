/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sync-progress.c: watches the writeback during a long fdatasync.
 *
 * The kernel does not report how far an fdatasync has come.  The counters of
 * the device also rise for other files while this one hangs, for example on a
 * full thin pool.  So a job waits for the page of one recent write at a time.
 * If it had to wait and the wait has ended, the disk has just stored that page.
 *
 * ZFS does not write through the page cache, so it shows no progress here.
 */
#include "sync-progress.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "base/jobs.h"

enum {
  WRITES = 256,
  WAITED_US = 1000, /* a shorter wait has found a clean page */
  /* After this many times late_ms, progress no longer counts.  A dying disk can
   * need hours for a flush, while the peer's disk is healthy.
   */
  PATIENCE = 50,
};

struct sync_progress {
  int fd;
  struct jobs *jobs;
  _Atomic uint64_t recent[WRITES], writes; /* offsets, as a ring */
  _Atomic uint64_t count;                  /* the result of the poll */

  /* While "is_waiting" is set, the job owns these.  Otherwise the poll does. */
  atomic_bool is_waiting;
  uint64_t watched[WRITES]; /* "recent", when the fdatasync became long */
  unsigned left;            /* entries of "watched" that were not tried */

  /* Only the poll uses these. */
  uint64_t began_ms; /* of the long fdatasync; 0: none */
  uint64_t next_ms;  /* when the next wait begins */
};

struct sync_progress *
sync_progress_new (int fd)
{
  struct sync_progress *progress = calloc (1, sizeof *progress);

  if (progress == NULL)
    return NULL;
  progress->fd = fd;
  progress->jobs = jobs_new (1, progress);
  if (progress->jobs != NULL)
    return progress;
  free (progress);
  return NULL;
}

void
sync_progress_free (struct sync_progress *progress)
{
  if (progress == NULL)
    return;
  jobs_stop (progress->jobs);
  jobs_free (progress->jobs);
  free (progress);
}

void
sync_progress_note_write (struct sync_progress *progress, uint64_t offset)
{
  uint64_t number = atomic_fetch_add_explicit (&progress->writes, 1,
                                               memory_order_relaxed);

  atomic_store_explicit (&progress->recent[number % WRITES], offset,
                         memory_order_relaxed);
}

/* Returns true if the page at OFFSET has reached the disk during this call. */
static bool
wait_for_page (int fd, uint64_t offset)
{
  uint64_t began_us = clock_us ();

  if (sync_file_range (fd, (off_t) offset, 1,
                       SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE |
                         SYNC_FILE_RANGE_WAIT_AFTER) == -1)
    return false;
  return clock_us () - began_us >= WAITED_US;
}

/* The kernel reports a failed writeback once to each open file.  So the job
 * opens the file again, and leaves the error to the fdatasync.
 */
static void
run_wait (void *owner, void *job)
{
  struct sync_progress *progress = owner;
  int fd = fileio_reopen (progress->fd, 0);
  bool has_advanced = false;

  (void) job;
  while (fd != -1 && progress->left > 0 && !has_advanced)
    has_advanced = wait_for_page (fd, progress->watched[--progress->left]);
  if (fd != -1)
    close (fd);
  progress->count += has_advanced;
  progress->is_waiting = false;
}

static void
watch_recent_writes (struct sync_progress *progress)
{
  uint64_t writes = progress->writes;

  progress->left = writes < WRITES ? (unsigned) writes : WRITES;
  for (unsigned i = 0; i < progress->left; i++)
    progress->watched[i] = progress->recent[i];
}

uint64_t
sync_progress_poll (struct sync_progress *progress, uint64_t began_ms,
                    uint64_t late_ms)
{
  uint64_t now_ms = clock_ms ();

  /* The end of a long fdatasync is progress for those that wait behind it. */
  if (progress->began_ms != 0 && progress->began_ms != began_ms) {
    progress->began_ms = 0;
    progress->count++;
  }
  if (began_ms == 0 || now_ms < began_ms + late_ms / 2 ||
      now_ms > began_ms + PATIENCE * late_ms || now_ms < progress->next_ms ||
      progress->is_waiting)
    return progress->count;
  if (progress->began_ms == 0)
    watch_recent_writes (progress);
  progress->began_ms = began_ms;
  progress->next_ms = now_ms + late_ms / 2;
  if (progress->left > 0) {
    progress->is_waiting = true;
    jobs_add (progress->jobs, run_wait, job_new (0));
  }
  return progress->count;
}
