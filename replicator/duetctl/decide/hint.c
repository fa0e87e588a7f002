/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * hint.c: the thresholds of the hints.
 */
#include "hint.h"

#include <sys/param.h>

#include "ledger.h"

#define FULL_SHARE  0.4  /* of a pool */
#define EMPTY_SHARE 0.25 /* of the fill of the fullest pool */

enum { DAY_MS = 24 * 3600 * 1000, BUSY_BYTES_PER_SECOND = 64 << 10 };

bool
hint_is_remote_and_busy (uint64_t ms, uint64_t bytes)
{
  return ms >= DAY_MS && bytes / (ms / 1000) >= BUSY_BYTES_PER_SECOND;
}

unsigned
hint_find_empty_hosts (const struct place_view *view)
{
  struct ledger ledger;
  unsigned hosts = 0;

  for (unsigned pool = 0; pool < PLACE_POOLS; pool++) {
    double most = 0;

    ledger_open (&ledger, view, pool, NULL);
    for (int i = 0; i < view->host_count; i++)
      if (ledger.hosts[i].takes_copies)
        most = MAX (most, ledger_fill (&ledger, i));
    for (int i = 0; i < view->host_count && most >= FULL_SHARE; i++)
      if (ledger.hosts[i].takes_copies &&
          ledger_fill (&ledger, i) <= EMPTY_SHARE * most)
        hosts |= 1u << i;
  }
  return hosts;
}
