/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * delete.c: deletes the units and the configuration of a volume, and its data
 * if the user wants that.
 *
 * First, the command writes its task file (task.h).  Then it deletes the volume
 * on this node, and after that on the other node.  Finally, it removes the task
 * file.  Each step can be repeated.  If the other node cannot be reached, the
 * task file stays.  The name can be used again at once on this node.
 */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "duetctl/host/notice.h"
#include "duetctl/host/files.h"
#include "duetctl/host/metadata.h"
#include "base/fileio.h"
#include "duetctl/status/clients.h"
#include "duetctl/record/record.h"
#include "create.h"
#include "delete.h"
#include "deleted.h"
#include "name-lock.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/task.h"
#include "duetctl/run/request.h"

/* Shows what is about to be deleted, before the user is asked to confirm. */
static void
show_volume (const struct volume_request *request,
             const struct client_query *clients)
{
  CLEANUP_FREE char *file = volume_file (request->name, clients->conf);
  AUTO (node_status, status) = volume_ask_status (request->name, clients->conf);

  if (status.exists)
    printf ("%s: %s, %s\n", request->name, SIZE_OF (status.size_bytes),
            format_or_dash (status.state_name));
  else
    printf ("%s: does not run here\n", request->name);
  clients_show (clients);
  printf ("Its systemd units and its configuration are removed%s.\n"
          "Its data, %s, %s.\n",
          request->peer_via != NULL ? " on both nodes" : " on this node", file,
          request->data ? "is deleted" : "stays");
}

/* Deletes the file whose path is START followed by END, unless it is a device.
 * START may be NULL.  Returns false after printing an error.
 */
static bool
delete_file (const char *start, const char *end)
{
  if (start == NULL || strncmp (start, "/dev/", 5) == 0)
    return true;

  const char *path = files_text ("%s%s", start, end);
  int error = fileio_remove (path) == 0 ? 0 : errno;

  /* A read-only file system refuses to delete even a missing file. */
  return error == 0 || (error == EROFS && access (path, F_OK) == -1) ||
    fail_with (false, "%s: %s", path, strerror (error));
}

bool
delete_proxy_state (const char *path)
{
  static const char *const ends[] = { "", ".new", ".turn", ".turn.new",
                                      ".lock" };
  bool deleted = true;

  for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++)
    deleted &= delete_file (path, ends[i]);
  return deleted;
}

bool
delete_default_proxy_state (const char *name)
{
  return delete_proxy_state (files_text (PROXY_FOLDER "/%s.state", name));
}

static bool
is_snapshot_file (const char *name)
{
  const char *end = strrchr (name, '.');

  return strcmp (name, "index") == 0 ||
    (end != NULL &&
     (strcmp (end, ".old") == 0 || strcmp (end, ".new") == 0 ||
      strcmp (end, ".limit") == 0 || strcmp (end, ".stamp") == 0 ||
      strcmp (end, ".twin") == 0));
}

/* Deletes the snapshot folder PATH.  Files that a node did not create are left
 * alone, and the folder then stays as well.  So does a mount point.  Returns
 * false after printing an error.
 */
static bool
delete_snapshots (const char *path)
{
  DIR *folder = opendir (path);
  const struct dirent *entry;
  bool deleted = true;

  if (folder == NULL)
    return errno == ENOENT
      ? delete_file (path, "")
      : fail_with (false, "%s: %s", path, strerror (errno));
  while (deleted && (entry = readdir (folder)) != NULL)
    deleted = !is_snapshot_file (entry->d_name) ||
      unlinkat (dirfd (folder), entry->d_name, 0) == 0 ||
      fail_with (false, "%s/%s: %s", path, entry->d_name, strerror (errno));
  closedir (folder);
  if (!deleted || fileio_remove (path) == 0)
    return deleted;
  if ((errno != ENOTEMPTY && errno != EBUSY) || fileio_commit (path) == -1)
    return fail_with (false, "%s: %s", path, strerror (errno));
  printf ("%s stays, because it has other files or is a mount point.\n", path);
  return true;
}

/* The metadata is last, because it shows whose files these are. */
bool
delete_copy (const struct volume_conf *conf, const char *file)
{
  const char *meta = conf_value (conf, "meta");
  const char *beside = meta != NULL ? meta : file;

  if (beside != NULL && !delete_snapshots (files_text ("%s.snapshots", beside)))
    return false;
  return delete_file (file, "") && delete_file (file, SUMS_ENDING) &&
    delete_file (meta, ".sums") && delete_file (file, ".duet") &&
    delete_file (meta, "");
}

bool
delete_data (const char *name, const char *file)
{
  return delete_copy (NULL, file) && delete_default_proxy_state (name) &&
    metadata_forget (name);
}

static bool
loses_nothing (const char *name, const struct volume_conf *conf,
               const char *file)
{
  AUTO (task_creation, begun) = task_content_creation (name);
  struct leftover found = { .is_begun = begun.exists,
                            .keeps = begun.keeps,
                            .use = existing_data_use (conf, file) };

  return leftover_is_disposable (&found);
}

bool
delete_from_host (const char *name, const char *file, bool *with_data)
{
  CLEANUP_FREE char *path = conf_path (name);
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

  *with_data = *with_data || loses_nothing (name, conf, file);
  if (!pool_check_mounted (conf, pools_of_volume (conf)) || !units_stop (name))
    return false;
  if (*with_data &&
      (!delete_copy (conf, file) || !delete_default_proxy_state (name) ||
       !delete_proxy_state (conf_value (conf, "proxy-state"))))
    return false;
  if (!*with_data)
    deleted_keep_settings (conf, file);
  if ((path != NULL && !files_delete (path)) || !metadata_forget (name))
    return false;
  task_end (name, TASK_CREATE);
  return true;
}

int
delete_here (const char *name, const char *file, bool with_data)
{
  if (!delete_from_host (name, file, &with_data))
    return EXIT_REFUSED;
  printf ("%s: deleted%s\n", name,
          with_data ? "" : files_text ("; %s is still there", file));
  return EXIT_OK;
}

/* ------------------------------------------------------------ the command */

/* Can VOLUME.conf have chosen another place than the default for the files? */
static bool
may_name_place (const char *name)
{
  CLEANUP_FREE char *path = conf_path (name);
  CLEANUP_FREE char *text = conf_files_text (path);

  return text == NULL || strstr (text, "in-pool") != NULL ||
    strstr (text, "file=") != NULL || strstr (text, "meta=") != NULL;
}

/* Checks that the files of the volume NAME can be found.  If its configuration
 * is invalid, CONF is NULL, and only the default place is known.  A file there
 * can be the last copy of an earlier volume of this name.
 */
static bool
check_place (const char *name, const struct volume_conf *conf)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  CLEANUP_FREE char *file = volume_file (name, NULL);

  if (conf != NULL || !is_volume (name) ||
      (!may_name_place (name) && (pair != NULL || !is_volume (PAIR_NAME)) &&
       file != NULL && access (file, F_OK) == 0))
    return pool_check_mounted (conf, pools_of_volume (conf));
  conf_free (conf_files_read (name));
  return fail_with (false,
                    "%s: its data cannot be found without a valid "
                    "configuration.  Correct the error first.",
                    name);
}

/* Is this the volume to delete, and not a newer one of the same name? */
static bool
is_requested_volume (const struct volume_request *request,
                     const struct volume_conf *conf, const char *file)
{
  char id[ID_TEXT];

  if (request->unused && existing_data_use (conf, file) == USE_SERVED)
    return false;
  return request->ids == NULL || !existing_volume_id (conf, file, id) ||
    strstr (request->ids, id) != NULL;
}

/* Deletes the volume on the second node, at the request of the first one. */
static int
delete_second (const struct volume_request *request,
               const struct volume_conf *conf)
{
  CLEANUP_FREE char *file = volume_file (request->name, conf);
  struct client_query clients = { .volume = request->name, .conf = conf };
  int status = EXIT_NO_VOLUME;

  /* A first node without this volume may have it under the new name. */
  if (request->ids == NULL && task_exists (request->name, TASK_RENAME))
    return fail_with (EXIT_REFUSED, "%s: %s: run duetctl finish %s first.",
                      request->name, task_describe (TASK_RENAME),
                      request->name);
  if (conf == NULL && is_volume (request->name) &&
      !check_place (request->name, conf))
    return EXIT_REFUSED;
  if (file != NULL &&
      (is_volume (request->name) || task_exists (request->name, TASK_CREATE)) &&
      is_requested_volume (request, conf, file))
    status = !request->if_unused || clients_check_none (&clients)
      ? delete_here (request->name, file, request->data)
      : EXIT_REFUSED;
  task_end (request->name, TASK_DELETE);
  return status;
}

bool
delete_check_clients (const struct volume_request *request,
                      const struct client_query *clients)
{
  return !request->if_unused || clients_check_none (clients) ||
    fail_with (false,
               "To end its clients and delete it anyway: duetctl delete %s%s "
               "--force",
               request->name, request->data ? " --data" : "");
}

/* Asks the user, and checks the clients, as far as the options demand. */
static bool
may_delete (const struct volume_request *request,
            const struct client_query *clients)
{
  if (!check_place (request->name, clients->conf))
    return false;
  if (!request->confirmed) {
    show_volume (request, clients);
    if (!terminal_confirm ("Delete it?"))
      return false;
  }
  return delete_check_clients (request, clients);
}

static int
delete_first (const struct volume_request *request,
              const struct volume_conf *conf, const struct conf_node *peer)
{
  struct client_query clients = { request->name, conf, peer, NULL,
                                  request->is_fenced };
  enum peer_answer answer = PEER_READY;
  int status = EXIT_REFUSED;

  if (request->peer_via == NULL && record_retires_this_host ())
    peer = NULL;
  if (request->peer_via != NULL && peer != NULL)
    answer = request_reach (request->peer_via, peer);
  if (answer == PEER_READY)
    clients.peer_via = request->peer_via;
  if (answer == PEER_REFUSES || !may_delete (request, &clients))
    return fail_with (status, "%s: nothing was changed.", request->name);
  AUTO (task_deletion, task) = delete_make_task (request, conf, peer);
  struct notice notice = { JOB_DELETE, request->name, .via = clients.peer_via };

  notice_begin (&notice);
  if (task.exists &&
      task_write (request->name, TASK_DELETE, AS (task_deletion, &task)))
    status = delete_carry_out (request->name, &task, answer == PEER_AWAY);
  notice_end (&notice, status == EXIT_OK);
  if (status == EXIT_OK && peer != NULL && task.peer.via == NULL)
    printf ("Run the same command on %s, unless this host is retired.\n",
            peer->name);
  return status == PEER_LOST ? EXIT_OK : status;
}

/* Deletes a volume that exists only on the other node.  An interrupted command
 * can leave such a volume behind.
 */
static int
delete_there (const struct volume_request *request,
              const struct conf_node *peer)
{
  struct client_query clients = { request->name, NULL, peer, request->peer_via,
                                  request->is_fenced };
  const struct volume_request there = { request->name, .data = request->data };
  bool ready = peer != NULL && request->peer_via != NULL &&
    request->confirmed && request_reach (request->peer_via, peer) == PEER_READY;

  if (ready && !may_delete (request, &clients))
    return EXIT_REFUSED;
  if (!ready ||
      request_run (request->peer_via, peer, REQ_DELETE,
                   AS (volume_request, &there)) != EXIT_OK) {
    volume_report_missing (request->name);
    return EXIT_NO_VOLUME;
  }
  return EXIT_OK;
}

static int
delete_locked (const struct volume_request *request)
{
  const char *name = request->name;
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  /* While the other host is away, a creation writes a file with one node. */
  const struct conf_node *peer = volume_other_node (
    conf != NULL && !task_exists (name, TASK_CREATE) ? conf : pair);

  if (request->second)
    return delete_second (request, conf);
  if (is_volume (name) || task_exists (name, TASK_DELETE) ||
      task_exists (name, TASK_CREATE))
    return delete_first (request, conf, peer);
  return delete_there (request, peer);
}

int
delete_volume (const struct volume_request *request)
{
  /* For a user, a missing volume is an ordinary error.  The other node
   * needs a separate exit status for it.
   */
  int absent = request->second ? EXIT_NO_VOLUME : EXIT_REFUSED;

  if (!conf_is_volume (request->name) ||
      strcmp (request->name, PAIR_NAME) == 0) {
    volume_report_missing (request->name);
    return absent;
  }
  CLEANUP_CLOSE int lock = name_lock (request->name, request->peer_via,
                                      !request->second);
  int status = lock != -1 ? rename_undo (request->name, false) : EXIT_REFUSED;
  if (status == EXIT_OK)
    status = delete_locked (request);
  return status == EXIT_NO_VOLUME ? absent : status;
}
