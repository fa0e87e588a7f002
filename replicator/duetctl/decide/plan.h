/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * plan.h: the next steps for the nodes of one volume.  Each restart for new
 * settings, keys, programs or a new etcd comes from here, so none can skip the
 * gate.  The functions are pure; apply/executor.c carries the steps out.
 *
 * If a restarted node can connect to its peer, the nodes restart in turn, and
 * clients see a switchover.  Otherwise the node that does not serve stops
 * first, and starts last.  The proxies hold the requests meanwhile.
 *
 * A plan never has a restart after a wait.  A wait can take hours, so the
 * executor looks at the nodes again, and asks for the next plan.
 */
#ifndef DUET_DUETCTL_PLAN_H
#define DUET_DUETCTL_PLAN_H

#include "gate.h"

enum { PLAN_NODES = 2, PLAN_STEPS = 8 };

enum plan_aim {
  /* Both nodes run as configured, and are in sync. */
  PLAN_MATCH,
  /* Only the first node is known.  It restarts now if that is safe. */
  PLAN_UPGRADE,
  /* The same, also if that node is out of service. */
  PLAN_RESTART,
};

struct plan_node {
  struct node_state state;
  bool has_copy;
  bool needs_conf; /* its VOLUME.conf is missing, or gets another text */
  bool is_stopped;
  bool is_outdated;   /* it runs with other settings, keys or programs */
  bool breaks_link;   /* so outdated that a restarted peer could not connect */
  bool has_old_etcd;  /* it has yet to move to another etcd */
  bool has_lost_etcd; /* its arbiter changes, and does not answer */
  bool is_in_maintenance; /* its host */
};

struct plan_world {
  enum plan_aim aim;
  struct plan_node nodes[PLAN_NODES];
  bool is_cluster;
  bool is_single;      /* the volume has one host: both nodes are the same */
  bool is_moving;      /* one of its copies */
  bool follows_holder; /* primary=holder */
  bool is_confirmed;   /* the user has confirmed its only copy */
  /* The hosts may have different keys or etcds.  Until that is repaired, no
   * maintenance and no move is safe anyway.
   */
  bool is_repair;
};

/* What the earlier plans of this run have done. */
struct plan_past {
  bool is_prepared;
  bool has_left_etcd; /* the previous etcd approves no more generations */
  bool has_restarted[PLAN_NODES];
  unsigned waits; /* since the last restart */
};

enum plan_action {
  PLAN_STORE_CONF,
  PLAN_LEAVE_ETCD,  /* takes the volume away from the previous etcd, if any */
  PLAN_RELEASE_KEY, /* in the new etcd */
  PLAN_START,
  PLAN_STOP,
  PLAN_RESTART_NODE,
  PLAN_SWITCH_AWAY, /* the peer of the node serves */
  PLAN_SWITCH_BACK, /* the node serves again, if it can */
  PLAN_AWAIT_SYNC,
  PLAN_SKIP_REBUILD, /* says that the command does not wait for it */
  PLAN_RELOAD_PROXIES,
};

struct plan_step {
  enum plan_action action;
  int node;
  bool stops_job;  /* if it fails, it may fail for other volumes too */
  bool is_cleanup; /* it also runs after an earlier step has failed */
};

enum plan_refusal {
  PLAN_ACCEPTED,
  PLAN_NEEDS_OPERATOR,
  PLAN_NO_COPY, /* two blank nodes would create an empty volume */
  PLAN_GATE_CLOSED,
};

struct plan {
  enum plan_refusal refusal; /* a refused plan has no steps */
  int refused_node;
  enum gate_answer gate;
  struct plan_step steps[PLAN_STEPS];
  size_t count;
  bool is_last;
};

struct plan plan_next_steps (const struct plan_world *world,
                             const struct plan_past *past);
/* Adds a STEP that has succeeded to PAST. */
void plan_note (struct plan_past *past, const struct plan_step *step);

/* Do both nodes match already, and are they in sync? */
bool plan_is_reached (const struct plan_world *world);
/* Will clients wait while both nodes restart? */
bool plan_stops_both (const struct plan_world *world);
/* Does only an operator get NODE back in sync? */
bool plan_needs_operator (const struct node_state *node);

#endif /* DUET_DUETCTL_PLAN_H */
