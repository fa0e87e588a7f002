/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-state.h: what a node says about itself, as typed facts.  Decisions read
 * these fields, and not the keys of the status.
 */
#ifndef DUET_NODE_STATE_H
#define DUET_NODE_STATE_H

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
  bool
    awaits_generation; /* etcd may yet create the one that it has asked for */
  bool resyncs_after_restart; /* durability=flush */

  uint64_t generation, epoch;
  size_t members;
  uint64_t connections; /* without those of proxies that have no client */
  uint64_t direct_connections; /* of clients without a proxy */
  uint64_t single_snapshots;   /* on either node, with one copy */
};

#endif /* DUET_NODE_STATE_H */
