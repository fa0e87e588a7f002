/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * findings-json.h: findings in a status, a list, a report or a file.  They are
 * an array of objects with the keys "kind", "subject", "text" and perhaps
 * "advice".  That is an array of steps, with the keys "id", "about", "text" and
 * perhaps "command".
 */
#ifndef DUET_FINDINGS_JSON_H
#define DUET_FINDINGS_JSON_H

#include <jansson.h>

#include "base/schema.h"
#include "findings.h"

SCHEMA_DECLARE (findings);

json_t *findings_json (const struct findings *findings);
json_t *findings_json_one (const struct finding *finding);
/* Returns NULL if there is no ADVICE. */
json_t *findings_json_advice (const struct advice *advice);

/* These return new values.  LIST and STEPS may be NULL.  A step that only a
 * later release knows is left out; the text has its sentence.
 */
struct findings findings_json_parse (const json_t *list);
struct advice *findings_json_parse_advice (const json_t *steps);
/* Adds the findings in LIST.  If HOST is not NULL, they name that host. */
void findings_json_merge (struct findings *findings, const json_t *list,
                          const char *host);
struct findings findings_json_parse_node (const json_t *status);
/* Returns a new array with the findings of the node with STATUS. */
json_t *findings_json_of_node (const json_t *status);
/* Adds the findings about MIRRORS, a list as in mirrors.h. */
void findings_json_merge_mirrors (struct findings *findings,
                                  const json_t *mirrors);

#endif /* DUET_FINDINGS_JSON_H */
