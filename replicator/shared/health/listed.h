/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * listed.h: the items of the lists of volumes, snapshots, pools and mirrors,
 * as typed facts.  Decisions read these fields, and not the keys.
 *
 * Each argument may be NULL.  The texts belong to the JSON value.  A missing
 * one is "", unless a comment allows NULL.
 */
#ifndef DUET_LISTED_H
#define DUET_LISTED_H

#include <jansson.h>
#include <stdint.h>

#include "pool-state.h"

/* An entry of rows_json, or the part of one that a host reports.
 * node_state_of has the facts about its node.
 */
struct listed_volume {
  const char *name;
  const char *problem;   /* NULL, or why it lacks a healthy node or a copy */
  const char *served_by; /* may be NULL */
  json_t *problems;      /* see findings-json.h */
  json_t *resync;        /* NULL, or the progress of a running one */
  uint64_t used_bytes;
  bool is_healthy, is_in_use;
  bool has_state; /* its node has answered, or this host needs none */
  bool is_down;   /* its node should run, and does not answer */
};

struct listed_snapshot {
  const char *name, *id;
  const char *state, *peer_state; /* such as "kept"; "": that node lacks it */
  json_t *damaged;                /* ranges */
  uint64_t time_ms, disk_bytes;
  bool is_here, is_void;
};

/* A pool on one host, as pool_measure describes it. */
struct listed_pool {
  const char *host;
  enum pool_state state;
  uint64_t free_bytes, total_bytes;
  bool is_known, is_mounted, is_read_only;
};

/* The state of a volume at one mirror; see mirrors.h. */
struct listed_mirror {
  const char *mirror, *volume, *text;
  bool is_late, is_at_risk;
};

struct listed_volume listed_volume (const json_t *entry);
struct listed_snapshot listed_snapshot (const json_t *snapshot);
struct listed_pool listed_pool (const json_t *pool);
struct listed_mirror listed_mirror (const json_t *row);

/* Returns the list in a node's ANSWER to the command "snapshots". */
json_t *listed_snapshots (const json_t *answer);
/* These return the item with this NAME, or NULL. */
json_t *listed_find_volume (const json_t *list, const char *name);
json_t *listed_find_snapshot (const json_t *list, const char *name);
/* LIST is from "duetctl pool list".  Returns the hosts of the pool NAME. */
json_t *listed_find_pool (const json_t *list, const char *name);

#endif /* DUET_LISTED_H */
