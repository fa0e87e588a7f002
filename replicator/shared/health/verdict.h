/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict.h: judges a pair or a cluster as a whole.  These functions are pure.
 * PROBLEMS is a list as in problems.h, in which each problem has a subject.
 */
#ifndef DUET_VERDICT_H
#define DUET_VERDICT_H

#include "health-view.h"

/* The values are the exit statuses of a plugin for Nagios. */
enum severity {
  SEVERITY_OK,
  SEVERITY_WARNING,
  SEVERITY_CRITICAL,
  SEVERITY_UNKNOWN,
};

/* A report can be 45 seconds old, and its clock then seems to be late. */
enum { VERDICT_SKEW_S = 120 };

const char *verdict_severity_name (enum severity severity);

/* Adds the problems that only the whole view shows, and explains them all. */
void verdict_judge (const struct health_view *view, json_t *problems);
/* Gives each problem its "severity".  If another problem explains it, it also
 * gets a "cause", with the kind and the subject of that one.
 */
void verdict_explain (const struct health_view *view, json_t *problems);
/* Removes the judged PROBLEMS that a maintenance or a job explains.  Returns a
 * new object that maps their subjects to "maintenance", "move" or "create".
 */
json_t *verdict_excuse (const struct health_view *view, json_t *problems);
/* Returns a new list of the judged PROBLEMS without a cause, the worst first.
 * Each one has the array "affects", with the other subjects that it explains.
 */
json_t *verdict_list_causes (const json_t *problems);
/* Returns a new object with the "state" and the "severity" of each volume.  The
 * state is "healthy", one of the EXCUSES, or the kind of its worst problem.
 */
json_t *verdict_list_states (const struct health_view *view,
                             const json_t *problems, const json_t *excuses);
/* Returns the worst severity of the causes.  Unknown is the mildest. */
enum severity verdict_status (const json_t *problems);

/* Would the other hosts have room for the copies of HOST? */
enum fact verdict_can_rebuild (const struct health_view *view, size_t host);
/* Returns a new list with the "pools" of overview.h. */
json_t *verdict_list_pools (const struct health_view *view);
/* Adds a sentence for each pool in which a rebuild would not fit. */
void verdict_note_shortages (const struct health_view *view, json_t *notes);
/* Returns a new list of sentences about things that are no problems. */
json_t *verdict_list_notes (const struct health_view *view);

#endif /* DUET_VERDICT_H */
