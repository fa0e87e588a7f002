/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot.c: commands that create, list and compare snapshots of one volume.
 */
#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "duetctl/commands.h"
#include "duetctl/duetctl.h"

static const char *
when_text (uint64_t time_ms, char text[SIZE_TEXT])
{
  time_t seconds = (time_t) (time_ms / 1000);
  struct tm local;

  if (localtime_r (&seconds, &local) == NULL ||
      strftime (text, SIZE_TEXT, "%Y-%m-%d %H:%M:%S", &local) == 0)
    strcpy (text, "-");
  return text;
}

/* Ranks the states of a snapshot.  A lower rank means that more of the snapshot
 * is still available.
 */
static unsigned
rank (const char *state)
{
  return strcmp (state, "kept") == 0  ? 0
    : strcmp (state, "released") == 0 ? 1
                                      : 2;
}

/* Returns the node on which the snapshot is in the best state, and sets *STATE
 * to this state.  BESIDE describes the copy on the other node, if it is in a
 * worse state.
 */
static const char *
where_text (const json_t *snapshot, const char **state, char beside[SIZE_TEXT])
{
  bool here = json_is_true (json_object_get (snapshot, "here"));
  const char *peer = json_string_value (json_object_get (snapshot, "peer"));

  beside[0] = '\0';
  *state = format_get_text (snapshot, "state");
  if (!here || peer == NULL)
    return here ? "this node" : "the peer";
  if (strcmp (*state, peer) == 0)
    return "both nodes";
  if (rank (*state) < rank (peer)) {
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
  const json_t *other;
  size_t i;

  json_array_foreach (all, i, other)
    if (other != snapshot &&
        strcmp (format_get_text (other, "name"),
                format_get_text (snapshot, "name")) == 0)
      return true;
  return false;
}

/* Nodes of earlier releases do not count the copies. */
static const char *
copies_text (const json_t *snapshot, char buffer[SIZE_TEXT])
{
  if (json_object_get (snapshot, "copies") == NULL)
    return "-";
  snprintf (buffer, SIZE_TEXT, "%" PRIu64,
            format_get_number (snapshot, "copies"));
  return buffer;
}

static void
warn_of_single_copies (const json_t *all)
{
  const json_t *snapshot;
  size_t i, single = 0;

  json_array_foreach (all, i, snapshot)
    single += format_get_number (snapshot, "copies") == 1;
  fflush (stdout);
  if (single > 0)
    fprintf (stderr,
             "warning: %zu snapshot%s only one copy.  duetctl status shows "
             "whether\nthe nodes are making the second one.\n",
             single, single == 1 ? " has" : "s have");
}

static void
show_snapshot (const json_t *all, const json_t *snapshot)
{
  char when[SIZE_TEXT], changed[SIZE_TEXT], disk[SIZE_TEXT], beside[SIZE_TEXT];
  char copies[SIZE_TEXT];
  bool here = json_is_true (json_object_get (snapshot, "here"));
  bool duplicate = has_duplicate_name (all, snapshot);
  const char *state, *where = where_text (snapshot, &state, beside);

  printf (
    "%-19s  %-10s  %-8s  %9s  %9s  %6s  %s%s%s%s\n",
    when_text (format_get_number (snapshot, "time_ms"), when), where, state,
    here ? format_size (format_get_number (snapshot, "changed_bytes"), changed)
         : "-",
    here ? format_size (format_get_number (snapshot, "disk_bytes"), disk) : "-",
    copies_text (snapshot, copies), format_get_text (snapshot, "name"),
    duplicate ? "  id " : "", duplicate ? format_get_text (snapshot, "id") : "",
    beside);
}

int
run_snapshots (const struct command_line *line)
{
  int status;
  size_t i;
  json_t *snapshot,
    *answer = ask_and_check (
      line->socket, json_pack ("{s:s}", "command", "snapshots"), &status);

  if (answer == NULL)
    return status;
  if (is_given (line, OPTION_JSON)) {
    duetctl_show_json (answer);
    json_decref (answer);
    return status;
  }
  const json_t *all = json_object_get (answer, "snapshots");

  if (json_array_size (all) == 0)
    fprintf (stderr, "there are no snapshots\n");
  else
    printf ("%-19s  %-10s  %-8s  %9s  %9s  %6s  %s\n", "made", "on", "state",
            "written", "on disk", "copies", "name");
  json_array_foreach (all, i, snapshot) {
    show_snapshot (all, snapshot);
  }
  warn_of_single_copies (all);
  json_decref (answer);
  return status;
}

int
run_snapshot_create (const struct command_line *line)
{
  const char *name = line->words[0];
  char took[SIZE_TEXT];
  int status;
  json_t *answer = ask_and_check (line->socket,
                                  json_pack ("{s:s, s:s, s:s}", "command",
                                             "snapshot", "do", "create", "name",
                                             name),
                                  &status);

  if (answer == NULL)
    return status;
  if (is_given (line, OPTION_JSON))
    duetctl_show_json (answer);
  else
    printf ("%s was created; it took %s, and writes waited %" PRIu64 " ms\n",
            name, format_duration (format_get_number (answer, "took_us"), took),
            format_get_number (answer, "held_ms"));
  json_decref (answer);
  return status;
}

json_t *
snapshot_ask_changes (const char *path, const char *from, const char *to,
                      int *status)
{
  json_t *all = NULL, *answer;
  json_int_t after = 0, next;

  do {
    json_t *request = json_pack ("{s:s, s:s, s:I}", "command", "changes",
                                 "from", from, "after", after);

    if (to != NULL)
      json_object_set_new (request, "to", json_string (to));
    answer = ask_and_check (path, request, status);
    if (answer == NULL) {
      json_decref (all);
      return NULL;
    }
    next = json_integer_value (json_object_get (answer, "next"));
    if (next != 0 && next <= after) {
      complain ("the node's answer is invalid.");
      json_decref (answer);
      json_decref (all);
      *status = EXIT_REFUSED;
      return NULL;
    }
    after = next;
    if (all == NULL)
      all = json_incref (answer);
    else
      json_array_extend (json_object_get (all, "ranges"),
                         json_object_get (answer, "ranges"));
    json_decref (answer);
  } while (after != 0);
  json_object_del (all, "next");
  return all;
}

int
run_changes (const struct command_line *line)
{
  char size[SIZE_TEXT];
  uint64_t bytes = 0;
  int status;
  size_t i;
  json_t *range,
    *answer = snapshot_ask_changes (line->socket, line->words[0],
                                    line->words[1], &status);

  if (answer == NULL)
    return status;
  if (is_given (line, OPTION_JSON))
    duetctl_show_json (answer);
  else {
    json_array_foreach (json_object_get (answer, "ranges"), i, range) {
      uint64_t length = (uint64_t) json_integer_value (
        json_array_get (range, 1));

      printf ("%" PRIu64 " %" PRIu64 "\n",
              (uint64_t) json_integer_value (json_array_get (range, 0)),
              length);
      bytes += length;
    }
    fprintf (stderr, "%s in %zu ranges: offset and length in bytes\n",
             format_size (bytes, size), i);
  }
  json_decref (answer);
  return status;
}
