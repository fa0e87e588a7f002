/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rooms.h: the rooms of the hosts in the simulator.
 */
#ifndef DUET_CLUSTER_SIM_ROOMS_H
#define DUET_CLUSTER_SIM_ROOMS_H

#include "world.h"

/* The hosts have rooms from the start, and these change and fail. */
extern bool rooms_are_used;

/* Gives each host one of two rooms.  The two hosts TOGETHER get the same one,
 * unless that is NULL.  Returns the last command, which still runs.
 */
struct process *rooms_name_all (struct host *const *together);
/* Does that, and perhaps adds a witness. */
void rooms_set_up (void);
/* Changes a room, or lets one fail. */
void rooms_act (void);
/* After the faults: the copies and the votes must move apart. */
void rooms_await_end (void);
/* Checks the rule "rooms" for a transaction. */
void rooms_check_transaction (const json_t *before, const json_t *after);

/* Drills. */
void lose_room (struct node *node);
void lose_witness (struct node *node);
void empty_room (struct node *node);
void cancel_separation (struct node *node);
void interrupt_addition_of_witness (struct node *node);

#endif /* DUET_CLUSTER_SIM_ROOMS_H */
