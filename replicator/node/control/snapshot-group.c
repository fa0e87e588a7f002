/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-group.c: this volume's part of a snapshot of several volumes.
 *
 * duetctl sends each step to the nodes of all volumes, and waits for their
 * answers before it sends the next step.  The last step is "keep".  If the
 * connection ends earlier, writes continue and the snapshot is deleted.  So a
 * duetctl that fails or is killed leaves nothing behind.
 */
#include <string.h>

#include "base/json-values.h"
#include "commands.h"
#include "snapshot-group.h"

static const struct {
  const char *word;
  enum wire_snapshot op;
} steps[] = {
  { "reserve", WIRE_SNAPSHOT_RESERVE },
  { "hold", WIRE_SNAPSHOT_HOLD },
  { "create", WIRE_SNAPSHOT_COMMIT },
};

enum { STEPS = sizeof steps / sizeof steps[0] };

bool
snapshot_group_begins (const json_t *request)
{
  const char *name = json_string_value (json_object_get (request, "command"));

  return name != NULL && strcmp (name, "snapshot-group") == 0;
}

json_t *
snapshot_group_cancel (struct engine *engine, struct snapshot_group *group,
                       const char *reason)
{
  json_t *answer = commands_refusal (reason);
  char left[ENGINE_REASON];

  group->open = false;
  if (engine_group_cancel (engine, &group->part, left, sizeof left) == -1)
    json_object_set_new (answer, "not_deleted", text_json (left));
  return answer;
}

static json_t *
prepare (struct engine *engine, struct snapshot_group *group, json_t *request)
{
  const char *command, *name;
  char reason[ENGINE_REASON];

  if (json_unpack (request, "{s:s, s:s !}", "command", &command, "name",
                   &name) == -1)
    return commands_refusal ("snapshot-group takes \"name\"");
  if (engine_group_prepare (engine, &group->part, name, reason,
                            sizeof reason) == -1)
    return commands_refusal (reason);
  group->open = true;
  return json_pack ("{s:o}", "id", id_json (group->part.label.id));
}

static json_t *
run_step (struct engine *engine, struct snapshot_group *group)
{
  struct engine_status status;
  char reason[ENGINE_REASON];

  if (engine_group_step (engine, &group->part, steps[group->steps].op, reason,
                         sizeof reason) == -1)
    return snapshot_group_cancel (engine, group, reason);
  if (++group->steps < STEPS)
    return json_object ();
  engine_status (engine, &status);
  return json_pack ("{s:o, s:I}", "id", id_json (group->part.label.id),
                    "held_ms", (json_int_t) status.view.held_ms);
}

json_t *
snapshot_group_answer (struct engine *engine, struct snapshot_group *group,
                       json_t *request)
{
  const char *next = group->steps < STEPS ? steps[group->steps].word : "keep";
  const char *word;

  if (!group->open)
    return prepare (engine, group, request);
  if (json_unpack (request, "{s:s !}", "do", &word) == -1 ||
      strcmp (word, next) != 0)
    return snapshot_group_cancel (
      engine, group,
      "after snapshot-group, \"do\" must be reserve, hold, create and keep, in "
      "this order");
  if (group->steps < STEPS)
    return run_step (engine, group);
  group->open = false;
  return json_object ();
}
