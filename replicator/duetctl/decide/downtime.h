/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * downtime.h: decides how long a maintenance lasts, which problems are
 * expected meanwhile, and how a host shuts down.  These functions are pure.
 */
#ifndef DUET_DUETCTL_DOWNTIME_H
#define DUET_DUETCTL_DOWNTIME_H

#include <stddef.h>
#include <stdint.h>

enum {
  DOWNTIME_DEFAULT_S = 2 * 3600,
  DOWNTIME_MAX_S = 7 * 24 * 3600,
  DOWNTIME_SKEW_S = 3600, /* between the clocks of two hosts */
  /* A UPS does not signal all hosts at the same moment. */
  DOWNTIME_JOIN_MS = 20000,
};

/* Unix times, by the clock of this host. */
struct downtime {
  uint64_t since_s, until_s;
};

/* A host whose clock is far behind ignores the maintenance.  It would otherwise
 * hold back rebuilds for much longer than the stated time.
 */
bool downtime_is_active (struct downtime time, uint64_t now_s);
/* Returns the time after a request for WANTED_S.  0 asks for the default, which
 * never shortens PRESENT.
 */
struct downtime downtime_renew (struct downtime present, uint64_t wanted_s,
                                uint64_t now_s);

/* The hosts of a cluster, including this one, while this one shuts down. */
struct downtime_hosts {
  unsigned running;         /* are on, and are not known to shut down */
  unsigned stopping_guests; /* shut down, and still have guests */
};

enum downtime_step { DOWNTIME_WAIT, DOWNTIME_NODES_FIRST, DOWNTIME_ETCD_FIRST };

/* What does this host stop, WAITED_MS after its shutdown has begun? */
enum downtime_step downtime_next_step (struct downtime_hosts hosts,
                                       bool is_in_maintenance,
                                       uint64_t waited_ms);

#endif /* DUET_DUETCTL_DOWNTIME_H */
