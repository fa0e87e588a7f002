/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * all-hosts.h: the verdict on the whole pair or cluster, for "duetctl health",
 * the list and the mail.  In a cluster, the facts about other hosts are their
 * reports.  For a pair, see pair-view.h.
 */
#ifndef DUET_DUETCTL_ALL_HOSTS_H
#define DUET_DUETCTL_ALL_HOSTS_H

#include "health/overview.h"
#include "monitor.h"

/* Tests which hosts of pair.conf answer, unless that is known. */
void all_hosts_test (struct world_sources *sources);
/* Adds what the other hosts know to what host_check has found, and judges. */
void all_hosts_judge (struct overview *overview, const struct volumes *volumes);
/* Returns new findings: those of this host, and those about the cluster. */
struct findings all_hosts_list_findings (const struct world_sources *sources);

#endif /* DUET_DUETCTL_ALL_HOSTS_H */
