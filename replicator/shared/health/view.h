/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * view.h: the parts of the world's file (world-file.h).  A missing text is "",
 * unless a comment allows NULL.  The times in ms are from clock_ms.
 */
#ifndef DUET_VIEW_H
#define DUET_VIEW_H

#include "rows.h"
#include "world.h"

/* What one host has reported about its copy. */
struct view_copy {
  const char *key; /* the name of its volume, or of its host */
  struct copy_facts facts;
  uint64_t bytes;   /* with the snapshots */
  uint64_t seen_ms; /* since when this host has known the report */
  bool has_age;
};

VECTOR (view_copies, struct view_copy);

struct view_nodes {
  const char *volume;
  struct view_copies hosts;
};

/* A job, or the notice of one (duetctl/host/notice.h). */
struct view_job {
  const char *key; /* of a notice */
  const char *volume, *kind, *from, *to;
  uint64_t done_bytes, total_bytes, bytes_per_second;
  bool is_stuck;
  const char *host; /* of a restart */
  uint64_t until_ms, ended_ms;
};

/* The source is what "duetctl rebalance status --json" prints. */
struct view_queue {
  bool exists;
  const char *source, *text;
};

VECTOR (view_node_map, struct view_nodes);
VECTOR (view_hosts, struct world_host);
VECTOR (view_jobs, struct view_job);
VECTOR (view_notices, struct view_job);

/* What the hosts of a pair or cluster have last reported. */
struct saved_view {
  bool exists;
  bool has_volumes;           /* false if etcd could not be read */
  struct view_copies volumes; /* from the node that serves */
  struct view_node_map nodes;
  struct view_hosts hosts;
  struct view_jobs jobs;
  struct counts progress; /* since when each job has had its present progress */
  struct view_queue queue;
  struct strings hints;
  const char *spares;       /* NULL, or the text of duetctl/cluster/spares.h */
  struct findings findings; /* about the cluster itself */
  struct findings monitor;  /* of "duetctl monitor" on the other hosts */
  const char *sender;       /* the other host that sends the mails, or "" */
};

struct view_member {
  const char *host, *state; /* up, unreachable or "no quorum" */
};

VECTOR (view_members, struct view_member);

struct saved_etcd {
  bool exists, is_writable;
  struct view_members members;
};

/* The last run of duet-cluster.service. */
struct saved_timer {
  struct findings findings;
  uint64_t checked; /* the revision of the record before it */
  bool exists;
};

/* The last run of duet-monitor.service. */
struct saved_monitor {
  bool exists;
  struct findings findings; /* of this host */
  uint64_t causes;          /* of its verdict, as in the mail */
  bool is_silent;           /* this host sends no mails */
};

/* What a host of a pair tells the other one. */
struct pair_answer {
  bool exists, has_time;
  uint64_t time_s;
  uint64_t saved_ms; /* is not sent; 0: the answer is from this run */
  const char *version;
  struct pool_map pools;
  struct findings findings;
  struct volume_rows volumes;
  struct guest_load load;
};

SCHEMA_DECLARE (world_host);
SCHEMA_DECLARE (view_hosts);
SCHEMA_DECLARE (view_jobs);
SCHEMA_DECLARE (view_notices);
SCHEMA_DECLARE (view_queue);
SCHEMA_DECLARE (view_members);
SCHEMA_DECLARE (saved_view);
SCHEMA_DECLARE (saved_etcd);
SCHEMA_DECLARE (saved_timer);
SCHEMA_DECLARE (saved_monitor);
SCHEMA_DECLARE (pair_answer);

/* Why a backup that is due has failed. */
struct schedule_failure {
  const char *volume; /* "": the folder cannot be used */
  const char *text;
  uint64_t time_s, pause_s; /* of the attempt, and until the next one */
};

VECTOR (schedule_failures, struct schedule_failure);
SCHEMA_DECLARE (schedule_failures);

#endif /* DUET_VIEW_H */
