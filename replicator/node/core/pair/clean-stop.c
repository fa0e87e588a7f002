/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * clean-stop.c: stops the node in a way that needs no comparison at its return.
 * Only this file changes core->clean_stop.
 *
 * A primary first waits a moment for the acknowledgements of its last writes.
 * The node then ends the link, so that the peer can go on.  After that, it
 * syncs its copy and seals its write counter (write-counter.c).  If a step
 * fails, the copy is not sealed, and the stop counts as a crash.
 *
 * A node that serves alone has dirty blocks instead.  It syncs its copy too,
 * and the shell passes these blocks to the next process.
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/internal.h"
#include "core/state/disk.h"
#include "core/state/link.h"
#include "core/state/role.h"
#include "core/state/write-counter.h"
#include "core/structures/bitmaps.h"
#include "clean-stop.h"

/* Clients have this much longer to wait for the failover, at most. */
enum { LAST_ACKS_MS = 100 };

static struct clean_stop *
own (struct core *core)
{
  return (struct clean_stop *) &core->clean_stop;
}

bool
core_awaits_last_acks (const struct core *core)
{
  return core->stopping && core->peering.relation == REL_SYNC &&
    core->resync.phase == SYNC_OFF && core->unacked.count > 0 &&
    core->now_ms < core->clean_stop.bye_ms;
}

static void
end_link (struct core *core)
{
  if (!core_awaits_last_acks (core))
    link_bye (core, WIRE_BYE_STOP, REASON_STOPPING);
}

void
clean_stop_begin (struct core *core)
{
  core->stopping = true;
  own (core)->bye_ms = core->now_ms + LAST_ACKS_MS;
  client_requests_end_conns (core, false, ESHUTDOWN);
  client_requests_end_conns (core, true, ESHUTDOWN);
  end_link (core);
}

void
clean_stop_advance (struct core *core)
{
  if (!core->stopping)
    return;
  end_link (core);
  if (core->phase != LINK_NONE || !role_is_drained (core) ||
      !(write_counter_may_seal (core) || write_counter_knows_missed (core)))
    return;
  if (!core->clean_stop.syncs) {
    own (core)->syncs = true;
    disk_want_sync (core);
  }
  if (disk_is_synced (core) && write_counter_may_seal (core))
    write_counter_seal (core);
}

uint64_t
clean_stop_deadline (const struct core *core)
{
  return core_awaits_last_acks (core) ? core->clean_stop.bye_ms : UINT64_MAX;
}

/* -------------------------------------------- the blocks that were missed */

bool
core_describe_missed (const struct core *core, struct core_missed *missed)
{
  *missed = (struct core_missed){
    .node = core->record.node,
    .cache_id = core->config.cache_id,
    .size = core->record.size,
    .gen = gen_current (&core->record),
    .count = core->counters.count,
    .peer = core->counters.node,
    .peer_gen = core->counters.gen,
    .seal_above = core->counters.seal_above,
    .was_target = core->counters.target,
  };
  return core->clean_stop.syncs && disk_is_synced (core) &&
    core->phase == LINK_NONE && role_is_drained (core) &&
    write_counter_knows_missed (core);
}

bool
core_next_missed (const struct core *core, struct core_range *range)
{
  range->offset += range->length;
  range->length = bitmaps_next_dirty (core->bitmaps, &range->offset);
  return range->length > 0;
}

static bool
is_same_copy (const struct core *core, const struct core_missed *missed)
{
  const struct gen_record *record = &core->record;

  return missed->node == record->node && missed->size == record->size &&
    missed->cache_id == core->config.cache_id &&
    gen_id_equal (missed->gen, gen_current (record)) &&
    missed->count.own == core->counters.count.own &&
    missed->count.peer == core->counters.count.peer &&
    record->data == DATA_CURRENT && !record->possibly_outdated;
}

void
core_load_missed (struct core *core, const struct core_missed *missed,
                  const struct core_range *ranges, size_t count)
{
  if (!is_same_copy (core, missed))
    return;
  for (size_t i = 0; i < count; i++) {
    if (ranges[i].offset >= missed->size || ranges[i].length == 0 ||
        ranges[i].length > missed->size - ranges[i].offset)
      return;
    bitmaps_dirty (core->bitmaps, ranges[i].offset, ranges[i].length);
  }
  write_counter_load_missed (core, missed);
}
