/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * catch-up.h: a host that has missed a change of hosts, keys or etcd gets the
 * present files from another host.
 */
#ifndef DUET_DUETCTL_CATCH_UP_H
#define DUET_DUETCTL_CATCH_UP_H

#include "cluster.h"

/* Does the cluster's RECORD have a host without a line in PAIR? */
bool catch_up_lacks_host (const struct volume_conf *pair, const json_t *record);
/* Adds to PROBLEMS what this host has missed, and cannot fetch by itself. */
void catch_up_check (const struct cluster *cluster, json_t *problems);
/* For the timer.  CLUSTER must have no record. */
void catch_up_run (struct cluster *cluster);
/* Answers the REQUEST of such a host. */
json_t *catch_up_answer (struct cluster *cluster, const json_t *request);

#endif /* DUET_DUETCTL_CATCH_UP_H */
