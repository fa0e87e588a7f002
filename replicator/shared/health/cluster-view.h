/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster-view.h: builds and reads what the hosts have last reported.
 */
#ifndef DUET_CLUSTER_VIEW_H
#define DUET_CLUSTER_VIEW_H

#include "view.h"

/* Adds the reports in VIEW to the ROWS of the VOLUMES, and tests their nodes.
 * See rows_add_report and rows_test_nodes.
 */
void cluster_view_complete (struct volume_rows *rows,
                            const struct volumes *volumes,
                            const struct saved_view *view,
                            const struct silent_hosts *silent);

/* These copy their arguments into VIEW.  BYTES includes the snapshots. */
void cluster_view_add_node (struct saved_view *view, const char *volume,
                            const char *host, const struct copy_facts *facts,
                            uint64_t bytes);
void cluster_view_add_volume (struct saved_view *view, const char *volume,
                              const struct copy_facts *facts, uint64_t seen_ms);
/* The same for HOST.  TIME_S is from its clock; 0: unknown. */
void cluster_view_add_report (struct world_host *host, const char *version,
                              const struct pool_map *pools,
                              const struct guest_load *load, uint64_t time_s);
/* Notes that the report of HOST has STAMP, which changes with each report.  Its
 * "seen_ms" may come from the view BEFORE.  So an age needs only the clock of
 * this host.
 */
void cluster_view_stamp (struct world_host *host,
                         const struct saved_view *before, uint64_t stamp);

/* Returns the host NAME of pair.conf, or NULL. */
struct world_host *cluster_view_find_host (const struct saved_view *view,
                                           const char *name);
uint64_t cluster_view_age_s (uint64_t seen_ms);

#endif /* DUET_CLUSTER_VIEW_H */
