/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-group.h: the command "snapshot-group" of the control socket, which
 * consists of several requests on one connection.
 */
#ifndef DUET_SNAPSHOT_GROUP_H
#define DUET_SNAPSHOT_GROUP_H

#include <jansson.h>

#include "engine.h"

/* The state of one connection.  It begins as zeros. */
struct snapshot_group {
  bool open;      /* the command has begun, and another request must follow */
  unsigned steps; /* how many steps have succeeded */
  struct engine_group part;
};

/* Does REQUEST begin this command? */
bool snapshot_group_begins (const json_t *request);

/* Carries out the first or the next request, like commands_answer.  After a
 * refusal, the command is cancelled.
 */
json_t *snapshot_group_answer (struct engine *engine,
                               struct snapshot_group *group, json_t *request);

/* Cancels the command because of REASON.  Returns the last answer. */
json_t *snapshot_group_cancel (struct engine *engine,
                               struct snapshot_group *group,
                               const char *reason);

#endif /* DUET_SNAPSHOT_GROUP_H */
