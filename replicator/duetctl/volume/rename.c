/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rename.c: gives a volume another name, on one node after the other.
 *
 * The files of the volume are renamed one by one, the configuration last.
 * After an interruption, the same command on either node renames the files that
 * still have the old name.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "duetctl/status/clients.h"
#include "delete.h"
#include "pool.h"
#include "duetctl/run.h"
#include "task.h"
#include "duetctl/duetctl.h"
#include "base/fileio.h"

/* Renames one of the volume's files in FOLDER from request->name to
 * request->new_name.  END is the suffix of both names, for example ".conf".
 * Returns false after printing an error.
 */
static bool
move (const char *folder, const char *end, const struct volume_request *request)
{
  char *from = NULL, *to = NULL;
  bool moved = asprintf (&from, "%s/%s%s", folder, request->name, end) != -1 &&
    asprintf (&to, "%s/%s%s", folder, request->new_name, end) != -1;

  if (moved) {
    moved = access (from, F_OK) == -1 ||
      (access (to, F_OK) == -1 && rename (from, to) == 0 &&
       fileio_sync_folder (to) == 0);
    if (!moved)
      complain ("cannot rename %s to %s: %s", from, to,
                access (to, F_OK) == 0 ? "the file already exists"
                                       : strerror (errno));
  }
  free (from);
  free (to);
  return moved;
}

/* A dry run of move(): if the file exists under its old name, checks that the
 * new name is free.  Returns false after printing an error.
 */
static bool
check_target (const char *folder, const char *end,
              const struct volume_request *request)
{
  char from[PATH_MAX], to[PATH_MAX];

  snprintf (from, sizeof from, "%s/%s%s", folder, request->name, end);
  snprintf (to, sizeof to, "%s/%s%s", folder, request->new_name, end);
  if (access (from, F_OK) == -1 || access (to, F_OK) == -1)
    return true;
  complain ("%s already exists: remove it, or choose another name.", to);
  return false;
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
  if (conf_find (conf, "file") == NULL) {
    if (conf_find (conf, "meta") == NULL)
      ok = action (pool, ".img.duet", request) &&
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
  return move (conf_folder (), ".conf", request);
}

/* Refuses the rename if a create or delete command for NAME is still pending,
 * because "duetctl finish" would repeat that command after the rename.  Returns
 * false after printing an error.
 */
static bool
check_no_task (const char *name)
{
  bool creating = task_exists (name, TASK_CREATE);

  if (!creating && !task_exists (name, TASK_DELETE))
    return true;
  complain ("%s is not yet %s on both nodes: run duetctl finish %s first.",
            name, creating ? "created" : "deleted", name);
  return false;
}

/* Checks that the volume can be renamed on this node.  Returns false after
 * printing an error.
 */
static bool
check_here (const struct volume_request *request,
            const struct volume_conf *conf)
{
  if (is_volume (request->new_name)) {
    complain ("%s: there is a volume of this name: choose another one.",
              request->new_name);
    return false;
  }
  return check_no_task (request->name) && check_no_task (request->new_name) &&
    pool_check_mounted (conf, pools_of_volume (conf)) &&
    for_each_file (request, conf, check_target);
}

/* Renames the volume on this node.  Returns EXIT_NO_VOLUME if the old name does
 * not exist.  If an interrupted command has renamed it already, starts the
 * units of the new name.
 */
static int
rename_here (const struct volume_request *request)
{
  char error[CONF_ERROR], *path = conf_path (request->name);
  struct volume_conf *conf;
  int status = EXIT_REFUSED;

  if (!is_volume (request->name)) {
    free (path);
    if (is_volume (request->new_name))
      units_start (request->new_name);
    return EXIT_NO_VOLUME;
  }
  conf = conf_read (path, error);
  if (conf == NULL)
    complain ("%s", error);
  else if (check_here (request, conf) && units_stop (request->name)) {
    if (move_volume (request, conf))
      status = units_start (request->new_name);
    else
      /* If the node were restarted under the volume's old name, it would create
       * new, empty files.
       */
      complain ("%s stays stopped on this node, because some of its files may "
                "have the new name: fix the error, and run the same command "
                "again.",
                request->name);
  }
  conf_free (conf);
  free (path);
  return status;
}

/* Checks that the volume has no client.  PEER is the other node, or NULL.
 * Returns false after printing an error.
 */
static bool
check_unused (const struct volume_request *request,
              const struct volume_conf *conf, const struct conf_node *peer)
{
  struct client_query clients = { request->name, conf, peer,
                                  request->peer_via };
  enum peer_answer answer = peer != NULL
    ? run_reach_peer (request->peer_via, peer)
    : PEER_READY;

  if (answer == PEER_AWAY)
    complain ("%s cannot be reached.  Nothing was changed.", peer->name);
  else if (answer == PEER_REFUSES)
    complain ("Nothing was changed.");
  return answer == PEER_READY && clients_check_none (&clients);
}

/* Renames the volume on PEER, unless it is NULL, and then on this node. */
static int
rename_locked (const struct volume_request *request,
               const struct volume_conf *conf, const struct conf_node *peer)
{
  const char *words[] = { "rename", request->name, request->new_name,
                          "--second", NULL };
  int there = EXIT_NO_VOLUME, here;

  if ((is_volume (request->name) && !check_here (request, conf)) ||
      !check_unused (request, conf, peer))
    return EXIT_REFUSED;
  if (peer != NULL)
    there = run_on_peer (request->peer_via, peer, words);
  if (there == PEER_LOST) {
    complain ("%s: the connection to %s was lost.  The volume may have its new "
              "name there.  Run the same command again.",
              request->name, peer->name);
    return there;
  }
  if (there != EXIT_OK && there != EXIT_NO_VOLUME) {
    complain ("%s: not renamed on %s.  Nothing was changed on this node.",
              request->name, peer->name);
    return there;
  }
  here = rename_here (request);
  return here == EXIT_NO_VOLUME ? there : here;
}

int
rename_volume (const struct volume_request *request)
{
  struct volume_conf *conf;
  const struct conf_node *peer;
  int status = EXIT_NO_VOLUME, lock;

  if (!names_check_new (request->new_name))
    return EXIT_USAGE;
  conf = volume_read_conf (is_volume (request->name) ? request->name
                                                     : request->new_name);
  peer = request->second ? NULL : volume_other_node (conf);
  if (conf != NULL) {
    lock = task_lock (request->name, !request->second);
    status = lock == -1
      ? EXIT_REFUSED
      : rename_locked (request, conf, request->peer_via != NULL ? peer : NULL);
    if (lock != -1)
      close (lock);
  }
  if (status == EXIT_NO_VOLUME && (conf == NULL || !request->second))
    volume_report_missing (request->name);
  if (status == EXIT_OK && !request->second) {
    printf ("%s: its name is %s now\n", request->name, request->new_name);
    if (peer != NULL && request->peer_via == NULL)
      printf ("Run the same command on %s.\n", peer->name);
  }
  conf_free (conf);
  return status;
}
