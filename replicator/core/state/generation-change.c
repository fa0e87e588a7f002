/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * generation-change.c: tracks a new generation until it is durable.  Only this
 * file changes core->change.
 */
#include "core/internal.h"
#include "disk.h"
#include "generation-change.h"
#include "record.h"

static struct change *
own (struct core *core)
{
  return (struct change *) &core->change;
}

void
change_await (struct core *core, enum gen_kind kind, bool adopts)
{
  assert (core->change.kind == GEN_NONE);
  own (core)->kind = kind;
  own (core)->adopts = adopts;
  if (adopts)
    own (core)->proxied = false;
}

void
change_bind_link (struct core *core)
{
  own (core)->link = core->link;
}

void
change_abort (struct core *core)
{
  own (core)->kind = GEN_NONE;
}

enum gen_kind
change_finish (struct core *core)
{
  enum gen_kind kind = core->change.kind;

  if (kind == GEN_NONE || !core_record_saved (core) || !core_synced (core))
    return GEN_NONE;
  own (core)->kind = GEN_NONE;
  return kind;
}

void
change_proxied (struct core *core)
{
  own (core)->proxied = true;
}

void
change_forget_proxied (struct core *core)
{
  own (core)->proxied = false;
}
