/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-file.h: the file in which root saves the facts about the pair or the
 * cluster, for programs that cannot ask for them.  It is an object with the
 * parts below.  Each one has its "value", and the "clock_ms" of its last save.
 */
#ifndef DUET_WORLD_FILE_H
#define DUET_WORLD_FILE_H

#include <jansson.h>
#include <stdint.h>

#include "conf/conf.h"

#define WORLD_FILE "/run/duet-world.json"

enum world_part {
  /* duet-cluster.service saves these, and commands renew the first one. */
  WORLD_CLUSTER, /* see cluster-view.h */
  WORLD_ETCD,    /* see overview.h */
  WORLD_TIMER,   /* its "problems", and the revision that it has "checked" */
  /* duet-monitor.service saves these. */
  WORLD_MONITOR, /* see struct world_monitor */
  WORLD_PAIR,    /* the view of a pair */
  WORLD_ANSWER,  /* the last answer of the other host of a pair */
  WORLD_HISTORY, /* the newest events of "duetctl history" */
  /* By host: when "health", the list or the monitor last found it down. */
  WORLD_ABSENCES,
  /* The commands of all hosts save this one; see duetctl/host/notice.h. */
  WORLD_NOTICES,
};

/* The findings are as in findings-json.h, and NULL without a recent check. */
struct world_monitor {
  json_t *findings; /* of this host */
  json_t *problems; /* the same, and those about the cluster */
  bool is_silent;   /* this host sends no mails */
};

const char *world_file_part_name (enum world_part part);
/* Returns the part that has the view of PAIR. */
enum world_part world_file_view_part (const struct volume_conf *pair);
/* Returns the whole file, or NULL. */
json_t *world_file_read (void);
/* Returns the value of PART in FILE, or NULL if it is missing or outdated. */
json_t *world_file_part (const json_t *file, enum world_part part);
/* Returns UINT64_MAX if PART is missing. */
uint64_t world_file_age_ms (const json_t *file, enum world_part part);
/* Reads the file for one PART.  Returns a new reference, or NULL. */
json_t *world_file_load (enum world_part part);
struct world_monitor world_file_monitor (const json_t *file);

#endif /* DUET_WORLD_FILE_H */
