/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * change.h: the way of each command that changes the pair: survey, plan,
 * execute, check.  decide/ makes the decisions.
 *
 *   change.c    the order of these phases, and the steps that commands share
 *   facts.c     the survey; machine.sh runs on each machine
 *   lock.c      the locks of the pair
 *   refusal.c   the messages for refusals
 *
 * The pair's lock is a file on each host.  A command that changes hosts holds
 * all of them.  While it changes the record and pair.conf, or lists the
 * volumes, it also holds the gate.  The commands for volumes share the gate of
 * their own host, so they can run beside each other, and beside a long resync.
 * In a cluster, the lock holds back rebuilds, so it is released for a question.
 *
 * A process that needs several locks takes them in this order:
 *
 *   1. duet-proxmox's lock, or a mirror's (mirror_lock, NAME.return)
 *   2. the pair's lock; lock_others avoids a deadlock between hosts
 *   3. the gate
 *   4. the pools (pool_task_lock), or this host's part of a cluster (sync_lock)
 *   5. the name of a volume (task_lock); a rename takes the lower name first
 *   6. a lock around one file or script: the records of takeover.c, the
 *      maintenance, the cluster's view, a pool's guard, and each *.sh
 *
 * The lease for etcd's members comes after the gate, and before the scripts.
 * No process waits for the key of a volume (copy_files_lock).  The second host
 * of a command waits only briefly for 4 and 5, because the first host holds its
 * own lock meanwhile.  sync_lock is an exception to that limit.
 */
#ifndef DUET_DUETCTL_CHANGE_H
#define DUET_DUETCTL_CHANGE_H

#include "duetctl/decide/decide.h"
#include "duetctl/host/files.h"
#include "health/rows.h"

/* A lock on some machines. */
struct change_lock {
  int fds[MACHINES_MAX];
  pid_t pids[MACHINES_MAX]; /* of ssh; 0: the lock is on this host */
  size_t count;
};

struct change;
struct facts_answer;

/* The part of a command that differs.  Each returns the exit status. */
struct change_hooks {
  /* Reads pair.conf, and calls change_add for each other machine. */
  int (*load) (struct change *change);
  /* Makes further checks, shows the plan, and asks.  Changes nothing. */
  int (*preview) (struct change *change);
  /* STEP_PREPARE, STEP_TRUST and STEP_WORK. */
  int (*steps[STEP_KINDS]) (struct change *change, size_t machine);
};

struct change {
  struct change_request request;
  const struct change_hooks *hooks; /* only "load" is required */
  void *context;
  bool only_checks; /* the command ends after the preview */
  bool is_optional; /* the command does not wait for locks */
  bool is_brief;    /* no hook reads is_ready or is_connected of a copy */
  bool is_second;   /* the same command has finished another change before */

  struct remote_target targets[MACHINES_MAX];
  char addresses[MACHINES_MAX][CONF_HOST]; /* of the former hosts */
  bool is_lost[MACHINES_MAX];              /* the machine is not asked again */
  struct facts_answer *answers[MACHINES_MAX]; /* have the texts of the facts */
  struct facts facts;
  struct decision plan;
  struct change_lock pair_lock, gate;
  bool has_begun;     /* a step has run */
  bool needs_witness; /* at the end: a retired host has the witness's key */
};

/* ----------------------------------------------------------------- change.c */

/* Carries out a command that changes hosts.  Returns the exit status. */
int change_hosts (struct change *change);
/* Adds a machine to the survey.  TARGET is copied. */
void change_add (struct change *change, enum role role,
                 struct remote_target target);
/* Adds the other hosts of PAIR, which may be NULL. */
void change_add_hosts (struct change *change, const struct volume_conf *pair,
                       const char *via);
/* Waits for the running commands for volumes, and blocks new ones.  Returns the
 * exit status.
 */
int change_block_volume_commands (struct change *change);
/* Lets commands for volumes run again. */
void change_allow_volume_commands (struct change *change);
/* Does the plan retire the host NAME, and is its ssh port open? */
bool change_reaches_retiring (const struct change *change, const char *name);
/* Tests the ports of PAIR between all hosts, for at most SECONDS in each
 * direction.  Returns false after printing an error.
 */
bool change_check_ports (struct change *change, const struct volume_conf *pair,
                         unsigned seconds);

/* Stores the RECORD of another host on this one, and revokes the logins of the
 * hosts that it has retired.  The caller has lock_try_pair.  Returns false
 * after printing an error.
 */
bool change_adopt_record (const struct record_file *record);

/* A command that leaves the hosts as they are. */
struct change_work {
  enum request_kind kind;
  const char *via;             /* NULL: only this host is surveyed */
  const char *name, *new_name; /* of the volume; both may be NULL */
  int (*run) (const void *argument);
  const void *argument;
};

/* Calls work->run, unless the plan is a refusal.  Returns the exit status. */
int change_volumes (const struct change_work *work);

/* ------------------------------------------------------------------ facts.c */

/* Surveys all machines of CHANGE again.  Returns false after printing an error
 * if this machine has failed.  IS_BRIEF is as for facts_list_copies.
 */
bool facts_survey (struct change *change, bool is_brief);
void facts_free (struct change *change);
/* Revokes root's login at the witness DESTINATION, for the retired hosts that
 * have the present witness's key.  Returns false after printing an error.
 */
bool facts_revoke_at_witness (const struct change *change,
                              const char *destination);
/* Runs a function of machine.sh on machine I, with the standard INPUT, which
 * may be NULL.  Returns the output, which the caller frees, or NULL after an
 * error.
 */
char *facts_run_script (const struct change *change, size_t i,
                        const char *const *words, const char *input);
/* Returns what identifies the record that machine I had at the survey. */
const char *facts_stamp (const struct change *change, size_t i);
/* Returns the public key of the login with this INDEX on machine I. */
const char *facts_login_key (const struct change *change, size_t i,
                             size_t index);
/* Does the volume with CONF belong to PAIR?  True if one of them is NULL: a
 * host without a pair would bring all its volumes into one.
 */
bool facts_is_of_pair (const struct volume_conf *conf,
                       const struct volume_conf *pair);

/* A row of the list, with the ids from the metadata of this host's copy. */
struct facts_copy {
  struct volume_row row;
  bool has_metadata, is_outdated;
  uint64_t id, node, peer, epoch;
};

VECTOR (facts_copies, struct facts_copy);
SCHEMA_DECLARE (facts_copies);

/* Adds the pair's volumes on this host to COPIES.  With IS_BRIEF, one connected
 * node is enough, and the other copies have only their metadata.  Returns false
 * after printing an error.
 */
bool facts_list_copies (struct facts_copies *copies, bool is_brief);

/* ------------------------------------------------------------------- lock.c */

/* Another command has the lock.  An optional change ends with this status. */
#define LOCK_BUSY EXIT_TAKEN

/* Takes the pair's lock, or its gate, on this host.  Waits unless the change is
 * optional.  Returns the exit status.
 */
int lock_here (struct change *change, struct change_lock *lock, bool is_shared);
/* Takes it on the other machines that the plan changes.  If one is busy, waits.
 * If that has cost the lock of this host, returns LOCK_BUSY without a message,
 * and the caller begins again.
 */
int lock_others (struct change *change, struct change_lock *lock);
/* Shares the gate of this host.  Returns the file to close, or -1. */
int lock_share_gate (void);
/* The same for the pair's lock: waits for a change, and holds back the next. */
int lock_share_pair (void);
/* Waits until the pair's lock on this host is free. */
void lock_await_pair (void);
/* Takes the pair's lock on this host, if it is free.  Returns the file or -1.
 */
int lock_try_pair (void);
bool lock_is_held (const struct change_lock *lock);
/* The same, but returns false after printing an error. */
bool lock_check (const struct change_lock *lock);
void lock_release (struct change_lock *lock);

/* ---------------------------------------------------------------- refusal.c */

/* Prints the refusal of change->plan.  Returns the exit status. */
int refusal_report (const struct change *change);

#endif /* DUET_DUETCTL_CHANGE_H */
