/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * structs.h: writes a struct that has a table (base/schema.h).  Each function
 * behaves like the one that its comment names.
 */
#ifndef DUET_DUETCTL_STRUCTS_H
#define DUET_DUETCTL_STRUCTS_H

#include "base/lists.h"
#include "files.h"
#include "task.h"

/* files_save and files_publish.  NO_STRUCT deletes the file. */
bool structs_save (const char *path, struct schema_ref content);
bool structs_publish (const char *path, struct schema_ref content);
/* task_write. */
bool structs_write_task (const char *volume, enum task_kind kind,
                         struct schema_ref task);
/* remote_send.  Returns false if there is no answer. */
bool structs_send (const char *via, const struct conf_node *node,
                   const char *const *words, struct schema_ref input,
                   struct schema_ref answer);
/* Reads what structs_send has sent to this process. */
void structs_read_input (struct schema_ref input);
/* terminal_show_json. */
void structs_show (struct schema_ref content);

#endif /* DUET_DUETCTL_STRUCTS_H */
