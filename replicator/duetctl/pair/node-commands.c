/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-commands.c: commands that send one request to a node, and duetctl wait.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "duetctl/commands.h"
#include "core.h"
#include "duetctl/duetctl.h"
#include "base/suggest.h"

enum { WAIT_POLL_MS = 100 };

int
run_status (const struct command_line *line)
{
  int status;
  json_t *answer = ask_and_check (
    line->socket, json_pack ("{s:s}", "command", "status"), &status);

  if (answer == NULL)
    return status;
  if (is_given (line, OPTION_WATCH) && !is_given (line, OPTION_JSON)) {
    json_decref (answer);
    return status_watch (line->socket, line->times);
  }
  if (is_given (line, OPTION_JSON))
    duetctl_show_json (answer);
  else
    status_show (stdout, answer);
  json_decref (answer);
  return status;
}

/* ---------------------------------------------------- promote, discard */

/* Prints the RANGES in which a promoted copy may have old data. */
static void
show_doubt (const json_t *ranges)
{
  const json_t *range;
  size_t i;

  if (json_array_size (ranges) > 0)
    printf ("These ranges are in doubt.  They may have old data, so check the "
            "file system:\n");
  json_array_foreach (ranges, i, range) {
    long long offset = json_integer_value (json_array_get (range, 0));
    long long length = json_integer_value (json_array_get (range, 1));

    printf ("  %lld bytes at %lld\n", length, offset);
  }
}

/* Sends REQUEST and prints the new state of the node. */
static int
send_command (const struct command_line *line, json_t *request)
{
  int status;
  json_t *answer = ask_and_check (line->socket, request, &status);
  const json_t *node = json_object_get (answer, "status");

  if (answer == NULL)
    return status;
  if (is_given (line, OPTION_JSON))
    duetctl_show_json (answer);
  else {
    printf ("this node is %s now: %s\n", format_get_text (node, "state"),
            format_get_text (node, "reason"));
    show_doubt (json_object_get (answer, "in_doubt"));
  }
  json_decref (answer);
  return status;
}

/* Like send_command, but also shows the progress of the resync that follows. */
static int
send_and_follow (const struct command_line *line, json_t *request)
{
  int status = send_command (line, request);

  if (status == EXIT_OK && !is_given (line, OPTION_JSON))
    progress_follow_resync (line->socket);
  return status;
}

int
run_promote (const struct command_line *line)
{
  if (!is_given (line, OPTION_FORCE)) {
    complain ("promote makes a node serve although its copy may be outdated.\n"
              "Make sure that the peer does not serve, then use --force.\n"
              "If both nodes are healthy, use duetctl switchover.");
    return EXIT_USAGE;
  }
  /* Nodes of older releases refuse the key "any_copy". */
  return send_command (
    line,
    json_pack ("{s:s, s:b, s:o*}", "command", "promote", "force", 1, "any_copy",
               is_given (line, OPTION_YES) ? json_true () : NULL));
}

static void
show_loss (const json_t *status)
{
  const json_t *diverged = json_object_get (status, "diverged");
  time_t since = (time_t) format_get_number (diverged, "since");
  char size[SIZE_TEXT], when[SIZE_TEXT] = "an unknown time";
  struct tm local;

  if (since != 0 && localtime_r (&since, &local) != NULL)
    strftime (when, sizeof when, "%Y-%m-%d %H:%M:%S", &local);
  printf ("Both copies were written independently.\n"
          "This copy, at node %s, was changed since %s,\n"
          "in at most %" PRIu64 " blocks, %s.  These writes would be lost,\n"
          "and the peer's copy would replace this one.\n",
          format_node_name (status, format_get_text (status, "node")), when,
          format_get_number (diverged, "dirty_blocks"),
          format_size (format_get_number (diverged, "dirty_bytes"), size));
}

int
run_discard (const struct command_line *line)
{
  int status;
  json_t *answer = ask_and_check (
    line->socket, json_pack ("{s:s}", "command", "status"), &status);

  if (answer == NULL)
    return status;
  if (!json_is_object (json_object_get (answer, "diverged"))) {
    complain ("this node is %s, not diverged: there is nothing to discard.",
              format_get_text (answer, "state"));
    json_decref (answer);
    return EXIT_REFUSED;
  }
  if (!is_given (line, OPTION_JSON))
    show_loss (answer);
  json_decref (answer);
  if (!is_given (line, OPTION_YES) && !duetctl_confirm ("Discard this copy?")) {
    complain ("nothing was changed.");
    return EXIT_REFUSED;
  }
  return send_and_follow (line, json_pack ("{s:s}", "command", "discard"));
}

int
run_pause (const struct command_line *line)
{
  return send_command (line, json_pack ("{s:s}", "command", "pause"));
}

int
run_resume (const struct command_line *line)
{
  return send_command (line, json_pack ("{s:s}", "command", "resume"));
}

static void
show_resync_plan (const json_t *status)
{
  char size[SIZE_TEXT];
  const json_t *peer = json_object_get (status, "peer");

  printf ("All of the peer's copy, at node %s,\n"
          "would be compared with this one, %s by hash, and what differs is\n"
          "sent.  Until that ends, the peer is not in sync: it cannot take\n"
          "over, and this node serves alone.\n",
          format_node_name (status, format_get_text (peer, "node")),
          format_size (format_get_number (status, "size_bytes"), size));
}

int
run_resync (const struct command_line *line)
{
  int status;
  json_t *answer;

  if (!is_given (line, OPTION_FULL)) {
    complain ("known differences are sent automatically.\n"
              "To compare all data and send what differs, use --full.");
    return EXIT_USAGE;
  }
  if (!is_given (line, OPTION_YES)) {
    bool serves;

    answer = ask_and_check (line->socket,
                            json_pack ("{s:s}", "command", "status"), &status);
    if (answer == NULL)
      return status;
    serves = json_is_true (json_object_get (answer, "serving"));
    if (serves)
      show_resync_plan (answer);
    else
      complain ("this node is %s, and cannot be the source of a resync.",
                format_get_text (answer, "state"));
    json_decref (answer);
    if (!serves)
      return EXIT_REFUSED;
    if (!duetctl_confirm ("Go on?")) {
      complain ("nothing was changed.");
      return EXIT_REFUSED;
    }
  }
  return send_and_follow (
    line, json_pack ("{s:s, s:b}", "command", "resync", "full", 1));
}

int
run_verify_stop (const struct command_line *line)
{
  return send_command (
    line, json_pack ("{s:s, s:b}", "command", "verify", "stop", 1));
}

/* ----------------------------------------------------------------- wait */

/* The words for `duetctl wait`: all states of a node, and two more conditions.
 */
#define STATE_WORD(name, word) word,
static const char *const wait_conditions[] = {
  CORE_STATES (STATE_WORD) "insync", "serving"
};

bool
node_commands_is_wait_condition (const char *word)
{
  for (size_t i = 0; i < sizeof wait_conditions / sizeof wait_conditions[0];
       i++)
    if (strcmp (word, wait_conditions[i]) == 0)
      return true;
  return false;
}

static void
report_unknown_state (const char *word)
{
  enum { COUNT = sizeof wait_conditions / sizeof wait_conditions[0] };
  const char *meant = suggest (word, wait_conditions, COUNT);

  if (meant != NULL) {
    complain ("wait %s: there is no such state; do you mean \"%s\"?", word,
              meant);
    return;
  }
  complain ("wait %s: there is no such state.  The states are:", word);
  for (size_t i = 0; i < COUNT; i++)
    fprintf (stderr, " %s", wait_conditions[i]);
  fprintf (stderr, "\n");
}

/* Is every snapshot that still exists on both nodes?  Nodes of older releases
 * do not report that, so it is certain only if they have no snapshots.
 */
static bool
has_replicated_snapshots (const json_t *status)
{
  const json_t *snapshots = json_object_get (status, "snapshots");
  bool is_reported = json_object_get (snapshots, "one_copy") != NULL;

  return format_get_number (snapshots, is_reported ? "one_copy" : "count") == 0;
}

static void
report_timeout (const json_t *status, const char *word)
{
  const json_t *snapshots = json_object_get (status, "snapshots");

  if (status == NULL)
    complain ("gave up waiting for %s: the node cannot be reached.", word);
  else if (!node_commands_status_is (status, word))
    complain ("gave up waiting for %s: the node is %s: %s.", word,
              format_get_text (status, "state"),
              format_get_text (status, "reason"));
  else if (format_get_number (snapshots, "one_copy") > 0)
    complain ("gave up waiting for snapshots with one copy: %s.",
              format_get_text (snapshots, "one_copy_names"));
  else
    complain ("gave up waiting for snapshots: the node is too old to replicate "
              "them.  Run duetctl upgrade.");
}

int
run_wait (const struct command_line *line)
{
  uint64_t began_ms = clock_ms (), passed_ms;
  struct progress progress = { .since_ms = 0 };

  if (!node_commands_is_wait_condition (line->words[0])) {
    report_unknown_state (line->words[0]);
    return EXIT_USAGE;
  }
  for (;;) {
    json_t *status = ask_quietly (line->socket,
                                  json_pack ("{s:s}", "command", "status"));
    bool reached = status != NULL &&
      node_commands_status_is (status, line->words[0]) &&
      (!is_given (line, OPTION_SNAPSHOTS) || has_replicated_snapshots (status));

    if (status == NULL && access (line->socket, W_OK) == -1 &&
        errno == EACCES) {
      complain_connect (line->socket, errno);
      return EXIT_UNREACHABLE;
    }
    passed_ms = clock_ms () - began_ms;
    if (reached)
      progress_clear_line ();
    else
      progress_show_waiting (&progress, status);
    if (!reached && is_given (line, OPTION_TIMEOUT) &&
        passed_ms >= line->timeout_ms) {
      progress_clear_line ();
      report_timeout (status, line->words[0]);
      json_decref (status);
      return EXIT_TIMEOUT;
    }
    json_decref (status);
    if (reached)
      return EXIT_OK;
    duetctl_sleep_ms (WAIT_POLL_MS);
  }
}
