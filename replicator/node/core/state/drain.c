/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * drain.c: see drain.h.  Only this file changes core->drain.
 */
#include "core/internal.h"
#include "drain.h"

static struct drain *
own (struct core *core)
{
  return (struct drain *) &core->drain;
}

void
drain_advance (struct core *core)
{
  bool is_awaited = core->phase == LINK_DRAINING && !core->record.both &&
    core->peering.hello_received && core->requests.local > 0;

  if (!is_awaited)
    own (core)->awaited_ms = 0;
  else if (core->drain.awaited_ms == 0)
    own (core)->awaited_ms = core->now_ms;
  if (core->phase == LINK_HELLO || core->phase == LINK_DECIDED)
    own (core)->until_ms = 0;
}

/* A link that ends early has another cause, and the next one may never come. */
void
drain_link_lost (struct core *core)
{
  uint64_t awaited_ms = core->drain.awaited_ms;

  if (awaited_ms != 0 && core->now_ms - awaited_ms >= core->config.dead_ms / 2)
    own (core)->until_ms = core->now_ms + UINT64_C (2) * CORE_RETRY_MS;
  own (core)->awaited_ms = 0;
}

bool
drain_holds_requests (const struct core *core)
{
  return core->now_ms < core->drain.until_ms;
}

uint64_t
drain_deadline (const struct core *core)
{
  return drain_holds_requests (core) ? core->drain.until_ms : UINT64_MAX;
}
