/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * data-run.c: remembers the result of the last search for a hole.
 */
#include "data-run.h"

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

struct data_run {
  pthread_mutex_t lock;
  uint64_t first, end; /* there is no hole between them */
  uint64_t changes;    /* counts the calls of data_run_forget */
};

struct data_run *
data_run_new (void)
{
  struct data_run *run = calloc (1, sizeof *run);

  if (run != NULL)
    pthread_mutex_init (&run->lock, NULL);
  return run;
}

void
data_run_free (struct data_run *run)
{
  if (run != NULL)
    pthread_mutex_destroy (&run->lock);
  free (run);
}

off_t
data_run_next_hole (struct data_run *run, int fd, uint64_t offset)
{
  pthread_mutex_lock (&run->lock);
  const bool is_known = offset >= run->first && offset < run->end;
  const uint64_t end = run->end, changes = run->changes;

  pthread_mutex_unlock (&run->lock);
  if (is_known)
    return (off_t) end;
  off_t hole = lseek (fd, (off_t) offset, SEEK_HOLE);

  if (hole == -1)
    return -1;
  pthread_mutex_lock (&run->lock);
  if (run->changes == changes) {
    run->first = offset;
    run->end = (uint64_t) hole;
  }
  pthread_mutex_unlock (&run->lock);
  return hole;
}

void
data_run_forget (struct data_run *run)
{
  pthread_mutex_lock (&run->lock);
  run->first = run->end = 0;
  run->changes++;
  pthread_mutex_unlock (&run->lock);
}
