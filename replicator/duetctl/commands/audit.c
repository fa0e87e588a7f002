/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * audit.c: a command is stored when it has ended, unless it was refused.  A
 * long one is stored at its start too, because its host may fail meanwhile.
 */
#include "audit.h"

#include <pwd.h>

#include "duetctl/commands.h"
#include "duetctl/output/secrets.h"
#include "duetctl/history/history.h"

static char *typed;
static char chosen[CONF_VOLUME];

void
audit_remember (int count, char **words)
{
  format_append (&typed, "duetctl");
  for (int i = 1; i < count; i++)
    format_append (&typed, " %s", words[i]);
}

void
audit_choose_volume (const char *volume)
{
  snprintf (chosen, sizeof chosen, "%s", volume);
}

static bool
is_among (const struct duetctl_command *command, const char *const *names)
{
  for (; *names != NULL; names++)
    if (strcmp (command->name, *names) == 0)
      return true;
  return false;
}

/* Timers, other hosts and Proxmox VE run some commands all the time. */
static bool
is_routine (const struct command_line *line)
{
  static const enum option_id options[] = { OPTION_SCHEDULED, OPTION_REFRESH,
                                            OPTION_DRY_RUN, OPTION_IF_NEEDED,
                                            OPTION_PROXY };

  for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
    if (is_given (line, options[i]))
      return true;
  return remote_is_called () || line->command->run == run_finish ||
    line->command->run == run_detach_all ||
    line->command->run == run_detach_from;
}

bool
audit_only_reads (const struct duetctl_command *command)
{
  return is_among (
    command,
    WORDS ("health", "status", "list", "clients", "events", "top", "history",
           "report", "wait", "monitor", "host", "pool", "pool list", "witness",
           "check", "snapshot", "snapshot list", "snapshot changes", "backup",
           "mirror", "mirror list", "mirror states", "mirror verify",
           "dump-meta", "rebalance status", "jobs"));
}

bool
audit_can_change (const struct command_line *line)
{
  if (line->command->run == run_verify ||
      line->command->run == run_verify_all ||
      line->command->run == run_verify_hosts)
    return is_given (line, OPTION_ACCEPT);
  if (line->command->run == run_set)
    return line->setting != NULL;
  if (line->command->run == run_restore)
    return line->words[1] != NULL;
  return !audit_only_reads (line->command);
}

bool
audit_changes_something (const struct command_line *line)
{
  return audit_can_change (line) && !is_routine (line);
}

static bool
is_long (const struct command_line *line)
{
  return is_among (line->command,
                   WORDS ("move", "rebalance", "host add", "host repair",
                          "host remove", "apply", "teardown", "pool replace",
                          "snapshot rollback", "mirror promote",
                          "mirror return"));
}

static const char *
volume_of (const struct command_line *line)
{
  const char *arguments = line->command->arguments;

  if (line->volume != NULL)
    return line->volume;
  if (chosen[0] != '\0')
    return chosen;
  if (arguments[0] == '-')
    arguments += strcspn (arguments, " ") + (strchr (arguments, ' ') != NULL);
  return strncmp (arguments, "VOLUME", 6) == 0 ||
      strncmp (arguments, "OLD ", 4) == 0
    ? line->words[0]
    : NULL;
}

static void
note (const struct command_line *line, const char *result)
{
  const struct passwd *user = getpwuid (getuid ());
  const char *name = getenv ("SUDO_USER"), *client = getenv ("SSH_CLIENT");
  CLEANUP_FREE char *command = secrets_hide (typed);

  if (name == NULL)
    name = user != NULL ? user->pw_name : "an unknown user";
  history_note (KIND_COMMAND, volume_of (line), "%s%s%.*s: %.800s%s", name,
                client != NULL ? " from " : "",
                client != NULL ? (int) strcspn (client, " ") : 0,
                client != NULL ? client : "", command, result);
}

void
audit_begin (const struct command_line *line)
{
  if (audit_changes_something (line) && is_long (line))
    note (line, " (begun)");
}

void
audit_end (const struct command_line *line, int status)
{
  if (!audit_changes_something (line))
    return;
  if (status == EXIT_OK)
    note (line, "");
  else if (is_long (line) || status == EXIT_UNREACHABLE ||
           status == EXIT_TIMEOUT)
    note (line, files_text (" (failed with the exit status %d)", status));
}
