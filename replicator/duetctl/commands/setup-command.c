/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * setup-command.c: chooses what "duetctl setup" does.  With several hosts, the
 * first one makes a pair, which then grows.  No host of an existing pair is
 * replaced in this way.
 */
#include "duetctl/commands.h"
#include "duetctl/setup/setup.h"

/* Checks all hosts, and shows one plan, before the pair is made. */
static int
make_cluster (const struct command_line *line)
{
  struct command_line next = *line;
  char *first = files_text ("%s", line->words[0]);
  int status = setup_run (line, SETUP_PLAN_CLUSTER);

  *strchr (first, ',') = '\0';
  next.words[0] = first;
  next.options[OPTION_NO_HINTS] = "";
  if (status == EXIT_OK)
    status = setup_run (&next, SETUP_CONFIRMED);
  remote_pin (NULL);
  if (status != EXIT_OK)
    return status;
  return host_add_run (line, SETUP_CONFIRMED);
}

int
run_setup (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  const char *wanted = line->options[OPTION_DURABILITY];
  const char *present = conf_value (pair, "durability");

  if (strchr (line->words[0], ',') == NULL)
    return setup_run (line, SETUP_ASK);
  if (is_given (line, OPTION_WITNESS) || is_given (line, OPTION_ATTEMPT))
    return fail_with (EXIT_USAGE, "three or more hosts need no --witness.");
  if (pair_text_is_new (pair))
    return make_cluster (line);
  if (wanted != NULL &&
      strcmp (wanted, present != NULL ? present : "write") != 0)
    return fail_with (EXIT_REFUSED,
                      "--durability=%s: the hosts have another mode.  To "
                      "change it, edit %s, and run: duetctl apply",
                      wanted, pair->path);
  return host_add_run (line, SETUP_ASK);
}
