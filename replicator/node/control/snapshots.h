/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshots.h: the commands of the control socket for snapshots, called by
 * commands.c.
 */
#ifndef DUET_SNAPSHOTS_H
#define DUET_SNAPSHOTS_H

#include <jansson.h>

struct engine;

json_t *answer_snapshot (struct engine *engine, json_t *request);
json_t *answer_snapshots (struct engine *engine, json_t *request);
json_t *answer_invalidate (struct engine *engine, json_t *request);
json_t *answer_changes (struct engine *engine, json_t *request);

#endif /* DUET_SNAPSHOTS_H */
