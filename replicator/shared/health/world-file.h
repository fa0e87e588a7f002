/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-file.h: the file in which root saves the facts about the pair or the
 * cluster.  They are for later runs, and for programs that cannot ask.
 *
 * It is an object with the parts below.  Each one has its "value", and the
 * "clock_ms" of its last save.  Each is on a line of its own, so a reader
 * parses only what it needs.
 */
#ifndef DUET_WORLD_FILE_H
#define DUET_WORLD_FILE_H

#include "conf/conf.h"
#include "view.h"

#define WORLD_FILE "/run/duet-world.json"

/* In the order of the file: the small ones first. */
enum world_part {
  WORLD_PROBES,   /* the last check of each pool; see pool-state.h */
  WORLD_SHUTDOWN, /* exists while the host shuts down */
  /* By host: when "health", the list or the monitor last found it down. */
  WORLD_ABSENCES,
  WORLD_NOTICES, /* from the commands of all hosts; see duetctl/host/notice.h */
  WORLD_GUESTS,  /* their totals; see duetctl/load/guest-load.h */
  WORLD_BACKUPS, /* struct schedule_failures */
  /* duet-cluster.service saves these, and commands renew the last two. */
  WORLD_VOTERS,    /* see duetctl/cluster/members.c */
  WORLD_ETCD,      /* struct saved_etcd */
  WORLD_NAMES,     /* see duetctl/cluster/known-names.c */
  WORLD_SNAPSHOTS, /* see duetctl/cluster/move-snapshots.c */
  WORLD_TIMER,     /* struct saved_timer */
  WORLD_REPORT,    /* the last one of this host */
  WORLD_CLUSTER,   /* struct saved_view */
  /* duet-monitor.service saves these. */
  WORLD_MONITOR, /* struct saved_monitor */
  WORLD_PAIR,    /* the view of a pair */
  WORLD_ANSWER,  /* the last answer of the other host of a pair */
  WORLD_HISTORY, /* the newest events of "duetctl history" */
  WORLD_PARTS
};

/* The parts that a reader wants. */
struct world_parts {
  struct schema_ref at[WORLD_PARTS];
  uint64_t age_ms[WORLD_PARTS]; /* the result; UINT64_MAX: it is missing */
};

/* Reads the file once.  A part that is missing or outdated becomes empty. */
void world_file_read (struct world_parts *parts);
/* The same for one PART.  Returns false if it is missing. */
bool world_file_load (enum world_part part, struct schema_ref value);
/* Returns the text of the file with a new VALUE of PART, or without that part
 * if VALUE does not exist.  The caller frees it.
 */
char *world_file_replace (enum world_part part, struct schema_ref value);
/* Returns the part that has the view of PAIR. */
enum world_part world_file_view_part (const struct volume_conf *pair);

#endif /* DUET_WORLD_FILE_H */
