/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair.h: the runs that begin with a pair.  A pair has no record, so the rules
 * know a volume by the id in its metadata, also after the pair has become a
 * cluster.
 */
#ifndef DUET_CLUSTER_SIM_PAIR_H
#define DUET_CLUSTER_SIM_PAIR_H

#include "admin.h"

/* ------------------------------------------------------------------- pair.c */

/* Returns NULL after the last drill.  Sets *SEEDS to its share of a test. */
const char *pair_drill_name (unsigned index, unsigned *seeds);
bool pair_has_drill (const char *name);
/* For process_schedule: like admin_set_up.  A third host becomes the witness.
 */
int pair_set_up (struct process *process);
/* For process_schedule: the run of one seed. */
int pair_run (struct process *process);

/* ------------------------------------------------------------ pair-drills.c */

void undelete_after_killed_purge (struct node *node);
void cut_power_after_first_link (struct node *node);
void create_after_killed_undelete (struct node *node);
void delete_after_killed_start_alone (struct node *node);

/* ------------------------------------------------------------- pair-rules.c */

/* Call these when a command begins, and when it exits. */
void pair_rules_note_start (const struct job *job);
void pair_rules_note_exit (const struct job *job, int status);
/* A node of VOLUME runs under this NAME. */
void pair_rules_note_name (struct model_volume *volume, const char *name);
/* Has a command asked to delete the data of VOLUME? */
bool pair_rules_may_erase (const struct model_volume *volume);
/* The present volumes are those that the next commands begin with. */
void pair_rules_begin (void);
/* Checks that these commands explain the volumes of a healthy pair. */
void pair_rules_check_outcome (void);

/* ------------------------------------------------------------ pair-health.c */

/* Like health_find_problem. */
char *pair_health_find_problem (void);
/* Returns a running node that has this NAME on any host, or NULL. */
struct node *pair_health_find_node (const char *name);

/* ------------------------------------------------------------ pair-advice.c */

/* Returns the problems that "duetctl health" finds on HOST. */
json_t *pair_advice_list_problems (struct host *host);
/* Runs the commands that the TEXT of a problem suggests. */
void pair_advice_follow (struct host *host, const char *text);
void pair_advice_note_exit (const struct process *process, int status);
/* Repeats the last change of the hosts, if it has failed on HOST and asked for
 * that.
 */
void pair_advice_repeat (struct host *host);

#endif /* DUET_CLUSTER_SIM_PAIR_H */
