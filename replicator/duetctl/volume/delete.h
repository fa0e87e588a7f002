/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * delete.h: deletes a volume.
 *
 *   delete.c       the command, and its work on this node
 *   delete-task.c  the steps on both nodes, which can be repeated
 */
#ifndef DUET_DUETCTL_DELETE_H
#define DUET_DUETCTL_DELETE_H

#include "duetctl/host/task-content.h"
#include "volumes.h"

/* Deletes the state file of volume NAME in PROXY_FOLDER, and the files that the
 * proxy has created beside it.  Returns false after printing an error.
 */
bool delete_default_proxy_state (const char *name);
/* The same for the state file PATH. */
bool delete_proxy_state (const char *path);

/* Deletes the data FILE with its snapshots and metadata.  No other function
 * deletes a copy.  CONF may be NULL.  Returns false after printing an error.
 */
bool delete_copy (const struct volume_conf *conf, const char *file);
/* The same, and the state of the proxy of the volume NAME. */
bool delete_data (const char *name, const char *file);
/* Removes the volume's units and configuration from this node, along with any
 * task file that an unfinished create has left.  Also deletes the data if
 * *WITH_DATA or leftover_is_disposable is true, and stores whether it did.
 * Returns false after printing an error.
 */
bool delete_from_host (const char *name, const char *file, bool *with_data);
/* The same, and prints the result.  Returns the exit status. */
int delete_here (const char *name, const char *file, bool with_data);

struct client_query;

/* Refuses a volume that is in use, unless the user has given --force.  Returns
 * false after printing an error.
 */
bool delete_check_clients (const struct volume_request *request,
                           const struct client_query *clients);

/* Builds the task (task.h) for this deletion, including the remaining steps of
 * an earlier deletion.  The caller writes the task before the first change.
 * PEER may be NULL.  The caller clears the result.  After an error, which is
 * printed, the result does not exist.
 */
struct task_deletion delete_make_task (const struct volume_request *request,
                                       const struct volume_conf *conf,
                                       const struct conf_node *peer);
/* Carries out the remaining steps of TASK.  Returns the exit status, or
 * PEER_LOST after printing an error.
 */
int delete_carry_out (const char *name, struct task_deletion *task,
                      bool peer_is_away);
/* Completes an interrupted deletion of a volume of this name, on both nodes if
 * ON_PEER is true.
 */
int delete_resume (const char *name, bool on_peer);
/* Like delete_resume on both nodes, but takes the lock of NAME. */
int delete_finish (const char *name);

struct creation;

/* After a failed creation, writes the task that deletes the volume on the other
 * node if the volume has this ID.  If ID is NULL, the task only deletes a
 * volume that was never used.  Returns true if it has written the task.
 */
bool delete_plan_on_peer (const struct creation *creation, const char *id);

#endif /* DUET_DUETCTL_DELETE_H */
