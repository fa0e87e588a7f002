/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-rooms.h: the rooms of the hosts in the record.  decide/rooms.h compares
 * them.
 */
#ifndef DUET_DUETCTL_HOST_ROOMS_H
#define DUET_DUETCTL_HOST_ROOMS_H

#include "cluster.h"
#include "duetctl/decide/rooms.h"

/* Returns false after printing an error if ROOM is no valid name, or if one of
 * the hosts NAMES cannot be in it.  "" means no room.
 */
bool host_rooms_check (const struct cluster_record *record,
                       struct strings names, const char *room);
/* Gives each host in ROOMS its room.  It need not have joined yet. */
void host_rooms_set (struct cluster_record *record, struct pairs rooms);
/* Forgets the rooms of the hosts that RECORD lacks. */
void host_rooms_prune (struct cluster_record *record);

/* Tells the user that a command puts both copies of NAME into HOST's room. */
void host_rooms_warn (const struct cluster *cluster, const char *name,
                      int host);
/* Adds to FINDINGS what the loss of one room would stop. */
void host_rooms_judge (const struct cluster *cluster,
                       struct findings *findings);

/* For the timer: queues the moves of this host's copies that share a room with
 * their peers.
 */
void host_rooms_queue_separation (struct cluster *cluster);

#endif /* DUET_DUETCTL_HOST_ROOMS_H */
