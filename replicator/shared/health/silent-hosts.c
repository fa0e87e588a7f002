/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * silent-hosts.c: see silent-hosts.h.
 */
#include "silent-hosts.h"

#include <string.h>

#include "net/paths.h"
#include "net/probe.h"
#include "net/time-limits.h"

/* A closed port also shows that its host runs.  Each firewall allows this one.
 */
struct silent_hosts
silent_hosts_find (const struct volume_conf *pair)
{
  struct silent_hosts silent = { .is_tested = pair != NULL };

  if (pair == NULL)
    return silent;
  struct probe probes[CONF_HOSTS * PATHS_MAX];
  struct paths_text paths[CONF_HOSTS];
  char here[CONF_HOST];
  int me = conf_this_node (pair, here);
  size_t count = 0;

  for (int i = 0; i < pair->node_count; i++) {
    paths_split (pair->nodes[i].address, &paths[i]);
    for (size_t j = 0; i != me && j < paths[i].count; j++)
      probes[count++] = (struct probe){ .address = paths[i].items[j],
                                        .port = pair->nbd_port,
                                        .group = (size_t) i };
  }
  probe_all (probes, count, LIMIT_PROBE_NODE_MS);
  for (int i = 0; i < pair->node_count; i++) {
    bool answers = i == me;

    for (size_t j = 0; j < count; j++)
      answers |= probes[j].group == (size_t) i &&
        probes[j].answer != PROBE_SILENT;
    if (!answers)
      silent.names[silent.count++] = pair->nodes[i].name;
  }
  return silent;
}

bool
silent_hosts_have (const struct silent_hosts *silent, const char *name)
{
  for (size_t i = 0; silent != NULL && i < silent->count; i++)
    if (strcmp (silent->names[i], name) == 0)
      return true;
  return false;
}
