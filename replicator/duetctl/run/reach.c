/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reach.c: finds a path on which a node's host answers.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "duetctl/output/output.h"
#include "net/probe.h"
#include "net/time-limits.h"
#include "reach.h"

#define HUNG_HOSTS "DUET_HUNG_HOSTS"

enum {
  /* One command may call ssh many times.  It must not wait for a dead path each
   * time.
   */
  REMEMBER_MS = 60000,
};

static enum probe_answer
probe (const char *address, unsigned port)
{
  struct probe test = { .address = address, .port = port };

  probe_all (&test, 1, LIMIT_PROBE_SSH_MS);
  return test.answer;
}

bool
reach_is_open (const char *address, unsigned port)
{
  return probe (address, port) == PROBE_OPEN;
}

unsigned
reach_ssh_port (const struct record_host *host)
{
  return host != NULL && host->ssh_port != 0 ? host->ssh_port : SSH_PORT;
}

/* Returns the addresses at which ssh may reach NODE, the best one first.  If
 * pair.conf lacks the recorded address, the user may have changed it.
 */
static struct strings
list_addresses (const struct conf_node *node, const struct record_host *host)
{
  const char *recorded = host != NULL ? host->ssh_address : "";
  AUTO (strings, named) = lists_split (node->address);
  struct strings list = {};

  if (lists_has_text (named, recorded))
    lists_add_text (&list, "%s", recorded);
  vector_foreach (one, named)
    if (strcmp (*one, recorded) != 0)
      lists_add_text (&list, "%s", *one);
  if (recorded[0] != '\0' && !lists_has_text (named, recorded))
    lists_add_text (&list, "%s", recorded);
  return list;
}

const char *
reach_address (const struct conf_node *node)
{
  static char *tested, *found;
  static uint64_t until_ms;
  const struct record_host *host = record_find_name (node->name);
  AUTO (strings, list) = list_addresses (node, host);
  enum probe_answer best = PROBE_SILENT;
  const char *chosen = list.at[0];

  if (list.count == 1)
    return node->address;
  if (clock_ms () < until_ms && strcmp (tested, node->address) == 0)
    return found;
  vector_foreach (one, list) {
    enum probe_answer answer = best != PROBE_OPEN
      ? probe (*one, reach_ssh_port (host))
      : PROBE_SILENT;

    chosen = answer > best ? *one : chosen;
    best = answer > best ? answer : best;
  }
  free (tested);
  free (found);
  tested = format_text ("%s", node->address);
  found = format_text ("%s", chosen);
  until_ms = clock_ms () + REMEMBER_MS;
  return found;
}

bool
reach_is_under_lock (void)
{
  return getenv (HUNG_HOSTS) != NULL;
}

static char *
hung_path (const char *name)
{
  const char *folder = getenv (HUNG_HOSTS);

  return folder != NULL ? format_text ("%s/%s", folder, name) : NULL;
}

/* If the file cannot be created, the next call only waits again. */
void
reach_note_hung (const char *name)
{
  CLEANUP_FREE char *path = hung_path (name);
  int file = path != NULL ? creat (path, 0600) : -1;

  cleanup_close (&file);
}

bool
reach_is_hung (const char *name)
{
  CLEANUP_FREE char *path = hung_path (name);

  return path != NULL && access (path, F_OK) == 0;
}

bool
reach_has_ssh (const struct conf_node *node)
{
  static struct counts silent_until_ms;

  if (node == NULL || reach_is_hung (node->name) ||
      clock_ms () < lists_get_count (silent_until_ms, node->name))
    return false;
  if (reach_is_open (reach_address (node),
                     reach_ssh_port (record_find_name (node->name))))
    return true;
  *lists_count (&silent_until_ms, node->name, 0) = clock_ms () +
    REMEMBER_MS / 4;
  return false;
}
