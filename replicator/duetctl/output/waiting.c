/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * waiting.c: a thread that prints the present step of a command.
 */
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "waiting.h"

/* A step that lasts, such as a resync, gets fewer lines. */
enum { INTERVAL_S = 15, LONG_STEP_S = 120, LONG_INTERVAL_S = 60 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
  bool has_thread, is_shown;
  char step[200];
  unsigned step_s, silent_s;
} state;

/* Does not use stdio's streams, because the main thread may fork. */
static void
print_step_locked (void)
{
  char line[sizeof state.step + 64];
  int length = snprintf (line, sizeof line, "%s  still %s (%u s)\n",
                         isatty (STDERR_FILENO) != 0 ? "\r\033[K" : "",
                         state.step, state.step_s);

  if (write (STDERR_FILENO, line, (size_t) length) == -1)
    state.is_shown = false;
  state.silent_s = 0;
}

static void *
count_seconds (void *unused)
{
  for (;;) {
    sleep (1);
    pthread_mutex_lock (&lock);
    state.step_s++;
    state.silent_s++;
    if (state.is_shown &&
        state.silent_s >=
          (state.step_s > LONG_STEP_S ? LONG_INTERVAL_S : INTERVAL_S))
      print_step_locked ();
    pthread_mutex_unlock (&lock);
  }
  return unused;
}

/* The main thread keeps getting all signals. */
static bool
start_thread (void)
{
  sigset_t all, before;
  pthread_t thread;
  int error;

  sigfillset (&all);
  pthread_sigmask (SIG_SETMASK, &all, &before);
  error = pthread_create (&thread, NULL, count_seconds, NULL);
  pthread_sigmask (SIG_SETMASK, &before, NULL);
  if (error == 0)
    pthread_detach (thread);
  return error == 0;
}

void
waiting_show (bool on)
{
  pthread_mutex_lock (&lock);
  if (on && !state.has_thread)
    state.has_thread = start_thread ();
  if (on && !state.is_shown)
    state.silent_s = 0;
  state.is_shown = on;
  pthread_mutex_unlock (&lock);
}

void
waiting_set_step (const char *format, ...)
{
  va_list arguments;

  pthread_mutex_lock (&lock);
  va_start (arguments, format);
  vsnprintf (state.step, sizeof state.step, format, arguments);
  va_end (arguments);
  state.step_s = 0;
  pthread_mutex_unlock (&lock);
}
