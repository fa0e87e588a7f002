/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-state.h: what a node says about itself, as typed facts.  Decisions read
 * these fields, and not the keys of the status.
 */
#ifndef DUET_NODE_STATE_H
#define DUET_NODE_STATE_H

#include <jansson.h>

#include "core.h"

/* If the node does not answer, each other field is false or 0.  The states are
 * then STATE_WAITING, like that of a peer that is not known.
 */
struct node_state {
  bool answers;
  enum core_state state, peer_state;

  /* It is primary or solo, or accepts clients with a diverged copy.  Use this
   * to protect a copy: it stays true while requests wait.
   */
  bool is_in_charge, peer_is_in_charge;
  /* It is in charge, and waits for no lease and no answer of etcd.  Use this to
   * rely on a copy.
   */
  bool is_ready;
  /* Requests are carried out at this very moment.  This is false whenever the
   * node saves its metadata, so it can only end a wait.
   */
  bool is_serving;

  bool is_connected, is_paused;
  bool is_in_sync;   /* both copies are current, but may differ in snapshots */
  bool is_resyncing; /* as the source or the target, with a link */
  bool has_diverged; /* from the copy of the connected peer */
  bool is_verifying, is_resizing, is_rolling_back;
  bool lacks_etcd, has_read_only_etcd;
  bool resyncs_after_restart; /* durability=flush */

  uint64_t generation, epoch;
  size_t members;
  uint64_t connections; /* without those of proxies that have no client */
  uint64_t direct_connections; /* of clients without a proxy */
  bool counts_direct;          /* its release reports these */
  uint64_t single_snapshots;   /* on either node, with one copy */
};

/* STATUS is from a node of any release, or NULL.  It may also be an entry of
 * the list of volumes, or a report of one.  These have only some of the facts.
 */
struct node_state node_state_of (const json_t *status);

/* The further facts that commands and checks need.  The texts belong to the
 * status.  A missing one is "", unless a comment allows NULL.
 */
struct node_details {
  const char *reason;
  const char *volume_id, *generation_id, *node_id;
  const char *volume_name, *name, *peer_name, *holder;
  const char *missing_file; /* NULL, or a deleted file that it has open */
  const char *etcd_failure; /* NULL, or why it cannot use etcd */
  const char *rollback;     /* the snapshot of an unfinished one */
  bool is_healthy, is_exclusive;
  bool reaches_etcd, misses_etcd; /* both are false without such an arbiter */
  bool overrules, is_unconfirmed; /* see the status in duetctl(1) */
  bool may_have_written_alone;    /* older nodes do not report it */
  bool runs_installed_version;
  bool has_resync, has_resize, has_space;
  const char *resize_failure; /* may be NULL */
  uint64_t size_bytes, used_bytes, free_bytes, total_bytes, unreadable_bytes;
  uint64_t frames_received;
  json_t *unreadable_ranges, *problems, *paths, *mirrors, *nbd_uris;
  json_t *clients; /* their names; older nodes also list idle proxies */
};

/* The comparison of the copies. */
struct node_comparison {
  /* The last one since the start of the node. */
  bool exists, is_active, is_cancelled;
  uint64_t different_blocks;
  /* What the last complete one has left. */
  uint64_t left_blocks, left_bytes;
  uint64_t time_s; /* 0: never */
};

struct node_snapshots {
  uint64_t lost, damaged, disk_bytes;
  uint64_t single; /* with one copy */
  const char *single_names;
  bool awaits_peer;
  /* Nodes of older releases do not count copies.  Then this is true only if
   * there is no snapshot.
   */
  bool are_replicated;
};

/* STATUS is as for node_state_of. */
struct node_details node_details_of (const json_t *status);
struct node_comparison node_comparison_of (const json_t *status);
struct node_snapshots node_snapshots_of (const json_t *status);

/* An item of node_details.paths. */
struct node_path {
  const char *address;
  bool is_down; /* false while it is not tested */
};

struct node_path node_path_of (const json_t *path);

#endif /* DUET_NODE_STATE_H */
