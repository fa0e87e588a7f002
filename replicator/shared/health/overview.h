/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * overview.h: the state of a whole pair or cluster as one host sees it: what it
 * has collected, the world, and the verdict.  As JSON, it has these keys:
 *
 *   host      the name of this host
 *   cluster   false for a pair
 *   status    the worst severity, or "ok"
 *   problems  findings, each with its "severity", and
 *             perhaps the "kind" and the "subject" of their "cause"
 *   causes    the same for the causes, each with the subjects that it "affects"
 *   states    by volume: its "state" and its "severity"
 *   notes     sentences
 *   pools     for each one: "pool", "room_bytes", "promised_bytes",
 *             "snapshot_bytes" and "rebuild_margin_bytes"; null: unknown
 *   hosts     for each one: "host", "addresses", "copies", "pools",
 *             "rebuild_fits", and the "state" up, leaving, away or unknown.  If
 *             they apply, also "this", "version", "clock_offset_s",
 *             "report_age_s", "maintenance", "returning", and the "load" as in
 *             duetctl/load/guest-load.h
 *   etcd      "writable", and "members", each with its "host", and the "state"
 *             up, unreachable or "no quorum".  null: it was not tested lately
 *   jobs      "volume", the "kind", "from" and "to"; if they apply, also
 *             "done_bytes", "total_bytes", "bytes_per_second" and "stuck"
 *   queue     as "duetctl rebalance status --json" prints it; null: it is empty
 *   hints     texts that suggest a rebalance
 *   volumes   as "duetctl list --json" prints them
 */
#ifndef DUET_OVERVIEW_H
#define DUET_OVERVIEW_H

#include "conf/volumes.h"
#include "verdict.h"
#include "world-file.h"
#include "world-parse.h"

/* It owns all of these. */
struct overview {
  struct world_sources sources;
  struct world world;
  struct verdict verdict;
  /* The rows of the sources, with the verdict's problems as their findings. */
  struct volume_rows list;
};

#define CLEANUP_OVERVIEW __attribute__ ((cleanup (overview_free)))

/* Where duet-status listens. */
struct overview_page {
  char address[300]; /* "": there is no page */
  bool is_exposed;
};

/* Returns an overview without sources.  Call this before anything is asked. */
struct overview overview_begin (void);
/* Adds the absences and the notices to the sources, and makes the world, the
 * verdict and the list.
 */
void overview_judge (struct overview *overview);
/* Asks the nodes, tests the hosts, takes the rest from the world's file, and
 * judges.  This needs no root, and takes up to some seconds.  STOP is for
 * rows_ask.  Returns false with a message in ERROR.
 */
bool overview_read (struct overview *overview, int stop,
                    char error[CONF_ERROR]);
void overview_free (struct overview *overview);

/* These only render a struct overview: the summary that "duetctl health --json"
 * prints, the whole for the page, and the causes for the page of a node.
 */
extern const struct schema overview_schema, overview_whole_schema,
  overview_causes_schema;

/* Returns NULL with a message in ERROR if pair.conf cannot be read. */
struct volume_conf *overview_read_pair (char error[CONF_ERROR]);
/* Follows host-http=.  A cluster without it has the address of http=, with the
 * port before those of the volumes.
 */
struct overview_page overview_page (const struct volume_conf *pair);

#endif /* DUET_OVERVIEW_H */
