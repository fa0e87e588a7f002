/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * jobs.c: a queue, and threads that exist only while it needs them.
 *
 * A thread is started if a job waits and all threads are busy.  A thread ends
 * if the others were enough for SPARE_MS.  It is joined by the next one that
 * ends, or by jobs_stop.
 */
#include <errno.h>
#include <pthread.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "clock.h"
#include "jobs.h"
#include "thread.h"

enum { SPARE_MS = 3000 };

struct job {
  struct job *next;
  void (*run) (void *owner, void *job);
  max_align_t data[];
};

struct jobs {
  LIST_ENTRY (jobs) entry;
  void *owner;
  unsigned limit;
  pthread_mutex_t lock; /* guards the following fields */
  pthread_cond_t wake, all_ended;
  struct job *head, **tail;
  bool stopping;
  unsigned permanent, running, busy; /* numbers of threads */
  uint64_t needed_ms;                /* when all threads were last busy */
  bool has_ended;                    /* "ended" has to be joined */
  pthread_t ended;
};

/* All queues of this process.  Take this lock before that of a queue. */
static pthread_mutex_t queues_lock = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD (, jobs) queues;

struct jobs *
jobs_new (unsigned threads, void *owner)
{
  struct jobs *jobs = calloc (1, sizeof *jobs);

  if (jobs == NULL)
    return NULL;
  jobs->owner = owner;
  jobs->limit = threads;
  jobs->tail = &jobs->head;
  pthread_mutex_init (&jobs->lock, NULL);
  thread_init_timed_cond (&jobs->wake);
  pthread_cond_init (&jobs->all_ended, NULL);
  pthread_mutex_lock (&queues_lock);
  LIST_INSERT_HEAD (&queues, jobs, entry);
  pthread_mutex_unlock (&queues_lock);
  return jobs;
}

static void *job_thread (void *opaque);

/* Starts a thread if one is missing.  Returns 0, or an errno. */
static int
add_thread_locked (struct jobs *jobs)
{
  bool job_waits = jobs->head != NULL && jobs->busy == jobs->running;
  bool has_stopped = jobs->stopping && jobs->running == 0;
  pthread_t thread;

  if (has_stopped || jobs->running == jobs->limit ||
      (!job_waits && jobs->running >= jobs->permanent))
    return 0;
  int error = thread_start (&thread, "duet-job", job_thread, jobs);

  jobs->running += error == 0;
  jobs->needed_ms = clock_ms ();
  return error;
}

/* Returns false if this thread is no longer needed. */
static bool
wait_for_job_locked (struct jobs *jobs)
{
  while (jobs->head == NULL && !jobs->stopping) {
    uint64_t end_ms = jobs->needed_ms + SPARE_MS;
    const struct timespec end = { (time_t) (end_ms / 1000),
                                  (long) (end_ms % 1000) * 1000000 };

    if (jobs->running <= jobs->permanent)
      pthread_cond_wait (&jobs->wake, &jobs->lock);
    else if (clock_ms () < end_ms)
      pthread_cond_timedwait (&jobs->wake, &jobs->lock, &end);
    else
      return false;
  }
  return jobs->head != NULL;
}

static void
run_first_locked (struct jobs *jobs)
{
  struct job *job = jobs->head;

  jobs->head = job->next;
  if (jobs->head == NULL)
    jobs->tail = &jobs->head;
  jobs->busy++;
  add_thread_locked (jobs);
  pthread_mutex_unlock (&jobs->lock);
  job->run (jobs->owner, job->data);
  free (job);
  pthread_mutex_lock (&jobs->lock);
  if (jobs->busy-- == jobs->running)
    jobs->needed_ms = clock_ms ();
}

static void *
job_thread (void *opaque)
{
  struct jobs *jobs = opaque;

  pthread_mutex_lock (&jobs->lock);
  while (wait_for_job_locked (jobs))
    run_first_locked (jobs);
  bool joins = jobs->has_ended;
  pthread_t previous = jobs->ended;

  jobs->has_ended = true;
  jobs->ended = pthread_self ();
  if (--jobs->running == 0)
    pthread_cond_signal (&jobs->all_ended);
  pthread_mutex_unlock (&jobs->lock);
  if (joins)
    pthread_join (previous, NULL);
  return NULL;
}

bool
jobs_retry_all (void)
{
  bool refused = false;
  struct jobs *jobs;

  pthread_mutex_lock (&queues_lock);
  LIST_FOREACH (jobs, &queues, entry) {
    pthread_mutex_lock (&jobs->lock);
    refused |= add_thread_locked (jobs) != 0;
    pthread_mutex_unlock (&jobs->lock);
  }
  pthread_mutex_unlock (&queues_lock);
  return !refused;
}

int
jobs_keep_thread (struct jobs *jobs)
{
  pthread_mutex_lock (&jobs->lock);
  jobs->permanent = 1;
  int error = add_thread_locked (jobs);

  pthread_mutex_unlock (&jobs->lock);
  errno = error;
  return error == 0 ? 0 : -1;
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
  add_thread_locked (jobs);
  pthread_mutex_unlock (&jobs->lock);
  pthread_cond_signal (&jobs->wake);
}

bool
jobs_are_waiting (struct jobs *jobs)
{
  pthread_mutex_lock (&jobs->lock);
  bool waiting = jobs->head != NULL && jobs->busy == jobs->running;

  pthread_mutex_unlock (&jobs->lock);
  return waiting;
}

void
jobs_stop (struct jobs *jobs)
{
  pthread_mutex_lock (&jobs->lock);
  jobs->stopping = true;
  pthread_cond_broadcast (&jobs->wake);
  while (jobs->running > 0)
    pthread_cond_wait (&jobs->all_ended, &jobs->lock);
  while (jobs->head != NULL)
    run_first_locked (jobs);
  pthread_mutex_unlock (&jobs->lock);
  if (jobs->has_ended)
    pthread_join (jobs->ended, NULL);
  jobs->has_ended = false;
}

void
jobs_free (struct jobs *jobs)
{
  if (jobs == NULL)
    return;
  pthread_mutex_lock (&queues_lock);
  LIST_REMOVE (jobs, entry);
  pthread_mutex_unlock (&queues_lock);
  pthread_cond_destroy (&jobs->all_ended);
  pthread_cond_destroy (&jobs->wake);
  pthread_mutex_destroy (&jobs->lock);
  free (jobs);
}
