/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * thread.h: starts a thread in a process that belongs to another program, such
 * as nbdkit.  The thread has a name for top and gdb.  All signals are blocked,
 * because the server handles them.
 */
#ifndef DUET_THREAD_H
#define DUET_THREAD_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

/* NAME has at most 15 bytes.  Returns 0, or an errno. */
int thread_start (pthread_t *thread, const char *name, void *(*run) (void *),
                  void *argument);
/* Has thread_start failed in the last WITHIN_MS? */
bool thread_was_refused (uint64_t within_ms);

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
