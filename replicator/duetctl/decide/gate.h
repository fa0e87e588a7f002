/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * gate.h: may this copy or this member of etcd go now?  Each command that takes
 * one away asks here first, for each of its volumes.  The function is pure;
 * tests/unit/check-gate.c has its table.
 *
 * An option such as --force or --lose does not ask, or ignores the answer.
 */
#ifndef DUET_DUETCTL_GATE_H
#define DUET_DUETCTL_GATE_H

#include <stddef.h>

#include "health/node-state.h"

enum { GATE_MEMBERS = 8 };

enum gate_step {
  /* The copy returns. */
  GATE_RESTART,     /* restart, upgrade, apply: see plan.h */
  GATE_MAINTENANCE, /* host maintenance */
  GATE_RELEASE,     /* the end of a maintenance: any host may go next */
  /* The volume continues without the copy. */
  GATE_MOVE,    /* move, and each move of host remove */
  GATE_RETIRE,  /* setup, host remove, create --keep: the files stay */
  GATE_REPLACE, /* pool replace */
  GATE_DISCARD, /* discard: the user gives up the writes of this copy */
  GATE_CLEAR,   /* teardown */
};

enum gate_copy {
  GATE_NO_COPY, /* there is none, or it is blank */
  GATE_UNKNOWN,
  GATE_OUTDATED,
  GATE_CANDIDATE, /* it was in sync when it lost the link */
  GATE_CURRENT,
};

/* The members of etcd. */
struct gate_members {
  size_t count;
  bool stays[GATE_MEMBERS]; /* it works, and is not on the host that goes */
  bool reaches[GATE_MEMBERS][GATE_MEMBERS]; /* from, to */
};

struct gate_question {
  enum gate_step step;
  enum gate_copy own, other; /* the copy that goes, and the one that stays */

  /* The own copy. */
  bool is_broken; /* its disk cannot be read, or its node is of no use */
  bool is_known_to_other; /* its last generation is in the other's history */
  bool has_own_writes, has_own_snapshots;
  bool has_own_blocks; /* the other node cannot read some of its copy */

  /* What goes on meanwhile. */
  bool is_in_use; /* by a client, which may be waiting in its proxy */
  bool is_moving; /* a copy of the volume is on its way from or to a host */
  bool other_is_in_maintenance;
  bool
    lacks_etcd; /* the step needs a new generation, and etcd cannot store it */

  /* The host that goes. */
  bool is_recorded;                   /* the cluster still counts on it */
  const struct gate_members *members; /* NULL: the quorum is not concerned */
};

/* If several obstacles apply, the answer is the first one. */
enum gate_answer {
  GATE_OPEN,
  GATE_IN_USE,
  GATE_LAST_COPY,
  GATE_MAYBE_LAST_COPY,
  GATE_LAST_WRITES,
  GATE_LAST_SNAPSHOT,
  GATE_LAST_BLOCKS,
  GATE_NOT_IN_SYNC,
  GATE_MOVING,
  GATE_OTHER_IN_MAINTENANCE,
  GATE_NO_ETCD,
  GATE_NO_QUORUM,
  GATE_STILL_RECORDED,
  GATE_ANSWERS
};

/* Returns what NODE knows about the two copies, and about etcd. */
struct gate_question gate_facts_of_node (enum gate_step step,
                                         const struct node_state *node);

enum gate_answer gate_ask (const struct gate_question *question);
#define GATE_ASK(...) gate_ask (&(struct gate_question){ __VA_ARGS__ })

/* Returns why the step is refused, and how to go on, as the host that loses its
 * copy would say it.
 */
const char *gate_explain (enum gate_answer answer);

#endif /* DUET_DUETCTL_GATE_H */
