/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * spans.h: the names that the states of a mirror have had.  No name is used
 * twice, even if the clock is set back.
 */
#ifndef DUET_DUETCTL_SPANS_H
#define DUET_DUETCTL_SPANS_H

#include "entry.h"

/* Returns the first time from TIME on that is in no span of USED. */
uint64_t spans_free_name (struct spans used, uint64_t time);
/* Adds TIME to USED.  After a gap of more than GAP_S, a new span begins. */
void spans_use_name (struct spans *used, uint64_t time, uint64_t gap_s);

#endif /* DUET_DUETCTL_SPANS_H */
