/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * clock.h: the clock for intervals.  Reading it needs no system call.
 */
#ifndef DUET_CLOCK_H
#define DUET_CLOCK_H

#include <stdint.h>
#include <time.h>

static inline uint64_t
clock_us (void)
{
  struct timespec now;

  clock_gettime (CLOCK_MONOTONIC, &now);
  return (uint64_t) now.tv_sec * 1000000 + (uint64_t) now.tv_nsec / 1000;
}

static inline uint64_t
clock_ms (void)
{
  return clock_us () / 1000;
}

#endif /* DUET_CLOCK_H */
