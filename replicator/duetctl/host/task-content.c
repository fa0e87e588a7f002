/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * task-content.c: parses the task files of a volume.
 */
#include "task-content.h"

#include "base/json-lists.h"
#include "duetctl/output/output.h"

struct task_peer
task_content_peer (const json_t *task)
{
  return (struct task_peer){
    .via = string_at (task, "peer_via"),
    .node = { .name = format_get_text (task, "peer"),
              .address = format_get_text (task, "address") },
  };
}

struct task_creation
task_content_creation (const json_t *task)
{
  return (struct task_creation){
    .size = string_at (task, "size"),
    .from = string_at (task, "from"),
    .format = string_at (task, "format"),
    .pool = string_at (task, "pool"),
    .peer_via = string_at (task, "peer_via"),
    .number = (long) json_integer_value (json_object_get (task, "number")),
    .keeps = is_true (task, "keep"),
    .is_second = is_true (task, "second"),
  };
}

struct task_deletion
task_content_deletion (const json_t *task)
{
  return (struct task_deletion){
    .peer = task_content_peer (task),
    .file = string_at (task, "file"),
    .ports = json_object_get (task, "ports"),
    .ids = json_object_get (task, "ids"),
    .is_here = is_true (task, "here"),
    .erases = is_true (task, "data"),
    .only_unused = is_true (task, "unused"),
    .checks_clients = is_true (task, "if_unused"),
  };
}

struct task_rename
task_content_rename (const json_t *task)
{
  return (struct task_rename){
    .peer = task_content_peer (task),
    .new_name = text_at (task, "new_name"),
    .is_here = is_true (task, "here"),
    .runs = is_true (task, "runs"),
    .attaches = is_true (task, "attaches"),
  };
}

struct task_rollback
task_content_rollback (const json_t *task)
{
  return (struct task_rollback){ .has_no_undo = is_true (task, "no_undo") };
}
