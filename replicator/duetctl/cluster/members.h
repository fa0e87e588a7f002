/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * members.h: changes the members of the cluster's etcd while it runs.
 * decide/etcd-plan.h chooses the steps.
 */
#ifndef DUET_DUETCTL_MEMBERS_H
#define DUET_DUETCTL_MEMBERS_H

#include "cluster.h"

/* Returns the list of the first member that answers, or an empty one. */
struct gateway_members members_list (struct etcd *etcd);

/* For the timer: stores the present members for this host's nodes, and replaces
 * a member that is lost.  Adds to FINDINGS if that has failed.
 */
void members_watch (struct cluster *cluster, struct findings *findings);
/* Can the present etcd serve the hosts of the pair.conf NEXT, if necessary with
 * other members?  Changes nothing, and prints no error.
 */
bool members_can_serve (struct cluster *cluster,
                        const struct volume_conf *next);
/* Replaces each member that does not answer, and adds missing ones.  All hosts
 * must be up.  Returns false after printing an error.
 */
bool members_repair (struct cluster *cluster);

#endif /* DUET_DUETCTL_MEMBERS_H */
