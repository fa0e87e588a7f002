/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * bypass.c: decides which reads need not pass through the core.
 */
#include "core/internal.h"
#include "core/state/conns.h"
#include "core/state/lease.h"

/* Returns true if a read needs no change of the metadata, and waits only for
 * writes that overlap it.
 */
static bool
is_steady (const struct core *core)
{
  return core->record.answered &&
    (core->record.idle == 0 || core->config.clients == CLIENTS_ONE) &&
    core->peering.switching == SWITCH_NONE &&
    (core->peering.relation != REL_SYNC || core->resync.phase == SYNC_OFF) &&
    core_may_serve (core);
}

bool
core_reads_bypass (const struct core *core)
{
  return core->requests.writes == 0 && !core_is_asleep (core) &&
    is_steady (core);
}

/* If this node freezes, its peer may have got the last heartbeat an interval
 * earlier.  The permit ends well before the peer gives up the link.
 */
static uint64_t
permit_end_ms (const struct core *core)
{
  uint64_t end_ms = core->now_ms +
    (core->config.dead_ms - core->config.heartbeat_ms) / 2;
  uint64_t lease_ms = lease_change_ms (core);

  return lease_ms < end_ms ? lease_ms : end_ms;
}

struct read_terms
core_read_terms (const struct core *core, uint32_t slot)
{
  const struct conn *reader = &core->conns.list[slot];
  const struct read_terms none = { .session = 0 };

  if (reader->state != CONN_OPEN || !reader->open.proxied)
    return none;
  /* The proxy keeps its reads away from its own writes (inflight.h). */
  if (core->requests.writes != reader->writes)
    return none;
  if (!is_steady (core))
    return none;
  return (struct read_terms){ .client = reader->open.client,
                              .session = reader->open.session,
                              .size = core_size (core),
                              .until = { permit_end_ms (core), UINT64_MAX } };
}
