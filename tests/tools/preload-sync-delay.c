/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * preload-sync-delay.c: fdatasync sleeps for as long as it takes on a fast
 * flash disk.  With its files in memory, each server then behaves as if it had
 * a disk of its own.  SYNC_DELAY_US sets another time, below one second.
 * bench/processor.py and bench/hosts.py preload this.
 */
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

static struct timespec delay = { .tv_nsec = 80 * 1000 };

__attribute__ ((constructor)) static void
read_delay (void)
{
  const char *us = getenv ("SYNC_DELAY_US");

  if (us != NULL)
    delay.tv_nsec = strtol (us, NULL, 10) * 1000;
}

__attribute__ ((visibility ("default"))) int
fdatasync (int fd)
{
  (void) fd;
  nanosleep (&delay, NULL);
  return 0;
}
