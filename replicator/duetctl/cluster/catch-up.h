/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * catch-up.h: a host that has missed a change of hosts, keys or etcd gets the
 * present files from another host.
 */
#ifndef DUET_DUETCTL_CATCH_UP_H
#define DUET_DUETCTL_CATCH_UP_H

#include "cluster.h"

/* For the timer, if it cannot read the record, or has dropped a frozen one. */
void catch_up_run (struct cluster *cluster);
/* Answers the REQUEST of such a host. */
json_t *catch_up_answer (struct cluster *cluster, const json_t *request);

#endif /* DUET_DUETCTL_CATCH_UP_H */
