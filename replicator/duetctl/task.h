/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * task.h: records of create and delete commands that are not complete on both
 * nodes.  A record is durable before the first change, and is deleted after the
 * last one.  It has all that is needed to repeat the command.
 */
#ifndef DUET_DUETCTL_TASK_H
#define DUET_DUETCTL_TASK_H

#include <jansson.h>
#include <stdbool.h>

#include "conf/conf.h"

/* A volume can have both, if the other node has not deleted the old volume of
 * this name yet.  The deletion comes first.
 */
enum task_kind { TASK_DELETE, TASK_CREATE, TASK_KINDS };

/* Returns the record, or NULL if there is none.  An invalid record counts as an
 * empty one.
 */
json_t *task_read (const char *volume, enum task_kind kind);
bool task_exists (const char *volume, enum task_kind kind);
/* Writes the record durably.  The caller keeps TASK.  Returns false after a
 * message.
 */
bool task_write (const char *volume, enum task_kind kind, const json_t *task);
void task_end (const char *volume, enum task_kind kind);

/* Does a volume that the other node still has to delete use this PORT? */
bool task_has_port (unsigned port);

/* Finds the next volume in FOLDER with a record.  Returns false after the last
 * one.
 */
bool task_next (DIR *folder, char volume[CONF_VOLUME], enum task_kind *kind);

/* Locks the volume, so that only one duetctl at a time works on it.  Waits for
 * the other one to end.  FIRST: the user has started the command on this node.
 * Otherwise the time limit is short, because the first node waits for this one.
 * Returns a file descriptor, which the caller closes, or -1 after a message.
 */
int task_lock (const char *volume, bool first);

#endif /* DUET_DUETCTL_TASK_H */
