/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * take-commands.c: the commands "duetctl take" and "duetctl release".
 */
#include "duetctl/commands.h"
#include "duetctl/host/task.h"
#include "exportname.h"
#include "duetctl/cluster/cluster.h"

int
run_take (const struct command_line *line)
{
  const char *volume = line->words[0];
  struct export_description holder;
  int status;

  if (is_given (line, OPTION_IF_NEEDED) && cluster_exists () &&
      (status = use_confirm_name (volume)) != EXIT_OK)
    return status;
  if (is_given (line, OPTION_IF_NEEDED) && !take_is_needed (volume)) {
    outcome_note (false);
    return EXIT_OK;
  }
  status = take_ask (volume,
                     is_given (line, OPTION_FENCE)         ? EXPORTNAME_FENCE
                       : is_given (line, OPTION_IF_NEEDED) ? EXPORTNAME_TRY
                                                           : EXPORTNAME_TAKE,
                     &holder);
  if (status == EXIT_OK)
    printf ("%s is held by %s now.\n", volume, holder.holder);
  return status;
}

int
run_announce (const struct command_line *line)
{
  const char *volume = line->words[0];
  struct export_description holder;
  int status = cluster_exists () ? use_confirm_name (volume) : EXIT_OK;

  if (status == EXIT_OK)
    status = take_ask (volume, EXPORTNAME_INCOMING, &holder);
  if (status == EXIT_OK)
    printf (
      "%s: the next program on this host takes it with its first write.\n",
      volume);
  return status;
}

int
run_release (const struct command_line *line)
{
  const char *volume = line->words[0];
  struct export_description holder;
  char since[SIZE_TEXT];

  if (is_given (line, OPTION_JSON)) {
    CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);
    AUTO (node_status, node) = find_node_status (volume);

    outcome_note (conf == NULL || !node.exists ||
                  take_is_held_here (conf, &node));
  }
  int status = take_ask (volume, EXPORTNAME_RELEASE, &holder);

  if (status == EXIT_OK && holder.holder[0] == '\0')
    printf ("%s is free.\n", volume);
  else if (status == EXIT_OK)
    printf ("%s is not held by this host: %s has used it since %s.\n", volume,
            holder.holder, format_date (holder.since, since));
  return status;
}

/* Returns the index of VALUE in WORDS, or -1 after printing an error.  The
 * first word is the default.
 */
static int
read_choice (const char *option, const char *value, const char *const words[3])
{
  for (int i = 0; i < 3; i++)
    if (value == NULL || strcmp (value, words[i]) == 0)
      return i;
  complain ("--%s=%s: give %s, %s or %s.", option, value, words[0], words[1],
            words[2]);
  return -1;
}

/* Refreshes the volumes that have a record, those in LIST, and those that the
 * other host has yet to delete.
 */
static int
refresh (const struct takeover_request *request, const char *list)
{
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  char host[CONF_HOST];
  int me = pair != NULL ? conf_this_node (pair, host) : -1, status = EXIT_OK;
  AUTO (pairs, volumes) = {};
  AUTO (strings, deleted) = task_list (TASK_DELETE);
  AUTO (strings, names) = list != NULL ? lists_split (list)
                                       : (struct strings){};

  if (me == -1 || request->records == NULL)
    return fail_with (EXIT_USAGE,
                      "--refresh needs --records, and this host in pair.conf.");
  if (request->no_quorum ||
      !records_read (request->records, pair->nodes[me].name, &volumes))
    return EXIT_OK;
  vector_foreach (name, names)
    lists_set (&volumes, *name, "");
  vector_foreach (name, deleted)
    lists_set (&volumes, *name, "");
  vector_foreach (volume, volumes)
    if (takeover_refresh (request, pair, volume->key) != EXIT_OK)
      status = EXIT_REFUSED;
  return status;
}

int
run_takeover (const struct command_line *line)
{
  static const char *const states[] = { "online", "offline", "fenced" };
  static const char *const needs[] = { "data", "copy", "primary" };
  const char *const *options = line->options;
  int other = read_choice ("other-host", options[OPTION_OTHER_HOST], states);
  int need = read_choice ("need", options[OPTION_NEED], needs), status;
  const struct takeover_request request = {
    .other = (enum other_host) other,
    .need = (enum need) need,
    .snapshot = line->words[1],
    .records = options[OPTION_RECORDS],
    .own_record = options[OPTION_OWN_RECORD],
    .other_record = options[OPTION_OTHER_RECORD],
    .peer_via = line->peer_via,
    .no_quorum = is_given (line, OPTION_NO_QUORUM),
    .writing = is_given (line, OPTION_WRITING),
    .if_needed = is_given (line, OPTION_IF_NEEDED),
    .if_unused = is_given (line, OPTION_IF_UNUSED),
    .dry_run = is_given (line, OPTION_DRY_RUN),
  };
  AUTO (takeover_result, result) = {};

  if (other == -1 || need == -1)
    return EXIT_USAGE;
  if (is_given (line, OPTION_REFRESH))
    return cluster_exists () ? EXIT_OK
                             : refresh (&request, options[OPTION_VOLUMES]);
  status = (cluster_exists () ? use_volume : takeover_run) (
    &request, line->words[0],
    request.dry_run || is_given (line, OPTION_JSON) ? &result : NULL);
  if (result.exists)
    terminal_show_json (AS (takeover_result, &result));
  return status;
}
