/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * retain.h: which states a mirror keeps.  RULES is an object such as
 * {"hourly": 24, "daily": 14}.
 */
#ifndef DUET_DUETCTL_RETAIN_H
#define DUET_DUETCTL_RETAIN_H

#include "mirror.h"

/* Parses the value of --retain. */
json_t *retain_parse (const char *text);
/* Appends to the array KEPT the times of STATES that stay.  STATES is in the
 * order of creation.
 */
void retain_choose (const json_t *rules, const json_t *states, json_t *kept);
/* Removes the times from STATES that are not in KEPT. */
void retain_only (json_t *states, const json_t *kept);
/* Returns the seconds that the longest rule covers. */
uint64_t retain_longest_s (const json_t *rules);

#endif /* DUET_DUETCTL_RETAIN_H */
