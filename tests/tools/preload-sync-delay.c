/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * preload-sync-delay.c: fdatasync sleeps for as long as it takes on a fast
 * flash disk.  With its files in memory, each server then behaves as if it had
 * a disk of its own.  bench/processor.py preloads this.
 */
#include <time.h>
#include <unistd.h>

__attribute__ ((visibility ("default"))) int
fdatasync (int fd)
{
  const struct timespec delay = { .tv_nsec = 80 * 1000 };

  (void) fd;
  nanosleep (&delay, NULL);
  return 0;
}
