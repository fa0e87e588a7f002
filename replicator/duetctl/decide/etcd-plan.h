/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-plan.h: decides how the etcd of a cluster changes.  These functions are
 * pure; tests/unit/check-etcd-plan.c has their tables.
 */
#ifndef DUET_DUETCTL_ETCD_PLAN_H
#define DUET_DUETCTL_ETCD_PLAN_H

#include "place.h"

enum { ETCD_VOTERS = 3, ETCD_MEMBERS_MAX = 8 };

/* ------------------------------------------------------------------ members */

struct etcd_member {
  int host; /* may be NO_HOST */
  bool is_learner;
  bool is_silent;
  uint64_t silent_ms;
};

/* A host is its index, as in struct place_view. */
struct etcd_view {
  /* A host in maintenance keeps its member, and gets no new one. */
  struct world_host hosts[HOSTS_MAX];
  bool has_failed[HOSTS_MAX]; /* a member on that host has failed recently */
  /* The host is in pair.conf's etcd=, which is all that old nodes know. */
  bool is_listed[HOSTS_MAX];
  int host_count;
  struct etcd_member members[ETCD_MEMBERS_MAX];
  int member_count;
  int me;
  uint64_t after_ms; /* a member is lost after this time; 0: never */
  bool is_commanded; /* each silent member is lost */
};

enum etcd_action {
  ETCD_PLAN_KEEP,
  ETCD_PLAN_REMOVE,
  ETCD_PLAN_ADD, /* as a learner */
  ETCD_PLAN_PROMOTE,
};

struct etcd_step {
  enum etcd_action action;
  int member; /* for REMOVE and PROMOTE; else -1 */
  int host;   /* gets a member in this step or the next one; else NO_HOST */
};

/* Returns the next step towards three voters that answer, in different rooms.
 * A lost voter is removed first, because a fourth voter would raise the quorum.
 * A working one is removed last, so that etcd survives a failure meanwhile.
 */
struct etcd_step etcd_plan_members (const struct etcd_view *view);

/* ---------------------------------------------- an interrupted move to etcd */

/* A volume with two hosts, as one of them sees it. */
struct etcd_volume {
  bool has_key;        /* the new etcd has its generation */
  bool is_node_stale;  /* this host's node runs with the previous etcd */
  bool is_peer_up;     /* the other host reports to the new etcd */
  bool has_peer_moved; /* no node of that host uses the previous etcd */
};

/* In the order in which they are carried out. */
enum etcd_volume_step {
  ETCD_PLAN_RESTART = 1,
  ETCD_PLAN_RELEASE = 2, /* the reserved key; the nodes then write it */
  ETCD_PLAN_WAIT = 4,    /* for the other host, or for the previous etcd */
};

unsigned etcd_plan_volume (const struct etcd_volume *volume);

#endif /* DUET_DUETCTL_ETCD_PLAN_H */
