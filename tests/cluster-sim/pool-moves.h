/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-moves.h: volumes that move to another pool.
 */
#ifndef DUET_CLUSTER_SIM_POOL_MOVES_H
#define DUET_CLUSTER_SIM_POOL_MOVES_H

#include "world.h"

/* Returns the pool that ENTRY has for the copy on the host with this ID. */
const char *pool_moves_pool_on (const json_t *entry, const char *id);
/* Returns the pool that VOLUME is not in.  VOLUME may be NULL. */
const char *pool_moves_other (const struct model_volume *volume);
/* Cancels a move of the volume of NODE when one copy is in the other pool.
 * Returns false if the move was faster, or is not allowed.
 */
bool pool_moves_stop_halfway (struct node *node);

/* Drills. */
void move_to_pool (struct node *node);
void lose_host_between_pools (struct node *node);
void return_in_other_pool (struct node *node);

#endif /* DUET_CLUSTER_SIM_POOL_MOVES_H */
