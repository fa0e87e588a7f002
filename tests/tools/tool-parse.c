/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tool-parse.c: gives a command line to duetctl's parser, and does not run it.
 *
 *   tool-parse WORD...          fails if duetctl refuses the words, or if it
 *                               would have to choose the volume by itself
 *   tool-parse --complete TEXT  prints a text of a node or proxy, as duetctl
 *                               shows it
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "duetctl/commands.h"
#include "health/advice.h"

/* The other commands with an optional volume then mean all volumes. */
static bool
needs_volume (const struct duetctl_command *command)
{
  return command->run == run_backup ||
    (command->scope != SCOPE_VOLUMES && command->scope != SCOPE_ANY);
}

int
main (int argc, char **argv)
{
  struct command_line line = {};
  char text[ADVICE_TEXT];

  if (argc == 3 && strcmp (argv[1], "--complete") == 0)
    return puts (advice_complete (argv[2], "VOLUME", NULL, NULL, text)) == EOF;
  if (!command_line_read_options (&line, argc, argv))
    return EXIT_USAGE;
  if (is_given (&line, OPTION_VERSION))
    return EXIT_OK;
  bool is_help = optind < argc && strcmp (argv[optind], "help") == 0;

  optind += is_help;
  if (is_help || is_given (&line, OPTION_HELP))
    return optind == argc || help_show_command (argv[optind])
      ? EXIT_OK
      : fail_with (EXIT_USAGE, "there is no such help.");
  if (command_line_read_command (&line, argc - optind, argv + optind) !=
      EXIT_OK)
    return EXIT_USAGE;
  if (needs_volume (line.command) && line.volume == NULL && line.socket == NULL)
    return fail_with (EXIT_USAGE, "the volume is missing.");
  return EXIT_OK;
}
