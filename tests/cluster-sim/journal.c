/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * journal.c: no host has a journal, because its entries decide nothing.
 */
#include "duetctl/history/history.h"
#include "duetctl/host/unit-log.h"
#include "world.h"

WRAP (bool, journal_store, const struct journal_event *event UNUSED)
{
  return true;
}

WRAP (char *, unit_log_reason, const char *unit UNUSED,
      uint64_t since_us UNUSED)
{
  return strdup ("the simulator has chosen a fault.");
}

WRAP (void, history_share, const char *path UNUSED)
{
}
