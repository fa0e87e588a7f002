/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster-view.h: what the other hosts of a cluster have last reported.
 * It is a part of the world's file, with these keys:
 *
 *   volumes          by name: the state of the node that serves, and "seen_ms"
 *   nodes            by volume and host: the state of each node
 *   systems          by host: its "version", "clock_offset_s" and "load", the
 *                    "stamp" of its report, and "seen_ms", when that was new
 *   hosts            as "duetctl host --json" prints them
 *   jobs             as in overview.h
 *   progress         since when each job has had its present progress
 *   queue, hints     as in overview.h
 *   pools            by host and pool: the result of pool_measure, and the
 *                    "rebuild_margin_bytes" if that host is lost
 *   problems         the findings about the cluster itself
 *   monitor          those of "duetctl monitor" on the other hosts
 *   mails_elsewhere  another host sends the mails
 */
#ifndef DUET_CLUSTER_VIEW_H
#define DUET_CLUSTER_VIEW_H

#include "findings-json.h"
#include "rows.h"

/* These parts of a view.  Each is NULL if it is missing. */
struct cluster_view {
  json_t *volumes, *nodes, *systems, *hosts, *jobs, *pools, *spares;
  json_t *problems, *monitor;
  bool mails_elsewhere;
};

struct cluster_view cluster_view_of (const json_t *view);
/* Adds the reports in VIEW to the ROWS of the VOLUMES, and tests their nodes.
 * See rows_add_report and rows_test_nodes.
 */
void cluster_view_complete (struct volume_rows *rows,
                            const struct volumes *volumes, const json_t *view,
                            const struct silent_hosts *silent);
/* Returns such complete rows of all volumes.  If these are unknown, ERROR has a
 * message.  STOP is for rows_ask.
 */
struct volume_rows cluster_view_list (int stop, char error[CONF_ERROR]);
/* Copies the part of an entry of rows_json that other hosts show, and adds the
 * time.
 */
void cluster_view_copy_keys (json_t *to, const json_t *from);
/* Add the REPORT of a node, or of a host, to VIEW.  REPORT may be NULL. */
void cluster_view_add_node (json_t *view, const char *volume, const char *host,
                            const json_t *report);
void cluster_view_add_system (json_t *view, const char *host,
                              const json_t *report);
/* Notes that the report of HOST has STAMP, which changes with each report.
 * Returns since when this host has known it, from the view BEFORE.  So an age
 * needs only the clock of this host.
 */
uint64_t cluster_view_stamp (json_t *view, const json_t *before,
                             const char *host, uint64_t stamp);
/* Returns the "systems" entry of HOST for an overview, with "report_age_s". */
json_t *cluster_view_describe_system (const json_t *view, const char *host);
/* Adds the findings about the cluster.  It is one too if VIEW is NULL. */
void cluster_view_add_findings (struct findings *findings, const json_t *view);

#endif /* DUET_CLUSTER_VIEW_H */
