/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * duetctl.c: finds the node that a command needs, and runs the command.
 */
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/cluster.h"
#include "cluster/shutdown.h"
#include "commands.h"
#include "duetctl/volume/volumes.h"
#include "commands/answers.h"
#include "commands/audit.h"
#include "host/files.h"
#include "host/location.h"
#include "output/waiting.h"
#include "record/record.h"
#include "run/tunnel.h"
#include "version.h"

/* Runs the command on the other host, if that host is the primary and may be
 * called.  Returns the exit status, or -1 if the command belongs here.
 */
static int
forward_to_primary (const struct command_line *line)
{
  CLEANUP_LOCATION struct location location = location_find (line->volume);
  AUTO (node_status, node) = ask_status_quietly (line->socket);
  int copy = location_copy_of (&location, &node), status;

  if (copy == -1 || location.count < CONF_NODES || node.state.is_ready ||
      !node.state.peer_is_in_charge)
    return -1;
  const struct conf_node *peer = location.hosts[1 - copy];

  present_confirm (line->socket, &node, &status);
  if (!node.exists)
    return status;
  if (!node.state.peer_is_in_charge)
    return -1;
  /* A tunnel lets the command follow the role even if the peer is older. */
  if (location.is_in_cluster &&
      (line->command->scope == SCOPE_PRIMARY ||
       !location_is_local (&location, copy))) {
    CLEANUP_FREE char *tunnel = find_node_on (line->volume, location.conf,
                                              peer);
    struct command_line there = *line;

    there.socket = tunnel;
    return tunnel != NULL ? line->command->run (&there) : EXIT_UNREACHABLE;
  }
  remote_offer_retry (ask_allows_role_change ());
  status = command_line_forward (line, peer);
  remote_offer_retry (false);
  if (status == REMOTE_NOT_PRIMARY)
    return ASK_NOT_PRIMARY;
  if (status == PEER_LOST) {
    complain ("the connection to the primary, %s, has failed.  Check duetctl "
              "status %s, and run the command there.",
              peer->name, line->volume);
    status = EXIT_UNREACHABLE;
  }
  return status;
}

/* On a host without a copy, duetctl chooses the node.  These commands mean a
 * certain one.  Returns false after printing an error.
 */
static bool
check_own_copy (const struct command_line *line)
{
  const char *to = line->options[OPTION_TO];
  const char *from = line->options[OPTION_FROM];
  bool means_this = line->command->run == run_discard ||
    line->command->run == run_promote ||
    (from != NULL && strcmp (from, "this") == 0) ||
    (to != NULL && (strcmp (to, "this") == 0 || strcmp (to, "peer") == 0));

  return !means_this || volume_check_copy (line->volume);
}

static int
run_at_socket (const struct command_line *line)
{
  int status = line->command->run (line);

  if (status == EXIT_REFUSED && line->command->scope != SCOPE_NODE &&
      line->command->scope != SCOPE_CURRENT)
    ask_report_primary (line->socket);
  return status;
}

/* A command that another host has sent, or that may not use other hosts, means
 * the node of this host.
 */
static char *
choose_socket (const struct command_line *line, char volume[CONF_VOLUME])
{
  if (line->command->scope == SCOPE_FUTURE_NODE)
    return find_future_node (line->volume, volume);
  if (line->command->scope == SCOPE_NODE || line->peer_via == NULL)
    return find_node (line->volume, volume);
  return find_node_current (line->volume, volume);
}

/* The message of a remote call appears on the calling host. */
static void
warn_retired (void)
{
  char name[CONF_HOST] = "";

  gethostname (name, sizeof name - 1);
  complain ("%s: " RECORD_RETIRED, name);
}

/* Runs the command on the node that -s or the VOLUME argument selects.  If
 * neither is given, uses the only node that runs on this machine.
 */
static int
run_at_node (const struct command_line *line)
{
  struct command_line at_node = *line;
  char volume[CONF_VOLUME];
  enum command_scope scope = line->command->scope;
  int status = -1;

  if (line->socket != NULL)
    return run_at_socket (line);
  if (line->volume == NULL && strcmp (line->command->name, "status") == 0 &&
      !is_given (line, OPTION_WATCH) && volumes_are_several ())
    return run_list (line);
  if (record_retires_this_host ())
    warn_retired ();
  if (line->volume != NULL && !check_own_copy (line))
    return EXIT_USAGE;
  CLEANUP_FREE char *found = choose_socket (line, volume);

  if (found == NULL)
    return EXIT_USAGE;
  at_node.socket = found;
  at_node.volume = volume;
  audit_choose_volume (volume);
  complain_choose_volume (volume, NULL);
  if (line->peer_via != NULL && line->from_count == 0 &&
      (scope == SCOPE_PRIMARY || scope == SCOPE_PRIMARY_VOLUME))
    status = forward_to_primary (&at_node);
  return status != -1 ? status : run_at_socket (&at_node);
}

/* The roles can change between the choice of the primary and the request.  If
 * duetctl can reach both nodes, it then chooses again.
 */
static int
run_at_primary (const struct command_line *line)
{
  enum { ATTEMPTS = 10, PAUSE_MS = 200 };

  for (int i = 1;; i++) {
    ask_allow_role_change (i < ATTEMPTS);
    int status = run_at_node (line);
    if (status != ASK_NOT_PRIMARY)
      return status;
    run_sleep_ms (PAUSE_MS);
  }
}

/* The calling host has chosen this node as primary, and can choose again. */
static int
run_for_caller (const struct command_line *line)
{
  int status;

  ask_allow_role_change (true);
  status = run_at_node (line);
  return status == ASK_NOT_PRIMARY ? REMOTE_NOT_PRIMARY : status;
}

/* While a host of a cluster was away, a name may have passed to another volume.
 * These commands would then destroy or export the data of the wrong one.
 * Returns the exit status.
 */
static int
confirm_names (const struct command_line *line)
{
  int (*run) (const struct command_line *) = line->command->run;
  const char *list = run == run_group_delete ? line->options[OPTION_VOLUMES]
                                             : line->volume;

  if (list == NULL ||
      (run != run_rollback && run != run_rollback_stop && run != run_resize &&
       run != run_snapshot_delete && run != run_group_delete &&
       run != run_backup))
    return EXIT_OK;
  AUTO (strings, names) = lists_split (list);

  return use_confirm_names (names);
}

static int
show_help_on (const struct command_line *line, int count, char **words)
{
  if (count > 1 && help_show_command (files_text ("%s %s", words[0], words[1])))
    return EXIT_OK;
  if (count == 0 || !help_show_command (words[0]))
    help_show (is_given (line, OPTION_ALL));
  return EXIT_OK;
}

static int
run_in_scope (const struct command_line *line)
{
  if (line->command->scope == SCOPE_ANY)
    return line->command->run (line);
  if (line->command->scope == SCOPE_VOLUMES)
    return volumes_check_access () ? line->command->run (line) : EXIT_REFUSED;
  if (line->command->scope != SCOPE_PRIMARY &&
      line->command->scope != SCOPE_PRIMARY_VOLUME)
    return run_at_node (line);
  if (remote_caller_retries ())
    return run_for_caller (line);
  if (line->socket == NULL && line->peer_via != NULL && line->from_count == 0)
    return run_at_primary (line);
  return run_at_node (line);
}

/* The log of a script gets these lines only for a change, because cron mails
 * each line, and monitors read the first one.
 */
static bool
shows_waiting (const struct command_line *line)
{
  if (line->command->run == run_events || line->command->run == run_top ||
      is_given (line, OPTION_WATCH))
    return false;
  return isatty (STDERR_FILENO) != 0 ||
    (audit_changes_something (line) && !is_given (line, OPTION_JSON));
}

/* The answer of "take --other-host" is only for the plugin of Proxmox VE. */
static bool
has_outcome (const struct command_line *line)
{
  return is_given (line, OPTION_JSON) && audit_can_change (line) &&
    line->command->run != run_takeover;
}

static int
run_command (struct command_line *line, int count, char **words)
{
  int status;

  if (count > 0 && strcmp (words[0], "help") == 0)
    return show_help_on (line, count - 1, words + 1);
  if (is_given (line, OPTION_HELP))
    return show_help_on (line, count, words);
  status = command_line_read_command (line, count, words);
  if (status != EXIT_OK)
    return status;
  if (shows_waiting (line))
    waiting_begin ();
  status = confirm_names (line);
  if (status != EXIT_OK)
    return status;
  complain_choose_volume (line->volume, line->socket);
  if (has_outcome (line))
    outcome_begin ();
  if (is_given (line, OPTION_DRY_RUN))
    outcome_note (false);
  status = repeated_check (line);
  if (status == -1) {
    audit_begin (line);
    status = run_in_scope (line);
    audit_end (line, status);
  }
  outcome_end (status);
  return status;
}

/* Reports an error if the output could not be written, for example because the
 * disk is full or the pipe is closed.
 */
static int
finish (int status)
{
  if (fflush (stdout) == 0 && !ferror (stdout))
    return status;
  complain ("cannot write the answer: %s", strerror (errno));
  return status == EXIT_OK ? EXIT_REFUSED : status;
}

/* Prints the version of duetctl, and that of the node on SOCKET unless it is
 * NULL.
 */
static int
show_versions (const char *socket)
{
  int status = EXIT_OK;

  printf ("duetctl %s\n", duet_version);
  AUTO (node_status, node) = socket != NULL ? ask_for_status (socket, &status)
                                            : node_status_none ();

  if (node.exists)
    printf ("node    %s\n", format_or_dash (node.version));
  return status;
}

static int
run_arguments (int argc, char **argv)
{
  struct command_line line = { .command = NULL };

  if (!command_line_read_options (&line, argc, argv))
    return help_wrong_usage (NULL);
  if (!remote_check_caller ())
    return EXIT_UNREACHABLE;
  if (is_given (&line, OPTION_VERSION))
    return finish (show_versions (line.socket));
  return finish (run_command (&line, argc - optind, argv + optind));
}

/* This must be known even if an option is wrong. */
static bool
means_health (char **argv)
{
  while (*++argv != NULL && **argv == '-')
    argv += strcmp (*argv, "-s") == 0 && argv[1] != NULL;
  return *argv != NULL && strcmp (*argv, "health") == 0;
}

int
main (int argc, char **argv)
{
  if (strcmp (program_invocation_short_name, "duet-start") == 0)
    return start_main (argc, argv);
  if (argc > 1 && strcmp (argv[1], TUNNEL_RELAY) == 0)
    return remote_check_caller () ? tunnel_relay (argv[2]) : EXIT_UNREACHABLE;
  if (argc == 2 && strcmp (argv[1], SHUTDOWN_FIRST_STEP) == 0)
    return shutdown_await_hosts ();
  if (argc == 2 && strcmp (argv[1], SHUTDOWN_STEP) == 0)
    return shutdown_await_peers ();
  int status = answers_run (argv + 1);

  if (status != -1)
    return finish (status);
  audit_remember (argc, argv);
  return means_health (argv) ? commands_guard_health (run_arguments, argc, argv)
                             : run_arguments (argc, argv);
}
