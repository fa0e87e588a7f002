/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * all-hosts.h: the verdict on the whole pair or cluster, for "duetctl health",
 * the list and the mail.  In a cluster, the facts about other hosts are their
 * reports.  For a pair, see pair-view.h.
 */
#ifndef DUET_DUETCTL_ALL_HOSTS_H
#define DUET_DUETCTL_ALL_HOSTS_H

#include "monitor.h"

struct findings {
  struct volume_conf *pair; /* NULL: there is no pair.conf */
  json_t *silent; /* from overview_find_silent; NULL: not tested yet */
  /* From problems_of_host, and after cluster_view_complete. */
  json_t *problems, *volumes;
  /* From all_hosts_judge, as in cluster-view.h and overview.h. */
  json_t *view, *overview;
  json_t *answer; /* of the other host of a pair, or NULL */
};

#define CLEANUP_FINDINGS __attribute__ ((cleanup (all_hosts_free)))

void all_hosts_free (struct findings *findings);
/* Tests which hosts answer, and sets the overview, and a missing view. */
void all_hosts_judge (struct findings *findings);

#endif /* DUET_DUETCTL_ALL_HOSTS_H */
