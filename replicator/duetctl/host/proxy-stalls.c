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
  json_auto_t *answers = proxy_ask_all (list, EXPORTNAME_STALLS);
  json_auto_t *unstored = proxy_ask_unstored (list);

  list_foreach (entry, list) {
    const char *volume = listed_volume (entry).name;
    CLEANUP_FINDINGS struct findings stall = { NULL };

    if (text_at (unstored, volume)[0] != '\0')
      findings_note (&stall, FINDING_PROXY_UNSTORED,
                     text_at (unstored, volume));
    else if (json_is_null (json_object_get (answers, volume)))
      findings_note (&stall, FINDING_PROXY_HANGS, volume);
    else if (text_at (answers, volume)[0] != '\0')
      findings_note (&stall, FINDING_PROXY_STALLS, text_at (answers, volume));
    if (stall.first != NULL)
      add_stall (entry, &stall);
  }
}
