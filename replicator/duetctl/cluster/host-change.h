/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-change.h: each host does its own part of a change of hosts.
 * decide/phase.h chooses the steps.
 */
#ifndef DUET_DUETCTL_HOST_CHANGE_H
#define DUET_DUETCTL_HOST_CHANGE_H

#include "cluster.h"
#include "duetctl/decide/phase.h"

/* CLUSTER has pair.conf, and perhaps the record. */
struct phase_view host_change_view (const struct cluster *cluster);
/* Carries out the steps that are due on this host.  Adds to FINDINGS what they
 * wait for.  Returns true if pair.conf was replaced; CLUSTER is then outdated.
 */
bool host_change_continue (struct cluster *cluster, struct findings *findings);
/* Adds to FINDINGS if the addresses in pair.conf need the user. */
void host_change_check_addresses (const struct volume_conf *pair,
                                  struct findings *findings);

/* A command for hosts calls this first.  If an earlier change has steps left,
 * the hosts that answer carry them out now, and not in the next run of their
 * timers.  Waits for a command that still runs.
 */
void host_change_advance_all (void);
/* Answers that request of a command. */
bool host_change_answer (struct request_advance *answer);

#endif /* DUET_DUETCTL_HOST_CHANGE_H */
