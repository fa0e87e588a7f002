/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * task-content.c: the formats of the task files of a volume.
 */
#include "task.h"

#define OR_NULL .keeps_null = true, .or_null = true

#define SELF task_creation
SCHEMA_STRUCT (
  task_creation, OBJECT, FIELD_EXISTS (exists), FIELD (size, "size", OR_NULL),
  FIELD_CONTENT (from, "from", OR_NULL), FIELD (format, "format", OR_NULL),
  FIELD (peer_via, "peer_via", OR_NULL), FIELD (keeps, "keep", .always = true),
  FIELD (is_second, "second", .always = true),
  FIELD (number, "number", .always = true), FIELD (pool, "pool", OR_NULL),
  FIELD_OF (pairs, settings, "settings"));
#undef SELF
#define SELF task_deletion
SCHEMA_STRUCT (task_deletion, OBJECT, FIELD_EXISTS (exists),
               FIELD (is_here, "here", .always = true),
               FIELD (erases, "data", .always = true),
               FIELD (only_unused, "unused", .always = true),
               FIELD_CONTENT (file, "file", OR_NULL),
               FIELD (peer.via, "peer_via", OR_NULL),
               FIELD (peer.node.name, "peer", .or_null = true),
               FIELD (peer.node.address, "address", .or_null = true),
               FIELD_OF (numbers, ports, "ports", .always = true),
               FIELD_OF (strings, ids, "ids", .always = true),
               FIELD (checks_clients, "if_unused"), FIELD_UNKNOWN (unknown));
#undef SELF
#define SELF task_rename
SCHEMA_STRUCT (task_rename, OBJECT, FIELD_EXISTS (exists),
               FIELD (new_name, "new_name"),
               FIELD (peer.via, "peer_via", .keeps_null = true),
               FIELD (peer.node.name, "peer"),
               FIELD (peer.node.address, "address"), FIELD (is_here, "here"),
               FIELD (runs, "runs"), FIELD (attaches, "attaches"),
               FIELD_UNKNOWN (unknown));
#undef SELF
#define SELF task_rollback
SCHEMA_STRUCT (task_rollback, OBJECT, FIELD_EXISTS (exists),
               FIELD (has_no_undo, "no_undo", .always = true));
#undef SELF

struct task_creation
task_content_creation (const char *volume)
{
  struct task_creation task = {};

  task_read (volume, TASK_CREATE, AS (task_creation, &task));
  return task;
}

struct task_deletion
task_content_deletion (const char *volume)
{
  struct task_deletion task = {};

  task_read (volume, TASK_DELETE, AS (task_deletion, &task));
  return task;
}

struct task_rename
task_content_rename (const char *volume)
{
  struct task_rename task = {};

  task_read (volume, TASK_RENAME, AS (task_rename, &task));
  return task;
}

struct task_rollback
task_content_rollback (const char *volume)
{
  struct task_rollback task = {};

  task_read (volume, TASK_ROLLBACK, AS (task_rollback, &task));
  return task;
}
