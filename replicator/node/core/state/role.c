/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * role.c: determines from the core's state what this node may do now.  It
 * changes nothing.
 */
#include "core/internal.h"
#include "alone.h"
#include "disk.h"
#include "etcd-key.h"
#include "holder.h"
#include "lease.h"
#include "overruled.h"
#include "peering.h"
#include "reboot.h"
#include "record.h"
#include "role.h"
#include "rollback.h"

/* Have all operations on the files and all generation changes finished?  The
 * node waits for that before a handshake or a change of its role.
 */
bool
role_is_drained (const struct core *core)
{
  unsigned i;

  if (core->snapshot.local_busy || overruled_awaits_snapshot (core))
    return false;
  if (core->requests.local > 0 || core->disk.map_writing ||
      !record_is_saved (core) || core->change.kind != GEN_NONE ||
      etcd_key_is_undecided (core))
    return false;
  for (i = 0; i < CORE_CHUNKS_MAX; i++)
    if (core->chunks[i].state == CHUNK_READING || core->chunks[i].buffer_busy)
      return false;
  return true;
}

/* Does this node serve, apart from a lease that the next request renews? */
bool
role_is_serving (const struct core *core)
{
  if (core->record.data != DATA_CURRENT || core->record.outdated ||
      core->disk.failed || core->stopping || core->change.kind != GEN_NONE ||
      !record_is_saved (core) || !disk_is_synced (core) ||
      !core_is_primary (core))
    return false;
  if (core->saving.durable < core->saving.serving)
    return false;
  if (core->record.possibly_outdated || alone_searching (core) ||
      reboot_awaits_peer (core) || etcd_key_is_ahead (core))
    return false;
  if (!lease_is_available (core))
    return false;
  /* No request starts during the handshake (LINK_HELLO), or while the node
   * waits for running requests to finish before the handshake (LINK_DRAINING).
   * LINK_DRAINING has one exception: while etcd has not decided on a requested
   * generation, the handshake cannot begin anyway, so requests may start.
   */
  if (core->phase == LINK_HELLO ||
      (core->phase == LINK_DRAINING && !etcd_key_is_undecided (core)))
    return false;
  if (!core->record.both)
    return core->peering.relation != REL_TARGET;
  if (!rollback_is_replicated (core))
    return false;
  if (!holder_is_replicated (core))
    return false;
  return core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC &&
    core->resync.phase != SYNC_MARKS && core->peering.peer_joined &&
    core->peering.switching != SWITCH_GRANTED;
}

/* May requests start, and may their replies be sent?  This enforces invariants
 * I2 and I7 in docs/dev/architecture.md.
 */
bool
core_may_serve (const struct core *core)
{
  return role_is_serving (core) && lease_holds (core);
}

/* Does this node send data to the peer? */
bool
role_is_source (const struct core *core)
{
  return core->phase == LINK_DECIDED &&
    (core->peering.relation == REL_SOURCE ||
     (core->peering.relation == REL_SYNC && core_is_primary (core)));
}

/* Returns true while the nodes are changing which node is primary or which
 * copies count as up to date.  A change lasts until it is durable.
 */
bool
role_is_changing (const struct core *core)
{
  return core->change.kind != GEN_NONE || !record_is_saved (core) ||
    !disk_is_synced (core) || !core->peering.peer_joined ||
    core->peering.switching != SWITCH_NONE;
}
