/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-parse.h: makes the world from the documents that a run has collected.
 */
#ifndef DUET_WORLD_PARSE_H
#define DUET_WORLD_PARSE_H

#include "view.h"
#include "world.h"

struct world_sources {
  uint64_t began_ms;        /* when the run began to ask (clock_ms) */
  struct volume_conf *pair; /* may be NULL */
  char here[CONF_HOST];
  struct saved_view view;
  struct saved_etcd etcd;
  struct saved_monitor monitor;
  struct pool_results probes;
  struct schedule_failures backups;
  struct counts absences; /* see world-file.h */
  struct view_notices notices;
  struct pair_answer answer; /* of the other host of a pair */
  struct silent_hosts silent;
  struct volume_rows volumes; /* after cluster_view_complete */
  struct findings findings;   /* of the check of this host */
  bool is_checked_now;        /* else the monitor's last run counts */
};

#define CLEANUP_SOURCES __attribute__ ((cleanup (world_parse_free_sources)))

/* Adds the world's file to the SOURCES, which have their pair.  A run calls
 * this once, before it asks the nodes.
 */
void world_parse_load (struct world_sources *sources);
/* Adds the two parts that must be newer than the answers of the nodes. */
void world_parse_load_notices (struct world_sources *sources);
void world_parse_free_sources (struct world_sources *sources);

/* The texts of WORLD belong to the SOURCES. */
void world_parse (struct world *world, const struct world_sources *sources);
void world_parse_free (struct world *world);

#endif /* DUET_WORLD_PARSE_H */
