/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * clean-stop.c: stops the node in a way that needs no comparison at its return.
 * Only this file changes core->clean_stop.
 *
 * A primary first waits a moment for the acknowledgements of its last writes.
 * The node then ends the link, so that the peer can go on.  After that, it
 * syncs its copy and seals its write counter (write-counter.c).  If a step
 * fails, the copy is not sealed, and the stop counts as a crash.
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/internal.h"
#include "core/state/disk.h"
#include "core/state/link.h"
#include "core/state/role.h"
#include "core/state/write-counter.h"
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
      !write_counter_may_seal (core))
    return;
  if (!core->clean_stop.syncs) {
    own (core)->syncs = true;
    disk_want_sync (core);
  }
  if (disk_is_synced (core))
    write_counter_seal (core);
}

uint64_t
clean_stop_deadline (const struct core *core)
{
  return core_awaits_last_acks (core) ? core->clean_stop.bye_ms : UINT64_MAX;
}
