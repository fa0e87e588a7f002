/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * core-clock.c: the core's clock.
 *
 * CLOCK_BOOTTIME continues while a machine is suspended, but not while the host
 * pauses a virtual machine, and it cannot be set.  After such a pause, the
 * guest agent or NTP corrects the wall clock.  With arbiter=etcd, a lease must
 * expire during a pause.  So a forward jump of the wall clock counts as elapsed
 * time.
 *
 * Setting the clock forward by hand has the same effect.  The node then loses
 * its lease and its link, and gets both back.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "base/clock.h"
#include "internal.h"

enum { JUMP_MS = 50 }; /* smaller jumps are normal adjustments */

static atomic_bool is_watching;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int64_t ahead_ms;   /* wall clock minus boot time; guarded by "lock" */
static uint64_t paused_ms; /* sum of all jumps; guarded by "lock" */

static int64_t
read_ms (clockid_t clock)
{
  return (int64_t) (clock_read_us (clock) / 1000);
}

/* Returns the wall clock minus the boot time.  If the thread was interrupted
 * between the two clocks, it reads them again.
 */
static int64_t
read_ahead_ms (int64_t *boot_ms)
{
  int64_t before_ms, wall_ms;

  do {
    before_ms = read_ms (CLOCK_BOOTTIME);
    wall_ms = read_ms (CLOCK_REALTIME);
    *boot_ms = read_ms (CLOCK_BOOTTIME);
  } while (*boot_ms - before_ms > JUMP_MS / 2);
  return wall_ms - *boot_ms;
}

void
engine_watch_pauses (void)
{
  int64_t boot_ms;

  ahead_ms = read_ahead_ms (&boot_ms);
  atomic_store (&is_watching, true);
}

uint64_t
engine_paused_ms (void)
{
  pthread_mutex_lock (&lock);
  uint64_t paused = paused_ms;
  pthread_mutex_unlock (&lock);
  return paused;
}

uint64_t
engine_now_ms (void)
{
  int64_t boot_ms, ahead;

  if (!atomic_load_explicit (&is_watching, memory_order_relaxed))
    return (uint64_t) read_ms (CLOCK_BOOTTIME);
  pthread_mutex_lock (&lock);
  ahead = read_ahead_ms (&boot_ms);
  if (ahead > ahead_ms + JUMP_MS)
    paused_ms += (uint64_t) (ahead - ahead_ms);
  ahead_ms = ahead;
  boot_ms += (int64_t) paused_ms;
  pthread_mutex_unlock (&lock);
  return (uint64_t) boot_ms;
}

struct read_time
engine_shared_time (uint64_t ms)
{
  struct read_time time = { ms, UINT64_MAX };

  if (!atomic_load_explicit (&is_watching, memory_order_relaxed))
    return time;
  pthread_mutex_lock (&lock);
  time.boot_ms = ms > paused_ms ? ms - paused_ms : 0;
  time.wall_ms = time.boot_ms + (uint64_t) ahead_ms;
  pthread_mutex_unlock (&lock);
  return time;
}

uint64_t
engine_wall_ms (void)
{
  return (uint64_t) read_ms (CLOCK_REALTIME);
}

struct timespec
engine_monotonic_after (uint64_t ms)
{
  struct timespec at;

  clock_gettime (CLOCK_MONOTONIC, &at);
  at.tv_sec += (time_t) (ms / 1000);
  at.tv_nsec += (long) (ms % 1000) * 1000000;
  if (at.tv_nsec >= 1000000000) {
    at.tv_sec++;
    at.tv_nsec -= 1000000000;
  }
  return at;
}
