/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rename.c: gives a volume another name, on one node after the other.
 *
 * The files of the volume are renamed one by one, the configuration last.  The
 * rename counts when the first node ends its task (task.h).  Until then, the
 * caller knows the volume by its old name, as does a guest's configuration.  So
 * an interrupted rename is undone.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "duetctl/host/await.h"
#include "duetctl/status/clients.h"
#include "delete.h"
#include "name-lock.h"
#include "duetctl/host/left-files.h"
#include "duetctl/host/metadata.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/task.h"
#include "duetctl/host/files.h"
#include "duetctl/run/request.h"
#include "base/fileio.h"

enum { CONNECT_MS = 10000 };

/* May a file with the ending END get the path TO? */
static bool
is_free (const char *to, const char *end)
{
  return strcmp (end, ".img" SUMS_ENDING) == 0 || access (to, F_OK) == -1;
}

/* Renames one of the volume's files in FOLDER from request->name to
 * request->new_name.  END is the suffix of both names, for example ".conf".
 * Returns false after printing an error.
 */
static bool
move (const char *folder, const char *end, const struct volume_request *request)
{
  const char *from = files_text ("%s/%s%s", folder, request->name, end);
  const char *to = files_text ("%s/%s%s", folder, request->new_name, end);

  /* On a disk that has failed, a file may exist although access fails. */
  if ((access (from, F_OK) == -1 && errno == ENOENT) ||
      (is_free (to, end) && fileio_rename (from, to) == 0))
    return true;
  return fail_with (false, "cannot rename %s to %s: %s", from, to,
                    access (to, F_OK) == 0 ? "the file already exists"
                                           : strerror (errno));
}

/* A dry run of move(): if the file exists under its old name, checks that the
 * new name is free.  Returns false after printing an error.
 */
static bool
check_target (const char *folder, const char *end,
              const struct volume_request *request)
{
  const char *from = files_text ("%s/%s%s", folder, request->name, end);
  const char *to = files_text ("%s/%s%s", folder, request->new_name, end);

  if (access (from, F_OK) == -1 || is_free (to, end))
    return true;
  return fail_with (
    false, "%s already exists: remove it, or choose another name.", to);
}

/* Calls ACTION for each data or state file whose path depends on the volume's
 * name, until ACTION fails.  A path that is set by file=, meta= or proxy-state=
 * does not depend on the name.
 */
static bool
for_each_file (const struct volume_request *request,
               const struct volume_conf *conf,
               bool (*action) (const char *folder, const char *end,
                               const struct volume_request *request))
{
  char pool[POOL_PATH];
  bool ok = true;

  pools_data_folder (conf, pools_of_volume (conf), pool);
  /* On a host without a copy, such files are left from a deleted volume. */
  if (conf_find (conf, "file") == NULL && !conf_is_elsewhere (conf) &&
      !left_files_has (conf)) {
    if (conf_find (conf, "meta") == NULL)
      ok = action (pool, ".img.duet", request) &&
        action (pool, ".img" SUMS_ENDING, request) &&
        action (pool, ".img.snapshots", request);
    ok = ok && action (pool, ".img", request);
  }
  if (ok && conf_find (conf, "proxy-state") == NULL)
    ok = action (PROXY_FOLDER, ".state", request) &&
      action (PROXY_FOLDER, ".state.turn", request);
  return ok;
}

static bool
move_volume (const struct volume_request *request,
             const struct volume_conf *conf)
{
  if (!for_each_file (request, conf, move))
    return false;
  /* Delete the proxy's lock file and spare files, the only files of the proxy
   * that still have the old name.  The proxy creates new ones, so the rename
   * continues even if this deletion fails.
   */
  if (conf_find (conf, "proxy-state") == NULL)
    delete_default_proxy_state (request->name);
  return metadata_rename (request->name, request->new_name) &&
    move (conf_folder (), ".conf", request);
}

/* Returns false after printing an error. */
static bool
check_pool (const struct volume_conf *conf)
{
  return left_files_has (conf) ||
    pool_check_mounted (conf, pools_of_volume (conf));
}

/* Refuses the rename if a task of KIND is pending for NAME, because "duetctl
 * finish" would work on the wrong volume.  Returns false after printing an
 * error.
 */
static bool
check_no_task (const char *name, enum task_kind kind)
{
  if (!task_exists (name, kind))
    return true;
  return fail_with (false, "%s%s %s: run duetctl finish %s first.", name,
                    kind == TASK_RENAME || kind == TASK_ROLLBACK ? ":" : " is",
                    task_describe (kind), name);
}

/* The same rename may replace its own task. */
static bool
check_no_tasks (const struct volume_request *request)
{
  AUTO (task_rename, task) = task_content_rename (request->name);
  bool is_repeated = strcmp (task.new_name, request->new_name) == 0;

  return (is_repeated || check_no_task (request->name, TASK_RENAME)) &&
    check_no_task (request->name, TASK_CREATE) &&
    check_no_task (request->name, TASK_DELETE) &&
    check_no_task (request->name, TASK_ROLLBACK) &&
    check_no_task (request->new_name, TASK_RENAME) &&
    check_no_task (request->new_name, TASK_CREATE) &&
    check_no_task (request->new_name, TASK_DELETE);
}

/* Checks that the volume can be renamed on this node.  Returns false after
 * printing an error.
 */
static bool
check_here (const struct volume_request *request,
            const struct volume_conf *conf)
{
  if (is_volume (request->new_name))
    return fail_with (false,
                      "%s: there is a volume of this name: choose another one.",
                      request->new_name);
  return check_no_tasks (request) && check_pool (conf) &&
    for_each_file (request, conf, check_target);
}

/* -------------------------------------------------------------------- undo */

static bool
write_task (const char *name, const struct task_rename *task)
{
  return task_write (name, TASK_RENAME, AS (task_rename, task));
}

/* A node that is enabled and fails to start has a problem of its own. */
static bool
restore_units (const char *name, const struct task_rename *task)
{
  const char *attach[] = { ATTACH_UNIT (name), NULL };

  if (task->runs && units_start (name) != EXIT_OK && !units_are_enabled (name))
    return false;
  return !task->attaches || units_set_enabled (attach, true);
}

static bool
undo_here (const char *name, struct task_rename *task)
{
  struct volume_request back = { .name = task->new_name, .new_name = name };
  CLEANUP_CONF struct volume_conf *conf = NULL;
  bool done;

  if (!task->is_here)
    return true;
  conf = volume_read_conf (is_volume (name) ? name : back.name);
  if (conf == NULL || (is_volume (name) && is_volume (back.name)))
    return fail_with (
      false,
      "%s: its rename to %s cannot be undone.  Exactly one of these "
      "names must have a valid configuration: duetctl check",
      name, back.name);
  if (units_has_systemd () && clients_exist_here (back.name))
    return fail_with (false,
                      "%s: its interrupted rename to %s cannot be undone, "
                      "because a client uses the new name.  Stop that client, "
                      "and run: duetctl finish",
                      name, back.name);
  done = check_pool (conf) && units_stop (back.name) &&
    move_volume (&back, conf) && restore_units (name, task);
  task->is_here = false;
  return done && write_task (name, task);
}

/* Returns the exit status, or PEER_LOST. */
static int
undo_on_peer (const char *name, const struct task_rename *task)
{
  const struct conf_node *peer = &task->peer.node;
  const char *via = task->peer.via;
  const struct volume_request back = { task->new_name, .new_name = name };
  int status = request_run (via, peer, REQ_RENAME, AS (volume_request, &back));

  /* The other node may have refused, because another volume has the name. */
  if (status == EXIT_NO_VOLUME ||
      (status == EXIT_REFUSED && volume_is_on_peer (via, peer, name, false)))
    return EXIT_OK;
  return status;
}

/* Undoes the task of the old name NAME.  Returns the exit status, or PEER_LOST.
 */
static int
undo (const char *name, struct task_rename *task, bool on_peer)
{
  int status = undo_here (name, task) ? EXIT_OK : EXIT_REFUSED;

  if (status == EXIT_OK && task->peer.via != NULL) {
    if (!on_peer)
      return status;
    status = undo_on_peer (name, task);
  }
  if (status == EXIT_OK)
    task_end (name, TASK_RENAME);
  return status;
}

int
rename_undo (const char *name, bool on_peer)
{
  AUTO (strings, names) = task_list (TASK_RENAME);
  int status = EXIT_OK;

  vector_foreach (one, names) {
    const char *old = *one;
    AUTO (task_rename, task) = task_content_rename (old);

    if (status == EXIT_OK && task.exists &&
        (strcmp (old, name) == 0 || strcmp (task.new_name, name) == 0))
      status = undo (old, &task, on_peer);
  }
  return status;
}

/* ------------------------------------------------------------------- locks */

/* Locks in alphabetical order, so that a rename and its reverse cannot block
 * each other.  Returns false after printing an error.
 */
static bool
lock_names (int *lower, int *upper, const char *a, const char *b,
            const char *via, bool first)
{
  int order = strcmp (a, b);

  *lower = name_lock (order < 0 ? a : b, via, first);
  if (*lower == -1 || order == 0)
    return *lower != -1;
  *upper = name_lock (order < 0 ? b : a, via, first);
  return *upper != -1;
}

int
rename_finish (const char *name)
{
  AUTO (task_rename, task) = task_content_rename (name);
  CLEANUP_CLOSE int lower = -1, upper = -1;

  if (!lock_names (&lower, &upper, name,
                   conf_is_volume (task.new_name) ? task.new_name : name,
                   task.peer.via, true))
    return EXIT_REFUSED;
  return rename_undo (name, true);
}

/* ------------------------------------------------------------- the command */

/* Renames the volume on this node, after it has noted that in TASK. */
static int
rename_here (const struct volume_request *request,
             const struct volume_conf *conf, struct task_rename *task)
{
  const char *name = request->name;

  task->is_here = true;
  /* In a cluster, a host without a copy has only the proxy's socket. */
  task->runs = (conf->key != 0 && conf_is_elsewhere (conf)) ||
    units_is_enabled (NODE_UNIT (name)) || units_is_active (NODE_UNIT (name));
  task->attaches = units_is_enabled (ATTACH_UNIT (name));
  return write_task (name, task) && units_stop (name) &&
      move_volume (request, conf)
    ? units_start (request->new_name)
    : EXIT_REFUSED;
}

/* Checks that the volume has no client.  PEER is the other node, or NULL.
 * Returns false after printing an error.
 */
static bool
check_unused (const struct volume_request *request,
              const struct volume_conf *conf, const struct conf_node *peer)
{
  struct client_query clients = { request->name, conf, peer, request->peer_via,
                                  request->second && conf->key != 0 };
  enum peer_answer answer = peer != NULL
    ? request_reach (request->peer_via, peer)
    : PEER_READY;

  if (answer == PEER_AWAY)
    complain ("%s cannot be reached.  Nothing was changed.", peer->name);
  else if (answer == PEER_REFUSES)
    complain ("Nothing was changed.");
  return answer == PEER_READY && clients_check_none (&clients);
}

static int
rename_there (const struct volume_request *request,
              const struct conf_node *peer)
{
  int status = request_run (request->peer_via, peer, REQ_RENAME,
                            AS (volume_request, request));

  if (status == PEER_LOST)
    complain ("%s: the connection to %s was lost.  When that host is back, run "
              "the same command again.",
              request->name, peer->name);
  else if (status != EXIT_OK && status != EXIT_NO_VOLUME)
    complain ("%s: not renamed on %s.  Nothing was changed on this node.",
              request->name, peer->name);
  return status;
}

/* Undoes a rename that has failed with STATUS. */
static void
give_up (const char *name, struct task_rename *task, int status)
{
  if (status != PEER_LOST && undo (name, task, true) == EXIT_OK)
    complain ("%s keeps its name.  Fix the error, and run the same command "
              "again.",
              name);
  else {
    complain ("%s: the rename is not undone yet.  duetctl finish does that in "
              "the background.",
              name);
    task_finish_later ();
  }
}

/* Renames the volume on PEER, unless it is NULL, and then on this node. */
static int
rename_both (const struct volume_request *request,
             const struct volume_conf *conf, const struct conf_node *peer)
{
  struct task_rename task = { .exists = true, .new_name = request->new_name };
  int status = EXIT_OK;

  if (peer != NULL) {
    task.peer = (struct task_peer){ request->peer_via, *peer };
    status = write_task (request->name, &task) ? rename_there (request, peer)
                                               : EXIT_REFUSED;
  }
  if (status == EXIT_OK || status == EXIT_NO_VOLUME)
    status = rename_here (request, conf, &task);
  /* If the other node has refused, it has undone its own steps. */
  if (status == PEER_LOST || (status != EXIT_OK && task.is_here))
    give_up (request->name, &task, status);
  else
    task_end (request->name, TASK_RENAME);
  return status;
}

/* Are the nodes in sync, and do both know of each snapshot? */
static bool
has_two_copies (const char *name)
{
  AUTO (node_status, status) = volume_ask_status (name, NULL);

  return await_two_copies (&status.state);
}

/* If this node has the new name already, renames the volume only on the other
 * one.
 */
static int
rename_checked (const struct volume_request *request,
                const struct volume_conf *conf)
{
  const struct conf_node *other = request->second ? NULL
                                                  : volume_other_node (conf);
  const struct conf_node *peer = request->peer_via != NULL ? other : NULL;
  bool is_here = is_volume (request->name);
  bool was_healthy = peer != NULL && has_two_copies (request->name);
  int status = EXIT_NO_VOLUME;

  if ((is_here && !check_here (request, conf)) ||
      !check_unused (request, conf, peer))
    return EXIT_REFUSED;
  if (is_here)
    status = rename_both (request, conf, peer);
  else if (peer != NULL)
    status = rename_there (request, peer);
  /* Until the nodes have reconnected, the volume would count as degraded. */
  if (status == EXIT_OK && was_healthy) {
    struct node_status last = AWAIT (.volume = request->new_name,
                                     .is_over = await_two_copies,
                                     .limit_ms = CONNECT_MS);

    node_status_clear (&last);
  }
  if (status == EXIT_OK && !request->second) {
    printf ("%s: its name is %s now\n", request->name, request->new_name);
    if (other != NULL && peer == NULL)
      printf ("Run the same command on %s.\n", other->name);
  }
  return status;
}

static int
rename_locked (const struct volume_request *request)
{
  const char *name = request->name;
  CLEANUP_CONF struct volume_conf *conf = NULL;
  int status;

  if (rename_undo (name, false) != EXIT_OK ||
      rename_undo (request->new_name, false) != EXIT_OK)
    return EXIT_REFUSED;
  conf = is_volume (name) ? conf_files_read (name)
                          : volume_read_conf (request->new_name);
  /* A pending deletion would not find the first node's copy by its new name. */
  if (conf == NULL &&
      (is_volume (name) ||
       (request->second && !check_no_task (name, TASK_DELETE))))
    return EXIT_REFUSED;
  status = conf != NULL ? rename_checked (request, conf) : EXIT_NO_VOLUME;
  if (status == EXIT_NO_VOLUME && (conf == NULL || !request->second))
    volume_report_missing (name);
  return status;
}

int
rename_volume (const struct volume_request *request)
{
  CLEANUP_CLOSE int lower = -1, upper = -1;

  if (!names_check_new (request->new_name))
    return EXIT_USAGE;
  if (!conf_is_volume (request->name) ||
      strcmp (request->name, PAIR_NAME) == 0) {
    volume_report_missing (request->name);
    return EXIT_NO_VOLUME;
  }
  if (!lock_names (&lower, &upper, request->name, request->new_name,
                   request->peer_via, !request->second))
    return EXIT_REFUSED;
  return rename_locked (request);
}
