/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * admin.h: the administrator, who is a process without a host.
 */
#ifndef DUET_CLUSTER_SIM_ADMIN_H
#define DUET_CLUSTER_SIM_ADMIN_H

#include "world.h"

/* ------------------------------------------------------------------ admin.c */

/* Hosts are added, removed, lost and restored more often. */
extern bool admin_prefers_hosts;

/* For process_schedule: makes all hosts a cluster, and switches them off. */
int admin_set_up (struct process *process);
/* For process_schedule: the run of one seed. */
int admin_run (struct process *process);
/* Returns a machine that has never been a host of the cluster. */
struct host *admin_spare_host (void);
/* Starts "duetctl health" on any host, and checks the rule for its silence. */
void admin_ask_health (void);
/* Announces a maintenance, checks the rule of the gate, and restarts HOST. */
void admin_begin_maintenance (struct host *host);
/* Adds BAD_SETTING to the VOLUME.conf of any running node. */
void admin_edit_without_apply (void);

/* ---------------------------------------------------------------- command.c */

/* These choose among the hosts of the record.  Never call two of them in one
 * expression, because the compiler would choose their order.
 */
struct host *any_host (void);
struct host *any_running_host (void);
/* Prefers a running host other than EXCEPT. */
struct host *any_other_host (const struct host *except);
/* Prefers a host with a copy. */
struct host *any_busy_host (void);
/* Returns NULL if the record has no volume. */
struct model_volume *any_volume (void);
/* Returns NULL if no node serves the chosen volume. */
struct node *any_node (void);

struct process *command_start (struct host *host, const char *line);
#define command(host, ...) \
  command_start (host, files_text ("duetctl " __VA_ARGS__))
/* Returns the exit status. */
int command_await (struct process *process);
void command_await_all (void);
bool command_any_runs (void);
void command_expect_success (struct process *process);
/* The running command gets its answer after a while. */
void command_answer_question (void);

/* ----------------------------------------------------------------- drills.c */

/* The name of the drill that each seed runs, or "". */
extern const char *drills_wanted;

/* Returns NULL after the last drill. */
const char *drills_name (unsigned index);
void drills_run_one (void);

/* Gives HOST another address, or back its first one. */
void drills_renumber (struct host *host);
/* Writes the present addresses of all hosts into the pair.conf of EDITOR. */
void drills_edit_addresses (struct host *editor);

/* ---------------------------------------------------------- interruptions.c */

enum interruption_grain {
  AT_FIRST_PHASES, /* when the first host reaches a phase */
  AT_ALL_PHASES,   /* when any host changes its phase */
  AT_ALL_STEPS,    /* after each change of a file, a node or the record */
};

extern struct interruptions {
  enum interruption_grain grain;
  const char *change;
  unsigned only;  /* the number of the only interruption to try, or 0 */
  unsigned share; /* one in so many is tried */
} interruptions;

/* Returns NULL after the last change.  Sets *HOST_COUNT to what it needs. */
const char *interruptions_change (unsigned index, int *host_count);
/* For process_schedule: tries all interruptions of interruptions.change. */
int interruptions_run (struct process *process);

/* --------------------------------------------------------------- meetings.c */

void meet_other_operation (struct node *node);
void purge_and_undelete (struct node *node);
void repeat_bad_meetings (struct node *node);

/* ------------------------------------------------------------ disk-drills.c */

void break_idle_disk (struct node *node);
void change_volumes_without_pool (struct node *node);
void lose_both_disks (struct node *node);
void replace_working_disk (struct node *node);
void break_released_disk (struct node *node);

/* ---------------------------------------------------------- advice-drills.c */

void follow_printed_advice (struct node *node);

/* --------------------------------------------------------- verdict-drills.c */

void calm_move (struct node *node);
void calm_rebalance (struct node *node);
void calm_maintenance (struct node *node);
void calm_restarts (struct node *node);
void calm_switchover_and_snapshot (struct node *node);
void calm_deletion (struct node *node);
void name_dead_host (struct node *node);
void name_dead_disk (struct node *node);

/* --------------------------------------------------------------- recovery.c */

void recovery_end_faults (void);
/* Returns the names of the lost hosts in the pair.conf of HOST, or NULL. */
char *recovery_list_lost (const struct host *host);
/* Deletes the files whose paths begin with START. */
void recovery_delete_by_hand (struct host *host, const char *start);
/* Follows "duetctl pool replace".  Returns true if the disk is exchanged. */
bool recovery_replace_disk (struct host *host, int pool);
/* Runs a command of ADVICE.  If that is refused, follows the refusal.  If that
 * leads nowhere, tries the other commands that earlier refusals have offered.
 */
void recovery_run_advised (struct host *host, json_t *advice);
/* Returns the problem that is left after at most MS, or NULL. */
char *recovery_wait (char *(*find_problem) (void), uint64_t ms);
/* Returns when the cluster is healthy. */
void recovery_follow_advice (void);

#endif /* DUET_CLUSTER_SIM_ADMIN_H */
