/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * overview.h: the state of a whole pair or cluster as one host sees it, for
 * "duetctl health", the list, and the page and the metrics of duet-status.  It
 * has these keys:
 *
 *   host      the name of this host
 *   cluster   false for a pair
 *   status    the worst severity, or "ok"
 *   problems  all that needs attention, after verdict_judge
 *   states    the result of verdict_list_states
 *   causes    the result of verdict_list_causes
 *   notes     the result of verdict_list_notes
 *   pools     for each one: "pool", "room_bytes", "promised_bytes",
 *             "snapshot_bytes" and "rebuild_margin_bytes"; null: unknown
 *   hosts     for each one: "host", "addresses", "copies", "pools",
 *             "rebuild_fits", and the "state" up, leaving, away or unknown.  If
 *             they apply, also "this", "version", "clock_offset_s",
 *             "report_age_s", "maintenance", "returning", and the "load" as in
 *             duetctl/load/guest-load.h
 *   etcd      "writable", and "members", each with its "host", and the "state"
 *             up, unreachable or "no quorum".  null: it was not tested lately
 *   jobs      "volume", the "kind" move, create, rebuild or resync, "from" and
 *             "to"; if they apply, also "done_bytes", "total_bytes",
 *             "bytes_per_second" and "stuck"
 *   queue     as "duetctl rebalance status --json" prints it; null: it is empty
 *   hints     texts that suggest a rebalance
 *   volumes   as "duetctl list --json" prints them
 */
#ifndef DUET_OVERVIEW_H
#define DUET_OVERVIEW_H

#include "conf/volumes.h"

/* duet-cluster.service saves "etcd" here, with its "clock_ms". */
#define OVERVIEW_ETCD_FILE "/run/duet-etcd.json"

/* duet-monitor.service saves the newest events of "duetctl history" here. */
#define OVERVIEW_HISTORY_FILE "/run/duet-history.json"

/* In a pair, it also saves the view here, as in cluster-view.h. */
#define OVERVIEW_PAIR_FILE "/run/duet-pair.json"

/* Where duet-status listens. */
struct overview_page {
  char address[300]; /* "": there is no page */
  bool is_exposed;
};

/* What the overview is made of.  Each JSON value may be NULL. */
struct overview_sources {
  const struct volume_conf *pair;
  const json_t *view;    /* from cluster_view_load */
  json_t *etcd;          /* the content of OVERVIEW_ETCD_FILE */
  const json_t *monitor; /* from problems_of_monitor */
  const json_t *silent;  /* from overview_find_silent */
  json_t *volumes;       /* from cluster_view_list */
};

/* Do the nodes and hosts show problems of KIND at once?  The overview then
 * ignores what a monitor has found.
 */
bool overview_is_current (const char *kind);
/* Returns the overview, or NULL if there is no memory.  Asks nobody. */
json_t *overview_build (const struct overview_sources *sources);
/* Calls verdict_explain for other PROBLEMS.  OVERVIEW was built from VIEW. */
void overview_explain (const json_t *overview, const json_t *view,
                       json_t *problems);
/* Returns the last view that a timer has saved, or NULL if it is old. */
json_t *overview_load_view (const struct volume_conf *pair);
/* Reads the sources, and calls overview_build.  Takes up to some seconds, or
 * less if STOP becomes readable.  Returns NULL with a message in ERROR.
 */
json_t *overview_read (int stop, char error[CONF_ERROR]);
/* Returns NULL with a message in ERROR if pair.conf cannot be read. */
struct volume_conf *overview_read_pair (char error[CONF_ERROR]);
/* Returns the names of the other hosts of PAIR that answer on no path.  A
 * report outlasts its host, but this test does not.
 */
json_t *overview_find_silent (const struct volume_conf *pair);
/* Follows host-http=.  A cluster without it has the address of http=, with the
 * port before those of the volumes.
 */
struct overview_page overview_page (const struct volume_conf *pair);

#endif /* DUET_OVERVIEW_H */
