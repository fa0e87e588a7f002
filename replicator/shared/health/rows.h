/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rows.h: the list of volumes, with one row for each volume of this host.
 *
 *   volumes-status.c  asks the nodes, and makes the rows
 *   rows.c            adds the reports of other hosts, and tests their nodes
 *   rows-table.c      the format of the list
 */
#ifndef DUET_ROWS_H
#define DUET_ROWS_H

#include "conf/volumes.h"
#include "items.h"
#include "silent-hosts.h"

/* Only a volume of a cluster has this. */
struct row_placement {
  bool exists;
  struct strings hosts;
  bool is_in_use, is_paused, has_direct;
  uint64_t direct_connections;
};

struct volume_row {
  const char *name, *pool;
  const char *control, *http; /* they may be NULL */
  /* For a volume without a copy here, most come from another host's report. */
  struct copy_facts facts;
  struct row_placement placement;
  bool is_elsewhere;    /* this host of a cluster has no copy */
  bool is_disabled;     /* the administrator has stopped the node here */
  bool is_reported;     /* some of its facts are from another host */
  bool has_silent_node; /* without a copy here: its port is closed just now */
  uint64_t report_age_s;
  /* Of the node here.  The list of another host has only the parts in the
   * table, and "state".
   */
  struct node_status status;
  bool has_status, has_blank_peer;
};

/* As "duetctl list --json" prints them.  "at" is NULL if the volumes of this
 * host are unknown.
 */
VECTOR (volume_rows, struct volume_row);
SCHEMA_DECLARE (volume_row);
SCHEMA_DECLARE (volume_rows);

#define CLEANUP_ROWS            __attribute__ ((cleanup (volume_rows_clear)))
#define rows_foreach(row, rows) vector_foreach (row, *(rows))

/* Returns a new row for each of the VOLUMES, in their order.  All nodes are
 * asked in parallel, and one that does not answer in time is a problem.  The
 * wait ends early if the file descriptor STOP becomes readable; -1: none.  No
 * disk is touched that hangs, according to the PROBES.
 */
struct volume_rows rows_ask (const struct volumes *volumes,
                             struct pool_results probes, int stop);
/* Makes ROW unhealthy, and adds FINDINGS. */
void rows_add_problem (struct volume_row *row, const struct findings *findings);
/* Fills in a ROW that has no node here.  In another row of a cluster, names the
 * serving node if this host's node cannot.  REPORT is from the host that knows
 * most.  It and its age may be NULL.
 */
void rows_add_report (struct volume_row *row, const struct volume_conf *conf,
                      const struct copy_facts *report, const uint64_t *age_s);
/* Tests whether the nodes behind the reports still answer.  The SILENT hosts
 * are not tested again.  SILENT may be NULL.
 */
void rows_test_nodes (struct volume_rows *rows, const struct volumes *volumes,
                      const struct silent_hosts *silent);

#endif /* DUET_ROWS_H */
