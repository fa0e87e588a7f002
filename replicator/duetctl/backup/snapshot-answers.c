/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-answers.c: renders the requests about snapshots, and parses the
 * answers of a node.
 */
#include "duetctl/host/files.h"
#include "duetctl/host/task.h"
#include "net/control-query.h"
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

#define set_text(field, text) snprintf (field, sizeof field, "%s", text)

struct snapshot_node
snapshot_node_take (json_t *status)
{
  struct node_details details = node_details_of (status);
  struct snapshot_node node = {
    .has_answered = status != NULL,
    .state = node_state_of (status),
    .is_exclusive = details.is_exclusive,
    .has_space = details.has_space,
    .size_bytes = details.size_bytes,
    .used_bytes = details.used_bytes,
    .snapshot_bytes = node_details_snapshots (status).disk_bytes,
  };
  CLEANUP_FREE char *clients = format_text ("%s", "");

  list_foreach (name, details.clients)
    format_append (&clients, name_i == 0 ? "%s" : ", %s",
                   json_string_value (name));
  set_text (node.clients, clients);
  set_text (node.volume_id, details.volume_id);
  set_text (node.node_id, details.node_id);
  set_text (node.name, details.name);
  set_text (node.rollback, details.rollback);
  files_format (node.role, "%s: %s", format_get_text (status, "state"),
                format_get_text (status, "reason"));
  json_decref (status);
  return node;
}

json_t *
snapshot_command (const char *command)
{
  return json_pack ("{s:s}", "command", command);
}

json_t *
snapshot_request (const char *what, const char *name)
{
  return json_pack ("{s:s, s:s, s:s}", "command", "snapshot", "do", what,
                    "name", name);
}

json_t *
snapshot_rollback_request (const char *name, uint64_t size)
{
  json_t *request = snapshot_request ("rollback", name);

  set_number (request, "size", size);
  return request;
}

json_t *
snapshot_changes_request (const char *from, const char *to, uint64_t after)
{
  return json_pack ("{s:s, s:s, s:s*, s:I}", "command", "changes", "from", from,
                    "to", to, "after", (json_int_t) after);
}

json_t *
snapshot_invalidate_request (struct byte_range range)
{
  return json_pack ("{s:s, s:o, s:o}", "command", "invalidate", "offset",
                    number_json (range.offset), "length",
                    number_json (range.length));
}

bool
snapshot_send_step (struct control_query *query, const char *step,
                    const char *name)
{
  json_auto_t *request = step != NULL
    ? json_pack ("{s:s}", "do", step)
    : json_pack ("{s:s, s:s}", "command", "snapshot-group", "name", name);

  return control_query_send (query, request);
}

int
snapshot_serve_here (const char *path)
{
  json_auto_t *node = ask_status_quietly (path);

  return switchover_here (path, node);
}

bool
snapshot_write_task (const char *volume, bool no_undo)
{
  json_auto_t *task = json_pack ("{s:b}", "no_undo", no_undo);

  return task_write (volume, TASK_ROLLBACK, task);
}

bool
snapshot_read_task (const char *volume, bool *no_undo)
{
  struct task_rollback task = task_content_rollback (volume);

  *no_undo = task.has_no_undo;
  return task.exists;
}
