/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * phase.h: a change of a cluster's hosts, as one table of phases and steps.
 * These functions are pure.  cluster/host-change.c gets the view, and carries
 * out the steps.  tests/unit/check-phase.c tries all views.
 *
 * No host stores its phase.  A command stores its intent in the host list, the
 * record and its task, and the phase follows from these.
 */
#ifndef DUET_DUETCTL_PHASE_H
#define DUET_DUETCTL_PHASE_H

/* In the order of a change.  Each change leaves some of them out. */
enum phase {
  PHASE_STABLE,
  PHASE_EMPTYING,   /* the copies of a host move away */
  PHASE_LISTED,     /* the host list has changed, but pair.conf has not */
  PHASE_INSTALLING, /* this host installs the next etcd */
  PHASE_FROZEN,     /* the record in this host's etcd takes no more changes */
  PHASE_NO_RECORD,  /* this host gets no valid record from its etcd */
  PHASE_BEHIND,     /* the record has a host that pair.conf lacks */
  PHASE_NODES,      /* nodes of this host may still use the previous etcd */
  PHASE_KEYS,       /* only the keys of its volumes have yet to move */
  PHASE_APPLYING,   /* this host stores files, and restarts nodes, on all */
  PHASE_JOINING,    /* pair.conf has a host that the record lacks */
  PHASE_WAITING,    /* other hosts have yet to move */
  PHASE_CLEANUP,    /* only the previous etcd is left */
  PHASES
};

/* In the order in which a host carries them out. */
enum phase_step {
  PHASE_STEP_NONE,
  PHASE_STEP_RESUME,          /* start duet-finish for this host's task */
  PHASE_STEP_FREEZE,          /* the record in etcd, like this host's copy */
  PHASE_STEP_FETCH,           /* pair.conf and the keys, from another host */
  PHASE_STEP_STOP_PREVIOUS,   /* this host's member of the previous etcd */
  PHASE_STEP_MOVE_VOLUMES,    /* see etcd_plan_volume */
  PHASE_STEP_ADMIT,           /* add the new hosts to the record */
  PHASE_STEP_DELETE_PREVIOUS, /* the member and the file of that etcd */
  PHASE_STEPS
};

/* What a host has yet to move to the present etcd. */
enum phase_part { PHASE_PART_NONE, PHASE_PART_KEYS, PHASE_PART_NODES };

/* What one host knows. */
struct phase_view {
  /* From its files. */
  bool is_locked; /* a command runs, and does the work on all hosts */
  bool has_install_task, has_apply_task;
  bool list_differs; /* the host list and pair.conf have other hosts */
  bool is_copy_frozen;
  /* From the record, if etcd has sent it. */
  bool has_record, is_frozen;
  bool has_leaving_host;
  bool conf_lacks_host, record_lacks_host;
  /* From the last move of that record to another etcd. */
  enum phase_part part;
  bool others_have_parts;
  bool has_previous;      /* this host still has the file of that etcd */
  bool previous_has_keys; /* that etcd has lost no data, and takes writes */
};

enum phase phase_of (const struct phase_view *view);
const char *phase_name (enum phase phase);
/* DONE has the bit 1 << STEP for each step that this run has already tried. */
enum phase_step phase_next_step (const struct phase_view *view, unsigned done);

#endif /* DUET_DUETCTL_PHASE_H */
