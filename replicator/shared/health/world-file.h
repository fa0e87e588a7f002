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
#include "view.h"

#define WORLD_FILE "/run/duet-world.json"

enum world_part {
  /* duet-cluster.service saves these, and commands renew the first one. */
  WORLD_CLUSTER, /* struct saved_view */
  WORLD_ETCD,    /* struct saved_etcd */
  WORLD_TIMER,   /* struct saved_timer */
  /* duet-monitor.service saves these. */
  WORLD_MONITOR, /* struct saved_monitor */
  WORLD_PAIR,    /* the view of a pair */
  WORLD_ANSWER,  /* the last answer of the other host of a pair */
  WORLD_HISTORY, /* the newest events of "duetctl history" */
  /* By host: when "health", the list or the monitor last found it down. */
  WORLD_ABSENCES,
  /* The commands of all hosts save this one; see duetctl/host/notice.h. */
  WORLD_NOTICES,
  WORLD_PARTS
};

/* The findings are as in findings-json.h, and NULL without a recent check. */
struct world_monitor {
  json_t *findings; /* of this host */
  json_t *problems; /* the same, and those about the cluster */
  bool is_silent;   /* this host sends no mails */
};

/* The parts that a reader wants. */
struct world_parts {
  struct schema_ref at[WORLD_PARTS];
  uint64_t age_ms[WORLD_PARTS]; /* the result; UINT64_MAX: it is missing */
};

/* Reads the file once.  A part that is missing or outdated becomes empty. */
void world_file_read_typed (struct world_parts *parts);
void world_file_load_typed (enum world_part part, struct schema_ref value);
/* Returns the text of the file with a new VALUE of PART, or without that part if
 * VALUE does not exist.  The caller frees it.
 */
char *world_file_replace (enum world_part part, struct schema_ref value);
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
