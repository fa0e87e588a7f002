/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-delete.c: deletes or releases a snapshot of one or several volumes.
 *
 * A node passes the command to its peer, at once or when the peer is back.  But
 * a peer whose disk is full comes back only when it has room.  So with
 * --peer-via, the command is also run on the host of a disconnected peer.
 */
#include <stdlib.h>
#include <string.h>

#include "duetctl/commands.h"
#include "duetctl/volume/volumes.h"
#include "snapshot-group.h"

/* The command for one volume. */
struct deletion {
  const struct command_line *line;
  const char *what; /* "delete" or "release" */
  const char *name;
  const char *volume; /* NULL: only the socket is known */
  const char *socket;
};

static struct deletion
deletion_of (const struct command_line *line, const char *volume,
             const char *socket)
{
  return (struct deletion){ .line = line,
                            .what = strchr (line->command->name, ' ') + 1,
                            .name = line->words[0],
                            .volume = volume,
                            .socket = socket };
}

static json_t *
ask_node (const struct deletion *deletion, int *status)
{
  return ask_and_check (deletion->socket,
                        json_pack ("{s:s, s:s, s:s}", "command", "snapshot",
                                   "do", deletion->what, "name",
                                   deletion->name),
                        status);
}

/* Sets ID to the id of the snapshot, or to "" if the node does not list it.
 * Returns the exit status.
 */
static int
find_id (const struct deletion *deletion, char id[SIZE_TEXT])
{
  int status;
  size_t i;
  json_t *snapshot,
    *answer = ask_and_check (
      deletion->socket, json_pack ("{s:s}", "command", "snapshots"), &status);

  id[0] = '\0';
  json_array_foreach (json_object_get (answer, "snapshots"), i, snapshot)
    if (strcmp (format_get_text (snapshot, "name"), deletion->name) == 0 ||
        strcmp (format_get_text (snapshot, "id"), deletion->name) == 0)
      snprintf (id, SIZE_TEXT, "%s", format_get_text (snapshot, "id"));
  json_decref (answer);
  return status;
}

/* -------------------------------------------------------- the other host */

static bool
is_disconnected (const struct deletion *deletion)
{
  json_t *status = ask_quietly (deletion->socket,
                                json_pack ("{s:s}", "command", "status"));
  bool disconnected = json_is_false (
    json_object_get (json_object_get (status, "peer"), "connected"));

  json_decref (status);
  return disconnected;
}

/* ssh passes its arguments to a shell, so only a valid name may be sent. */
static bool
is_name (const char *name)
{
  static const char valid[] = "abcdefghijklmnopqrstuvwxyz"
                              "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:_+@-";

  return name[0] != '\0' && name[0] != '-' &&
    name[strspn (name, valid)] == '\0';
}

/* Runs the command for the snapshot NAME on the other host, if that is wanted
 * and necessary.  Returns true if it has succeeded there.
 */
static bool
run_at_peer (const struct deletion *deletion, const char *name)
{
  const char *via = deletion->line->options[OPTION_PEER_VIA];
  const char *const words[] = { "snapshot", deletion->what, name,
                                deletion->volume, NULL };
  struct volume_conf *conf;
  const struct conf_node *peer;
  bool done = false;

  if (via == NULL || !is_name (name) || !is_disconnected (deletion))
    return false;
  conf = volume_read_conf (deletion->volume);
  peer = volume_other_node (conf);
  if (peer != NULL && run_reach_peer (via, peer) == PEER_READY)
    done = run_on_peer_quietly (via, peer, words) == EXIT_OK;
  else if (peer != NULL)
    complain ("%s cannot be reached.  Its node will %s the snapshot when the "
              "nodes\nare connected again.",
              peer->name, deletion->what);
  conf_free (conf);
  return done;
}

/* Carries out the command, unless no node has the snapshot.  Sets *FOUND.
 * Returns the exit status.
 */
static int
delete_if_found (const struct deletion *deletion, bool *found)
{
  char id[SIZE_TEXT];
  int status = find_id (deletion, id);

  *found = id[0] != '\0';
  if (*found)
    json_decref (ask_node (deletion, &status));
  if (status == EXIT_OK)
    *found |= run_at_peer (deletion, *found ? id : deletion->name);
  return status;
}

/* -------------------------------------------------------------- commands */

static int
refuse_missing (const char *name)
{
  complain ("there is no snapshot \"%s\": see duetctl snapshot list.", name);
  return EXIT_REFUSED;
}

/* Runs the command with --peer-via.  Returns what ask_node returns. */
static json_t *
ask_both_hosts (const struct deletion *deletion, int *status)
{
  bool found;

  if (deletion->volume == NULL) {
    complain ("--peer-via needs the name of the volume instead of -s.");
    *status = EXIT_USAGE;
    return NULL;
  }
  *status = delete_if_found (deletion, &found);
  if (*status == EXIT_OK && !found)
    *status = refuse_missing (deletion->name);
  return *status == EXIT_OK ? json_pack ("{s:s}", "name", deletion->name)
                            : NULL;
}

int
run_snapshot_delete (const struct command_line *line)
{
  struct deletion deletion = deletion_of (line, line->volume, line->socket);
  int status;
  json_t *answer = is_given (line, OPTION_PEER_VIA)
    ? ask_both_hosts (&deletion, &status)
    : ask_node (&deletion, &status);

  if (answer != NULL && is_given (line, OPTION_JSON))
    duetctl_show_json (answer);
  else if (answer != NULL)
    printf ("%s is %sd\n", deletion.name, deletion.what);
  json_decref (answer);
  return status;
}

/* Adds VOLUME to DONE if it had the snapshot.  Returns the exit status. */
static int
delete_part (const struct command_line *line,
             const struct listed_volume *volume, json_t *done)
{
  struct deletion deletion = deletion_of (line, volume->name, volume->socket);
  bool found;
  int status;

  complain_about (volume->name);
  status = delete_if_found (&deletion, &found);
  complain_about (NULL);
  if (status != EXIT_OK)
    return status;
  if (found)
    json_array_append_new (done, json_pack ("{s:s}", "volume", volume->name));
  if (is_given (line, OPTION_JSON))
    return EXIT_OK;
  if (found)
    printf ("%s: %s is %sd\n", volume->name, deletion.name, deletion.what);
  else
    printf ("%s: skipped: it has no snapshot %s\n", volume->name,
            deletion.name);
  return EXIT_OK;
}

int
run_group_delete (const struct command_line *line)
{
  struct volume_list volumes;
  int first = EXIT_OK;
  json_t *done, *result;

  if (!snapshot_group_volume_list_read (&volumes,
                                        line->options[OPTION_VOLUMES]))
    return EXIT_USAGE;
  done = json_array ();
  for (size_t i = 0; i < volumes.count; i++) {
    int status = delete_part (line, &volumes.list[i], done);

    first = first != EXIT_OK ? first : status;
  }
  if (first == EXIT_OK && json_array_size (done) == 0)
    first = refuse_missing (line->words[0]);
  result = json_pack ("{s:s, s:o}", "name", line->words[0], "volumes", done);
  if (first == EXIT_OK && is_given (line, OPTION_JSON))
    duetctl_show_json (result);
  json_decref (result);
  snapshot_group_volume_list_free (&volumes);
  return first;
}
