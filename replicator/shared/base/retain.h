/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * retain.h: which states a mirror or a schedule keeps.  These functions read no
 * clock and no file.
 *
 * A date can be wrong.  So a mirror measures ages in "run time", which advances
 * only while it runs rounds, and never faster than the real time.
 */
#ifndef DUET_RETAIN_H
#define DUET_RETAIN_H

#include "schema.h"

#define RETAIN_SYNTAX \
  "give counts for minutely, hourly, daily, weekly or monthly"

/* How many states of each period stay. */
struct retain_rules {
  bool exists;
  uint64_t minutely, hourly, daily, weekly, monthly;
};

SCHEMA_DECLARE (retain_rules);

struct retain_state {
  uint64_t time, run_s; /* the date and the run time at its creation */
  bool stays;           /* the caller sets this for a held state */
};

/* Parses a TEXT such as "hourly=24,daily=14".  If it is wrong, or if the sum of
 * its counts is above MOST, the rules do not exist.
 */
struct retain_rules retain_parse (const char *text, uint64_t most);
/* Sets "stays" in the STATES that RULES keep at the run time RUN_S.  STATES is
 * in the order of creation.
 */
void retain_choose (const struct retain_rules *rules,
                    struct retain_state *states, size_t count, uint64_t run_s);
/* Returns the seconds that the longest rule covers. */
uint64_t retain_longest_s (const struct retain_rules *rules);
/* Returns when the first period of RULES begins that is later than TIME. */
uint64_t retain_next_s (const struct retain_rules *rules, uint64_t time);

#endif /* DUET_RETAIN_H */
