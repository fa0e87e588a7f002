/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxy-stalls.c: asks the proxies of this host whether requests wait too long,
 * or writes are not stored.  A node cannot see a request that waits in a proxy,
 * or on the way to the other host.
 */
#include "proxy-stalls.h"

#include "files.h"
#include "health/proxy-ask.h"

/* If the node has reported a stall too, its text stays: it is nearer to the
 * cause.
 */
static void
add_stall (json_t *entry, const struct findings *stall)
{
  findings_json_add_to_entry (entry, stall);
  json_object_set_new (entry, "healthy", json_false ());
  if (listed_volume (entry).problem == NULL)
    json_object_set_new (entry, "problem", json_string (stall->first->kind));
}

void
proxy_stalls_add (json_t *list)
{
  size_t count = json_array_size (list);
  CLEANUP_FREE struct proxy_query *stalls = proxy_ask_new (count);
  CLEANUP_FREE struct proxy_query *unstored = proxy_ask_new (count);

  list_foreach (entry, list)
    stalls[entry_i].volume = unstored[entry_i].volume = listed_volume (entry)
                                                          .name;
  proxy_ask_all (stalls, count, EXPORTNAME_STALLS);
  proxy_ask_unstored (unstored, count);
  list_foreach (entry, list) {
    const char *volume = listed_volume (entry).name;
    CLEANUP_FINDINGS struct findings stall = { NULL };

    if (unstored[entry_i].why[0] != '\0')
      findings_note (&stall, FINDING_PROXY_UNSTORED, unstored[entry_i].why);
    else if (stalls[entry_i].is_asked && !stalls[entry_i].has_answered)
      findings_note (&stall, FINDING_PROXY_HANGS, volume);
    else if (stalls[entry_i].why[0] != '\0')
      findings_note (&stall, FINDING_PROXY_STALLS, stalls[entry_i].why);
    if (stall.first != NULL)
      add_stall (entry, &stall);
  }
}
