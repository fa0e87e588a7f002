/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * slow.h: decides where the requests of a slow volume spend their time.
 */
#ifndef DUET_DUETCTL_SLOW_H
#define DUET_DUETCTL_SLOW_H

#include <stdint.h>

/* A volume is slow if a kind of request takes this long on average. */
enum { SLOW_LATENCY_US = 10000 };

/* All times are microseconds within one second.  Those of requests are sums, so
 * they can be longer than that.
 */
struct slow_times {
  uint64_t guest_us; /* all requests, as the proxy sees them; 0: unknown */
  uint64_t read_us, write_us; /* at the primary; writes include flushes */
  /* How long each node has waited until its disk had stored something. */
  uint64_t disk_us, other_disk_us;
};

enum slow_place { SLOW_DISK, SLOW_OTHER_DISK, SLOW_NETWORK, SLOW_PLACES };

struct slow_cause {
  enum slow_place place;
  unsigned percent; /* of the time of all requests */
};

struct slow_cause slow_find_cause (const struct slow_times *times);

#endif /* DUET_DUETCTL_SLOW_H */
