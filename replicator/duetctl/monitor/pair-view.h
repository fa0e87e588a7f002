/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair-view.h: the view of a pair, in the form of cluster-view.h.  The other
 * host is asked through ssh, with the request "health".
 *
 * The pages cannot log in there, so each run of the monitor publishes a view
 * with the last answer.  A login leaves lines in the journal.  So the monitor
 * asks again only after a problem or an event on either host, or after an hour.
 */
#ifndef DUET_DUETCTL_PAIR_VIEW_H
#define DUET_DUETCTL_PAIR_VIEW_H

#include "all-hosts.h"

/* Prints the answer to the other host. */
void pair_view_answer (const struct world_sources *sources);
/* Returns the peer-via= of PAIR, or NULL if it has no login. */
const char *pair_view_login (const struct volume_conf *pair);
/* Asks the other host, unless it is silent or VIA is NULL.  Sets the answer and
 * the view.
 */
void pair_view_ask (struct world_sources *sources, const char *via);

/* Keeps the answer for pair_view_publish, or that there was none. */
void pair_view_keep_answer (const struct world_sources *sources);
/* Notes that the other host has sent events. */
void pair_view_note_news (void);
/* Does the page of a pair need a new answer?  News count for one call. */
bool pair_view_is_outdated (const struct world_sources *sources);
/* Does nothing unless the SOURCES are those of a pair with a page. */
void pair_view_publish (const struct world_sources *sources,
                        const struct volumes *volumes);

#endif /* DUET_DUETCTL_PAIR_VIEW_H */
