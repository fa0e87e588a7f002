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
/* For a command: reads the world's file, renews the reports, and checks this
 * host.  The SOURCES have their pair.
 */
void all_hosts_check (struct world_sources *sources,
                      const struct volumes *volumes);
/* Adds what the other hosts know to what host_check has found, and judges.  VIA
 * is the login at the other host of a pair; NULL: it is not asked.
 */
void all_hosts_judge (struct overview *overview, const struct volumes *volumes,
                      const char *via);

#endif /* DUET_DUETCTL_ALL_HOSTS_H */
