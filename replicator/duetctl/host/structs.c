/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * structs.c: renders a struct, and passes it to a file or another program.
 */
#include "structs.h"

bool
structs_save (const char *path, struct schema_ref content)
{
  json_auto_t *json = schema_render (content);

  return files_save (path, json);
}

bool
structs_publish (const char *path, struct schema_ref content)
{
  json_auto_t *json = schema_render (content);

  return files_publish (path, json);
}

bool
structs_write_task (const char *volume, enum task_kind kind,
                    struct schema_ref task)
{
  json_auto_t *json = schema_render (task);

  return task_write (volume, kind, json);
}

bool
structs_send (const char *via, const struct conf_node *node,
              const char *const *words, struct schema_ref input,
              struct schema_ref answer)
{
  json_auto_t *json = schema_render (input);
  json_auto_t *answered = remote_send (via, node, words, json);

  schema_parse (answer, answered);
  return answered != NULL;
}

void
structs_read_input (struct schema_ref input)
{
  schema_take (input, json_loadf (stdin, 0, NULL));
}

void
structs_show (struct schema_ref content)
{
  json_auto_t *json = schema_render (content);

  terminal_show_json (json);
}
