/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-details.h: the facts in the status of a node beyond node-state.h.  The
 * texts belong to the status.  A missing one is "", unless a comment allows
 * NULL.
 */
#ifndef DUET_NODE_DETAILS_H
#define DUET_NODE_DETAILS_H

#include <jansson.h>
#include <stdint.h>

#include "format/reasons.h"
#include "node-status.h"

struct node_details {
  const char *reason;
  const char *volume_id, *node_id, *generation_id;
  const char *volume_name, *name, *peer_name, *holder;
  const char *missing_file; /* NULL, or a deleted file that it has open */
  const char *etcd_failure; /* NULL, or why it cannot use etcd */
  const char *rollback;     /* the snapshot of an unfinished one */
  bool is_healthy, is_exclusive;
  bool reaches_etcd, misses_etcd; /* both are false without such an arbiter */
  bool overrules, is_unconfirmed; /* see the status in duetctl(1) */
  bool may_have_written_alone;    /* also true without a status */
  bool runs_installed_version;
  bool has_resync, has_resize, has_space;
  const char *resize_failure; /* may be NULL */
  uint64_t size_bytes, used_bytes, free_bytes, total_bytes, unreadable_bytes;
  uint64_t frames_received;
  json_t *unreadable_ranges, *problems, *mirrors, *nbd_uris;
  json_t *clients; /* their names, without idle proxies */
};

/* The comparison of the copies. */
struct node_comparison {
  /* The last one since the start of the node. */
  bool exists, is_active, is_cancelled, is_of_one_copy;
  uint64_t different_blocks;
  /* What the last complete one has left. */
  uint64_t left_blocks, left_bytes;
  uint64_t time_s; /* 0: never */
};

/* STATUS is as for node_state_of. */
struct node_details node_details_of (const json_t *status);
struct node_comparison node_details_comparison (const json_t *status);
struct node_checksums node_details_checksums (const json_t *status);
struct node_snapshots node_details_snapshots (const json_t *status);
struct node_holder node_details_holder (const json_t *status);
/* Returns the reason in a node's STATUS, or in its refusal of a request. */
enum reason node_details_reason (const json_t *status);

/* What the ANSWER of a node to any command says about its success. */
struct node_refusal {
  const char *error; /* NULL if the node has not refused */
  bool is_undecided; /* the refused command can still take effect */
};

struct node_refusal node_details_result (const json_t *answer);

#endif /* DUET_NODE_DETAILS_H */
