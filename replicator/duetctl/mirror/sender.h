/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sender.h: only the members of a pair or cluster speak for it.  A retired host
 * may not know that it is retired, so the catalog keeps a record of its own:
 * the newest "pair", "revision", "hosts" and "retired" that a sender has named.
 */
#ifndef DUET_DUETCTL_MIRROR_SENDER_H
#define DUET_DUETCTL_MIRROR_SENDER_H

#include <jansson.h>

/* Returns what this host knows: its "host" id, the id of its "pair", the
 * "revision" of the record, and the ids of its "hosts" and of the "retired"
 * ones.  NULL: it has no record.
 */
json_t *sender_describe (void);
/* Returns false if a newer record has retired SENDER.  Otherwise, *KNOWN
 * becomes the newest record.  It is NULL at first.
 *
 * SENDER is NULL for a host without a record.  If a host is retired, it may be
 * that one.
 */
bool sender_admit (json_t **known, const json_t *sender);
/* Returns the ids of the retired hosts, or NULL.  The mirror reports them. */
json_t *sender_retired (const json_t *known);
/* Has this host retired a host that is not among these REPORTED ids yet? */
bool sender_must_report (const json_t *reported);

#endif /* DUET_DUETCTL_MIRROR_SENDER_H */
