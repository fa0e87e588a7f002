/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ssh.c: the program ssh, its tunnels, and the tests of ports.
 */
#include <wordexp.h>

#include "duetctl/run/reach.h"
#include "duetctl/run/tunnel.h"
#include "net/probe.h"
#include "world.h"

enum { WORDS_LIMIT = 48, CONNECT_MS = 3 * SECOND };

/* Removes one level of the quotes of a shell from the word at *TEXT, in place.
 * Returns the word, and advances *TEXT.
 */
static char *
take_word (char **text)
{
  char *word = *text, *end = word, *at = word, quote = '\0';

  for (; *at != '\0' && (*at != ' ' || quote != '\0'); at++)
    if (*at == quote)
      quote = '\0';
    else if (quote == '\0' && (*at == '\'' || *at == '"'))
      quote = *at;
    else
      *end++ = quote == '\0' && *at == '\\' ? *++at : *at;
  *text = at + strspn (at, " ");
  *end = '\0';
  return word;
}

/* The real function could read the files and variables of this machine. */
WRAP (int, wordexp, const char *text, wordexp_t *result, int flags UNUSED)
{
  char *rest = strdup (text);

  *result = (wordexp_t){ .we_wordv = world_allocate (WORDS_LIMIT *
                                                     sizeof rest) };
  while (*rest != '\0') {
    require (result->we_wordc + 1 < WORDS_LIMIT, "too many words: %s", text);
    result->we_wordv[result->we_wordc++] = take_word (&rest);
  }
  return 0;
}

WRAP (void, wordfree, wordexp_t *words)
{
  if (words->we_wordv != NULL)
    free (words->we_wordv[0]);
  free (words->we_wordv);
}

const char *const *
ssh_skip_options (const char *const *words)
{
  while (!is_word (*words++, "--"))
    ;
  return words;
}

const char *
ssh_skip_user (const char *destination)
{
  const char *at = strchr (destination, '@');

  return at != NULL ? at + 1 : destination;
}

static bool
may_log_in (const struct host *from, const struct host *to)
{
  return to != NULL && world_connects (from, to) &&
    disk_find (to->disk, login_of (from->name)) != NULL;
}

struct process *
ssh_start (const char *const *words, const char *input)
{
  struct host *host = running->host;
  enum fault fault = world_begin_call ();

  /* A test of a login runs ssh on another host. */
  while (is_word (words[0], "ssh")) {
    words = ssh_skip_options (words);
    struct host *next = world_find_host (ssh_skip_user (*words));

    if (fault == FAULT_FAILS || !may_log_in (host, next)) {
      trace ("ssh to %s fails", *words);
      process_sleep (CONNECT_MS);
      return NULL;
    }
    host = next;
    words++;
  }
  struct process *process = process_start (host, program_run, words);

  for (char **word = process->words; *word != NULL; word++)
    take_word (&(char *){ *word });
  if (input != NULL && input[0] == '{')
    trace ("starts %s/%d: %.100s", host->name, process->pid, input);
  process_give_input (process, input);
  if (fault == FAULT_DELAYED)
    process->wakes_ms += pick (30 * SECOND);
  if (fault == FAULT_NONE)
    return process;
  pipe_close (process->input);
  return NULL;
}

WRAP (char *, tunnel_open, const char *via UNUSED, const struct conf_node *node,
      const char *path)
{
  if (!reach_has_ssh (node) ||
      !may_log_in (running->host, world_find_host (reach_address (node))))
    return NULL;
  return format_text ("/run/tunnel/%s%s", node->name, path);
}

/* The ports of ssh and of the nodes are open while their host is on. */
WRAP (void, probe_all, struct probe *probes, size_t count, unsigned limit_ms)
{
  bool waits = false;

  for (struct probe *probe = probes; probe < probes + count; probe++) {
    const struct host *host = world_find_host (probe->address);

    if (host == NULL || !world_connects (running->host, host))
      probe->answer = PROBE_SILENT;
    else if (probe->port >= ETCD_FIRST_PORT && probe->port <= ETCD_LAST_PORT &&
             !quorum_has_open_port (host, probe->port))
      probe->answer = PROBE_CLOSED;
    else
      probe->answer = PROBE_OPEN;
    waits |= probe->answer == PROBE_SILENT;
  }
  if (waits)
    process_sleep (limit_ms);
}
