/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict.h: judges a pair or a cluster as a whole.  verdict_of is pure, and
 * nothing else makes a problem.  "duetctl health", the list, the mails, the
 * page and the metrics render its result.
 */
#ifndef DUET_VERDICT_H
#define DUET_VERDICT_H

#include "world.h"

/* The values are the exit statuses of a plugin for Nagios. */
enum severity {
  SEVERITY_OK,
  SEVERITY_WARNING,
  SEVERITY_CRITICAL,
  SEVERITY_UNKNOWN,
};

/* A report can be 45 seconds old, and its clock then seems to be late. */
enum { VERDICT_SKEW_S = 120 };

enum problem_source {
  SOURCE_HERE,     /* this host has just seen it, or it is about the cluster */
  SOURCE_REPORT,   /* another host has said so about its node */
  SOURCE_MONITOR,  /* the monitor of another host has found it */
  SOURCE_EXPECTED, /* the administrator has stopped the node here */
  SOURCE_CAUSE,    /* a return or a link; it counts only with an effect */
};

struct problem {
  const struct finding *finding; /* it always has a subject */
  enum problem_source source;
  enum severity severity;
  unsigned ends;               /* of a link: a bit for each of its two hosts */
  const struct problem *cause; /* NULL unless another problem explains it */
  /* "maintenance", or the name of the job that explains it.  It is then no
   * problem.  Otherwise this is NULL.
   */
  const char *excuse;
  /* Only for a cause: the other subjects that it explains. */
  const char **affects;
  size_t affect_count;
};

#define VERDICT_HEALTHY "healthy"

struct verdict_state {
  /* That, an excuse, or the kind of the volume's worst problem. */
  const char *name;
  enum severity severity;
  const struct problem *worst; /* NULL: it has none */
};

/* One pool on all hosts. */
struct verdict_pool {
  const char *name;
  bool has_room, has_margin;
  uint64_t room_bytes; /* what guests can still write */
  uint64_t promised_bytes, snapshot_bytes;
  int64_t margin_bytes; /* what the worst rebuild would leave, or lack */
};

struct verdict {
  enum severity status; /* of the worst cause.  Unknown is the mildest. */
  struct problem *problems;
  size_t problem_count;
  /* The problems without a cause and without an excuse, the worst first. */
  struct problem **causes;
  size_t cause_count;
  struct verdict_state *states; /* one for each volume of the world */
  struct verdict_pool *pools;
  size_t pool_count;
  /* Would the other hosts have room for the copies of each host? */
  enum fact rebuild_fits[CONF_HOSTS];
  char **notes; /* sentences about things that are no problems */
  size_t note_count;
  struct findings findings; /* of the problems */
};

#define verdict_foreach(one, verdict)                                       \
  for (struct problem *one = (verdict)->problems;                           \
       one != NULL && one < (verdict)->problems + (verdict)->problem_count; \
       one++)

/* The result has pointers to the texts of WORLD. */
struct verdict verdict_of (const struct world *world);
void verdict_free (struct verdict *verdict);

const char *verdict_severity_name (enum severity severity);
/* Returns the problem with this KIND and SUBJECT, also with an excuse, or NULL.
 */
const struct problem *verdict_find (const struct verdict *verdict,
                                    const char *kind, const char *subject);
/* The same for a FINDING of the check of this host. */
const struct problem *verdict_find_own (const struct verdict *verdict,
                                        const struct world *world,
                                        const struct finding *finding);

#endif /* DUET_VERDICT_H */
