/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * create.c: creates a volume on both nodes of the pair.
 *
 * The command can recover from a power failure after any of its steps:
 *
 *   write the task file (task.h)
 *   write the configuration, with free ports, and copy the --from image, if any
 *   do the same on the other node, and start its units
 *   start the units here; the nodes connect, and the volume can be used
 *   delete the task file
 *
 * Until the nodes are connected, a repeated command starts from the beginning.
 * After that a client may have written to the volume, and a repeated command
 * only does the missing steps.  If the other node cannot be reached, the volume
 * has one copy, and the task file stays until the other node has its copy.
 */
#include <fcntl.h>
#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "duetctl/host/await.h"
#include "duetctl/host/files.h"
#include "base/clock.h"
#include "base/fileio.h"
#include "conf/exposure.h"
#include "create.h"
#include "delete.h"
#include "duetctl/host/pool.h"
#include "duetctl/output/waiting.h"
#include "duetctl/run/reach.h"
#include "duetctl/status/clients.h"
#include "duetctl/host/task.h"
#include "duetctl/run/request.h"
#include "base/values.h"
#include "image-file.h"
#include "name-lock.h"
#include "net/time-limits.h"

enum {
  POLL_MS = 20,
  CONNECT_MS = 10000, /* how long to wait for the nodes to connect */
  SERVE_MS = 60000,   /* how long to wait until the volume serves */
  UNDO_MS = 10000,    /* with --timeout: limit for the deletion on the peer */
};

/* ------------------------------------------------------------------- checks */

static uint64_t
create_get_size (const struct creation *creation)
{
  uint64_t size = 0;

  values_size (creation->request->size, &size);
  return size;
}

static bool
lacks_data (const struct creation *creation)
{
  return access (creation->file, F_OK) == -1 && errno == ENOENT;
}

bool
create_check_request (const struct volume_request *request)
{
  const struct conf_option *size = option_find (&node_table, "size");
  char why[OPTION_ERROR];
  uint64_t bytes;

  if (!names_check_new (request->name))
    return false;
  if (option_parse (size, request->size, &bytes, why) &&
      option_is_in_range (size, bytes, why))
    return true;
  return fail_with (false, "%s: %s; for example 256G.", request->size, why);
}

/* Returns false after printing an error. */
static bool
prepare_pool (const struct creation *creation)
{
  if (strcmp (creation->pool, POOL_DEFAULT) == 0 ||
      pools_find (creation->pair, creation->pool) != NULL)
    return pool_prepare_folder (creation->pair, creation->pool);
  return fail_with (false,
                    "--pool=%s: %s has no such pool.  See: duetctl pool list",
                    creation->pool, creation->pair->path);
}

/* The file is sparse, so free space is no limit.  The node reports any error
 * of a pool in which no file can be created.
 */
bool
create_check_size (const struct creation *creation)
{
  char folder[POOL_PATH];
  CLEANUP_CLOSE int fd = open (
    pool_root (creation->pair, creation->pool, folder),
    O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

  if (fd == -1 || ftruncate (fd, (off_t) create_get_size (creation)) == 0 ||
      errno != EFBIG)
    return true;
  return fail_with (false,
                    "%s: the file system of %s allows no file of %s.  Choose a "
                    "smaller size, or a pool on XFS or ZFS.",
                    creation->request->name, folder, creation->request->size);
}

bool
create_find_size (const struct volume_request *request, char size[VALUES_TEXT])
{
  struct image image;

  if (!image_open (request->from, request->format, &image))
    return false;
  bool is_empty = image.size == 0;

  values_size_text (image.size, size);
  image_close (&image);
  return !is_empty ||
    fail_with (false, "--from=%s holds a disk of 0 bytes.", request->from);
}

/* Returns false after printing an error. */
static bool
open_image (struct creation *creation)
{
  const struct volume_request *request = creation->request;
  struct image *image = &creation->image;
  char text[VALUES_TEXT];

  if (request->from == NULL)
    return true;
  if (!image_open (request->from, request->format, image))
    return false;
  if (image->size <= create_get_size (creation))
    return image_check (request->from, image);
  return fail_with (
    false, "--from=%s holds a disk of %s: make the volume as large, or larger.",
    request->from, values_size_text (image->size, text));
}

/* ---------------------------------------------------------- the first start */

/* Connects to the volume once through this machine's proxy.  That selects the
 * first primary, which snapshots and resizes need.  With clients=any, the proxy
 * also needs this connection before it can fail over (docs/dev/architecture.md,
 * "Who may serve").
 */
void
create_use_once (const char *name)
{
  uint64_t until_ms = clock_ms () + SERVE_MS;
  struct nbd_handle *nbd = nbd_create ();
  const char *path = files_text (PROXY_SOCKET, name);

  if (nbd == NULL)
    return;
  if (nbd_aio_connect_unix (nbd, path) == 0)
    while (nbd_aio_is_connecting (nbd) > 0 && clock_ms () < until_ms &&
           !run_timed_out () && nbd_poll (nbd, POLL_MS) != -1)
      ;
  if (nbd_aio_is_ready (nbd) > 0)
    nbd_shutdown (nbd, 0);
  else
    complain ("%s: cannot connect: journalctl -u duetproxy@%s shows why.", path,
              name);
  nbd_close (nbd);
}

/* Waits until both nodes are connected, or until the only node serves.  Returns
 * the exit status.
 */
static int
await_peer (const struct creation *creation)
{
  const char *name = creation->request->name;
  bool own_limit = creation->request->timeout_ms != 0;

  waiting_set_step ("waiting for both copies of %s", name);
  AUTO (node_status,
        status) = AWAIT (.volume = name, .is_over = await_current,
                         .limit_ms = own_limit ? AWAIT_NO_LIMIT : SERVE_MS,
                         .obeys_timeout = true);
  bool ready = await_current (&status.state);

  if (ready && creation->pair->node_count == CONF_NODES && !creation->alone) {
    create_use_once (name);
    node_status_clear (&status);
    status = volume_ask_status (name, NULL);
  }
  if (ready && !creation->alone)
    printf ("%s: %s: %s\n", name, format_or_dash (status.state_name),
            REASON_OF (&status));
  else if (!ready)
    complain ("%s: its node was started and does not serve: %s.", name,
              REASON_OF (&status));
  return ready ? EXIT_OK : EXIT_TIMEOUT;
}

/* Rewrites the configuration of a volume that may run, and starts its units.
 * Its clients wait in the proxy meanwhile.  Returns the exit status.
 */
static int
reconfigure (struct creation *creation)
{
  const char *name = creation->request->name;
  bool is_in_use = units_has_systemd () && clients_exist_here (name);

  if (!(is_in_use ? units_halt_node (name) : units_stop (name)) ||
      !new_conf_rewrite (creation))
    return EXIT_REFUSED;
  int status = units_start (name);

  if (status == EXIT_OK && is_in_use && !units_reload_proxy_patiently (name))
    return EXIT_REFUSED;
  return status;
}

/* Starts the node without a peer, so that it serves at once.  After that,
 * writes the configuration with both nodes.
 */
static int
start_alone (struct creation *creation)
{
  const char *name = creation->request->name;
  int status = EXIT_REFUSED;

  if (creation->request->keep && lacks_data (creation))
    return fail_with (EXIT_UNREACHABLE,
                      "%s: %s cannot be reached, and only that host may have "
                      "the data.  Start it, and run the command again.",
                      name, creation->pair->nodes[1 - creation->me].name);
  creation->alone = true;
  if (new_conf_rewrite (creation) && units_start (name) == EXIT_OK)
    status = await_peer (creation);
  creation->alone = false;
  return status == EXIT_OK ? reconfigure (creation) : status;
}

/* ---------------------------------------------------------------- the peer */

static const struct conf_node *
peer_of (const struct creation *creation)
{
  return &creation->pair->nodes[1 - creation->me];
}

static bool
is_on_peer (const struct creation *creation)
{
  return !creation->request->second && creation->request->peer_via != NULL &&
    creation->pair->node_count == CONF_NODES;
}

/* Creates the volume with the port offset creation->number on the other node.
 * With ATTEMPT, the other node prints no message if the ports are in use.
 */
static int
create_on_peer (const struct creation *creation, bool attempt)
{
  const struct volume_request *request = creation->request;
  const struct conf_node *peer = peer_of (creation);
  struct volume_request there = *request;
  int status;

  there.number = creation->number;
  there.attempt = attempt;
  /* If the deletion of an earlier volume with this name is still pending,
   * complete it first, on both nodes.
   */
  status = delete_resume (request->name, true);
  if (status != EXIT_OK)
    return status;
  status = request_run (request->peer_via, peer, REQ_CREATE,
                        AS (volume_request, &there));
  if (status != EXIT_OK && status != EXIT_TAKEN && status != PEER_LOST)
    complain ("%s: not created on %s (%s %s).", request->name, peer->name,
              request->peer_via, reach_address (peer));
  return status;
}

/* Finds a port offset whose ports are free on both nodes, and creates the
 * volume on the other node.  Returns the exit status, or PEER_LOST.
 */
static int
create_on_both (struct creation *creation)
{
  bool any_number = creation->request->number < 0;
  int status;

  while ((status = create_on_peer (creation, any_number)) == EXIT_TAKEN &&
         any_number) {
    creation->number++;
    status = new_conf_write (creation);
    if (status != EXIT_OK)
      return status;
  }
  return status == EXIT_TAKEN ? EXIT_REFUSED : status;
}

static int
defer_peer (const struct creation *creation)
{
  const char *peer = peer_of (creation)->name;

  printf (
    "%s: %s cannot be reached.  The volume can be used, with one copy, and %s "
    "gets its copy\n"
    "when it is back.\n",
    creation->request->name, peer, peer);
  task_finish_later ();
  return EXIT_OK;
}

static void
show_second_step (const struct creation *creation)
{
  const struct volume_request *request = creation->request;

  printf ("%s: this node waits for %s.  Run this there, as root:\n"
          "  duetctl create %s %s --number=%ld%s%s%s\n",
          request->name, peer_of (creation)->name, request->name, request->size,
          creation->number, request->keep ? " --keep" : "",
          request->pool != NULL ? " --pool=" : "",
          request->pool != NULL ? request->pool : "");
}

/* ----------------------------------------------------------- a new volume */

/* Writes the task file from which the command can be repeated (task.h).  Call
 * this before the first change.
 */
static bool
write_task (const struct creation *creation)
{
  const struct volume_request *request = creation->request;
  const struct task_creation task = {
    .exists = true,
    .size = request->size,
    .from = creation->image.path,
    .format = request->format,
    .pool = request->pool,
    .peer_via = request->peer_via,
    .settings = request->settings,
    .number = request->number,
    .keeps = request->keep,
    .is_second = request->second,
  };

  if (task.from != NULL && !g_utf8_validate (task.from, -1, NULL))
    return fail_with (false, "--from=%s: its path is not in UTF-8.  Rename it.",
                      request->from);
  return task_write (request->name, TASK_CREATE, AS (task_creation, &task));
}

/* Deletes what this command has created on this node, except its task file.
 * The configuration is last, because without it the data would block the name.
 * If the node still runs or its data stays, returns false after printing an
 * error.
 */
static bool
undo_creation (const struct creation *creation)
{
  const char *name = creation->request->name;

  if (units_stop (name) &&
      (creation->keeps_data || delete_data (name, creation->file)) &&
      files_delete (creation->path))
    return true;
  return fail_with (false,
                    "%s: the incomplete volume is still there.  To cancel it: "
                    "duetctl delete %s",
                    name, name);
}

bool
create_import (struct creation *creation)
{
  char what[IMAGE_CONTENTS];

  if ((creation->image.path == NULL && !open_image (creation)) ||
      !image_import (&creation->image, creation->file,
                     create_get_size (creation)))
    return false;
  creation->wrapped = image_file_is_wrapped (creation->file, what);
  return true;
}

/* Copies the image to the volume's data.  Returns the exit status. */
static int
import (struct creation *creation)
{
  return creation->request->from == NULL ||
      (create_import (creation) &&
       (!creation->wrapped || new_conf_rewrite (creation)))
    ? EXIT_OK
    : EXIT_REFUSED;
}

/* Ends the task after a failure, and deletes the volume on the other node.  A
 * kept copy there counts as used, so only its id allows that deletion.
 */
static void
cancel_task (const struct creation *creation, bool undo_here)
{
  const struct volume_request *request = creation->request;
  char id[ID_TEXT];
  bool planned = creation->may_be_on_peer &&
    delete_plan_on_peer (creation,
                         existing_volume_id (NULL, creation->file, id) ? id
                                                                       : NULL);

  if (!undo_here || undo_creation (creation))
    task_end (request->name, TASK_CREATE);
  run_set_timeout (request->timeout_ms != 0 ? UNDO_MS : 0);
  if (planned)
    delete_resume (request->name, true);
}

/* Deletes the volume on both nodes after a failure. */
static void
abort_creation (const struct creation *creation)
{
  const struct volume_request *request = creation->request;

  if (run_was_interrupted ())
    complain ("%s: %s; the incomplete volume is deleted.", request->name,
              run_timed_out () ? "the time limit is over" : "interrupted");
  run_release_signals ();
  run_set_timeout (0);
  /* Stop the node before reading its volume id, which identifies the volume to
   * delete on the peer.  A running node could still connect to its peer and get
   * an id after the read.
   */
  units_stop (request->name);
  cancel_task (creation, true);
}

/* An earlier volume may have left its metadata and the state of its proxy.  An
 * interrupted purge leaves the metadata too, and no node starts on that alone.
 */
static bool
delete_remains (const struct creation *creation)
{
  if (!creation->request->keep)
    return delete_data (creation->request->name, creation->file);
  return !lacks_data (creation) || delete_copy (NULL, creation->file);
}

/* Creates the volume on both nodes.  Sets *AWAY if the other node cannot be
 * reached.  Returns the exit status.
 */
static int
create_and_start (struct creation *creation, bool *away)
{
  const struct volume_request *request = creation->request;
  int status = delete_remains (creation) ? new_conf_write (creation)
                                         : EXIT_REFUSED;

  if (status == EXIT_OK)
    status = import (creation);
  if (status == EXIT_OK && is_on_peer (creation) && !*away) {
    status = create_on_both (creation);
    creation->may_be_on_peer |= status == EXIT_OK || status == PEER_LOST;
    *away = status == PEER_LOST;
    if (*away)
      status = EXIT_OK;
  }
  if (status == EXIT_OK && !run_was_interrupted ())
    status = *away ? start_alone (creation) : units_start (request->name);
  if (status == EXIT_OK && !run_was_interrupted ())
    return status;
  if (run_timed_out ())
    status = EXIT_TIMEOUT;
  abort_creation (creation);
  return status == EXIT_OK ? EXIT_REFUSED : status;
}

static int
create_from_scratch (struct creation *creation)
{
  const struct volume_request *request = creation->request;
  bool away = creation->peer_is_away;
  int status;

  if (run_timed_out ()) {
    complain ("%s: the time limit is over; nothing was created.",
              request->name);
    cancel_task (creation, false);
    return EXIT_TIMEOUT;
  }
  if (!existing_check_free (creation) || !create_check_size (creation) ||
      !open_image (creation) || !write_task (creation)) {
    cancel_task (creation, false);
    return EXIT_REFUSED;
  }
  creation->keeps_data = request->keep;
  run_catch_signals ();
  status = create_and_start (creation, &away);
  run_release_signals ();
  if (status != EXIT_OK)
    return status;
  if (is_on_peer (creation) || creation->pair->node_count < CONF_NODES) {
    status = await_peer (creation);
    if (status != EXIT_OK && request->timeout_ms != 0)
      abort_creation (creation);
    else if (status != EXIT_OK)
      complain ("%s stays, and serves when the cause is fixed.  To cancel it: "
                "duetctl delete %s",
                request->name, request->name);
    else if (away)
      return defer_peer (creation);
  }
  else if (!request->second)
    show_second_step (creation);
  if (status == EXIT_OK)
    task_end (request->name, TASK_CREATE);
  return status;
}

/* ------------------------------------------------ an interrupted command */

/* Has the other node the task file (task.h) of a creation with this name? */
static bool
peer_has_begun (const struct creation *creation)
{
  const struct remote_target peer = { .via = creation->request->peer_via,
                                      .node = peer_of (creation),
                                      .is_quiet = true };
  CLEANUP_FREE char *answer = remote_script (
    &peer, "[ ! -e \"$1\" ] || echo exists",
    WORDS (
      files_text ("%s/%s.creating", conf_folder (), creation->request->name)),
    LIMIT_SSH_LOGIN_MS);

  return answer != NULL && answer[0] != '\0';
}

/* Completes the command on the other node, after either node lost power. */
static int
finish_on_peer (struct creation *creation)
{
  const char *name = creation->request->name;
  uint64_t until_ms = clock_ms () + CONNECT_MS;
  int status;

  if (!is_on_peer (creation) || units_is_connected (name))
    return EXIT_OK;
  if (creation->peer_is_away)
    return PEER_LOST;
  status = create_on_peer (creation, false);
  /* The creation may have failed only because the volume already exists on the
   * other node.  That node may still be starting, so wait for it to connect.
   */
  while (status != EXIT_OK && status != PEER_LOST && clock_ms () < until_ms) {
    if (units_is_connected (name))
      return EXIT_OK;
    run_sleep_ms (POLL_MS);
  }
  if (status == EXIT_REFUSED && peer_has_begun (creation))
    complain (
      "%s: each host may have created its own volume of this name while "
      "the other was away.  Then save the data of one, and run on its "
      "host: duetctl delete %s --data --peer-via=none",
      name, name);
  return status == EXIT_TAKEN ? EXIT_REFUSED : status;
}

/* Completes an interrupted "duetctl create" that had already connected the
 * nodes.  A client may have used the volume since then.  So the volume is kept,
 * instead of being deleted and created from scratch.
 */
static int
resume_creation (struct creation *creation, const struct volume_conf *conf)
{
  const char *name = creation->request->name;
  int status;

  creation->conf_written = true;
  creation->number = (long) conf->link_port - (long) creation->pair->link_port;
  status = conf->node_count != creation->pair->node_count
    ? reconfigure (creation)
    : units_start (name);
  if (status == EXIT_OK)
    status = finish_on_peer (creation);
  if (status == PEER_LOST)
    return defer_peer (creation);
  if (status == EXIT_OK)
    status = await_peer (creation);
  if (status == EXIT_OK)
    task_end (name, TASK_CREATE);
  return status;
}

/* Runs "duetctl finish" on the other node, because the same create may have
 * been started and interrupted there.  Returns false after printing an error if
 * that node refuses the login.
 */
static bool
let_peer_finish (struct creation *creation)
{
  const struct volume_request *request = creation->request;
  const char *words[] = { "finish", request->name, NULL };
  enum peer_answer peer;

  if (!is_on_peer (creation))
    return true;
  peer = request_reach (request->peer_via, peer_of (creation));
  creation->peer_is_away = peer == PEER_AWAY;
  /* Skip this step in "duetctl finish", or each node would wait for the other.
   */
  if (peer == PEER_READY && !task_is_finishing ()) {
    bool has_begun = peer_has_begun (creation);

    creation->peer_has_finished = remote_run_quietly (request->peer_via,
                                                      peer_of (creation),
                                                      words) == EXIT_OK &&
      has_begun;
  }
  return peer != PEER_REFUSES;
}

static int
create_locked (struct creation *creation, const struct existing *before)
{
  const char *name = creation->request->name;
  struct existing now;
  int status = rename_undo (name, false);

  /* Perhaps an old volume of this name was not deleted completely. */
  if (status == EXIT_OK)
    status = delete_resume (name, false);
  if (status != EXIT_OK)
    return status;
  now = existing_find_volume (creation);
  if (now.in_other_pool) {
    complain ("%s: there is a volume of this name in another pool.  Choose "
              "another name, or delete that volume.",
              name);
    status = EXIT_REFUSED;
  }
  else if (existing_is_repeated (creation, before, &now))
    status = resume_creation (creation, now.conf);
  else if (now.exists && !existing_is_unfinished (creation, &now)) {
    new_conf_report_volume_exists (creation);
    status = EXIT_REFUSED;
  }
  else {
    creation->keeps_data = creation->request->keep || now.keep;
    creation->may_be_on_peer = now.begun && is_on_peer (creation);
    status = (!now.exists && !now.begun) || undo_creation (creation)
      ? create_from_scratch (creation)
      : EXIT_REFUSED;
  }
  conf_free (now.conf);
  return status;
}

/* ----------------------------------------------------------- entry points */

static int
create (struct creation *creation)
{
  const struct volume_request *request = creation->request;
  struct existing before = existing_find_volume (creation);
  CLEANUP_CLOSE int lock = -1;
  int status = EXIT_REFUSED;

  /* Take the lock only after let_peer_finish: the other node may run duetctl on
   * this node, and that process needs the lock.
   */
  if (let_peer_finish (creation))
    lock = name_lock (request->name,
                      creation->peer_is_away ? NULL : request->peer_via,
                      !request->second);
  /* Meanwhile, another command may have completed or deleted the volume. */
  if (lock != -1 && task_is_finishing () &&
      !task_exists (request->name, TASK_CREATE))
    status = EXIT_OK;
  else if (lock != -1)
    status = create_locked (creation, &before);
  conf_free (before.conf);
  return status;
}

int
create_volume (const struct volume_request *request)
{
  struct creation creation = {
    .request = request,
    .pool = request->pool != NULL ? request->pool : POOL_DEFAULT,
    .number = request->number >= 0 ? request->number : 0,
  };
  char host[CONF_HOST], why[CONF_ERROR];
  int status = EXIT_REFUSED;

  if (!create_check_request (request))
    return EXIT_USAGE;
  creation.pair = conf_files_read_pair ();
  if (creation.pair == NULL)
    return status;
  creation.me = conf_this_node (creation.pair, host);
  creation.path = conf_path (request->name);
  creation.file = volume_file_in_pool (request->name, creation.pair,
                                       creation.pool);
  if (creation.me == -1)
    complain ("%s", nodes_explain_unlisted (creation.pair, why));
  else if (conf_is_cluster (creation.pair))
    complain ("the pair has become a cluster.  Run the command again.");
  else if (exposure_is_refused (creation.pair))
    complain ("%s: " EXPOSURE_REFUSAL ".", creation.pair->path);
  else if (creation.path != NULL && creation.file != NULL &&
           conf_files_check_places (creation.pair) && prepare_pool (&creation))
    status = create (&creation);
  image_close (&creation.image);
  conf_free (creation.pair);
  free (creation.path);
  free (creation.file);
  return status;
}

/* Completes an interrupted creation on the second node, if its configuration is
 * written.  The first node may never repeat the command, because the nodes can
 * connect before the task ends.  If it does, it replaces an unused volume.
 */
static int
finish_second (const char *name)
{
  CLEANUP_CLOSE int lock = task_lock (name, true);

  if (lock == -1 ||
      (task_exists (name, TASK_CREATE) && is_volume (name) &&
       units_start (name) != EXIT_OK))
    return EXIT_REFUSED;
  task_end (name, TASK_CREATE);
  return EXIT_OK;
}

int
create_finish (const char *name)
{
  AUTO (task_creation, begun) = task_content_creation (name);
  struct volume_request request = {
    .name = name,
    .size = begun.size,
    .from = begun.from,
    .format = begun.format,
    .pool = begun.pool,
    .settings = begun.settings,
    .peer_via = begun.peer_via,
    .keep = begun.keeps,
    .second = begun.is_second,
    .number = begun.number,
  };
  int status = EXIT_OK;

  if (request.second && request.from == NULL)
    status = finish_second (name);
  else if (request.size != NULL)
    status = create_volume (&request);
  return status;
}
