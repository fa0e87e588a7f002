/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rollback.c: changes the volume back to the content of a snapshot.
 *
 * Only the ranges that were written after the snapshot are restored.  The
 * command writes the old content to the primary, like any other client, so both
 * nodes get it (restore.c).
 *
 * Before the first write, it creates a snapshot of the present volume, so that
 * the rollback can be undone.  It also tells the nodes that a rollback has
 * begun.  They then serve no other client until the command reports its end,
 * even after a crash or a takeover.  An interrupted rollback resumes when the
 * same command is run again, or by "duetctl finish" (task.h).  That run
 * compares the data before it writes.
 */
#include <fnmatch.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/clock.h"
#include "duetctl/host/await.h"
#include "duetctl/host/location.h"
#include "duetctl/host/task.h"
#include "exportname.h"
#include "restore.h"
#include "snapshot.h"
#include "wire.h"

enum {
  NAME = 64,
  CHANGE_BYTES = 64 * 1024, /* granularity of a list of changes */
  LEAVE_MS = 3000,          /* how long to wait for clients to disconnect */
  START_MS = 15000,         /* how long to wait for the nodes after a boot */
  POLL_MS = 100,
  MIB = 1024 * 1024,
};

#define SAFETY "before-rollback-"

struct rollback {
  const char *socket;
  const struct nbd_reader_backup_options *options;
  bool force;         /* run even if other clients are connected */
  char id[SIZE_TEXT]; /* id of the snapshot at the node on SOCKET */
  struct restore_job job;
  struct byte_ranges left_out; /* the ranges that no node could read */
  /* Name of the safety snapshot, with which the rollback can be undone; "":
   * none.
   */
  char safety[NAME];
  bool resumes;     /* continues an interrupted rollback */
  bool has_clients; /* other clients are connected, which --force allows */
  uint64_t size;    /* size of the volume before the rollback */
  uint64_t snapshot_size;
};

/* ------------------------------------------------------------- the nodes */

/* Like snapshot_open_at, at any node that has the export.  Sets job.uri.
 * If ID is not NULL, the export must be the snapshot with this id.
 */
static struct nbd_handle *
open_export (struct rollback *rollback, const char *start, const char *id)
{
  const struct nbd_reader_backup_options *options = rollback->options;
  bool another = false;

  for (unsigned i = 0; i < options->from_count; i++) {
    struct nbd_handle *nbd = snapshot_open_at (options->from[i], start,
                                               options->name);

    rollback->job.uri = options->from[i];
    if (nbd != NULL && (id == NULL || nbd_reader_is_snapshot (nbd, id)))
      return nbd;
    another |= nbd != NULL;
    nbd_close (nbd);
  }
  complain ("no node serves \"%s%s\": %s", start, options->name,
            another ? "the node has another snapshot of that name"
                    : nbd_reader_connect_error ());
  return NULL;
}

/* Finds the ID of the snapshot NAME.  Returns false unless there is just one.
 */
static bool
find_id (const char *path, const char *name, char id[SIZE_TEXT], int *status)
{
  AUTO (snapshot_list, found) = snapshot_list (path, name, status);

  if (!found.exists)
    return false;
  snprintf (id, SIZE_TEXT, "%s",
            found.items.count > 0 ? found.items.at[0].id : "");
  *status = EXIT_REFUSED;
  if (found.items.count == 0)
    complain ("there is no snapshot \"%s\": duetctl snapshot list %s", name,
              complain_volume ());
  else if (found.items.count > 1)
    complain ("there are two snapshots \"%s\", one on each node.  duetctl "
              "snapshot list %s\nshows the id of each: use that instead of the "
              "name, or delete one.",
              name, complain_volume ());
  return found.items.count == 1;
}

static bool
has_no_clients (const struct node_state *node)
{
  return node->connections == 0;
}

/* A client that has just disconnected is still counted briefly. */
static struct node_status
ask_without_clients (const struct rollback *rollback, int *status)
{
  struct node_status node = ask_for_status (rollback->socket, status);

  if (rollback->force || node.state.connections == 0)
    return node;
  node_status_clear (&node);
  AUTO (node_status, last) = AWAIT (.control = rollback->socket,
                                    .is_over = has_no_clients,
                                    .limit_ms = LEAVE_MS);

  return ask_for_status (rollback->socket, status);
}

/* Checks that this node serves and that no other client can write. */
static bool
check_idle (struct rollback *rollback, int *status)
{
  AUTO (node_status, node) = ask_without_clients (rollback, status);
  bool has_clients = node.state.connections > 0;

  if (!node.exists)
    return false;
  rollback->has_clients |= has_clients;
  rollback->resumes = node.state.is_rolling_back;
  if (rollback->size == 0)
    rollback->size = node.size_bytes;
  *status = EXIT_REFUSED;
  if (!node.state.is_in_charge && ask_allows_role_change ()) {
    *status = ASK_NOT_PRIMARY;
    return false;
  }
  /* After the first check, a change of roles is an error of this rollback. */
  ask_allow_role_change (false);
  if (!node.state.is_in_charge)
    return fail_with (
      false, "run the command on the node that serves.  This one is %s: %s.",
      format_or_dash (node.state_name), REASON_OF (&node));
  if (!has_clients || rollback->force)
    return true;
  CLEANUP_FREE char *clients = lists_join (node.clients, ", ");

  return fail_with (false,
                    "clients are connected%s%s.  Unmount the volume and "
                    "disconnect them,\nor use --force.",
                    clients[0] != '\0' ? ": " : "", clients);
}

/* Tells the node that a rollback to NAME has begun, or that it has ended if
 * NAME is "".  From then on, the volume has SIZE bytes.
 */
static bool
send_rollback (const struct rollback *rollback, const char *name, uint64_t size,
               int *status)
{
  *status = ask_to (rollback->socket, snapshot_rollback_request (name, size));
  return *status == EXIT_OK;
}

/* --------------------------------------------------- the safety snapshot */

static bool
make_safety (struct rollback *rollback, int *status)
{
  struct timespec now;
  struct tm local;
  size_t length;

  clock_gettime (CLOCK_REALTIME, &now);
  if (localtime_r (&now.tv_sec, &local) == NULL)
    return false;
  length = strftime (rollback->safety, NAME, SAFETY "%Y-%m-%dT%H%M%S", &local);
  snprintf (rollback->safety + length, NAME - length, ".%03ld",
            now.tv_nsec / 1000000);
  *status = ask_to (rollback->socket,
                    snapshot_request ("create", rollback->safety));
  if (*status == EXIT_OK)
    return true;
  complain ("The volume is unchanged.  A rollback first creates a snapshot of\n"
            "the present content, so that it can be undone.");
  return false;
}

/* Finds the safety snapshot of the interrupted rollback: the newest one. */
static bool
find_safety (struct rollback *rollback, int *status)
{
  AUTO (snapshot_list, all) = snapshot_list (rollback->socket, NULL, status);

  vector_foreach (snapshot, all.items)
    if (strncmp (snapshot->name, SAFETY, strlen (SAFETY)) == 0)
      snprintf (rollback->safety, NAME, "%s", snapshot->name);
  return all.exists;
}

/* Also deletes those of earlier rollbacks, which may have been interrupted. */
static int
delete_safety (const char *path)
{
  int status;
  AUTO (snapshot_list, all) = snapshot_list (path, NULL, &status);

  vector_foreach (one, all.items)
    if (status == EXIT_OK && fnmatch (SAFETY "*T*.???", one->name, 0) == 0)
      status = ask_to (path, snapshot_request ("delete", one->id));
  return status;
}

/* Checks that no client has written since the safety snapshot was created.  If
 * the rollback has enlarged the volume, the added part is listed as a change.
 */
static bool
check_unchanged (const struct rollback *rollback, int *status)
{
  AUTO (snapshot_changes, changes) = snapshot_ask_changes (
    rollback->socket, rollback->safety, NULL, status);
  bool same = changes.exists &&
    (changes.ranges.count == 0 ||
     (rollback->snapshot_size > rollback->size &&
      changes.ranges.at[0].offset + CHANGE_BYTES > rollback->size));

  if (changes.exists && !same)
    complain ("a client has just written to the volume: disconnect it.");
  return same;
}

/* Creates or finds the safety snapshot, and begins the rollback.  From now on,
 * the nodes serve no other client, and the volume has the larger of both sizes.
 */
static bool
begin (struct rollback *rollback, int *status)
{
  const char *name = rollback->options->name;
  uint64_t size = MAX (rollback->size, rollback->snapshot_size);

  if (rollback->resumes)
    return find_safety (rollback, status) &&
      send_rollback (rollback, name, size, status);
  if (!make_safety (rollback, status))
    return false;
  if (send_rollback (rollback, name, size, status) &&
      (rollback->force ||
       (check_idle (rollback, status) && check_unchanged (rollback, status))))
    return true;
  send_rollback (rollback, "", rollback->size, status);
  ask_to (rollback->socket, snapshot_request ("delete", rollback->safety));
  *status = EXIT_REFUSED;
  return false;
}

/* --------------------------------------------------------------- writing */

/* The volume does not shrink while clients are connected. */
static uint64_t
final_size (const struct rollback *rollback)
{
  return MAX (rollback->snapshot_size,
              rollback->has_clients ? rollback->size : 0);
}

static bool
read_at_any_node (const struct rollback *rollback, uint8_t *buffer,
                  uint64_t length, uint64_t offset)
{
  const struct nbd_reader_backup_options *options = rollback->options;
  bool is_read = false;

  for (unsigned i = 0; i < options->from_count && !is_read; i++) {
    struct nbd_handle *nbd = snapshot_open_at (
      options->from[i], EXPORTNAME_SNAPSHOT, options->name);

    is_read = nbd != NULL && nbd_reader_is_snapshot (nbd, rollback->id) &&
      nbd_pread (nbd, buffer, length, offset, 0) == 0;
    if (nbd != NULL)
      nbd_shutdown (nbd, 0);
    nbd_close (nbd);
  }
  return is_read;
}

/* See struct restore_job.  A node that has a peer refuses "invalidate". */
static int
replace_damaged (void *opaque, uint8_t *buffer, uint64_t length,
                 uint64_t offset)
{
  struct rollback *rollback = opaque;
  const struct byte_range range = { offset, length };

  if (read_at_any_node (rollback, buffer, length, offset))
    return 1;
  if (ask_to (rollback->socket,
              REQUEST ("invalidate", .has_range = true, .offset = range.offset,
                       .length = range.length)) != EXIT_OK)
    return fail_with (-1,
                      "no node can read the snapshot at offset %" PRIu64
                      ".  Start both nodes, or choose another snapshot.",
                      offset);
  vector_add (&rollback->left_out, range);
  return 0;
}

static bool
restore_changes (struct rollback *rollback, int *status)
{
  AUTO (snapshot_changes, changes) = snapshot_ask_changes (
    rollback->socket, rollback->job.name, NULL, status);

  if (!changes.exists)
    complain ("the changes are unknown: comparing the whole volume.");
  rollback->job.replace = replace_damaged;
  rollback->job.opaque = rollback;
  if (!restore_run (&rollback->job, changes.exists ? &changes.ranges : NULL))
    return false;
  nbd_shutdown (rollback->job.volume, 0);
  return send_rollback (rollback, "", final_size (rollback), status);
}

static bool
roll_back (struct rollback *rollback, int *status)
{
  rollback->job.volume = open_export (rollback, EXPORTNAME_ROLLBACK, NULL);
  if (rollback->job.volume != NULL && restore_changes (rollback, status))
    return true;
  complain ("The rollback is incomplete.  Clients are refused\n"
            "until you run the same command again%s%s.",
            rollback->safety[0] != '\0' ? ", or go back to " : "",
            rollback->safety);
  *status = EXIT_REFUSED;
  return false;
}

static void
report_done (const struct rollback *rollback, bool can_undo)
{
  const char *name = rollback->options->name;
  CLEANUP_FREE char *ranges = snapshot_ranges_text (rollback->left_out,
                                                    SIZE_MAX);

  printf ("the volume is as it was at %s; %s were written back.\n", name,
          SIZE_OF (rollback->job.written));
  if (rollback->left_out.count > 0)
    complain ("the snapshot %s is damaged: %s.  Reads of these ranges of the "
              "volume fail until they are written.",
              name, ranges);
  if (final_size (rollback) < rollback->size)
    printf ("It has %s again, as at that time.\n",
            SIZE_OF (final_size (rollback)));
  else if (final_size (rollback) > rollback->snapshot_size)
    printf ("It keeps its size of %s, because clients are connected.\n",
            SIZE_OF (final_size (rollback)));
  if (can_undo && rollback->safety[0] != '\0' &&
      strcmp (rollback->safety, name) != 0)
    printf ("To undo that: duetctl snapshot rollback %s %s\n", rollback->safety,
            complain_volume ());
}

/* With NEEDS_TASK, writes the task before the first change.  The task stays as
 * long as the nodes may refuse clients.
 */
static int
run_locked (struct rollback_request *request, bool needs_task)
{
  struct rollback rollback = { .socket = request->socket,
                               .options = &request->options,
                               .job.name = request->options.name,
                               .force = request->force };
  int status = nbd_reader_find_nodes (&request->options, request->socket,
                                      request->volume);

  if (status == EXIT_OK && check_idle (&rollback, &status) &&
      find_id (request->socket, request->options.name, rollback.id, &status))
    rollback.job.snapshot = open_export (&rollback, EXPORTNAME_SNAPSHOT,
                                         rollback.id);
  if (rollback.job.snapshot != NULL) {
    /* Without room for the task, the rollback is still possible. */
    bool has_task = needs_task &&
      snapshot_write_task (request->volume, request->no_undo);
    bool is_pending = rollback.resumes;

    rollback.snapshot_size = (uint64_t) nbd_get_size (rollback.job.snapshot);
    if (begin (&rollback, &status))
      is_pending = !roll_back (&rollback, &status);
    if (status == EXIT_OK)
      report_done (&rollback, !request->no_undo);
    if (status == EXIT_OK && request->no_undo)
      status = delete_safety (request->socket);
    if (has_task && is_pending)
      task_finish_later ();
    else if (has_task)
      task_end (request->volume, TASK_ROLLBACK);
  }
  byte_ranges_clear (&rollback.left_out);
  nbd_close (rollback.job.snapshot);
  nbd_close (rollback.job.volume);
  nbd_reader_free_nodes (&request->options);
  return status;
}

int
rollback_run (struct rollback_request *request)
{
  CLEANUP_CLOSE int lock = -1;

  if (request->volume == NULL || !is_volume (request->volume) ||
      geteuid () != 0)
    return run_locked (request, false);
  lock = task_lock (request->volume, true);
  return lock != -1 ? run_locked (request, true) : EXIT_REFUSED;
}

/* Only a rollback that the nodes know as incomplete is resumed.  Otherwise,
 * clients may have written since.
 */
static int
resume (struct rollback_request *request)
{
  AUTO (node_status, node) = AWAIT (.control = request->socket,
                                    .is_over = await_current,
                                    .limit_ms = START_MS);
  int status;

  if (!await_current (&node.state))
    return fail_with (EXIT_UNREACHABLE,
                      "%s: the rollback waits until this copy is known to be "
                      "current.  See: duetctl status %s",
                      request->volume, request->volume);
  request->options.name = node.state.is_rolling_back ? node.snapshots.rollback
                                                     : NULL;
  if (request->options.name == NULL)
    return request->no_undo ? delete_safety (request->socket) : EXIT_OK;
  status = snapshot_serve_here (request->socket);
  return status == EXIT_OK ? run_locked (request, false) : status;
}

int
rollback_finish (const char *volume)
{
  CLEANUP_CLOSE int lock = task_lock (volume, true);
  int status = EXIT_OK;
  bool no_undo, has_task = snapshot_read_task (volume, &no_undo);
  CLEANUP_LOCATION struct location location = location_find (volume);
  CLEANUP_FREE char *socket = NULL;
  char name[CONF_VOLUME];

  if (lock == -1)
    return EXIT_REFUSED;
  complain_choose_volume (volume, NULL);
  if (has_task && is_volume (volume))
    socket = (location.is_here ? find_future_node : find_node) (volume, name);
  if (socket != NULL)
    status = resume (&(struct rollback_request){
      .socket = socket, .volume = volume, .no_undo = no_undo });
  else if (has_task && location.is_in_cluster)
    status = EXIT_UNREACHABLE;
  if (status == EXIT_OK)
    task_end (volume, TASK_ROLLBACK);
  return status;
}

/* --------------------------------------------------------------- dry run */

/* Is a list of changes void, from the snapshot NAME on? */
static bool
is_void_since (const char *path, const char *name)
{
  int ignored;
  AUTO (snapshot_list, all) = snapshot_list (path, NULL, &ignored);
  bool is_reached = false, is_void = false;

  vector_foreach (one, all.items) {
    is_reached |= snapshot_is (one, name);
    is_void |= is_reached && one->is_void;
  }
  return is_void;
}

/* Returns an upper limit of the bytes that a rollback adds to each host, or 0
 * if this node does not know the changes.  Each changed range needs room once:
 * either its data is copied to a snapshot, or it is a hole that gets data.
 */
static uint64_t
needed_bytes (const char *path, const char *name)
{
  AUTO (node_status, node) = ask_status_quietly (path);
  AUTO (snapshot_changes, changes) = {};
  uint64_t used = node.space.exists ? node.space.used_bytes : node.size_bytes;
  int ignored;

  complain_silence (true);
  if (!node.state.is_rolling_back && !is_void_since (path, name))
    changes = snapshot_ask_changes (path, name, NULL, &ignored);
  complain_silence (false);
  return least (snapshot_changed_bytes (&changes),
                used + node.snapshots.disk_bytes);
}

static bool
has_room (const char *host, uint64_t free_bytes, uint64_t bytes)
{
  if (free_bytes < bytes)
    complain ("the rollback needs up to %" PRIu64
              " MiB, and %s has space for %" PRIu64
              " MiB.  Delete other snapshots or disks first.",
              (bytes + MIB - 1) / MIB, host, free_bytes / MIB);
  return free_bytes >= bytes;
}

/* Returns what the VOLUMES need on the disk that has the COPY of LOCATION.
 * VOLUMES has the bytes for each name.
 */
static uint64_t
bytes_on (const struct location *location, int copy, struct counts volumes)
{
  uint64_t bytes = MIB;

  vector_foreach (needed, volumes) {
    CLEANUP_LOCATION struct location other = location_find (needed->key);

    if (location_copy_on (&other, location->hosts[copy]->name) != -1 &&
        strcmp (pools_of_volume (other.conf),
                pools_of_volume (location->conf)) == 0)
      bytes += needed->value;
  }
  return bytes;
}

/* Checks the hosts that have a copy.  NODE is the status from request->socket.
 * A host whose free space is unknown passes.
 */
static bool
check_room (const struct rollback_request *request,
            const struct node_status *node, const char *volumes,
            const char *via)
{
  CLEANUP_LOCATION struct location location = location_find (request->volume);
  AUTO (pairs, sockets) = snapshot_group_sockets (volumes);
  AUTO (counts, needed) = {};
  bool fits = sockets.count > 0;

  vector_foreach (socket, sockets)
    lists_count (&needed, socket->key,
                 needed_bytes (socket->value, request->options.name));
  for (int i = 0; i < location.count; i++) {
    bool is_written = i == location_copy_of (&location, node) ||
      node->state.is_connected;
    uint64_t free_bytes;

    if (is_written && location_read_room (&location, i, via, &free_bytes))
      fits &= has_room (location_is_local (&location, i)
                          ? "this host"
                          : location.hosts[i]->name,
                        free_bytes, bytes_on (&location, i, needed));
  }
  return fits;
}

int
rollback_check (const struct rollback_request *request, const char *volumes,
                const char *peer_via)
{
  const char *volume = request->volume, *name = request->options.name;
  int status;
  AUTO (node_status, node) = ask_status_quietly (request->socket);
  AUTO (snapshot_list, all) = snapshot_list (request->socket, NULL, &status);
  bool connected = node.state.is_connected;
  size_t here = 0, there = 0;
  char id[SIZE_TEXT];

  if (status == EXIT_OK)
    status = snapshot_check_readable (request->socket, volume, name);
  if (status != EXIT_OK)
    return status;
  if (node.state.state == STATE_SYNCING) {
    complain ("%s: the copy of this host is being resynced.  Repeat the "
              "rollback after: duetctl wait insync %s",
              volume, volume);
    return EXIT_REFUSED;
  }
  if (!find_id (request->socket, name, id, &status))
    return status;
  /* An interrupted rollback has its safety snapshot, and has used some room. */
  if (node.state.is_rolling_back)
    return EXIT_OK;
  vector_foreach (snapshot, all.items) {
    here += snapshot->is_here;
    there += connected && snapshot->peer_state[0] != '\0';
  }
  if (here >= WIRE_SNAPSHOTS_MAX || there >= WIRE_SNAPSHOTS_MAX) {
    complain ("%s has %d snapshots, and a rollback needs one more for a "
              "moment.  Delete a snapshot first.",
              volume, WIRE_SNAPSHOTS_MAX);
    return EXIT_REFUSED;
  }
  return check_room (request, &node, volumes, peer_via) ? EXIT_OK
                                                        : EXIT_REFUSED;
}
