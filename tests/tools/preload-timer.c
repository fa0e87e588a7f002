/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * preload-timer.c: timerfd timers never expire.  A test preloads this to check
 * that a program reacts to events, and does not depend on periodic polling.
 */
#include <stddef.h>
#include <sys/timerfd.h>

__attribute__ ((visibility ("default"))) int
timerfd_settime (int fd, int flags, const struct itimerspec *at,
                 struct itimerspec *before)
{
  (void) fd;
  (void) flags;
  (void) at;
  (void) before;
  return 0;
}
