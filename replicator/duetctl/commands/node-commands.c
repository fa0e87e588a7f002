/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-commands.c: commands that send one request to a node, and duetctl wait.
 */
#include <errno.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/suggest.h"
#include "core.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/commands.h"
#include "duetctl/host/files.h"
#include "duetctl/host/gate-facts.h"

enum { WAIT_POLL_MS = 100 };

/* Does duetctl choose a node of another host, because this one has no copy? */
static bool
is_elsewhere (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *conf = line->volume != NULL
    ? volume_read_conf (line->volume)
    : NULL;

  return conf_is_elsewhere (conf);
}

/* Prints the beginning of a line with the new state of NODE. */
static void
show_state (const struct command_line *line, const struct node_status *node)
{
  printf ("%s is %s now",
          is_elsewhere (line)
            ? files_text ("the node on %s", format_or_dash (node->name))
            : "this node",
          format_or_dash (node->state_name));
}

int
run_status (const struct command_line *line)
{
  int status;
  AUTO (node_status, node) = ask_for_status (line->socket, &status);

  if (!commands_needs_text (line, node.exists, AS (node_status, &node)))
    return status;
  if (is_given (line, OPTION_WATCH))
    return status_watch (line->socket, line->times);
  status_show (stdout, &node);
  return status;
}

int
run_switchover (const struct command_line *line)
{
  const char *to = line->options[OPTION_TO];
  char took[SIZE_TEXT];
  int status;
  AUTO (node_status, node) = ask_for_status (line->socket, &status);
  AUTO (node_done, done) = {};

  if (!node.exists)
    return status;
  to = switchover_target (to != NULL ? to : "other", &node);
  if (to == NULL)
    return EXIT_USAGE;
  status = ask_check_answer (switchover_ask (
    line->socket, to, is_given (line, OPTION_END_PLAIN), &done));
  outcome_note (done.status.state.epoch != node.state.epoch);
  if (commands_needs_text (line, done.exists, AS (node_done, &done))) {
    show_state (line, &done.status);
    printf ("; it took %s\n", format_duration (done.took_us, took));
  }
  return status;
}

/* ---------------------------------------------------- promote, discard */

static void
show_answer (const struct command_line *line, const struct node_done *done)
{
  if (!commands_needs_text (line, done->exists, AS (node_done, done)))
    return;
  show_state (line, &done->status);
  printf (": %s\n", REASON_OF (&done->status));
  if (done->in_doubt.count > 0)
    printf ("These ranges are in doubt.  They may have old data, so check the "
            "file system:\n");
  vector_foreach (range, done->in_doubt)
    printf ("  %" PRIu64 " bytes at %" PRIu64 "\n", range->length,
            range->offset);
}

/* Sends REQUEST and prints the new state of the node. */
static int
send_command (const struct command_line *line,
              const struct node_request *request)
{
  AUTO (node_done, done) = {};
  int status = ask_for (line->socket, request, AS (node_done, &done));

  show_answer (line, &done);
  return status;
}

/* Like send_command, but asks QUESTION first, and shows the progress of the
 * resync that follows.  PREPARE runs after the question, and may be NULL.
 */
static int
confirm_and_resync (const struct command_line *line, const char *question,
                    int (*prepare) (const struct command_line *),
                    const struct node_request *request)
{
  int status;

  if (!is_given (line, OPTION_YES) && !terminal_confirm (question))
    return fail_with (EXIT_REFUSED, "nothing was changed.");
  if (prepare != NULL && (status = prepare (line)) != EXIT_OK)
    return status;
  status = send_command (line, request);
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
              "If both nodes are healthy, use duetctl switchover %s.",
              complain_volume ());
    return EXIT_USAGE;
  }
  AUTO (node_done, done) = {};
  int status = ask_promote (line->socket, is_given (line, OPTION_YES),
                            AS (node_done, &done));

  show_answer (line, &done);
  return status;
}

static void
show_loss (const struct node_status *status)
{
  uint64_t since = status->diverged.since_s;
  char when[SIZE_TEXT];

  printf ("Both copies were written independently.\n"
          "This copy, at node %s, was changed since %s,\n"
          "in at most %" PRIu64 " blocks, %s.  These writes would be lost,\n"
          "and the peer's copy would replace this one.\n",
          node_status_name_of (status, status->node_id),
          since != 0 ? format_time (since, when) : "an unknown time",
          status->diverged.dirty_blocks,
          SIZE_OF (status->diverged.dirty_bytes));
}

int
run_discard (const struct command_line *line)
{
  int status;
  AUTO (node_status, node) = ask_for_status (line->socket, &status);

  if (!node.exists)
    return status;
  enum gate_answer obstacle = gate_facts_ask_discard (&node.state);

  /* The user has named this copy, and may give it up although it is in use. */
  if (obstacle == GATE_IN_USE)
    complain ("warning: clients use this copy.  Stop them first.");
  else if (node.reason == REASON_OVERRULED_NO_SNAPSHOT)
    complain ("warning: no snapshot has the overruled writes of this copy.");
  else if (obstacle != GATE_OPEN)
    return fail_with (
      EXIT_REFUSED,
      "this node is %s, not diverged: there is nothing to discard.",
      format_or_dash (node.state_name));
  if (!is_given (line, OPTION_JSON) && node.state.has_diverged)
    show_loss (&node);
  return confirm_and_resync (line, "Discard this copy?", NULL,
                             REQUEST ("discard"));
}

/* Sends the request that has the name of the command. */
int
run_request (const struct command_line *line)
{
  const char *name = line->command->name;
  int status = send_command (line, REQUEST (name));

  if (status == EXIT_OK && strcmp (name, "pause") == 0 && cluster_exists ())
    complain ("warning: the pause ends if this node stops, and a rebuild can "
              "then begin.  Before you stop a host, run: duetctl host "
              "maintenance");
  return status;
}

static void
show_resync_plan (const struct node_status *status)
{
  printf ("All of the peer's copy, at node %s,\n"
          "would be compared with this one, %s by hash, and what differs is\n"
          "sent.  Until that ends, the peer is not in sync: it cannot take\n"
          "over, and this node serves alone.\n",
          node_status_name_of (status, status->peer.id),
          SIZE_OF (status->size_bytes));
}

int
run_resync (const struct command_line *line)
{
  int status;

  if (!is_given (line, OPTION_FULL))
    return fail_with (EXIT_USAGE,
                      "known differences are sent automatically.\n"
                      "To compare all data and send what differs, use --full.");
  if (!is_given (line, OPTION_YES)) {
    AUTO (node_status, node) = ask_for_status (line->socket, &status);

    if (!node.exists)
      return status;
    if (!node.state.is_in_charge && ask_allows_role_change ())
      return ASK_NOT_PRIMARY;
    if (!node.state.is_in_charge)
      return fail_with (
        EXIT_REFUSED, "this node is %s, and cannot be the source of a resync.",
        format_or_dash (node.state_name));
    show_resync_plan (&node);
  }
  return confirm_and_resync (line, "Go on?", verify_prepare_resync,
                             REQUEST ("resync", .full = true));
}

int
run_verify_stop (const struct command_line *line)
{
  return send_command (line, REQUEST ("verify", .stop = true));
}

/* ----------------------------------------------------------------- wait */

/* The words for `duetctl wait`: all states of a node, and two more conditions.
 */
#define STATE_WORD(name, word) word,
static const char *const wait_conditions[] = {
  CORE_STATES (STATE_WORD) "insync", "serving"
};
enum { CONDITIONS = sizeof wait_conditions / sizeof wait_conditions[0] };

bool
node_commands_is_wait_condition (const char *word)
{
  for (size_t i = 0; i < CONDITIONS; i++)
    if (strcmp (word, wait_conditions[i]) == 0)
      return true;
  return false;
}

static bool
fulfils (const struct node_status *status, const char *word)
{
  struct node_state node = status->state;

  if (strcmp (word, "serving") == 0)
    return node.is_serving;
  if (strcmp (word, "insync") == 0)
    return node.is_in_sync;
  return node.answers && strcmp (wait_conditions[node.state], word) == 0;
}

static int
refuse_state (const char *word)
{
  const char *meant = suggest (word, wait_conditions, CONDITIONS);
  CLEANUP_FREE char *all = NULL;

  for (size_t i = 0; i < CONDITIONS; i++)
    format_append (&all, " %s", wait_conditions[i]);
  if (meant != NULL)
    complain ("wait %s: there is no such state; do you mean \"%s\"?", word,
              meant);
  else
    complain ("wait %s: there is no such state.  The states are:\n%s", word,
              all);
  return EXIT_USAGE;
}

static void
report_timeout (const struct node_status *status, const char *word)
{
  if (!status->exists)
    complain ("gave up waiting for %s: the node cannot be reached.", word);
  else if (!fulfils (status, word))
    complain ("gave up waiting for %s: the node is %s: %s.", word,
              format_or_dash (status->state_name), REASON_OF (status));
  else
    complain ("gave up waiting for snapshots with one copy: %s.",
              status->snapshots.single_names);
}

int
run_wait (const struct command_line *line)
{
  uint64_t began_ms = clock_ms ();
  struct progress progress = { .since_ms = 0 };

  if (!node_commands_is_wait_condition (line->words[0]))
    return refuse_state (line->words[0]);
  for (;;) {
    AUTO (node_status, status) = is_elsewhere (line)
      ? find_node_status (line->volume)
      : ask_status_quietly (line->socket);
    bool reached = fulfils (&status, line->words[0]) &&
      (!is_given (line, OPTION_SNAPSHOTS) || status.snapshots.single == 0);

    if (!status.exists && access (line->socket, W_OK) == -1 &&
        errno == EACCES) {
      complain_connect (line->socket, errno);
      return EXIT_UNREACHABLE;
    }
    if (reached ||
        (is_given (line, OPTION_TIMEOUT) &&
         clock_ms () - began_ms >= line->timeout_ms)) {
      terminal_clear_line ();
      if (!reached)
        report_timeout (&status, line->words[0]);
      return reached ? EXIT_OK : EXIT_TIMEOUT;
    }
    progress_show_waiting (&progress, &status);
    run_sleep_ms (WAIT_POLL_MS);
  }
}
