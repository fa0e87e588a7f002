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
  struct counts absences; /* see world-file.h */
  struct view_notices notices;
  struct pair_answer answer; /* of the other host of a pair */
  struct silent_hosts silent;
  struct volume_rows volumes; /* after cluster_view_complete */
  struct findings findings;   /* of the check of this host */
  bool is_checked_now;        /* else these are from the monitor's last run */
};

/* These add parts of the world's file to the SOURCES, which have their pair.
 * The first one adds the view of a cluster.  If SAVED is not NULL, it gets the
 * new findings of the monitor's last run.
 */
void world_parse_load_cluster (struct world_sources *sources,
                               struct findings *saved);
/* Adds all that a program without root cannot ask for. */
void world_parse_load_saved (struct world_sources *sources);
/* Adds the absences and the notices. */
void world_parse_load_notices (struct world_sources *sources);
void world_parse_free_sources (struct world_sources *sources);

/* The texts of WORLD belong to the SOURCES. */
void world_parse (struct world *world, const struct world_sources *sources);
void world_parse_free (struct world *world);

#endif /* DUET_WORLD_PARSE_H */
