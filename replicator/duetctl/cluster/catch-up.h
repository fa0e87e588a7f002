/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * catch-up.h: a host that has missed a change of hosts, keys or etcd gets the
 * present files from another host.
 */
#ifndef DUET_DUETCTL_CATCH_UP_H
#define DUET_DUETCTL_CATCH_UP_H

#include "cluster.h"

/* Does the cluster's RECORD have a host whose line in PAIR this host has
 * missed?  A line that the user has deleted does not count.
 */
bool catch_up_lacks_host (const struct volume_conf *pair,
                          const struct cluster_record *record);
/* A may be NULL. */
bool catch_up_has_same_etcd (const struct volume_conf *a,
                             const struct volume_conf *b);
/* Adds to FINDINGS what this host has missed, and cannot fetch by itself. */
void catch_up_check (const struct cluster *cluster, struct findings *findings);
/* Asks the other hosts.  Returns true if pair.conf was replaced. */
bool catch_up_fetch (void);
/* Answers the REQUEST of such a host.  Returns false if there is nothing to
 * OFFER.
 */
bool catch_up_answer (struct cluster *cluster, const struct request *request,
                      struct request_offer *offer);

#endif /* DUET_DUETCTL_CATCH_UP_H */
