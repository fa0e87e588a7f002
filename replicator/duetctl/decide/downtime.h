/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * downtime.h: decides whether a host can go into maintenance, which problems
 * are expected meanwhile, and how a host shuts down.  These functions are pure.
 */
#ifndef DUET_DUETCTL_DOWNTIME_H
#define DUET_DUETCTL_DOWNTIME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
  DOWNTIME_DEFAULT_S = 2 * 3600,
  DOWNTIME_MAX_S = 7 * 24 * 3600,
  DOWNTIME_SKEW_S = 3600, /* between the clocks of two hosts */
  /* A UPS does not signal all hosts at the same moment. */
  DOWNTIME_JOIN_MS = 20000,
  DOWNTIME_MEMBERS = 8,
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

/* What this host knows about a volume that has a copy here. */
struct downtime_copy {
  bool runs, serves, peer_serves;
  bool is_in_sync;
  bool is_candidate; /* it was in sync, and serves alone when a client comes */
  bool is_moving;    /* the volume changes one of its hosts */
  bool is_pool_down;
  bool has_own_snapshots; /* the connected peer lacks them */
  bool has_arbiter;       /* it needs no etcd, or its etcd works */
};

enum downtime_obstacle {
  DOWNTIME_FREE,
  DOWNTIME_ONLY_COPY,
  DOWNTIME_NOT_SERVED,
  DOWNTIME_ONLY_SNAPSHOT,
  DOWNTIME_MOVING,
  DOWNTIME_NO_ARBITER,
};

/* Why would the volume of COPY not continue without this host? */
enum downtime_obstacle downtime_check (const struct downtime_copy *copy);
/* Does the maintenance of this host, or else of the peer's, explain why the
 * volume lacks a node?  A second failure is never explained.
 */
bool downtime_explains (const struct downtime_copy *copy, bool is_here);

/* The members of etcd. */
struct downtime_members {
  size_t count;
  bool stays[DOWNTIME_MEMBERS]; /* it works, and is not on the host that goes */
  bool reaches[DOWNTIME_MEMBERS][DOWNTIME_MEMBERS]; /* from, to */
};

/* Can one of the members that stay get the votes of a majority? */
bool downtime_keeps_quorum (const struct downtime_members *members);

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
