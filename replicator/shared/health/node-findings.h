/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-findings.h: what is wrong with a volume, as far as one node knows.  The
 * node and duetctl share these rules.
 */
#ifndef DUET_NODE_FINDINGS_H
#define DUET_NODE_FINDINGS_H

#include "findings.h"
#include "listed.h"
#include "node-details.h"

/* Adds what follows from the STATUS of a node of any release. */
void node_findings_add (struct findings *findings,
                        const struct node_status *status);
void node_findings_add_mirror (struct findings *findings,
                               struct listed_mirror row);
/* Would a client be served now, by the node with STATUS or by its peer? */
bool node_findings_is_available (const struct node_status *status);

#endif /* DUET_NODE_FINDINGS_H */
