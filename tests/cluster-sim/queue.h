/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue.h: the jobs of the record in the simulator.
 */
#ifndef DUET_CLUSTER_SIM_QUEUE_H
#define DUET_CLUSTER_SIM_QUEUE_H

#include "world.h"

/* The administrator uses the queue between the other actions. */
extern bool queue_is_used;

/* Starts duet-move@KEY.service on the host of the running process. */
void queue_start_unit (uint64_t key);
/* Returns the process that runs a move of VOLUME on HOST, or NULL. */
struct process *queue_find_unit (const struct host *host,
                                 const struct model_volume *volume);
/* Returns what NODE reports as its "direct_connections". */
int queue_count_direct_clients (const struct node *node);

/* ------------------------------------------------------------ queue-rules.c */

/* The rules read the jobs as etcd stores them, without duetctl's parser. */
#define jobs_of(record)     json_object_get (record, "jobs")
#define moves_of(job)       json_object_get (job, "moves")
#define count_of(job, list) json_array_size (json_object_get (job, list))

/* These two return NULL if RECORD has no such job. */
json_t *queue_find_job (const json_t *record, uint64_t id);
json_t *queue_last_job (const json_t *record, const char *kind);
bool queue_is_leaving (const struct host *host);

/* From now on, a rebalance must not begin to move VOLUME if MUST_STAY is true,
 * unless its move was queued before.
 */
void queue_hold_volume (const struct model_volume *volume, bool must_stay);

/* Checks the rule "queue" for a transaction of JOB, which may be NULL. */
void queue_check_transaction (struct job *job, const json_t *before,
                              const json_t *after);

/* ------------------------------------------------------------------ queue.c */

/* Returns a job that has moves, or NULL. */
const json_t *queue_find_busy_job (void);

/* Lets guests migrate, or runs a command for the queue. */
void queue_act (void);
/* Stops all guests, so that volumes can be deleted and hosts removed. */
void queue_stop_guests (void);
/* After the faults: the queue must end. */
void queue_await_end (void);
/* The guest of NODE migrates, and a rebalance gives its new host a copy. */
void queue_follow_guest (struct node *node);

/* Drills. */
void kill_command_of_move (struct node *node);
void interrupt_unit_of_move (struct node *node);
void cancel_job_of_move (struct node *node);
void cancel_removal (struct node *node);
void repeat_failed_removal (struct node *node);
void remove_host_in_maintenance (struct node *node);
void pause_after_queued_rebuild (struct node *node);
void remove_two_hosts (struct node *node);
void cancel_rebuild (struct node *node);
void rebalance_without_its_host (struct node *node);
void rebalance_after_wait (struct node *node);
void cancel_running_move (struct node *node);
void give_up_queued_move (struct node *node);

#endif /* DUET_CLUSTER_SIM_QUEUE_H */
