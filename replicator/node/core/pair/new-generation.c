/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * new-generation.c: adds a generation to core->record, and ends the sessions of
 * the previous one.  The callers decide whether a generation may be created.
 * adoption.c continues when the generation is durable.
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/internal.h"
#include "core/state/alone.h"
#include "core/state/conns.h"
#include "core/state/disk.h"
#include "core/state/generation-change.h"
#include "core/state/record.h"
#include "core/structures/bitmaps.h"
#include "new-generation.h"

/* Creates a generation of KIND in the record.  Nothing is served, sent or
 * answered until the generation is durable.
 */
void
new_generation_begin (struct core *core, enum gen_kind kind, uint64_t client,
                      uint64_t session)
{
  /* A nonzero CLIENT would reserve the new generation for that client's proxy.
   * If any clients without a proxy are connected, they stay connected, so the
   * generation must be open to all clients.
   */
  if (conns_any_plain (core))
    client = session = 0;
  record_make (core, kind, client, session);
  new_generation_enter (core, kind);
}

/* Like new_generation_begin, but this node has already created the generation
 * and added it to the record.
 */
void
new_generation_enter (struct core *core, enum gen_kind kind)
{
  if ((kind == GEN_TAKEOVER || kind == GEN_FORCE) &&
      !core->counters.peer_is_sealed)
    bitmaps_compare_active (core->bitmaps);
  if (kind != GEN_JOIN) {
    client_requests_end_conns (core, false, ESHUTDOWN);
    generation_change_forget_proxied (core);
    disk_want_sync (core);
  }
  alone_reset (core);
  generation_change_await (core, kind, false);
}
