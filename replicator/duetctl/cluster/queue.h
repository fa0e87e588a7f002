/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue.h: the moves of a plan wait in one queue, which is part of the record.
 * No host leads it.  Each timer removes the moves that have ended, and the host
 * that gives up a copy claims and runs that move.  decide/queue.h decides.
 */
#ifndef DUET_DUETCTL_QUEUE_H
#define DUET_DUETCTL_QUEUE_H

#include "cluster.h"
#include "duetctl/decide/queue.h"

#define QUEUE_UNIT "duet-rebalance.service"

/* ------------------------------------------------------------- queue-view.c */

/* A move that has not ended.  It has the names of the volume and the hosts. */
struct queue_row {
  const char *volume, *from, *to, *reason;
  uint64_t done_bytes, total_bytes;
  bool runs;
  const char *waits; /* why; NULL if it runs */
  const char *error; /* of the last attempt, or "" */
};

VECTOR (queue_rows, struct queue_row);

/* What "duetctl rebalance status --json" prints. */
struct queue_status {
  bool exists;
  const char *state;
  uint64_t done_moves, skipped_moves, total_moves;
  uint64_t done_bytes, total_bytes;
  uint64_t seconds_left;
  bool has_estimate;
  struct queue_rows moves;
  struct failed_moves failed;
  const char *text; /* the line for the status, "duetctl health" and the page */
};

SCHEMA_DECLARE (queue_status);

#define CLEANUP_QUEUE __attribute__ ((cleanup (queue_view_free)))

/* Calls view_build, and judges the moves.  They have the order of the record.
 */
struct queue queue_view_judge (struct cluster *cluster);
void queue_view_free (struct queue *queue);
/* Says why MOVE waits, or has ended.  The caller frees the text. */
char *queue_view_explain (const struct cluster *cluster,
                          const struct queue_move *move,
                          const struct queued_move *stored);
/* Returns the status of the queue.  It does not exist if the record has none.
 */
struct queue_status queue_view_describe (const struct cluster *cluster);

/* ------------------------------------------------------------- queue-edit.c */

/* Refuses if the queue has moves. */
bool queue_edit_begin (struct cluster *cluster, struct queued_moves moves);
bool queue_edit_pause (struct cluster *cluster, bool pauses);
/* Sets MOVES to those that it has removed. */
bool queue_edit_cancel (struct cluster *cluster, struct queued_moves *moves);
/* Removes the moves that have ended.  Returns false if there is none. */
bool queue_edit_prune (struct cluster *cluster);

/* One attempt of this host. */
struct queue_claim {
  uint64_t queue, number; /* of the move */
  uint64_t revision;      /* that has stored the claim */
  char *name, *from, *to;
  uint64_t took_ms;
  const char *error; /* NULL: it has succeeded */
};

/* Claims the next move of this host, after giving up its earlier claims.  If no
 * move is ready, claim->queue stays 0.  The caller frees the names.
 */
bool queue_edit_claim (struct cluster *cluster, struct queue_claim *claim);
/* Stores the result of the attempt. */
bool queue_edit_release (struct cluster *cluster,
                         const struct queue_claim *claim);
/* Returns the move of CLAIM in RECORD, or NULL. */
struct queued_move *queue_edit_find (const struct cluster_record *record,
                                     const struct queue_claim *claim);

/* -------------------------------------------------------------- queue-run.c */

/* For the timer: removes the moves that have ended, and starts QUEUE_UNIT if
 * this host has a move to run.
 */
void queue_run_watch (struct cluster *cluster);
/* The work of that unit.  Returns the exit status. */
int queue_run_move (void);

/* ------------------------------------------------------------------ hints.c */

/* Returns the guests for this host's report.  LAST is its previous report. */
struct reported_guests hints_describe_guests (const struct cluster *cluster,
                                              const struct report *last);
/* Returns the texts that suggest a rebalance. */
struct strings hints_list (const struct cluster *cluster);

#endif /* DUET_DUETCTL_QUEUE_H */
