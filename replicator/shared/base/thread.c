/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * thread.c: starts threads, and remembers when the system has refused one.
 */
#include <signal.h>
#include <stdatomic.h>

#include "clock.h"
#include "thread.h"

static _Atomic uint64_t refused_ms; /* 0: never */

int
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
  else
    atomic_store (&refused_ms, clock_ms ());
  return error;
}

bool
thread_was_refused (uint64_t within_ms)
{
  uint64_t last_ms = atomic_load (&refused_ms);

  return last_ms != 0 && clock_ms () < last_ms + within_ms;
}
