/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world.h: the facts about a pair or a cluster, as one host knows them.  The
 * verdict is made from these alone.  A pair is the same world with two hosts,
 * and a host without pair.conf has a world without hosts.
 */
#ifndef DUET_WORLD_H
#define DUET_WORLD_H

#include "conf/conf.h"
#include "items.h"

enum {
  WORLD_MEMBERS = 16,
  WORLD_AGE_S = 60, /* an older report leaves the state of its nodes unknown */
  /* The monitor runs each minute, and the reports lag half a minute more. */
  WORLD_BACK_S = 90,
};

enum fact { FACT_UNKNOWN, FACT_NO, FACT_YES };

/* All facts about a host.  Its table is in view.c. */
struct world_host {
  const char *name, *id;
  const char *room;        /* NULL or "": it has none */
  const char *state;       /* as reported: up, leaving, away or unknown */
  const char *version;     /* NULL: it has no report */
  const char *maintenance; /* NULL, or the text of duetctl/host/maintenance.h */
  bool is_returning; /* some reports are older than the maintenance's end */
  uint64_t copies;
  bool has_copies, has_clock, has_age;
  bool knows_member, is_member; /* of etcd; only "duetctl host" sets them */
  int64_t clock_offset_s;       /* from the clock of this host */
  uint64_t stamp, seen_ms;      /* of its report, and when that was new */
  struct pool_map pools;        /* in the world, none while it is down */
  struct guest_load load;
  /* The rest is not saved.  world_parse and view_describe_host set these. */
  enum fact is_up;
  bool is_in_maintenance;
  bool is_leaving; /* only from view_describe_host */
  /* Only world_parse sets these. */
  bool is_this;
  bool is_silent;        /* it has just failed to answer on each path */
  bool is_back;          /* it was down less than WORLD_BACK_S ago */
  uint64_t report_age_s; /* of its pools and copies; 0: it was just asked */
};

/* A host in this room can have a vote in etcd, but gets no copies. */
#define WORLD_WITNESS_ROOM "witness"

static inline bool
world_has_room (const struct world_host *host)
{
  return host->room != NULL && host->room[0] != '\0';
}

static inline bool
world_is_witness (const struct world_host *host)
{
  return world_has_room (host) && strcmp (host->room, WORLD_WITNESS_ROOM) == 0;
}

struct world_copy {
  size_t host; /* an index of the hosts */
  /* Would a client be served, as far as the node of this copy knows? */
  enum fact is_available;
  const char *why_down; /* NULL, or why its node does not answer */
  bool is_damaged;      /* it has unreadable blocks, or has lost snapshots */
  bool is_current;      /* its node runs, and needs no resync */
  bool is_alone;        /* its node serves without the peer */
  bool lacks_link;      /* its node runs, and tries to reach its peer */
};

struct world_volume {
  const char *name, *pool;
  /* Of the node here, or else of the report that knows most. */
  struct findings findings;
  const char *why_ill; /* NULL, or why it lacks a healthy node or a copy */
  bool is_healthy;
  bool is_elsewhere;    /* this host of a cluster has no copy */
  bool has_silent_node; /* the findings are then from a test of the ports */
  /* These are about the node here. */
  bool is_checked; /* it has answered, or this host needs none */
  bool is_down, is_connected, is_in_sync, has_failed;
  bool is_disabled; /* the administrator has stopped it */
  uint64_t bytes;   /* of one copy, with the snapshots */
  uint64_t snapshot_bytes, size_bytes;
  struct world_copy copies[CONF_NODES];
  size_t copy_count;
};

enum job_kind {
  JOB_RESYNC,
  JOB_REBUILD,
  JOB_MOVE,
  JOB_CREATE,
  JOB_RESTART,
  JOB_DELETE,
  JOB_KINDS
};

struct world_job {
  enum job_kind kind;
  const char *volume;
  const char *from, *to; /* a restart has its host in both, a deletion none */
  uint64_t done_bytes, total_bytes, bytes_per_second; /* 0: unknown */
  bool is_stuck; /* it has not advanced for a minute */
  /* It has ended before this host began to ask, so many seconds ago. */
  bool has_ended;
  uint64_t ended_s;
};

struct world_member {
  const char *host;
  bool is_up;
};

struct world_etcd {
  enum fact is_writable;
  struct world_member members[WORLD_MEMBERS];
  size_t member_count;
};

struct world {
  const char *here; /* the name of this host */
  bool is_cluster;
  bool has_view; /* the facts about the other hosts are recent */
  struct world_host hosts[CONF_HOSTS];
  size_t host_count;
  struct world_etcd etcd;
  bool knows_volumes; /* their folder can be read */
  struct world_volume *volumes;
  size_t volume_count;
  struct world_job *jobs;
  size_t job_count;
  const char *queue; /* the state of a rebalance, or NULL */
  const char **hints;
  size_t hint_count;
  /* What the timers of a cluster, the check of this host, and the monitors of
   * the other hosts have found.
   */
  struct findings of_cluster, of_this_host, of_other_hosts;
  bool is_checked_now; /* of_this_host is from this run, and not a saved one */
};

/* Returns a word such as "move", which appears in JSON and in metrics. */
static inline const char *
world_job_name (enum job_kind kind)
{
  static const char *const names[JOB_KINDS] = {
    [JOB_RESYNC] = "resync", [JOB_REBUILD] = "rebuild", [JOB_MOVE] = "move",
    [JOB_CREATE] = "create", [JOB_RESTART] = "restart", [JOB_DELETE] = "delete",
  };

  return names[kind];
}

#endif /* DUET_WORLD_H */
