/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rows.h: the list of volumes, with one row for each volume of this host.
 *
 *   volumes-status.c  asks the nodes, and makes the rows
 *   rows.c            adds the reports of other hosts, and tests their nodes
 *   rows-json.c       parses the answers, and renders the list
 */
#ifndef DUET_ROWS_H
#define DUET_ROWS_H

#include "conf/volumes.h"
#include "findings.h"
#include "net/control-query.h"
#include "node-details.h"
#include "silent-hosts.h"

/* For a volume without a copy here, these come from another host's report. */
struct row_facts {
  int64_t size_bytes, used_bytes; /* -1: unknown */
  const char *served_by;          /* may be NULL */
  const char *problem; /* NULL, or why it lacks a healthy node or a copy */
  struct node_holder holder;
  bool is_healthy, is_available;
};

struct volume_row {
  const char *name, *pool;
  /* Of its node; "client" if this host needs none; NULL without an answer. */
  const char *state;
  const char *control, *http;    /* they may be NULL */
  const char *hosts[CONF_NODES]; /* only in a cluster; else NULL */
  bool is_elsewhere;             /* this host of a cluster has no copy */
  struct row_facts facts;
  struct findings findings;
  bool is_reported; /* some of its facts are from another host */
  uint64_t report_age_s;
  struct node_status status; /* of the node here */
  /* It owns the texts of the status, and has the details that the list passes
   * on unread.  Only parsers and renderers may use it.
   */
  json_t *answer;
  struct row_text *texts; /* see rows_keep */
};

struct volume_rows {
  struct volume_row *list; /* NULL: the volumes are unknown */
  size_t count;
};

/* What the host that knows most has reported about a volume. */
struct row_report {
  bool exists, has_age;
  uint64_t age_s;
  struct row_facts facts;
  struct findings findings;
};

#define CLEANUP_ROWS __attribute__ ((cleanup (rows_free)))

#define rows_foreach(row, rows)               \
  for (struct volume_row *row = (rows)->list; \
       row != NULL && row < (rows)->list + (rows)->count; row++)

/* Returns a new row for each of the VOLUMES, in their order.  All nodes are
 * asked in parallel, and one that does not answer in time is a problem.  The
 * wait ends early if the file descriptor STOP becomes readable; -1: none.
 */
struct volume_rows rows_ask (const struct volumes *volumes, int stop);
void rows_free (struct volume_rows *rows);
/* Returns a copy of TEXT that belongs to ROW.  NULL stays NULL. */
const char *rows_keep (struct volume_row *row, const char *text);
/* Makes ROW unhealthy, and adds FINDINGS. */
void rows_add_problem (struct volume_row *row, const struct findings *findings);
/* Fills in a ROW that has no node here.  In another row of a cluster, names the
 * serving node if this host's node cannot.
 */
void rows_add_report (struct volume_row *row, const struct volume_conf *conf,
                      const struct row_report *report);
/* Tests whether the nodes behind the reports still answer.  The SILENT hosts
 * are not tested again.  SILENT may be NULL.
 */
void rows_test_nodes (struct volume_rows *rows, const struct volumes *volumes,
                      const struct silent_hosts *silent);

/* Sends the command "status" to a node. */
bool rows_send_request (struct control_query *query);
/* Sets the status of ROW, and the findings of its node.  Returns false if the
 * answer is not complete yet.
 */
bool rows_receive_status (struct control_query *query, struct volume_row *row);
void rows_free_answer (struct volume_row *row);
/* Returns what "duetctl list --json" prints, or NULL for unknown volumes. */
json_t *rows_json (const struct volume_rows *rows);

#endif /* DUET_ROWS_H */
