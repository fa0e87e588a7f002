/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-answers.c: the answers of a node about snapshots.
 */
#include "duetctl/host/task.h"
#include "snapshot.h"

#define SELF snapshot_changes
SCHEMA_STRUCT (snapshot_changes, OBJECT,
               FIELD_OF (byte_ranges, ranges, "ranges", KNOWN_IF (exists)),
               FIELD (size_bytes, "size_bytes", .always = true),
               FIELD (next, "next"));
#undef SELF

#define SELF snapshot_done
SCHEMA_STRUCT (snapshot_done, OBJECT, FIELD_EXISTS (exists),
               FIELD (name, "name", .always = true),
               FIELD (took_us, "took_us", KNOWN_IF (has_times)),
               FIELD (held_ms, "held_ms", KNOWN_IF (has_times)));
#undef SELF

int
snapshot_serve_here (const char *path)
{
  AUTO (node_status, node) = ask_status_quietly (path);

  return switchover_here (path, &node.state);
}

bool
snapshot_write_task (const char *volume, bool no_undo)
{
  const struct task_rollback task = { true, no_undo };

  return task_write (volume, TASK_ROLLBACK, AS (task_rollback, &task));
}

bool
snapshot_read_task (const char *volume, bool *no_undo)
{
  struct task_rollback task = task_content_rollback (volume);

  *no_undo = task.has_no_undo;
  return task.exists;
}
