/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * waiting.c: a thread that prints the present step of a command.
 */
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "waiting.h"

/* A step that lasts, such as a resync, gets fewer lines. */
enum { INTERVAL_MS = 15000, LONG_STEP_MS = 120000, LONG_INTERVAL_MS = 60000 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
  bool has_thread, is_shown;
  char step[200];
  uint64_t step_ms, silent_ms; /* since when */
} state;

/* Does not use stdio's streams, because the main thread may fork. */
static void
print_step_locked (uint64_t now_ms)
{
  char line[sizeof state.step + 64];
  int length = snprintf (line, sizeof line, "%s  still %s (%u s)\n",
                         isatty (STDERR_FILENO) != 0 ? "\r\033[K" : "",
                         state.step,
                         (unsigned) ((now_ms - state.step_ms) / 1000));

  if (write (STDERR_FILENO, line, (size_t) length) == -1)
    state.is_shown = false;
  state.silent_ms = now_ms;
}

/* A sleep can end early, so the times come from the clock. */
static void *
watch_step (void *unused)
{
  for (;;) {
    sleep (1);
    pthread_mutex_lock (&lock);
    uint64_t now_ms = clock_ms ();
    uint64_t interval_ms = now_ms - state.step_ms > LONG_STEP_MS
      ? LONG_INTERVAL_MS
      : INTERVAL_MS;

    if (state.is_shown && now_ms - state.silent_ms >= interval_ms)
      print_step_locked (now_ms);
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
  error = pthread_create (&thread, NULL, watch_step, NULL);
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
    state.silent_ms = clock_ms ();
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
  state.step_ms = clock_ms ();
  pthread_mutex_unlock (&lock);
}
