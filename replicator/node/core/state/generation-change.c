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
generation_change_await (struct core *core, enum gen_kind kind, bool adopts)
{
  assert (core->change.kind == GEN_NONE);
  own (core)->kind = kind;
  own (core)->adopts = adopts;
  if (adopts)
    own (core)->proxied = false;
}

void
generation_change_bind_link (struct core *core)
{
  own (core)->link = core->link;
}

void
generation_change_abort (struct core *core)
{
  own (core)->kind = GEN_NONE;
}

enum gen_kind
generation_change_finish (struct core *core)
{
  enum gen_kind kind = core->change.kind;

  if (kind == GEN_NONE || !record_is_saved (core) || !disk_is_synced (core))
    return GEN_NONE;
  own (core)->kind = GEN_NONE;
  return kind;
}

void
generation_change_proxied (struct core *core)
{
  own (core)->proxied = true;
}

void
generation_change_forget_proxied (struct core *core)
{
  own (core)->proxied = false;
}
