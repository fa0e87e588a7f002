/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * health.h: checks that a witness would let a node take over.  It is not enough
 * that etcd answers, because its database may be empty or old.
 */
#ifndef DUET_DUETCTL_HEALTH_H
#define DUET_DUETCTL_HEALTH_H

#include "duetctl/apply/apply.h"

/* Check the etcd of the pair for the nodes of this host, or of both hosts.
 * Return false after printing the problems.
 */
bool health_check_host (const struct volume_conf *pair);
bool health_check_pair (struct apply *apply);

#endif /* DUET_DUETCTL_HEALTH_H */
