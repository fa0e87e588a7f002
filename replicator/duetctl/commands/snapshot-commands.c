/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-commands.c: the arguments and the output of "duetctl snapshot".
 */
#include "duetctl/output/table.h"
#include "duetctl/commands.h"
#include "duetctl/host/location.h"
#include "duetctl/host/task.h"
#include "duetctl/backup/snapshot.h"

/* Returns the node on which the snapshot is in the best state, and sets *STATE
 * to this state.  BESIDE describes the copy on the other node, if it is in a
 * worse state.
 */
static const char *
where_text (const json_t *snapshot, const char **state, char beside[SIZE_TEXT])
{
  bool here = is_true (snapshot, "here");
  const char *peer = string_at (snapshot, "peer");

  beside[0] = '\0';
  *state = format_get_text (snapshot, "state");
  if (!here || peer == NULL)
    return here ? "this node" : "the peer";
  if (strcmp (*state, peer) == 0)
    return "both nodes";
  /* "kept" is better than "released", and that is better than the rest. */
  if (strcmp (*state, "kept") == 0 ||
      (strcmp (*state, "released") == 0 && strcmp (peer, "kept") != 0)) {
    snprintf (beside, SIZE_TEXT, "  (%s at the peer)", peer);
    return "this node";
  }
  snprintf (beside, SIZE_TEXT, "  (%s at this node)", *state);
  *state = peer;
  return "the peer";
}

/* Does another snapshot have the same name?  This happens if both were created
 * while the nodes were not connected.
 */
static bool
has_duplicate_name (const json_t *all, const json_t *snapshot)
{
  list_foreach (other, all)
    if (other != snapshot &&
        text_is (other, "name", text_at (snapshot, "name")))
      return true;
  return false;
}

static void
warn_of_single_copies (const json_t *all)
{
  size_t single = 0;

  list_foreach (snapshot, all)
    single += number_at (snapshot, "copies") == 1;
  fflush (stdout);
  if (single > 0)
    fprintf (stderr,
             "warning: %zu snapshot%s only one copy.  duetctl status shows "
             "whether\nthe nodes are making the second one.\n",
             single, single == 1 ? " has" : "s have");
}

static void
add_snapshot (GPtrArray *table, const json_t *all, const json_t *snapshot)
{
  char when[SIZE_TEXT], beside[SIZE_TEXT];
  bool here = is_true (snapshot, "here");
  bool duplicate = has_duplicate_name (all, snapshot);
  const char *state, *where = where_text (snapshot, &state, beside);
  GPtrArray *row = table_new_row (table);

  table_add (row, "%s",
             format_time (number_at (snapshot, "time_ms") / 1000, when));
  table_add (row, "%s", where);
  table_add (row, "%s", state);
  table_add (row, "%s", here ? SIZE_AT (snapshot, "changed_bytes") : "-");
  table_add (row, "%s", here ? SIZE_AT (snapshot, "disk_bytes") : "-");
  table_add (row, "%" PRIu64, number_at (snapshot, "copies"));
  table_add (row, "%s%s%s%s", format_get_text (snapshot, "name"),
             duplicate ? "  id " : "",
             duplicate ? format_get_text (snapshot, "id") : "", beside);
}

static void
show_snapshots (const json_t *all)
{
  g_autoptr (GPtrArray)
    table = table_new ("made,on,state,written,on disk,copies,name");

  list_foreach (snapshot, all)
    add_snapshot (table, all, snapshot);
  table_print (stdout, table, "lllrrrl", 0);
  list_foreach (snapshot, all) {
    const json_t *damaged = json_object_get (snapshot, "damaged");
    CLEANUP_FREE char *ranges = snapshot_ranges_text (damaged, SIZE_MAX);

    if (json_array_size (damaged) > 0)
      printf ("%s is damaged on this node: %s\n",
              format_get_text (snapshot, "name"), ranges);
  }
}

int
run_snapshots (const struct command_line *line)
{
  int status;
  json_auto_t *answer = ask_and_check (
    line->socket, json_pack ("{s:s}", "command", "snapshots"), &status);
  const json_t *all = json_object_get (answer, "snapshots");

  if (!commands_needs_text (line, answer))
    return status;
  if (json_array_size (all) == 0)
    fprintf (stderr, "there are no snapshots\n");
  else
    show_snapshots (all);
  warn_of_single_copies (all);
  return status;
}

int
run_changes (const struct command_line *line)
{
  int status;
  json_auto_t *answer = snapshot_ask_changes (line->socket, line->words[0],
                                              line->words[1], &status);

  if (!commands_needs_text (line, answer))
    return status;
  list_foreach (range, json_object_get (answer, "ranges"))
    printf ("%" PRIu64 " %" PRIu64 "\n", list_number_at (range, 0),
            list_number_at (range, 1));
  fprintf (stderr, "%s in %zu ranges: offset and length in bytes\n",
           SIZE_OF (snapshot_changed_bytes (answer)),
           json_array_size (json_object_get (answer, "ranges")));
  return status;
}

int
run_snapshot_create (const struct command_line *line)
{
  const char *name = line->words[0], *volumes = line->options[OPTION_VOLUMES];
  char took[SIZE_TEXT];
  int status;
  json_auto_t *answer = volumes != NULL
    ? snapshot_group_create (volumes, name, &status)
    : ask_and_check (line->socket, snapshot_request ("create", name), &status);
  size_t count = json_array_size (json_object_get (answer, "volumes"));

  if (!commands_needs_text (line, answer))
    return status;
  printf ("%s was created", name);
  if (volumes != NULL)
    printf (" on %zu volume%s", count, count == 1 ? "" : "s");
  printf ("; it took %s, and writes waited %" PRIu64 " ms\n",
          format_duration (number_at (answer, "took_us"), took),
          number_at (answer, "held_ms"));
  return status;
}

static int
refuse_missing (const char *name)
{
  complain ("there is no snapshot \"%s\": see duetctl snapshot list.", name);
  return EXIT_REFUSED;
}

int
run_snapshot_delete (const struct command_line *line)
{
  const char *what = strchr (line->command->name, ' ') + 1,
             *name = line->words[0];
  json_auto_t *request = snapshot_request (what, name), *answer = NULL;
  int status = EXIT_USAGE;

  if (line->peer_via == NULL)
    answer = ask_and_check (line->socket, json_incref (request), &status);
  else if (line->volume != NULL)
    answer = snapshot_delete (line->socket, line->volume, request,
                              line->peer_via, &status);
  else
    complain ("--peer-via needs the name of the volume instead of -s.");
  if (status == EXIT_OK && answer == NULL)
    return refuse_missing (name);
  if (commands_needs_text (line, answer))
    printf ("%s is %sd\n", name, what);
  return status;
}

int
run_group_delete (const struct command_line *line)
{
  const char *what = strchr (line->command->name, ' ') + 1;
  const char *name = line->words[0];
  json_auto_t *sockets = snapshot_group_sockets (line->options[OPTION_VOLUMES]);
  json_auto_t *request = snapshot_request (what, name);
  json_auto_t *result = json_pack ("{s:s, s:[]}", "name", name, "volumes");
  json_t *done = json_object_get (result, "volumes");
  int status, first = sockets != NULL ? EXIT_OK : EXIT_USAGE;

  object_foreach (volume, socket, sockets) {
    complain_about (volume);
    json_auto_t *answer = snapshot_delete (json_string_value (socket), volume,
                                           request, line->peer_via, &status);
    complain_about (NULL);
    first = first != EXIT_OK ? first : status;
    if (answer != NULL)
      json_array_append_new (done, json_pack ("{s:s}", "volume", volume));
    if (status != EXIT_OK || is_given (line, OPTION_JSON))
      continue;
    if (answer != NULL)
      printf ("%s: %s is %sd\n", volume, name, what);
    else
      printf ("%s: skipped: it has no snapshot %s\n", volume, name);
  }
  if (first == EXIT_OK && json_array_size (done) == 0)
    return refuse_missing (name);
  if (first == EXIT_OK && is_given (line, OPTION_JSON))
    terminal_show_json (result);
  return first;
}

int
run_rollback (const struct command_line *line)
{
  const char *volumes = line->options[OPTION_VOLUMES];
  struct rollback_request request = {
    .socket = line->socket,
    .volume = line->volume,
    .options = backup_options (line),
    .force = is_given (line, OPTION_FORCE) ||
      take_is_abandoned (line->volume, line->options[OPTION_OTHER_HOST]),
    .no_undo = is_given (line, OPTION_NO_UNDO),
  };

  if (!is_given (line, OPTION_DRY_RUN))
    return rollback_run (&request);
  if (line->volume != NULL)
    return rollback_check (&request, volumes != NULL ? volumes : line->volume,
                           line->peer_via);
  complain ("--dry-run needs the name of the volume instead of -s.");
  return EXIT_USAGE;
}

/* In a cluster, each host can run a rollback. */
static bool
check_other_hosts (const char *volume)
{
  CLEANUP_LOCATION struct location location = location_find (volume);
  const struct volume_conf *hosts = location.is_in_cluster ? location.conf->pair
                                                           : NULL;

  volume_foreach_other (node, hosts)
    if (task_is_locked_on (volume_via (hosts), node, volume))
      return fail_with (false,
                        "%s: another command changes this volume on %s.  End "
                        "that command first.",
                        volume, node->name);
  return true;
}

int
run_rollback_stop (const struct command_line *line)
{
  /* A rollback that still runs would overwrite the clients' new data.  As in
   * rollback_run, only root can take the lock.
   */
  bool locks = line->volume != NULL && geteuid () == 0;
  CLEANUP_CLOSE int lock = locks ? task_lock (line->volume, false) : -1;
  int status = !locks || (lock != -1 && check_other_hosts (line->volume))
    ? ask_to (line->socket, snapshot_request ("rollback", ""))
    : EXIT_REFUSED;

  if (status != EXIT_OK)
    return status;
  if (line->volume != NULL && task_exists (line->volume, TASK_ROLLBACK))
    task_end (line->volume, TASK_ROLLBACK);
  printf ("clients are served with the present content of the volume\n");
  return EXIT_OK;
}
