/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-findings.h: what is wrong with a volume, as far as one node knows.  The
 * node and duetctl share these rules.
 */
#ifndef DUET_NODE_FINDINGS_H
#define DUET_NODE_FINDINGS_H

#include "findings-json.h"
#include "format/reasons.h"

/* Returns the new findings of the node with STATUS.  It may run any release. */
struct findings node_findings_of (const json_t *status);
/* The same as a new JSON array. */
json_t *node_findings_json (const json_t *status);
/* Adds the findings about MIRRORS, a list as in mirrors.h. */
void node_findings_add_mirrors (struct findings *findings,
                                const json_t *mirrors);

/* Would a client be served now, by the node with STATUS or by its peer? */
bool node_findings_is_available (const json_t *status);
/* Returns the reason in a node's STATUS, or in its refusal of a request. */
enum reason node_findings_reason (const json_t *status);

#endif /* DUET_NODE_FINDINGS_H */
