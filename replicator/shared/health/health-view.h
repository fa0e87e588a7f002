/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * health-view.h: the facts from which the verdict is made.  A pair is the same
 * view with two hosts.  The texts belong to the JSON values that were parsed.
 */
#ifndef DUET_HEALTH_VIEW_H
#define DUET_HEALTH_VIEW_H

#include <jansson.h>

#include "conf/conf.h"

enum {
  HEALTH_POOLS = 32,
  HEALTH_AGE_S = 60, /* an older report leaves the state of its nodes unknown */
};

enum fact { FACT_UNKNOWN, FACT_NO, FACT_YES };

struct health_pool {
  const char *name, *folder;
  uint64_t free_bytes, total_bytes; /* 0 if they are unknown */
  /* The room that a rebuild of this host's copies would leave, or lack. */
  bool has_margin;
  int64_t margin_bytes;
};

struct health_host {
  const char *name;
  const char *version; /* NULL: unknown */
  enum fact is_up;
  bool is_this, is_in_maintenance;
  bool is_returning;     /* some reports are older than the maintenance's end */
  uint64_t report_age_s; /* of its pools and copies; 0: it was just asked */
  bool has_clock;
  int64_t clock_offset_s; /* from the clock of this host */
  struct health_pool pools[HEALTH_POOLS];
  size_t pool_count;
};

struct health_copy {
  size_t host; /* an index of the hosts */
  /* Would a client be served, as far as the node of this copy knows? */
  enum fact is_available;
  bool has_unreadable_blocks;
  bool is_current; /* its node runs, and needs no resync */
  bool is_alone;   /* its node serves without the peer */
};

struct health_volume {
  const char *name, *pool;
  /* Its first problem.  NULL: it has none, or only one that is expected. */
  const char *problem;
  uint64_t bytes; /* of one copy, with the snapshots */
  uint64_t snapshot_bytes, size_bytes;
  struct health_copy copies[CONF_NODES];
  size_t copy_count;
  /* "move" or "create" while such a job advances, or else NULL. */
  const char *change;
  /* It gets a new copy.  The figures are 0 while they are unknown. */
  bool is_rebuilding;
  uint64_t rebuilt_bytes, rebuild_bytes_per_second;
};

struct health_view {
  bool is_cluster;
  struct health_host hosts[CONF_HOSTS];
  size_t host_count, me;
  struct health_volume *volumes;
  size_t volume_count;
};

/* HOST is one of the "hosts" of an overview or of a cluster's view. */
struct health_host health_host_of (const json_t *host);
/* OVERVIEW is described in overview.h, and NODES in cluster-view.h.  Returns
 * false if there is no memory.  Otherwise the caller frees view->volumes.
 */
bool health_view_parse (struct health_view *view, const json_t *overview,
                        const json_t *nodes);

#endif /* DUET_HEALTH_VIEW_H */
