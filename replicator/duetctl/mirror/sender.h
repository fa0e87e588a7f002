/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sender.h: only the members of a pair or cluster speak for it.  A retired host
 * may not know that it is retired, so the mirror remembers that.
 */
#ifndef DUET_DUETCTL_MIRROR_SENDER_H
#define DUET_DUETCTL_MIRROR_SENDER_H

#include <jansson.h>
#include <stdbool.h>

/* Returns what this host knows: its "host" id, the id of its "pair", the
 * "revision" of the record, and the "retired" ids.  NULL: it has no record.
 */
json_t *sender_describe (void);
/* Returns false if a newer record has retired SENDER.  Otherwise, CATALOG keeps
 * the newest record.  SENDER is NULL for an older release.
 */
bool sender_admit (json_t *catalog, const json_t *sender);

#endif /* DUET_DUETCTL_MIRROR_SENDER_H */
