/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * retain.h: which states a mirror keeps, and their names.  These functions read
 * no clock and no file.
 *
 * A date can be wrong.  So ages are measured in "run time", which advances only
 * while the mirror runs rounds, and never faster than the real time.
 */
#ifndef DUET_DUETCTL_RETAIN_H
#define DUET_DUETCTL_RETAIN_H

#include "entry.h"
#include "mirror.h"

struct retain_state {
  uint64_t time, run_s; /* the date and the run time at its creation */
  bool stays;           /* the caller sets this for a held state */
};

/* Parses the value of --retain.  After an error, the rules do not exist. */
struct mirror_rules retain_parse (const char *text);
/* Sets "stays" in the STATES that RULES keep at the run time RUN_S.  STATES is
 * in the order of creation.
 */
void retain_choose (const struct mirror_rules *rules,
                    struct retain_state *states, size_t count, uint64_t run_s);
/* Returns the seconds that the longest rule covers. */
uint64_t retain_longest_s (const struct mirror_rules *rules);

/* Returns the first time from TIME on that is in no span of USED. */
uint64_t retain_free_name (struct spans used, uint64_t time);
/* Adds TIME to USED.  After a gap of more than GAP_S, a new span begins. */
void retain_use_name (struct spans *used, uint64_t time, uint64_t gap_s);

#endif /* DUET_DUETCTL_RETAIN_H */
