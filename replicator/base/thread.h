/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * thread.h: starts a thread in a process that belongs to another program, such
 * as nbdkit.  The thread has a name for top and gdb.  All signals are blocked,
 * because the server handles them.
 */
#ifndef DUET_THREAD_H
#define DUET_THREAD_H

#include <pthread.h>
#include <signal.h>
#include <time.h>

/* NAME has at most 15 bytes.  Returns 0, or an errno. */
static inline int
thread_start (pthread_t *thread, const char *name, void *(*run) (void *),
              void *argument)
{
  sigset_t all;
  sigset_t before;

  sigfillset (&all);
  pthread_sigmask (SIG_SETMASK, &all, &before);
  int error = pthread_create (thread, NULL, run, argument);
  pthread_sigmask (SIG_SETMASK, &before, NULL);
  if (error == 0)
    pthread_setname_np (*thread, name);
  return error;
}

/* Timed waits for COND use CLOCK_MONOTONIC. */
static inline void
thread_init_timed_cond (pthread_cond_t *cond)
{
  pthread_condattr_t attr;

  pthread_condattr_init (&attr);
  pthread_condattr_setclock (&attr, CLOCK_MONOTONIC);
  pthread_cond_init (cond, &attr);
  pthread_condattr_destroy (&attr);
}

#endif /* DUET_THREAD_H */
