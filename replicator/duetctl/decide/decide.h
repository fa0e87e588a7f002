/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * decide.h: turns a request and the facts about some machines into a refusal,
 * or into the next record and a list of steps.  These functions are pure, and
 * tests/unit/check-decide.c simulates them.
 *
 *   standing.c  which record counts, and who each machine is
 *   decide.c    the refusals, the next record, and the steps
 *
 * A plan records no progress.  After any of its steps, a new survey gives a
 * plan with the missing ones.
 */
#ifndef DUET_DUETCTL_DECIDE_H
#define DUET_DUETCTL_DECIDE_H

#include "duetctl/record/record.h"

/* Each host and its predecessor, and the witness. */
enum { MACHINES_MAX = 2 * HOSTS_MAX + 1 };
enum { OWN_KEYS = 16 };

/* ------------------------------------------------------------------- facts */

struct texts {
  const char **items;
  size_t count;
};

/* A volume of the pair, as one machine has it. */
struct volume_copy {
  const char *name;
  /* The ids of the volume, its node, and that node's peer.  They are 0 if it
   * has no data.
   */
  uint64_t id, node, peer;
  uint64_t epoch; /* of its generation */
  bool is_connected, is_outdated;
  bool is_ready;
};

/* A line of root's authorized_keys. */
struct login {
  uint64_t key;
  const char *host; /* from the comment root@HOST, or empty */
};

enum role {
  ROLE_HOST,    /* it shall be a host of the pair */
  ROLE_FORMER,  /* it is at the address of a host that may be retired */
  ROLE_WITNESS, /* it shall become the witness */
};

struct machine {
  enum role role;
  /* How it was reached, or how it is reached by the other hosts. */
  const char *ssh_address;
  unsigned ssh_port;
  bool answers; /* false: the following fields are empty */

  uint64_t token; /* equal if two logins have led to the same machine */
  uint64_t id;    /* 0: none */
  const char *name;
  struct texts addresses;
  uint64_t own_keys[OWN_KEYS]; /* root's public keys, as in struct login */
  struct login *logins;
  size_t login_count;
  bool is_too_old;   /* its duet does not work beside this one */
  bool runs_witness; /* that of the machine on which the command runs */

  uint64_t conf; /* a hash of its pair.conf; 0: none */
  struct texts node_names, node_addresses;
  uint64_t secrets[SECRETS];
  struct record record;
  bool knows_copies;
  struct volume_copy *copies;
  size_t copy_count;
  const char *peer_name; /* as its nodes report it, or empty */
};

/* The first machine is the one on which the command runs. */
struct facts {
  struct machine machines[MACHINES_MAX];
  size_t count;
  uint64_t fresh[2 * MACHINES_MAX + 1]; /* random numbers for new ids */
};

/* ----------------------------------------------------------------- request */

enum request_kind {
  REQUEST_SETUP,
  REQUEST_APPLY,
  REQUEST_WITNESS,
  REQUEST_RESUME, /* an interrupted one of the three above */
  REQUEST_TEARDOWN,
  /* The following ones leave the hosts as they are. */
  REQUEST_CREATE,
  REQUEST_DELETE,
  REQUEST_RENAME,
  REQUEST_OTHER, /* a pool, or a task of a volume */
};

#define request_changes_hosts(request) ((request)->kind < REQUEST_CREATE)

struct change_request {
  enum request_kind kind;
  const char *volume; /* for a rename, the new name; NULL: no check */
  bool moves_witness; /* the setup also replaces or removes the witness */
  bool is_local;      /* the other hosts are left alone */
  /* A cluster gains and loses only the hosts that the user has named.  Those
   * that join are the last machines.
   */
  bool is_cluster;
  bool accepts_moved; /* a member at other addresses keeps its id */
  size_t joining;
  struct texts leaving;
  /* Cancels the addition of each host that is not among the RECORDED ones of
   * the cluster's record, and that no pair.conf lists.
   */
  bool cancels_additions;
  struct texts recorded;
};

/* -------------------------------------------------------------------- plan */

enum standing {
  STANDING_UNKNOWN, /* it does not answer, or it is no ROLE_HOST */
  STANDING_MEMBER,
  STANDING_MOVED,    /* a member at a new address, or a clone of one */
  STANDING_RETURNED, /* a retired host */
  STANDING_BLANK,
};

enum refusal {
  REFUSAL_NONE,
  REFUSAL_AWAY,
  REFUSAL_RETIRED,
  REFUSAL_FOREIGN,
  REFUSAL_NOT_MEMBER,
  REFUSAL_SAME_NAME,
  REFUSAL_CLONE,
  REFUSAL_DIRECTION,
  REFUSAL_CONNECTED,
  REFUSAL_LAST_COPY,
  REFUSAL_STRAY_VOLUME,
  REFUSAL_OTHER_VOLUME,
  REFUSAL_TWO_VOTES,
  REFUSAL_HAS_VOLUMES,
  REFUSAL_NOT_JOINING,
  REFUSAL_NOT_LEAVING, /* "volume" is the name of the host */
  REFUSAL_NOT_EMPTY,
  REFUSAL_TOO_OLD,
  /* Only from decide_check: */
  REFUSAL_NOT_RECORDED,
  REFUSAL_OLD_KEYS,
  REFUSAL_OLD_LOGIN,
  REFUSAL_FILES_DIFFER,
  REFUSAL_VOLUME_MISSING,
  REFUSAL_VOLUME_REMAINS,
  REFUSALS
};

/* In the order in which they occur in a plan.  Only a retired host that returns
 * gets its id after the record.
 */
enum step_kind {
  STEP_PREPARE,   /* space and packages; on this host, the first pair.conf */
  STEP_IDENTIFY,  /* stores the machine's id */
  STEP_END_TASKS, /* those that wait for the retired host */
  STEP_RECORD,
  STEP_STOP,   /* a retired host stops its nodes; its data stays */
  STEP_REVOKE, /* the logins for which decide_revokes is true */
  STEP_TRUST,  /* root of each host may log in on the others */
  STEP_WORK,   /* the command's own work, with new keys if the plan says so */
  STEP_FORGET, /* deletes the pair's files, and the logins of its hosts */
  STEP_KINDS
};

struct change_step {
  enum step_kind kind;
  size_t machine;
};

struct decision {
  enum refusal refusal;
  size_t machine;     /* the one that the refusal is about */
  const char *volume; /* the same, or empty */

  struct record record; /* as it shall be; decide_free frees its volumes */
  size_t retiring;      /* its first so many retired hosts are new */
  enum standing standings[MACHINES_MAX];
  uint64_t ids[MACHINES_MAX]; /* of the machines in that record, or 0 */
  bool needs_keys;            /* a retired host has the present keys */
  bool needs_witness;         /* the same for the witness */
  bool needs_ids; /* from decide_check: REQUEST_RESUME would store ids */
  struct change_step steps[MACHINES_MAX * STEP_KINDS];
  size_t step_count;
};

/* PLAN points into FACTS. */
void decide (const struct facts *facts, const struct change_request *request,
             struct decision *plan);
/* Like decide, for the FACTS after all steps.  A refusal says what the REQUEST
 * has not achieved.  Otherwise, the steps only bring the record up to date.
 * ID is that of the volume that was deleted or renamed, or 0.
 */
void decide_check (const struct facts *facts,
                   const struct change_request *request, uint64_t id,
                   struct decision *plan);
/* Does PLAN change MACHINE?  Then the machine must be locked. */
bool decide_changes (const struct decision *plan, size_t machine);
void decide_free (struct decision *plan);
/* Is LOGIN on MACHINE that of a host that PLAN retires, or has retired? */
bool decide_revokes (const struct facts *facts, const struct decision *plan,
                     size_t machine, const struct login *login);
/* Is LOGIN, on the machine of the witness, that of a retired host which still
 * has the witness's key?
 */
bool decide_revokes_at_witness (const struct facts *facts,
                                const struct login *login);
/* Like decide_revokes, but also true for another host of the pair. */
bool decide_forgets (const struct facts *facts, const struct decision *plan,
                     size_t machine, const struct login *login);
/* Returns the copy that has this ID, or this NAME if ID is 0.  May be NULL. */
const struct volume_copy *decide_find_copy (const struct machine *machine,
                                            uint64_t id, const char *name);

/* -------------------------------------------------------------- standing.c */

/* Sets the record, the standings and the ids of PLAN to what is true now, or
 * sets its refusal.
 */
void standing_find_all (const struct facts *facts,
                        const struct change_request *request,
                        struct decision *plan);
/* Returns the index of ID in HOSTS, or -1. */
int standing_index (const struct record_host *hosts, size_t count, uint64_t id);
bool standing_has_text (const struct texts *texts, const char *text);
/* Is MACHINE retired, as far as JUDGE knows? */
bool standing_is_retired (const struct machine *judge,
                          const struct machine *machine);
/* Does machine I have the peer of a node of the first machine? */
bool standing_is_peer (const struct facts *facts, size_t i);
/* Has MACHINE become part of another pair since it left RECORD? */
bool standing_has_other_partners (const struct record *record,
                                  const struct machine *machine);
/* Does the host JUDGE have newer keys than MACHINE?  Then a command on MACHINE
 * would bring back old files.
 */
bool standing_is_behind (const struct machine *judge,
                         const struct machine *machine);
bool standing_is_connected (const struct machine *machine);
/* Does a retired host of RECORD have this SECRET of MACHINE? */
bool standing_shares_secret (const struct record *record,
                             const struct machine *machine, enum secret secret);
#define standing_has_retired_keys(record, machine)          \
  (standing_shares_secret (record, machine, SECRET_LINK) || \
   standing_shares_secret (record, machine, SECRET_NBD))
/* Keeps an earlier refusal.  VOLUME may be NULL. */
void standing_refuse (struct decision *plan, enum refusal refusal,
                      size_t machine, const char *volume);

#endif /* DUET_DUETCTL_DECIDE_H */
