/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ssh.c: replaces the functions that start duetctl on this or another host.
 */
#include <signal.h>
#include <sys/wait.h>

#include "duetctl/run/reach.h"
#include "duetctl/run/tunnel.h"
#include "world.h"

enum { WORDS_LIMIT = 16, PROBE_MS = 2 * SECOND };

static bool
is_reachable (const struct conf_node *node)
{
  if (node != NULL &&
      world_connects (running->host, world_find_host (node->name)))
    return true;
  process_sleep (PROBE_MS);
  return false;
}

WRAP (bool, reach_has_ssh, const struct conf_node *node)
{
  return is_reachable (node);
}

WRAP (const char *, reach_address, const struct conf_node *node)
{
  return node->name;
}

/* Only for the NBD port of a node. */
WRAP (bool, reach_is_open, const char *address, unsigned port UNUSED)
{
  return world_connects (running->host, world_find_host (address));
}

WRAP (char *, tunnel_open, const char *via UNUSED, const struct conf_node *node,
      const char *path)
{
  return is_reachable (node)
    ? format_text ("/run/tunnel/%s%s", node->name, path)
    : NULL;
}

WRAP (const char *, remote_default_via, void)
{
  return "ssh";
}

WRAP (bool, remote_check_caller, void)
{
  return true;
}

/* ----------------------------------------------------------------- commands */

/* Returns NULL if the caller gets no answer.  The command may still run. */
static struct process *
start (struct host *host, const char *const *words, const char *input)
{
  const char *all[WORDS_LIMIT] = { "duetctl" };
  enum fault fault = world_begin_call ();

  for (size_t i = 0; words[i] != NULL; i++)
    all[i + 1] = words[i];
  if (fault == FAULT_FAILS || !world_connects (running->host, host))
    return NULL;
  struct process *process = process_start (host, program_duetctl, all);

  trace ("starts %s/%d: %s %s", host->name, process->pid, words[0],
         input != NULL ? input : words[1]);
  if (input != NULL) {
    pipe_write (process->input, input, strlen (input));
    pipe_close (process->input);
  }
  if (fault == FAULT_DELAYED)
    process->wakes_ms += pick (30 * SECOND);
  return fault == FAULT_NONE ? process : NULL;
}

static int
finish (struct process *process)
{
  if (process == NULL)
    return PEER_LOST;
  int status = process_join (process);

  world_end_call ();
  return world_connects (running->host, process->host) ? status : PEER_LOST;
}

WRAP (struct run_capture, remote_send_start, const char *via UNUSED,
      const struct conf_node *node, const char *const *words, const char *input)
{
  const struct process *process = start (world_find_host (node->name), words,
                                         input);

  return (struct run_capture){ .child = process != NULL ? process->pid : -1 };
}

WRAP (struct run_capture, run_capture_start, const char *const *words,
      const char *input, bool is_quiet UNUSED, uint64_t limit_ms UNUSED)
{
  require (strcmp (words[0], "duetctl") == 0, "%s is not modelled", words[0]);
  const struct process *process = start (running->host, words + 1, input);

  return (struct run_capture){ .child = process != NULL ? process->pid : -1 };
}

WRAP (json_t *, remote_send_end, struct run_capture call)
{
  struct process *process = process_find (call.child);

  if (finish (process) != EXIT_OK || process->output->size == 0)
    return NULL;
  return json_loads (strpbrk (process->output->bytes, "{["), 0, NULL);
}

WRAP (json_t *, remote_send, const char *via, const struct conf_node *node,
      const char *const *words, const json_t *input)
{
  CLEANUP_FREE char *text = json_dumps (input, JSON_COMPACT);

  return remote_send_end (remote_send_start (via, node, words, text));
}

WRAP (json_t *, remote_ask_quietly, const char *via,
      const struct conf_node *node, const char *const *words)
{
  return remote_send_end (remote_send_start (via, node, words, ""));
}

WRAP (int, remote_forward, const char *via UNUSED, const struct conf_node *node,
      const char *const *words)
{
  int status = finish (start (world_find_host (node->name), words, ""));

  if (status == PEER_LOST)
    fprintf (stderr, "ssh: the connection is lost\n");
  return status;
}

WRAP (pid_t, remote_start_node, const char *via UNUSED,
      const struct conf_node *node, const char *const *words, int socket)
{
  const struct descriptor *own = descriptor_at (
    (int) descriptor_at (socket)->offset);
  struct process *process = start (world_find_host (node->name), words, NULL);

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
