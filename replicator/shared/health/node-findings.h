/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-findings.h: what is wrong with a volume, as far as one node knows.  The
 * node and duetctl share these rules.
 */
#ifndef DUET_NODE_FINDINGS_H
#define DUET_NODE_FINDINGS_H

#include "node-status.h"

/* Returns the findings that a node of any release has sent, and those that
 * follow from its STATUS.
 */
struct findings node_findings_list (const struct node_status *status);
void node_findings_add_mirrors (struct findings *findings,
                                struct mirror_rows rows);
/* Would a client be served now, by the node with STATUS or by its peer? */
bool node_findings_is_available (const struct node_status *status);

#endif /* DUET_NODE_FINDINGS_H */
