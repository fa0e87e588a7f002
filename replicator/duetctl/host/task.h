/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * task.h: a task is a command that is not complete on both nodes.
 *
 * The files in /etc/duet record what should exist on a host.  A command that
 * needs several steps first writes a task file there, and deletes it after the
 * last step is durable.  "duetctl finish" makes the host match these files.  It
 * runs at each boot, and completes or undoes each task.
 *
 * Without a task, the links of systemd decide whether a unit starts.  So
 * "systemctl disable" keeps its meaning.
 */
#ifndef DUET_DUETCTL_TASK_H
#define DUET_DUETCTL_TASK_H

#include "base/lists.h"
#include "conf/conf.h"
#include "task-content.h"

/* "duetctl finish" works on the tasks in this order.  One name can have tasks
 * of several kinds.  For example, a volume is deleted and created again before
 * the other node has carried out the deletion.  Tasks that belong to no volume
 * have the name PAIR_NAME.
 */
enum task_kind {
  TASK_RENAME,
  TASK_POOL,
  TASK_DELETE,
  TASK_CREATE,
  TASK_PLACE,
  TASK_ROLLBACK,
  TASK_APPLY,
  TASK_WITNESS,
  TASK_MIRROR, /* these two have the name of a mirror */
  TASK_PROMOTE,
  TASK_KINDS
};

/* Says what is missing, for example "not yet created on both nodes". */
const char *task_describe (enum task_kind kind);

/* Returns false if there is no task.  An invalid file is an empty task. */
bool task_read (const char *volume, enum task_kind kind,
                struct schema_ref task);
bool task_exists (const char *volume, enum task_kind kind);
/* Writes the task file durably.  Returns false after
 * printing an error.
 */
bool task_write (const char *volume, enum task_kind kind,
                 struct schema_ref task);
void task_end (const char *volume, enum task_kind kind);

/* Does PORT belong to a volume whose deletion is pending on the other node? */
bool task_has_port (unsigned port);

/* Returns the names that have a task of KIND. */
struct strings task_list (enum task_kind kind);

#define TASK_LOCK_PATH(volume) files_text ("/run/duetctl-%s.lock", volume)

/* Locks the volume against other duetctl processes, and waits if it is locked.
 * FIRST is true on the node where the user has typed the command.  On the
 * second node the wait is short, because the first node waits for the result.
 * The wait for the pair has no limit, because its commands can take hours.
 * Returns a file descriptor, which the caller closes, or -1 after printing an
 * error.
 */
int task_lock (const char *volume, bool first);
bool task_is_locked (const char *volume);

/* "duetctl finish" calls this first. */
void task_begin_finishing (void);
/* Returns true if the current command is "duetctl finish". */
bool task_is_finishing (void);
/* Starts `duetctl finish` in the background.  It runs until the other node is
 * back.
 */
void task_finish_later (void);

#endif /* DUET_DUETCTL_TASK_H */
