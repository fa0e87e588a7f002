/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue.h: "duetctl rebalance" and its queue in the simulator.
 */
#ifndef DUET_CLUSTER_SIM_QUEUE_H
#define DUET_CLUSTER_SIM_QUEUE_H

#include "world.h"

/* The administrator uses the queue between the other actions. */
extern bool queue_is_used;

/* Starts duet-rebalance.service on the host of the running process. */
void queue_start_unit (void);
/* Returns what NODE reports as its "direct_connections". */
int queue_count_direct_clients (const struct node *node);
/* Checks the rule "queue" for a transaction of JOB, which may be NULL. */
void queue_check_transaction (const struct job *job, const json_t *before,
                              const json_t *after);

/* Lets guests migrate, or runs a command for the queue. */
void queue_act (void);
/* Stops all guests, so that volumes can be deleted and hosts removed. */
void queue_stop_guests (void);
/* After the faults: the queue must end. */
void queue_await_end (void);
/* The guest of NODE migrates, and a rebalance gives its new host a copy. */
void queue_follow_guest (struct node *node);

/* Drills. */
void rebalance_without_its_host (struct node *node);
void rebalance_after_wait (struct node *node);
void cancel_running_move (struct node *node);
void give_up_queued_move (struct node *node);

#endif /* DUET_CLUSTER_SIM_QUEUE_H */
