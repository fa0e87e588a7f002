/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * generation-change.c: adds a new generation to core->record, and tracks the
 * change until it is durable.  The callers decide whether a generation may be
 * created.  Only this file changes core->change.
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/pair/handshake.h"
#include "core/internal.h"

static struct change *
own (struct core *core)
{
  return (struct change *) &core->change;
}

void
change_begin (struct core *core, enum gen_kind kind, uint64_t client,
              uint64_t session)
{
  /* A nonzero CLIENT would reserve the new generation for that client's proxy.
   * If any clients without a proxy are connected, they stay connected, so the
   * generation must be open to all clients.
   */
  if (client_any_plain (core))
    client = session = 0;
  record_make (core, kind, client, session);
  change_enter (core, kind);
}

void
change_enter (struct core *core, enum gen_kind kind)
{
  if (kind == GEN_TAKEOVER || kind == GEN_FORCE)
    bitmaps_compare_active (core->bitmaps);
  if (kind != GEN_JOIN) {
    client_end (core, false, ESHUTDOWN);
    own (core)->proxied = false;
    core_want_sync (core);
  }
  alone_reset (core);
  change_await (core, kind, false);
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

bool
change_finish (struct core *core)
{
  enum gen_kind kind = core->change.kind;

  if (kind == GEN_NONE || !core_record_saved (core) || !core_synced (core))
    return false;
  own (core)->kind = GEN_NONE;
  if (kind == GEN_SOLO || kind == GEN_TAKEOVER || kind == GEN_FORCE)
    client_solo (core);
  announce_generation (core, kind);
  return true;
}

void
change_proxied (struct core *core)
{
  own (core)->proxied = true;
}
