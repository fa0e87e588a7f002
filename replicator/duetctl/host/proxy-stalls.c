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
add_stall (struct volume_row *row, const struct findings *stall)
{
  rows_add_problem (row, stall);
  if (row->facts.problem == NULL)
    lists_set_text (&row->facts.problem, stall->first->kind);
}

void
proxy_stalls_add (struct volume_rows *rows)
{
  size_t count = rows->count;
  CLEANUP_FREE struct proxy_query *stalls = proxy_ask_new (count);
  CLEANUP_FREE struct proxy_query *unstored = proxy_ask_new (count);

  for (size_t i = 0; i < count; i++)
    stalls[i].volume = unstored[i].volume = rows->at[i].name;
  proxy_ask_all (stalls, count, EXPORTNAME_STALLS);
  proxy_ask_unstored (unstored, count);
  for (size_t i = 0; i < count; i++) {
    const char *volume = rows->at[i].name;
    CLEANUP_FINDINGS struct findings stall = { NULL };

    if (unstored[i].why[0] != '\0')
      findings_note (&stall, FINDING_PROXY_UNSTORED,
                     ADVICE_FOR (unstored[i].why, volume));
    else if (stalls[i].is_asked && !stalls[i].has_answered)
      findings_note (&stall, FINDING_PROXY_HANGS, volume);
    else if (stalls[i].why[0] != '\0')
      findings_note (&stall, FINDING_PROXY_STALLS,
                     ADVICE_FOR (stalls[i].why, volume));
    if (stall.first != NULL)
      add_stall (&rows->at[i], &stall);
  }
}
