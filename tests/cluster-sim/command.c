/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * command.c: chooses hosts and volumes, and runs the administrator's commands.
 */
#include <wordexp.h>

#include "health/advice.h"
#include "pair.h"

enum {
  COMMANDS_MAX = 256,
  COMMAND_MS = 1200 * SECOND, /* a command that takes longer hangs */
};

static struct process *commands[COMMANDS_MAX];
static size_t command_count;

struct host *
any_host (void)
{
  for (;;) {
    struct host *host = &world.hosts[pick (world.host_count)];

    if (is_recorded_host (host))
      return host;
  }
}

struct host *
any_running_host (void)
{
  for (;; process_sleep (100)) {
    struct host *host = any_host ();

    if (host->is_on)
      return host;
  }
}

struct model_volume *
any_volume (void)
{
  struct model_volume *chosen = NULL;
  unsigned count = 0;

  model_volume_foreach (volume)
    if (volume->is_recorded && pick (++count) == 0)
      chosen = volume;
  return chosen;
}

struct node *
any_node (void)
{
  const struct model_volume *volume = any_volume ();
  struct node *server = volume != NULL && volume->is_created
    ? node_find_server (volume->key)
    : NULL;

  return server != NULL && server->peer != NULL && pick (2) ? server->peer
                                                            : server;
}

struct host *
any_busy_host (void)
{
  const struct node *node = pick (3) != 0 ? any_node () : NULL;

  return node != NULL ? node->host : any_host ();
}

struct host *
any_other_host (const struct host *except)
{
  struct host *chosen = NULL;
  unsigned count = 0;

  host_foreach (host)
    if (host != except && host->is_on && is_recorded_host (host) &&
        pick (++count) == 0)
      chosen = host;
  return chosen != NULL ? chosen : any_running_host ();
}

/* ----------------------------------------------------------------- commands */

void
command_answer_question (void)
{
  const char *lock = descriptor_find_lock (running);

  require (lock == NULL, "question: %s is locked while a question waits", lock);
  process_sleep (pick (40 * SECOND));
  bool agrees = pick (4) != 0 ||
    (running->job != NULL && running->job->is_agreed);

  process_give_input (running, agrees ? "yes\n" : "no\n");
}

typeof (advice_append) __real_advice_append;

WRAP (void, advice_append, char *text, size_t size, const struct advice *advice)
{
  json_auto_t *steps = running->job != NULL ? findings_json_advice (advice)
                                            : NULL;

  list_foreach (step, steps) {
    json_object_set_new (step, "host", json_string (running->host->name));
    json_array_append (running->job->advice, step);
  }
  __real_advice_append (text, size, advice);
}

static int
run_job (struct process *process)
{
  struct job *job = process->job;
  int status = program_duetctl (process);

  trace ("EXIT %d: %s %s", status, job->verb, job->name);
  rules_check_status (job, status);
  if (world.is_pair)
    pair_advice_note_exit (process, status);
  if (status == EXIT_OK && job->volume != NULL)
    job->volume->is_created = true;
  return status;
}

struct process *
command_start (struct host *host, const char *line)
{
  struct job *job = world_allocate (sizeof *job);
  wordexp_t words;

  wordexp (line, &words, 0);
  job->line = strdup (line);
  job->words = words.we_wordv;
  job->verb = job->words[1];
  job->name = job->words[2] != NULL ? job->words[2] : "";
  job->advice = json_array ();
  job->erases = strstr (line, "--data") != NULL;
  job->keeps = strstr (line, "--keep") != NULL ||
    is_word (job->verb, "undelete");
  if (is_word (job->verb, "purge"))
    world.purged_name = job->name;
  job->changes_hosts = is_word (job->verb, "host") ||
    is_word (job->verb, "apply") || is_word (job->verb, "set");
  for (char **word = job->words; *word != NULL; word++)
    if (strstr (line, "--force") != NULL && world_find_host (*word) != NULL)
      rules_note_force (world_find_host (*word));
  /* The administrator gives a new host the key of this one. */
  for (char **word = job->words; *word != NULL; word++)
    if (starts_with (*word, "root@"))
      disk_create (world_find_host (*word + strlen ("root@"))->disk,
                   login_of (host->name));
  struct process *process = process_start (host, run_job,
                                           (const char *const *) job->words);

  process->job = job;
  if (world.is_pair)
    pair_rules_note_start (job);
  trace ("COMMAND %s/%d: %s", host->name, process->pid, line);
  require (command_count < COMMANDS_MAX, "there are too many commands");
  return commands[command_count++] = process;
}

int
command_await (struct process *process)
{
  if (!process->is_done)
    process_await (process, COMMAND_MS);
  require (process->is_done, "recovery: %s hangs", process->job->line);
  return process->status;
}

void
command_await_all (void)
{
  while (command_count > 0)
    command_await (commands[--command_count]);
}

bool
command_any_runs (void)
{
  for (size_t i = 0; i < command_count; i++)
    if (!commands[i]->is_done)
      return true;
  return false;
}

void
command_expect_success (struct process *process)
{
  require (command_await (process) == EXIT_OK,
           "status: %s fails without a cause: %s", process->job->line,
           process->job->output.bytes);
}
