/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * command-line.c: reads the options and arguments, as the table in commands.c
 * describes them.
 */
#include <getopt.h>

#include "commands.h"
#include "host/files.h"
#include "output/waiting.h"

/* -------------------------------------------------------------- options */

static bool
read_timeout (struct command_line *line, const char *text)
{
  if (values_time (text, 1000, &line->timeout_ms) == NULL)
    return true;
  return fail_with (false, "--timeout=%s: this is not a number of seconds.",
                    text);
}

static bool
read_times (struct command_line *line, const char *text)
{
  char *end;

  line->times = strtoul (text, &end, 10);
  if (text[0] == '\0' || (line->times > 0 && *end == '\0' && text[0] != '-'))
    return true;
  return fail_with (
    false, "--watch=%s: give a count, such as --watch=10, or just --watch.",
    text);
}

static bool
read_rate (struct command_line *line, const char *text)
{
  line->rate = 0;
  if (strcmp (text, "none") == 0 ||
      (values_rate (text, &line->rate) == NULL && line->rate > 0))
    return true;
  return fail_with (
    false,
    "--rate=%s: this is not a number of bytes or bits per second, "
    "such as 20MB/s or 100Mbit.",
    text);
}

static const char *
option_name (enum option_id id)
{
  const struct command_option *option = command_options;

  while (option->id != id)
    option++;
  return option->name;
}

static void
warn_repeated (enum option_id id, const char *value)
{
  complain ("warning: --%s is given more than once.  Only --%s=%s counts.",
            option_name (id), option_name (id), value);
}

/* Saves an option and its value.  Returns false after printing an error. */
static bool
read_option (struct command_line *line, enum option_id option,
             const char *value)
{
  const char *earlier = line->options[option];

  if (earlier != NULL &&
      (option == OPTION_VOLUMES || option == OPTION_RETAIN)) {
    static char *lists[OPTIONS];

    char *both = format_text ("%s,%s", earlier, value);
    free (lists[option]);
    value = lists[option] = both;
  }
  else if (earlier != NULL && option != OPTION_FROM &&
           strcmp (earlier, value) != 0)
    warn_repeated (option, value);
  line->options[option] = value;
  switch (option) {
  case OPTION_SOCKET: line->socket = value; return true;
  case OPTION_TIMEOUT: return read_timeout (line, value);
  case OPTION_WATCH: return read_times (line, value);
  case OPTION_RATE: return read_rate (line, value);
  case OPTION_FROM:
    if (line->from_count == BACKUP_NODES)
      return fail_with (false, "--from can be given at most %d times.",
                        BACKUP_NODES);
    line->from[line->from_count++] = value;
    return true;
  default: return true;
  }
}

/* getopt_long returns a character for a short option or an error.  For a long
 * option, it returns LONG_OPTION plus the id.
 */
enum { LONG_OPTION = 256 };

/* Creates the list of options for getopt_long. */
static void
list_options (struct option names[2 * OPTIONS])
{
  for (size_t i = 0; command_options[i].id != OPTION_NONE; i++) {
    const struct command_option *option = &command_options[i];

    names[i] = (struct option){
      .name = option->name,
      .has_arg = option->value[0] == '=' ? required_argument
        : option->value[0] == '['        ? optional_argument
                                         : no_argument,
      .val = LONG_OPTION + (int) option->id,
    };
  }
}

bool
command_line_read_options (struct command_line *line, int count, char **words)
{
  struct option names[2 * OPTIONS] = { 0 };
  int option;

  list_options (names);
  while ((option = getopt_long (count, words, "s:hV", names, NULL)) != -1) {
    if (option == '?')
      return false;
    option = option == 's' ? OPTION_SOCKET
      : option == 'h'      ? OPTION_HELP
      : option == 'V'      ? OPTION_VERSION
                           : option - LONG_OPTION;
    if (!read_option (line, (enum option_id) option,
                      optarg != NULL ? optarg : ""))
      return false;
  }
  return true;
}

/* Checks that the command accepts all options that are given.  Returns false
 * after printing an error.
 */
static bool
check_options (const struct command_line *line)
{
  const struct duetctl_command *command = line->command;
  const struct command_option *option;

  for (option = command_options; option->id != OPTION_NONE; option++)
    if (is_given (line, option->id) &&
        !commands_takes_option (command, option->name) &&
        (option->id != OPTION_SOCKET || command->scope == SCOPE_VOLUMES))
      return fail_with (false, "%s: --%s is not an option of this command.",
                        command->name, option->name);
  if (line->from_count > 1 && command->run != run_backup &&
      command->run != run_rollback && command->run != run_mirror_add)
    warn_repeated (OPTION_FROM, line->options[OPTION_FROM]);
  return true;
}

/* ------------------------------------------------------------ arguments */

/* If WORDS begins with the name of COMMAND, returns the number of words in that
 * name (1 or 2).  Otherwise, returns 0.
 */
static int
count_name (const struct duetctl_command *command, int count, char **words)
{
  const char *second = strchr (command->name, ' ');

  if (second == NULL)
    return strcmp (words[0], command->name) == 0;
  return count > 1 && commands_is_of (command, words[0]) &&
      strcmp (words[1], second + 1) == 0
    ? 2
    : 0;
}

/* Is COMMAND a variant for an option, such as "verify --stop", that the user
 * has not given?
 */
static bool
misses_option (const struct command_line *line,
               const struct duetctl_command *command)
{
  const char *name = command->arguments;

  if (strncmp (name, "--", 2) != 0)
    return false;
  name += 2;
  for (const struct command_option *option = command_options;
       option->id != OPTION_NONE; option++)
    if (strlen (option->name) == strcspn (name, " =") &&
        strncmp (option->name, name, strlen (option->name)) == 0)
      return !is_given (line, option->id);
  return false;
}

/* Sets line->command to the command that WORDS begins with.  Returns the number
 * of words in its name, or 0 if no command matches.
 */
static int
find_command (struct command_line *line, int count, char **words)
{
  const struct duetctl_command *command;
  int used = 0;

  for (command = duetctl_commands; command->name != NULL; command++) {
    int length = count_name (command, count, words);

    if (length == 0 || misses_option (line, command))
      continue;
    line->command = command;
    used = length;
  }
  return used;
}

/* Joins a size that was typed as two words, as in "resize 10 GB" or "create vm1
 * 10 GB".  The first word alone would be too small for a volume.
 */
static void
join_size (int *count, char **words)
{
  enum { DIGITS = 4 };
  uint64_t bytes;
  char *both;

  for (int i = 0; i + 1 < *count; i++) {
    size_t digits = strspn (words[i], "0123456789.");

    if (digits == 0 || digits > DIGITS || words[i][digits] != '\0' ||
        asprintf (&both, "%s %s", words[i], words[i + 1]) == -1)
      continue;
    if (values_size (both, &bytes) == NULL) {
      words[i] = both;
      memmove (&words[i + 1], &words[i + 2],
               (size_t) (*count - i - 2) * sizeof *words);
      --*count;
      return;
    }
    free (both);
  }
}

/* Does the usage string ARGUMENTS begin with STATE or SIZE, and is WORD a valid
 * value for that argument?
 */
static bool
fits (const char *arguments, const char *word)
{
  uint64_t bytes;

  return (strncmp (arguments, "STATE ", 6) == 0 &&
          node_commands_is_wait_condition (word)) ||
    (strncmp (arguments, "SIZE ", 5) == 0 &&
     values_size (word, &bytes) == NULL);
}

/* Swaps two arguments if the user clearly gave them in the wrong order.  For
 * example, "wait VOLUME insync" becomes "wait insync VOLUME".
 */
static void
order_words (const char *arguments, int count, char **words)
{
  char *first = words[0];

  if (count != 2 || fits (arguments, first) || !fits (arguments, words[1]))
    return;
  words[0] = words[1];
  words[1] = first;
}

/* Counts the minimum and maximum number of arguments in a usage string such as
 * "NAME [VOLUME]".
 */
static void
count_arguments (const char *arguments, int *least, int *most)
{
  *least = *most = 0;
  for (; *arguments != '\0'; arguments += strspn (arguments, " ")) {
    *most += arguments[0] != '-';
    *least += arguments[0] != '-' && arguments[0] != '[';
    arguments += strcspn (arguments, " ");
  }
}

/* Is this a group of commands, such as "snapshot" for "snapshot create"? */
static bool
is_group (const struct duetctl_command *command)
{
  for (const struct duetctl_command *other = duetctl_commands;
       other->name != NULL; other++)
    if (commands_is_of (other, command->name) &&
        strcmp (other->name, command->name) != 0)
      return true;
  return false;
}

/* Parses the COUNT WORDS after the command's name.  Returns EXIT_OK, or another
 * exit status after printing an error.
 */
static int
read_arguments (struct command_line *line, int count, char **words)
{
  const struct duetctl_command *command = line->command;
  const char *arguments = command->arguments;
  bool with_volume = strstr (arguments, "[VOLUME]") != NULL;
  int least, most, allowed;

  count_arguments (arguments, &least, &most);
  if (strstr (arguments, "SIZE") != NULL)
    join_size (&count, words);
  if (strstr (arguments, "...") != NULL && count > most) {
    const char *between = strstr (arguments, "FOLDER...") != NULL ? " " : ",";
    static char *list;

    for (int i = most - 1; i < count; i++)
      format_append (&list, "%s%s", i >= most ? between : "", words[i]);
    words[most - 1] = list;
    count = most;
  }
  allowed = most;
  if (line->socket != NULL && with_volume &&
      (command->scope == SCOPE_NODE || command->scope == SCOPE_FUTURE_NODE ||
       command->scope == SCOPE_CURRENT || command->scope == SCOPE_PRIMARY))
    allowed--; /* -s names the node already */
  if (count > allowed && is_group (command))
    return help_refuse_command (files_text ("%s %s", command->name, words[0]),
                                words[0]);
  if (count > allowed)
    complain ("\"%s\": too many arguments.", words[allowed]);
  else if (count < least)
    complain ("%s: missing argument: %s.", command->name, arguments);
  else {
    order_words (arguments, count, words);
    if (strstr (arguments, "[KEY=VALUE]") != NULL) {
      if (count == most ||
          (count > 0 && strchr (words[count - 1], '=') != NULL))
        line->setting = words[--count];
      most--;
    }
    for (int i = 0; i < count; i++)
      line->words[i] = words[i];
    if (with_volume && count == most)
      line->volume = words[most - 1];
    return EXIT_OK;
  }
  return help_wrong_usage (command);
}

static const char *
find_peer_via (const struct command_line *line)
{
  const char *via = line->options[OPTION_PEER_VIA];

  if (via == NULL && line->socket == NULL)
    via = remote_default_via ();
  return via != NULL && strcmp (via, "none") != 0 ? via : NULL;
}

int
command_line_read_command (struct command_line *line, int count, char **words)
{
  int used, status;

  if (count == 0) {
    complain ("a command is missing.");
    return help_wrong_usage (NULL);
  }
  used = find_command (line, count, words);
  if (used == 0)
    return help_refuse_command (words[0], count > 1 ? words[1] : NULL);
  status = read_arguments (line, count - used, words + used);
  if (status != EXIT_OK)
    return status;
  if (!check_options (line))
    return help_wrong_usage (line->command);
  if (line->rate != 0 && !is_given (line, OPTION_JSON))
    printf ("--rate=%s is %s\n", line->options[OPTION_RATE],
            format_rate (line->rate, (char[RATE_TEXT]){ 0 }));
  line->peer_via = find_peer_via (line);
  return EXIT_OK;
}

int
command_line_forward (const struct command_line *line,
                      const struct conf_node *peer)
{
  CLEANUP_FREE char *name = format_text ("%s", line->command->name);
  char *options[OPTIONS] = { NULL }, *rest = name;
  const char *words[OPTIONS + WORDS_MAX + 3] = { NULL };
  int count = 0, least, most, status;

  while (rest != NULL)
    words[count++] = strsep (&rest, " ");
  count_arguments (line->command->arguments, &least, &most);
  for (int i = 0; i < least; i++)
    words[count++] = line->words[i];
  words[count++] = line->volume;
  for (enum option_id id = 0; id < OPTIONS; id++)
    if (is_given (line, id))
      words[count++] = options[id] = format_text (
        "--%s%s%s", option_name (id), line->options[id][0] != '\0' ? "=" : "",
        line->options[id]);
  /* The other host may ask the user. */
  waiting_hush (strstr (line->command->options, "yes") != NULL &&
                !is_given (line, OPTION_YES));
  bool had_outcome = outcome_cancel ();

  status = remote_forward (line->peer_via, peer, words);
  if (had_outcome && status == REMOTE_NOT_PRIMARY)
    outcome_begin ();
  waiting_hush (false);
  for (enum option_id id = 0; id < OPTIONS; id++)
    free (options[id]);
  return status;
}
