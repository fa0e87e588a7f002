/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * help.c: prints the help for all commands or for one, and suggestions for a
 * command that does not exist.
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "commands.h"
#include "base/suggest.h"

enum { COMMANDS_MAX = 128, OPTION_WIDTH = 17, SECTION_MAX = 7 };

/* The commands of the short help, which must fit a screen of 24 lines. */
static const struct {
  const char *heading;
  const char *names[SECTION_MAX + 1]; /* ends with NULL */
} sections[] = {
  { "Monitoring", { "health", "list", "status", "top", "history" } },
  { "Volumes",
    { "create", "delete", "resize", "attach", "snapshot", "restore", "set" } },
  { "Hosts", { "setup", "host", "pool", "rebalance", "upgrade", "mirror" } },
};

/* --all adds the other commands under these headings. */
static const char *const headings[GROUPS] = {
  [GROUP_VOLUMES] = "More for volumes and hosts",
  [GROUP_STATE] = "More for monitoring",
  [GROUP_RECOVERY] = "Recovery and internals",
};

static bool
is_in_short_help (const struct duetctl_command *command)
{
  for (size_t i = 0; i < sizeof sections / sizeof sections[0]; i++)
    for (const char *const *name = sections[i].names; *name != NULL; name++)
      if (strcmp (*name, command->name) == 0)
        return true;
  return false;
}

static void
show_summary (const char *name)
{
  for (const struct duetctl_command *command = duetctl_commands;
       command->name != NULL; command++)
    if (command->group != GROUP_NONE && strcmp (command->name, name) == 0)
      printf ("  %-11s %s\n", name, command->summary);
}

static void
show_other_commands (void)
{
  for (enum command_group group = 0; group < GROUPS; group++) {
    if (headings[group] == NULL)
      continue;
    printf ("%s:\n", headings[group]);
    for (const struct duetctl_command *command = duetctl_commands;
         command->name != NULL; command++)
      if (!is_in_short_help (command) && command->group == group)
        show_summary (command->name);
  }
}

void
help_show (bool shows_all)
{
  printf ("Usage: duetctl [-s SOCKET] COMMAND [VOLUME] [OPTION...] [--help]; "
          "man duetctl\n");
  for (size_t i = 0; i < sizeof sections / sizeof sections[0]; i++) {
    printf ("%s:\n", sections[i].heading);
    for (const char *const *name = sections[i].names; *name != NULL; name++)
      show_summary (*name);
  }
  if (shows_all)
    show_other_commands ();
  else
    printf ("All commands, also those for recovery: duetctl --help --all\n");
}

static void
show_usage (FILE *out, const struct duetctl_command *command, bool first)
{
  fprintf (out, "%s duetctl %s%s%s\n", first ? "Usage:" : "      ",
           command->name, command->arguments[0] != '\0' ? " " : "",
           command->arguments);
}

/* Does the command or group NAME accept this option? */
static bool
is_option_of (const struct command_option *option, const char *name)
{
  const struct duetctl_command *command;

  if (option->text == NULL)
    return false;
  for (command = duetctl_commands; command->name != NULL; command++)
    if (commands_is_of (command, name) &&
        (option->command == NULL ||
         commands_is_of (command, option->command)) &&
        commands_takes_option (command, option->name))
      return true;
  return false;
}

bool
help_show_command (const char *name)
{
  const struct duetctl_command *command, *first = NULL;
  const struct command_option *option;
  enum option_id shown = OPTION_NONE;

  for (command = duetctl_commands; command->name != NULL; command++)
    if (commands_is_of (command, name)) {
      show_usage (stdout, command, first == NULL);
      first = first != NULL ? first : command;
    }
  if (first == NULL)
    return false;
  printf ("\n%s: %s\n\n", name, first->summary);
  for (option = command_options; option->id != OPTION_NONE; option++)
    if (option->id != shown && is_option_of (option, name)) {
      printf ("      --%s%-*s %s\n", option->name,
              OPTION_WIDTH - (int) strlen (option->name), option->value,
              option->text);
      shown = option->id;
    }
  if (first->scope != SCOPE_ANY && first->scope != SCOPE_VOLUMES)
    printf ("  -s, --socket=SOCKET     the node's control socket\n");
  return true;
}

int
help_wrong_usage (const struct duetctl_command *command)
{
  if (command != NULL)
    show_usage (stderr, command, true);
  fprintf (stderr, "Try: duetctl %s%s--help\n",
           command != NULL ? command->name : "", command != NULL ? " " : "");
  return EXIT_USAGE;
}

/* ------------------------------------------------------------ suggestions */

/* Translates commands of similar programs to those of duetctl. */
static const char *
other_name (const char *word)
{
  static const char *const names[][2] = {
    { "scrub", "verify" },
    { "check-copies", "verify" },
    { "compare", "verify" },
    { "show", "status" },
    { "info", "status" },
    { "state", "status" },
    { "role", "status" },
    { "cstate", "status" },
    { "dstate", "status" },
    { "watch", "status" },
    { "ls", "list" },
    { "volumes", "list" },
    { "failover", "switchover" },
    { "switch", "switchover" },
    { "secondary", "switchover" },
    { "primary", "promote" },
    { "takeover", "promote" },
    { "disconnect", "pause" },
    { "connect", "resume" },
    { "invalidate", "discard" },
    { "invalidate-remote", "resync" },
    { "grow", "resize" },
    { "expand", "resize" },
    { "new", "create" },
    { "add", "create" },
    { "rm", "delete" },
    { "remove", "delete" },
    { "dump-md", "dump-meta" },
    { "log", "history" },
    { "iostat", "top" },
    { "support-bundle", "report" },
    { "sos-report", "report" },
    { "version", "--version" },
    { "reload", "restart" },
    { "start", "systemctl start duet@VOLUME" },
    { "up", "systemctl start duet@VOLUME" },
    { "stop", "systemctl stop duet@VOLUME" },
    { "down", "systemctl stop duet@VOLUME" },
    { "logs", "journalctl -u duet@VOLUME" },
    { "snapshot rm", "snapshot delete" },
    { "snapshot remove", "snapshot delete" },
    { "snapshot new", "snapshot create" },
    { "snapshot add", "snapshot create" },
    { "snapshot take", "snapshot create" },
    { "snapshot restore", "snapshot rollback" },
    { "snapshot revert", "snapshot rollback" },
    { "snapshot ls", "snapshot list" },
  };

  for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
    if (strcasecmp (word, names[i][0]) == 0)
      return names[i][1];
  return NULL;
}

int
help_refuse_command (const char *typed, const char *next)
{
  const char *names[COMMANDS_MAX], *meant = other_name (typed);
  size_t count = 0;

  for (const struct duetctl_command *command = duetctl_commands;
       command->name != NULL && count < COMMANDS_MAX; command++)
    names[count++] = command->name;
  if (meant == NULL)
    meant = suggest (typed, names, count);
  if (meant != NULL)
    complain ("\"%s\": no such command; do you mean \"%s\"?", typed, meant);
  else if (is_volume (typed))
    complain ("%s is a volume, and the command comes first: duetctl %s %s",
              typed, next != NULL ? next : "status", typed);
  else
    complain ("\"%s\": no such command.", typed);
  return help_wrong_usage (NULL);
}
