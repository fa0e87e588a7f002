/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * findings-json.h: findings in a status, a list, a report or a file.  They are
 * an array of objects with the keys "kind", "subject", "text" and perhaps
 * "advice".  That is an array of steps, with the keys "id", "about", "text" and
 * perhaps "command".
 */
#ifndef DUET_FINDINGS_JSON_H
#define DUET_FINDINGS_JSON_H

#include "base/schema-json.h"
#include "node-status.h"

json_t *findings_json (const struct findings *findings);
json_t *findings_json_one (const struct finding *finding);
/* Returns NULL if there is no ADVICE. */
json_t *findings_json_advice (const struct advice *advice);

/* Returns a new array with the findings of the node with STATUS. */
json_t *findings_json_of_node (const json_t *status);

#endif /* DUET_FINDINGS_JSON_H */
