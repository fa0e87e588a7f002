/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue.h: the jobs of the record.  "move", "host remove", "rebalance", the
 * loss of a copy, and copies in one room each add a job.  The moves of all jobs
 * are one queue.
 *
 * No host leads it.  decide/queue.h says which host runs each move, and when.
 * That host claims the move, and runs it in a unit.  A command only adds its
 * job and shows it, so it can be killed at any time.
 */
#ifndef DUET_DUETCTL_QUEUE_H
#define DUET_DUETCTL_QUEUE_H

#include "cluster.h"
#include "duetctl/decide/queue.h"

/* Its instance is the key of a volume. */
#define QUEUE_UNIT "duet-move@%s.service"

/* ------------------------------------------------------------- queue-view.c */

/* A move that has not ended.  It has the names of the volume and the hosts. */
struct queue_row {
  const char *volume, *from, *to, *pool, *reason;
  uint64_t done_bytes, total_bytes;
  bool runs;
  const char *waits; /* why; NULL if it runs */
  const char *error; /* of the last attempt, or "" */
};

VECTOR (queue_rows, struct queue_row);

/* A job, as --json prints it. */
struct queue_status {
  bool exists;
  uint64_t id;
  const char *kind, *state;
  struct strings leaving; /* the names of these hosts */
  uint64_t done_moves, skipped_moves, total_moves;
  uint64_t done_bytes, total_bytes;
  uint64_t seconds_left;
  bool has_estimate;
  struct queue_rows moves;
  struct failed_moves failed;
  const char *text; /* the line for the status, "duetctl health" and the page */
};

VECTOR (queue_statuses, struct queue_status);
SCHEMA_DECLARE (queue_status);
SCHEMA_DECLARE (queue_statuses);

#define CLEANUP_QUEUE __attribute__ ((cleanup (queue_view_free)))

/* Calls view_build, and judges the moves of all jobs. */
struct queue queue_view_judge (struct cluster *cluster);
void queue_view_free (struct queue *queue);

/* Returns what the record has about MOVE. */
#define queue_stored(cluster, move) \
  cluster_record_move (&(cluster)->record, (move)->job, (move)->number)

/* Says why MOVE waits, or has ended.  The caller frees the text. */
char *queue_view_explain (const struct cluster *cluster,
                          const struct queue_move *move);

/* Returns the status of JOB.  It does not exist if JOB is NULL. */
struct queue_status queue_view_describe (const struct cluster *cluster,
                                         const struct cluster_job *job);

/* Returns the rebalance that has not ended, or NULL. */
struct cluster_job *queue_view_find_rebalance (const struct cluster *cluster);

/* Returns the name of a host whose release knows no jobs, or NULL. */
const char *queue_view_find_old_host (const struct cluster *cluster);
/* Returns false after printing an error if there is such a host. */
bool queue_view_check_releases (const struct cluster *cluster);

/* ------------------------------------------------------------- queue-edit.c */

/* Returns a move for a job.  Each host may be NO_HOST.  The move gives up an
 * outdated copy only if VOLUME has one now.
 */
struct queued_move queue_edit_new_move (const struct cluster *cluster,
                                        const struct place_volume *volume,
                                        int from, int to);
/* The same for a move of a plan.  The result owns its reason. */
struct queued_move
queue_edit_planned_move (const struct cluster *cluster,
                         const struct rebalance_move *planned);

/* Returns the next move that brings VOLUME to POOL.  If all copies are there,
 * it has no "from".
 */
struct queued_move queue_edit_pool_move (const struct cluster *cluster,
                                         const struct place_volume *volume,
                                         const char *pool);

/* Adds a job of KIND with MOVES, which removes the hosts LEAVING.  If an open
 * job does the same, that one continues, with the further moves.  Returns the
 * id of the job, or 0.
 */
uint64_t queue_edit_add (struct cluster *cluster, enum queue_kind kind,
                         struct queued_moves moves, struct strings leaving);

bool queue_edit_pause (struct cluster *cluster, uint64_t id, bool pauses);
/* Sets MOVES to those that the job had left. */
bool queue_edit_cancel (struct cluster *cluster, uint64_t id,
                        struct queued_moves *moves);

/* For a change of hosts: ends the jobs for the hosts that RECORD has lost. */
void queue_edit_follow_hosts (struct cluster_record *record,
                              bool cancels_removals);

/* Calls EDIT like cluster_update, and removes the moves that have ended, in one
 * transaction.  EDIT may be NULL.
 */
bool queue_edit_prune (struct cluster *cluster,
                       bool (*edit) (struct cluster *, void *), void *argument);

/* ------------------------------------------------------------ queue-claim.c */

/* One attempt of this host. */
struct queue_claim {
  char key[ID_TEXT];
  /* Set by queue_claim_take. */
  uint64_t job, number;
  uint64_t revision; /* that has stored the claim */
  enum queue_kind kind;
  char name[CONF_VOLUME];
  char from[ID_TEXT], to[ID_TEXT]; /* each may be "" */
  bool gives_up;
  /* The result. */
  uint64_t took_ms;
  const char *error; /* NULL: it has succeeded */
  const struct advice *advice;
  bool must_wait; /* the error is a reason to wait, and no failure */
};

/* Is it this host's turn to begin MOVE? */
bool queue_claim_is_due (const struct cluster *cluster,
                         const struct queue_move *move);

/* Claims the move of claim->key that is due, after giving up an earlier claim.
 * Returns false if there is none.
 */
bool queue_claim_take (struct cluster *cluster, struct queue_claim *claim);

/* Is CLAIM valid, as far as RECORD shows? */
bool queue_claim_holds (const struct cluster_record *record,
                        const struct queue_claim *claim);

/* Reports a step of the move to the commands that show its job. */
void queue_claim_report (const struct queue_claim *claim, const char *format,
                         ...) __attribute__ ((format (printf, 2, 3)));

/* Stores the result of the attempt. */
void queue_claim_release (struct cluster *cluster,
                          const struct queue_claim *claim);

/* -------------------------------------------------------------- queue-run.c */

/* Starts a unit for each move that this host has to run. */
void queue_run_start (struct cluster *cluster);

/* For the timer: the same, after removing the moves that have ended. */
void queue_run_watch (struct cluster *cluster);

/* The work of the unit for the volume KEY.  Returns the exit status. */
int queue_run_move (const char *key);

/* ----------------------------------------------------------- queue-follow.c */

/* Wakes the hosts for the job ID, and shows it until its moves have ended.
 * LIMIT_MS may be 0.  Returns the exit status.
 */
int queue_follow (struct cluster *cluster, uint64_t id, uint64_t limit_ms,
                  bool is_quiet);

/* Cancels the job ID, and waits until its moves are undone.  Returns the exit
 * status.
 */
int queue_follow_cancel (struct cluster *cluster, uint64_t id);

/* ------------------------------------------------------------------ hints.c */

/* Returns the guests for this host's report.  LAST is its previous report. */
struct reported_guests hints_describe_guests (const struct cluster *cluster,
                                              const struct report *last);

/* Returns the texts that suggest a rebalance. */
struct strings hints_list (const struct cluster *cluster);

#endif /* DUET_DUETCTL_QUEUE_H */
