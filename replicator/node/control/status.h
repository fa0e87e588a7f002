/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * status.h: the status of a node as JSON.  The keys are listed in duet-api(7),
 * and must not change.
 */
#ifndef DUET_STATUS_H
#define DUET_STATUS_H

#include <jansson.h>

struct engine_status;

/* Returns a new reference, or NULL if there is no memory.  An id is a string of
 * 16 hexadecimal digits.  An unknown value is null.
 */
json_t *status_json (const struct engine_status *status);

#endif /* DUET_STATUS_H */
