/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair-advice.c: the administrator of a pair reads "duetctl health".  Most of
 * its advice is only a part of a text.
 */
#include "pair.h"

json_t *
pair_advice_list_problems (struct host *host)
{
  struct process *process = process_start (
    host, program_duetctl, WORDS ("duetctl", "health", "--json"));

  if (process_join (process) == EXIT_OK)
    rules_check_silence (host, process->began_ms);
  CLEANUP_FREE char *text = pipe_take (process->output);
  json_auto_t *verdict = json_loads (text, 0, NULL);

  return json_incref (json_object_get (verdict, "problems"));
}

/* The administrator runs only commands that give up no data. */
static const struct {
  const char *start, *option;
} harmless[] = {
  { "duetctl finish", "" },
  { "duetctl restart", "" },
  { "duetctl apply", " --yes" },
};

/* Returns the length of the command at the start of TEXT. */
static int
measure_command (const char *text)
{
  return (int) strcspn (text, ".,;:)\n");
}

void
pair_advice_follow (struct host *host, const char *text)
{
  for (size_t i = 0; i < sizeof harmless / sizeof harmless[0]; i++) {
    const char *line = strstr (text, harmless[i].start);

    if (line != NULL && host->is_on)
      command_await (
        command_start (host,
                       files_text ("%.*s%s", measure_command (line), line,
                                   harmless[i].option)));
  }
  if (strstr (text, "Run the setup again") != NULL && host->is_on)
    command_await (command (host, "setup root@%s --yes",
                            world.hosts[host == world.hosts].name));
}

/* Only these commands can leave a part of their work without a task. */
static const struct process *unfinished;

void
pair_advice_note_exit (const struct process *process, int status)
{
  const struct job *job = process->job;

  if (status != EXIT_OK &&
      (job->changes_hosts || is_word (job->verb, "witness")) &&
      strstr (job->output.bytes, "the command again") != NULL)
    unfinished = process;
}

void
pair_advice_repeat (struct host *host)
{
  const struct process *process = unfinished;

  if (process == NULL || process->host != host || !host->is_on)
    return;
  unfinished = NULL;
  if (strstr (process->job->output.bytes, "with --wait or --stop") != NULL)
    command_await (command (host, "host maintenance --stop"));
  command_await (command_start (host, process->job->line));
}
