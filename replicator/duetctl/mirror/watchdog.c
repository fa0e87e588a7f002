/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * watchdog.c: ends duetctl if a node hangs.  Synchronous NBD calls cannot be
 * cancelled, and a node may still carry out a change after any limit.  So the
 * process exits and frees its locks.  The next one recovers as after a crash.
 */
#include <signal.h>

#include "mirror.h"

enum { LIMIT_S = 5 * 60 };

static const char *volatile watched;

static void
on_alarm (int number)
{
  const char *parts[] = { "duetctl: ", watched,
                          ": a node has not answered for 5 minutes.  Check its "
                          "disk, and see duetctl health.\n" };

  (void) number;
  for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
    (void) !write (STDERR_FILENO, parts[i], strlen (parts[i]));
  _exit (EXIT_UNREACHABLE);
}

void
watchdog_restart (void)
{
  alarm (watched != NULL ? LIMIT_S : 0);
}

const char *
watchdog_set (const char *const *volume)
{
  const char *outer = watched;

  alarm (0);
  signal (SIGALRM, on_alarm);
  watched = *volume;
  watchdog_restart ();
  return outer;
}
