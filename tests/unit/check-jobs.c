/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-jobs.c: the threads of a queue begin and end with the demand.
 */
#include <pthread.h>
#include <semaphore.h>

#include "base/jobs.h"
#include "check-suite.h"
#include "refuse-call.h"

enum { THREADS = 4 };

static pthread_barrier_t all_run;
static pthread_key_t key;
static sem_t posted;

static void
post (void *semaphore)
{
  sem_post (semaphore);
}

/* Waits for the other jobs.  The thread posts when it ends. */
static void
run_together (void *owner, void *job)
{
  (void) job;
  pthread_setspecific (key, owner);
  pthread_barrier_wait (&all_run);
}

static void
run_post (void *owner, void *job)
{
  (void) job;
  post (owner);
}

START_TEST (spare_threads_end)
{
  struct jobs *jobs = jobs_new (THREADS, &posted);

  pthread_key_create (&key, post);
  pthread_barrier_init (&all_run, NULL, THREADS);
  ck_assert_int_eq (jobs_keep_thread (jobs), 0);
  for (int i = 0; i < THREADS; i++)
    jobs_add (jobs, run_together, job_new (0));
  for (int i = 1; i < THREADS; i++)
    sem_wait (&posted);
  ck_assert_int_eq (sem_trywait (&posted), -1);
  jobs_stop (jobs);
  ck_assert_int_eq (sem_trywait (&posted), 0);
  jobs_free (jobs);
}
END_TEST

static void *
add_without_threads (void *jobs)
{
  if (!refuse_call (SYS_clone) || !refuse_call (SYS_clone3))
    return NULL;
  jobs_add (jobs, run_post, job_new (0));
  ck_assert (!jobs_retry_all ());
  ck_assert (jobs_are_waiting (jobs));
  return jobs;
}

START_TEST (no_job_is_lost_if_a_thread_is_refused)
{
  struct jobs *jobs = jobs_new (1, &posted);
  pthread_t thread;
  void *added;

  ck_assert_int_eq (pthread_create (&thread, NULL, add_without_threads, jobs),
                    0);
  pthread_join (thread, &added);
  if (added == NULL)
    SKIP_TEST ("no seccomp");
  ck_assert_int_eq (sem_trywait (&posted), -1);
  if (_i == 0)
    ck_assert (jobs_retry_all ());
  else
    jobs_stop (jobs);
  sem_wait (&posted);
  jobs_stop (jobs);
  jobs_free (jobs);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("jobs");
  TCase *tcase = tcase_create ("jobs");

  sem_init (&posted, 0, 0);
  tcase_add_test (tcase, spare_threads_end);
  tcase_add_loop_test (tcase, no_job_is_lost_if_a_thread_is_refused, 0, 2);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
