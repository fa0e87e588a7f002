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
 * same command is run again.  That run compares the data before it writes.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "duetctl/commands.h"
#include "duetctl/host/nbd-reader.h"
#include "exportname.h"
#include "restore.h"

enum {
  NAME = 64,
  CHANGE_BYTES = 64 * 1024, /* granularity of a list of changes */
  LEAVE_MS = 3000,          /* how long to wait for clients to disconnect */
  LEAVE_POLL_MS = 100,
};

static const char safety_start[] = "before-rollback-";

struct rollback {
  const char *socket;
  const struct nbd_reader_backup_options *options;
  bool force;              /* run even if other clients are connected */
  char id[SIZE_TEXT];      /* id of the snapshot at the node on SOCKET */
  struct nbd_handle *from; /* the snapshot */
  struct nbd_handle *to;   /* the volume */
  const char *uri;         /* of the node at which an export was opened last */
  /* Name of the safety snapshot, with which the rollback can be undone; "":
   * none.
   */
  char safety[NAME];
  bool resumes;     /* continues an interrupted rollback */
  bool has_clients; /* other clients are connected, which --force allows */
  uint64_t size;    /* size of the volume before the rollback */
  uint64_t written;
};

/* ------------------------------------------------------------- the nodes */

/* Opens the export whose name is START followed by NAME, at the node URI.
 * Returns NULL after an error.
 */
static struct nbd_handle *
open_at (const char *uri, const char *start, const char *name)
{
  struct nbd_handle *nbd = nbd_reader_connect (uri);
  char *export;

  if (asprintf (&export, "%s%s", start, name) == -1)
    abort ();
  if (nbd != NULL &&
      (nbd_set_export_name (nbd, export) == -1 || nbd_opt_go (nbd) == -1)) {
    nbd_close (nbd);
    nbd = NULL;
  }
  free (export);
  return nbd;
}

/* Like open_at, at any node that has the export.  Sets rollback->uri.  If ID is
 * not NULL, the export must be the snapshot with this id.
 */
static struct nbd_handle *
open_export (struct rollback *rollback, const char *start, const char *id)
{
  const struct nbd_reader_backup_options *options = rollback->options;
  bool another = false;

  for (unsigned i = 0; i < options->from_count; i++) {
    struct nbd_handle *nbd = open_at (options->from[i], start, options->name);

    rollback->uri = options->from[i];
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

/* Finds the id of the snapshot.  Returns false if the name is not unique. */
static bool
find_id (struct rollback *rollback, int *status)
{
  const char *name = rollback->options->name;
  json_t *snapshot,
    *answer = ask_and_check (
      rollback->socket, json_pack ("{s:s}", "command", "snapshots"), status);
  unsigned found = 0;
  size_t i;

  json_array_foreach (json_object_get (answer, "snapshots"), i, snapshot)
    if (strcmp (format_get_text (snapshot, "name"), name) == 0 ||
        strcmp (format_get_text (snapshot, "id"), name) == 0) {
      snprintf (rollback->id, sizeof rollback->id, "%s",
                format_get_text (snapshot, "id"));
      found++;
    }
  json_decref (answer);
  if (answer == NULL)
    return false;
  *status = EXIT_REFUSED;
  if (found == 0)
    complain ("there is no snapshot \"%s\": duetctl snapshot list", name);
  else if (found > 1)
    complain ("there are two snapshots \"%s\", one on each node.  duetctl "
              "snapshot list\nshows the id of each: use that instead of the "
              "name.",
              name);
  return found == 1;
}

/* Tells the user to disconnect the clients in NAMES.  NAMES may be NULL,
 * because nodes of earlier releases do not report it.
 */
static void
complain_of_clients (const json_t *names)
{
  char *list = NULL;
  size_t size;
  FILE *out = open_memstream (&list, &size);

  if (out == NULL)
    abort ();
  format_names (out, names);
  fclose (out);
  complain (
    "clients are connected%s%s.  Unmount the volume and disconnect them,\n"
    "or use --force.",
    list[0] != '\0' ? ": " : "", list);
  free (list);
}

/* Returns the status of the node, after waiting up to LEAVE_MS for it to have
 * no clients.  A client that has just disconnected is still counted briefly.
 */
static json_t *
ask_without_clients (const struct rollback *rollback, int *status)
{
  uint64_t began_ms = clock_ms ();
  json_t *answer;

  for (;;) {
    answer = ask_and_check (rollback->socket,
                            json_pack ("{s:s}", "command", "status"), status);
    if (answer == NULL || rollback->force ||
        format_get_connections (answer) == 0 ||
        clock_ms () - began_ms >= LEAVE_MS)
      return answer;
    json_decref (answer);
    duetctl_sleep_ms (LEAVE_POLL_MS);
  }
}

/* Checks that this node serves and that no other client can write. */
static bool
check_idle (struct rollback *rollback, int *status)
{
  json_t *answer = ask_without_clients (rollback, status);
  bool serving = json_is_true (json_object_get (answer, "serving"));
  json_t *names = json_object_get (answer, "active_clients");
  uint64_t clients;

  if (answer == NULL)
    return false;
  clients = format_get_connections (answer);
  rollback->has_clients |= clients > 0;
  rollback->resumes = json_is_string (
    json_object_get (json_object_get (answer, "snapshots"), "rollback"));
  *status = EXIT_REFUSED;
  if (!serving)
    complain ("run the command on the node that serves.  This one is %s: %s.",
              format_get_text (answer, "state"),
              format_get_text (answer, "reason"));
  else if (clients > 0 && !rollback->force)
    complain_of_clients (names != NULL ? names
                                       : json_object_get (answer, "clients"));
  if (rollback->size == 0)
    rollback->size = format_get_number (answer, "size_bytes");
  json_decref (answer);
  return serving && (clients == 0 || rollback->force);
}

static bool
ask_for (const struct rollback *rollback, json_t *request, int *status)
{
  json_t *answer = ask_and_check (rollback->socket, request, status);

  json_decref (answer);
  return answer != NULL;
}

static bool
send_command (const struct rollback *rollback, const char *what,
              const char *name, int *status)
{
  return ask_for (rollback,
                  json_pack ("{s:s, s:s, s:s}", "command", "snapshot", "do",
                             what, "name", name),
                  status);
}

/* Tells the node that a rollback to NAME has begun, or that it has ended if
 * NAME is "".  From then on, the volume has SIZE bytes.
 */
static bool
send_rollback (const struct rollback *rollback, const char *name, uint64_t size,
               int *status)
{
  return ask_for (rollback,
                  json_pack ("{s:s, s:s, s:s, s:I}", "command", "snapshot",
                             "do", "rollback", "name", name, "size",
                             (json_int_t) size),
                  status);
}

/* Until the rollback has ended, the volume has the larger of its present size
 * and the snapshot's size.
 */
static uint64_t
larger_size (const struct rollback *rollback)
{
  uint64_t size = (uint64_t) nbd_get_size (rollback->from);

  return size > rollback->size ? size : rollback->size;
}

/* Returns the size of the volume after the rollback.  This is the snapshot's
 * size, except that the volume does not shrink while clients are connected.
 */
static uint64_t
final_size (const struct rollback *rollback)
{
  return rollback->has_clients ? larger_size (rollback)
                               : (uint64_t) nbd_get_size (rollback->from);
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
  strcpy (rollback->safety, safety_start);
  length = strlen (safety_start);
  length += strftime (rollback->safety + length, NAME - length,
                      "%Y-%m-%dT%H%M%S", &local);
  snprintf (rollback->safety + length, NAME - length, ".%03ld",
            now.tv_nsec / 1000000);
  if (send_command (rollback, "create", rollback->safety, status))
    return true;
  complain ("The volume is unchanged.  A rollback first creates a snapshot of\n"
            "the present content, so that it can be undone.");
  return false;
}

/* Finds the safety snapshot that the interrupted rollback created: the newest
 * one whose name begins with "before-rollback-".
 */
static bool
find_safety (struct rollback *rollback, int *status)
{
  json_t *snapshot,
    *answer = ask_and_check (
      rollback->socket, json_pack ("{s:s}", "command", "snapshots"), status);
  size_t i;

  json_array_foreach (json_object_get (answer, "snapshots"), i, snapshot)
    if (strncmp (format_get_text (snapshot, "name"), safety_start,
                 strlen (safety_start)) == 0)
      snprintf (rollback->safety, NAME, "%s",
                format_get_text (snapshot, "name"));
  json_decref (answer);
  return answer != NULL;
}

/* Checks that no client has written since the safety snapshot was created.  If
 * the rollback has enlarged the volume, the added part is listed as a change.
 */
static bool
check_unchanged (const struct rollback *rollback, int *status)
{
  json_t *changes = snapshot_ask_changes (rollback->socket, rollback->safety,
                                          NULL, status);
  const json_t *first = json_array_get (json_object_get (changes, "ranges"), 0);
  uint64_t offset = (uint64_t) json_integer_value (json_array_get (first, 0));
  bool only_added = larger_size (rollback) > rollback->size &&
    offset + CHANGE_BYTES > rollback->size;
  bool same = changes != NULL && (first == NULL || only_added);

  json_decref (changes);
  if (changes != NULL && !same)
    complain ("a client has just written to the volume: disconnect it.");
  return same;
}

/* Creates or finds the safety snapshot, and begins the rollback.  From now on,
 * the nodes serve no other client.
 */
static bool
begin (struct rollback *rollback, int *status)
{
  const char *name = rollback->options->name;

  if (rollback->resumes)
    return find_safety (rollback, status) &&
      send_rollback (rollback, name, larger_size (rollback), status);
  if (!make_safety (rollback, status))
    return false;
  if (send_rollback (rollback, name, larger_size (rollback), status) &&
      (rollback->force ||
       (check_idle (rollback, status) && check_unchanged (rollback, status))))
    return true;
  int ignored;

  send_rollback (rollback, "", rollback->size, &ignored);
  send_command (rollback, "delete", rollback->safety, &ignored);
  *status = EXIT_REFUSED;
  return false;
}

/* --------------------------------------------------------------- writing */

static struct nbd_handle *
connect_again (void *opaque)
{
  const struct rollback *rollback = opaque;

  return open_at (rollback->uri, EXPORTNAME_ROLLBACK, rollback->options->name);
}

/* Restores each range that was written since the snapshot, up to SIZE.  If this
 * node has no list of the changes, compares all data.
 */
static bool
restore_changes (const struct rollback *rollback, struct restore *restore,
                 uint64_t size)
{
  int status;
  json_t *range,
    *changes = snapshot_ask_changes (rollback->socket, rollback->options->name,
                                     NULL, &status);
  bool done = true;
  size_t i;

  if (changes == NULL) {
    complain ("the changes are unknown: comparing the whole volume.");
    return restore_range (restore, 0, size);
  }
  json_array_foreach (json_object_get (changes, "ranges"), i, range) {
    uint64_t offset = (uint64_t) json_integer_value (json_array_get (range, 0));
    uint64_t length = (uint64_t) json_integer_value (json_array_get (range, 1));

    if (done && offset < size)
      done = restore_range (restore, offset,
                            length < size - offset ? length : size - offset);
  }
  json_decref (changes);
  return done;
}

/* If the volume has grown since the snapshot, the added part is zeroed. */
static bool
restore_all (struct rollback *rollback)
{
  uint64_t old_size = (uint64_t) nbd_get_size (rollback->from);
  uint64_t size = (uint64_t) nbd_get_size (rollback->to);
  struct restore *restore = restore_new (rollback->from, rollback->to,
                                         connect_again, rollback);
  bool done = restore_changes (rollback, restore, old_size) &&
    (size <= old_size || restore_range (restore, old_size, size - old_size)) &&
    restore_finish (restore);

  rollback->written = restore_written (restore);
  restore_free (restore);
  return done;
}

static bool
roll_back (struct rollback *rollback, int *status)
{
  bool done;

  rollback->to = open_export (rollback, EXPORTNAME_ROLLBACK, NULL);
  done = rollback->to != NULL && restore_all (rollback);
  if (done)
    nbd_shutdown (rollback->to, 0);
  done = done && send_rollback (rollback, "", final_size (rollback), status);
  if (done)
    return true;
  complain ("The rollback is incomplete.  Clients are refused\n"
            "until you run the same command again%s%s.",
            rollback->safety[0] != '\0' ? ", or go back to " : "",
            rollback->safety);
  *status = EXIT_REFUSED;
  return false;
}

static void
report_done (const struct rollback *rollback)
{
  const char *name = rollback->options->name;
  char size[SIZE_TEXT];

  printf ("the volume is as it was at %s; %s were written back.\n", name,
          format_size (rollback->written, size));
  if (final_size (rollback) < rollback->size)
    printf ("It has %s again, as at that time.\n",
            format_size (final_size (rollback), size));
  else if (final_size (rollback) > (uint64_t) nbd_get_size (rollback->from))
    printf ("It keeps its size of %s, because clients are connected.\n",
            format_size (final_size (rollback), size));
  if (rollback->safety[0] != '\0' && strcmp (rollback->safety, name) != 0)
    printf ("To undo that: duetctl snapshot rollback %s\n", rollback->safety);
}

int
run_rollback_stop (const struct command_line *line)
{
  const struct rollback rollback = { .socket = line->socket };
  int status;

  if (send_command (&rollback, "rollback", "", &status))
    printf ("clients are served with the present content of the volume\n");
  return status;
}

int
run_rollback (const struct command_line *line)
{
  struct nbd_reader_backup_options options = backup_options (line);
  struct rollback rollback = { .socket = line->socket,
                               .options = &options,
                               .force = is_given (line, OPTION_FORCE) };
  int status = nbd_reader_find_nodes (&options, line->socket, line->volume);

  if (status == EXIT_OK && check_idle (&rollback, &status) &&
      find_id (&rollback, &status)) {
    status = EXIT_REFUSED;
    rollback.from = open_export (&rollback, EXPORTNAME_SNAPSHOT, rollback.id);
    if (rollback.from != NULL && begin (&rollback, &status) &&
        roll_back (&rollback, &status)) {
      report_done (&rollback);
      status = EXIT_OK;
    }
  }
  nbd_close (rollback.from);
  nbd_close (rollback.to);
  nbd_reader_free_nodes (&options);
  return status;
}
