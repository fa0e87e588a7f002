/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * program.c: the programs of a host, and the functions of run/run.h that start
 * them.
 */
#include <signal.h>
#include <sys/wait.h>

#include "world.h"

#define main duetctl_main
#include "duetctl/duetctl.c"
#undef main

int
program_duetctl (struct process *process)
{
  int count = 0;

  while (process->words[count] != NULL)
    count++;
  optind = 0;
  return duetctl_main (count, process->words);
}

int
program_run (struct process *process)
{
  if (is_word (process->words[0], "env")) {
    process->variables = ++process->words;
    while (strchr (process->words[0], '=') != NULL)
      process->words++;
  }
  if (is_word (process->words[0], "duetctl"))
    return program_duetctl (process);
  if (is_word (process->words[0], "bash"))
    return scripts_run (process);
  require (is_word (process->words[0], "true"), "%s is not modelled",
           process->words[0]);
  return EXIT_OK;
}

/* The variables of the user must not change a run. */
WRAP (char *, getenv, const char *name)
{
  size_t length = strlen (name);

  for (char **one = running->variables; one != NULL && one < running->words;
       one++)
    if (starts_with (*one, name) && (*one)[length] == '=')
      return *one + length + 1;
  return NULL;
}

/* Returns NULL if ssh has failed. */
static struct process *
start (const char *const *words, const char *input)
{
  if (is_word (words[0], "ssh"))
    return ssh_start (words, input);
  struct process *process = process_start (running->host, program_run, words);

  process_give_input (process, input);
  return process;
}

/* LIMIT_MS is 0 for no limit.  A remote command outlasts its ssh. */
static int
await_end (struct process *process, uint64_t limit_ms)
{
  if (process == NULL)
    return PEER_LOST;
  if (limit_ms != 0 && !process->is_done)
    process_await (process, limit_ms);
  if (limit_ms != 0 && !process->is_done) {
    if (process->host == running->host)
      process_kill (process);
    return fail_with (RUN_TIMEOUT, "a program has reached its time limit.");
  }
  int status = process_join (process);

  world_end_call ();
  return world_connects (running->host, process->host) ? status : PEER_LOST;
}

WRAP (int, run_limited, const char *const *words, enum run_output output,
      uint64_t limit_ms)
{
  if (is_word (words[0], "systemctl"))
    return systemctl (words);
  int status = await_end (start (words, ""), limit_ms);

  if (status == PEER_LOST && output != RUN_SILENT)
    fprintf (stderr, "ssh: the connection is lost\n");
  return status;
}

WRAP (int, run_program, const char *const *words)
{
  return run_limited (words, RUN_ALL, 0);
}

WRAP (int, run_quietly, const char *const *words)
{
  return run_limited (words, RUN_SILENT, 0);
}

WRAP (struct run_capture, run_capture_start, const char *const *words,
      const char *input, bool is_quiet UNUSED, uint64_t limit_ms)
{
  const struct process *process = start (words, input);

  return (struct run_capture){ .child = process != NULL ? process->pid : -1,
                               .limit_ms = limit_ms };
}

WRAP (char *, run_capture_result, struct run_capture call, int *status)
{
  struct process *process = process_find (call.child);

  *status = await_end (process, call.limit_ms);
  if (*status == PEER_LOST && call.child != 0)
    fprintf (stderr, "ssh: a step gets no answer\n");
  return *status == EXIT_OK ? pipe_take (process->output) : NULL;
}

WRAP (char *, run_capture_end, struct run_capture call)
{
  return run_capture_result (call, &(int){ 0 });
}

WRAP (char *, run_capture, const char *const *words, const char *input,
      bool is_quiet, uint64_t limit_ms)
{
  /* Only "systemctl show -P LoadState UNIT" comes here. */
  if (is_word (words[0], "systemctl"))
    return strdup ("loaded\n");
  if (is_word (words[1], "-G"))
    return format_text ("hostname %s\nport 22\n",
                        ssh_skip_user (*ssh_skip_options (words)));
  return run_capture_end (run_capture_start (words, input, is_quiet, limit_ms));
}

WRAP (pid_t, run_start, const char *const *words, int socket, int errors UNUSED)
{
  const struct descriptor *own = descriptor_at (
    (int) descriptor_at (socket)->offset);
  struct process *process = start (words, NULL);

  if (process == NULL) {
    pipe_close (own->input);
    pipe_close (own->output);
    return -1;
  }
  process->input = own->output;
  process->output = own->input;
  return process->pid;
}

/* These two end ssh.  The remote command then reads the end of its input. */

WRAP (int, kill, pid_t pid UNUSED, int signal UNUSED)
{
  return 0;
}

WRAP (pid_t, waitpid, pid_t pid, int *status UNUSED, int options UNUSED)
{
  return pid;
}
