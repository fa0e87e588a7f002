/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * jobs.c: a few threads and a queue.  A thread that takes a job starts another
 * thread if none is idle, up to the limit.  So jobs_add never has to.
 */
#include <errno.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>

#include "jobs.h"
#include "thread.h"

struct job {
  struct job *next;
  void (*run) (void *owner, void *job);
  max_align_t data[];
};

struct jobs {
  void *owner;
  pthread_mutex_t lock;
  pthread_cond_t wake;
  struct job *head, **tail; /* guarded by "lock" */
  bool stopping;            /* guarded by "lock" */
  unsigned threads;
  unsigned running, busy; /* guarded by "lock" */
  pthread_t *ids;
};

struct jobs *
jobs_new (unsigned threads, void *owner)
{
  struct jobs *jobs = calloc (1, sizeof *jobs);

  if (jobs == NULL)
    return NULL;
  jobs->ids = calloc (threads, sizeof *jobs->ids);
  if (jobs->ids == NULL) {
    free (jobs);
    return NULL;
  }
  jobs->owner = owner;
  jobs->threads = threads;
  jobs->tail = &jobs->head;
  pthread_mutex_init (&jobs->lock, NULL);
  pthread_cond_init (&jobs->wake, NULL);
  return jobs;
}

static void *job_thread (void *opaque);

/* Returns 0, or an errno. */
static int
add_thread_locked (struct jobs *jobs)
{
  int error = thread_start (&jobs->ids[jobs->running], "duet-job", job_thread,
                            jobs);

  jobs->running += error == 0;
  return error;
}

static struct job *
take_job_locked (struct jobs *jobs)
{
  struct job *job;

  while (jobs->head == NULL && !jobs->stopping)
    pthread_cond_wait (&jobs->wake, &jobs->lock);
  job = jobs->head;
  if (job == NULL)
    return NULL;
  jobs->head = job->next;
  if (jobs->head == NULL)
    jobs->tail = &jobs->head;
  /* If this fails, later jobs wait for one of the existing threads. */
  if (++jobs->busy == jobs->running && jobs->running < jobs->threads &&
      !jobs->stopping)
    add_thread_locked (jobs);
  return job;
}

static void *
job_thread (void *opaque)
{
  struct jobs *jobs = opaque;
  struct job *job;

  pthread_mutex_lock (&jobs->lock);
  while ((job = take_job_locked (jobs)) != NULL) {
    pthread_mutex_unlock (&jobs->lock);
    job->run (jobs->owner, job->data);
    free (job);
    pthread_mutex_lock (&jobs->lock);
    jobs->busy--;
  }
  pthread_mutex_unlock (&jobs->lock);
  return NULL;
}

static int
start_threads (struct jobs *jobs, unsigned count)
{
  int error = 0;

  pthread_mutex_lock (&jobs->lock);
  while (error == 0 && jobs->running < count)
    error = add_thread_locked (jobs);
  pthread_mutex_unlock (&jobs->lock);
  errno = error;
  return error == 0 ? 0 : -1;
}

int
jobs_start (struct jobs *jobs)
{
  return start_threads (jobs, jobs->threads);
}

int
jobs_start_first (struct jobs *jobs)
{
  return start_threads (jobs, 1);
}

void *
job_new (size_t size)
{
  struct job *job = calloc (1, sizeof *job + size);

  if (job == NULL)
    abort ();
  /* cppcheck-suppress memleak ; the job is found again from its data */
  return job->data;
}

void
jobs_add (struct jobs *jobs, void (*run) (void *owner, void *job), void *data)
{
  struct job *job = (struct job *) ((char *) data -
                                    offsetof (struct job, data));

  job->run = run;
  pthread_mutex_lock (&jobs->lock);
  *jobs->tail = job;
  jobs->tail = &job->next;
  pthread_mutex_unlock (&jobs->lock);
  pthread_cond_signal (&jobs->wake);
}

void
jobs_stop (struct jobs *jobs)
{
  pthread_mutex_lock (&jobs->lock);
  jobs->stopping = true;
  pthread_cond_broadcast (&jobs->wake);
  pthread_mutex_unlock (&jobs->lock);
  while (jobs->running > 0)
    pthread_join (jobs->ids[--jobs->running], NULL);
}

void
jobs_free (struct jobs *jobs)
{
  if (jobs == NULL)
    return;
  pthread_cond_destroy (&jobs->wake);
  pthread_mutex_destroy (&jobs->lock);
  free (jobs->ids);
  free (jobs);
}
