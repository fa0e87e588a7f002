/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * problems.h: decides what counts as a problem of a volume.  The status, the
 * page, the metrics, "duetctl list" and the mail all show these problems.
 *
 * A list of problems is an array of objects with these keys:
 *
 *   kind     one of the names in problem-kinds.h
 *   subject  "VOLUME at MIRROR", or a path; "": the volume that has the list
 *   text     what is wrong, and what to do
 *   advice   in a cluster, what to do as data (advice.h); can be missing
 *   from_view  true if a monitor only repeats the cluster's view; or missing
 *
 * Subject and text are one line of UTF-8 each.
 */
#ifndef DUET_PROBLEMS_H
#define DUET_PROBLEMS_H

#include <jansson.h>

#include "advice.h"
#include "base/problem-kinds.h"
#include "format/reasons.h"

/* The subject of a pool's problem, from the names of the pool and its host. */
#define PROBLEMS_POOL_SUBJECT "pool %s on %s"

/* Adds a problem, unless PROBLEMS has one of this KIND and SUBJECT.  Its text
 * ends with ADVICE, which may be NULL, and is freed.
 */
void problems_advise (json_t *problems, const char *kind, const char *subject,
                      json_t *advice, const char *format, ...)
  __attribute__ ((format (printf, 5, 6)));
#define problems_add(problems, kind, subject, ...) \
  problems_advise (problems, kind, subject, NULL, __VA_ARGS__)
/* Returns a new reference to the advice of PROBLEM, or NULL. */
#define problems_get_advice(problem) \
  json_incref (json_object_get (problem, "advice"))
/* Returns the first problem of KIND, or NULL.  A SUBJECT of NULL matches all.
 */
const json_t *problems_find (const json_t *problems, const char *kind,
                             const char *subject);

/* Adds the problems in MIRRORS, a list as in mirrors.h. */
void problems_add_mirrors (json_t *problems, const json_t *mirrors);
/* Returns a new list with the problems of the node with STATUS.  The node may
 * run any release.
 */
json_t *problems_of_status (const json_t *status);

/* Only root can check the whole host.  So "duetctl monitor" saves its result
 * for the nodes, with the keys "problems", "clock_ms" and "is_silent", which
 * means that it sends no mails.
 */
#define PROBLEMS_FILE "/run/duet-problems.json"
/* Returns a new list from that file, or NULL if it is missing or outdated. */
json_t *problems_of_monitor (void);
bool problems_monitor_is_silent (void);

/* Would a client be served now, by the node with STATUS or by its peer? */
bool problems_is_available (const json_t *status);
/* Returns the reason in a node's STATUS, or in its refusal of a request. */
enum reason problems_reason (const json_t *status);

#endif /* DUET_PROBLEMS_H */
