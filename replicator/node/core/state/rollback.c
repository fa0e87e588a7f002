/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rollback.c: during a rollback to a snapshot, the volume is served only
 * to the client that writes the snapshot back.
 *
 * That client or a node may fail in the middle.  So both nodes durably record
 * the snapshot's id before the first write (WIRE_SNAPSHOT_ROLLBACK, an
 * operation of snapshot.c).  They keep this record until the last write is
 * complete.  If the rollback is interrupted, the record stays until another
 * rollback completes or the operator clears it with a command.  The primary's
 * record is authoritative.  A peer that was away receives this record before
 * its copy counts as up to date again.
 *
 * The end of a rollback also records the size that the volume had at the time
 * of the snapshot (core->limit).  Clients see that size, but the data files are
 * not truncated.  If one node truncated its file before the other did, the next
 * handshake would make the smaller file grow again.
 */
#include "core/internal.h"
#include "peering.h"
#include "rollback.h"

/* Sets the rollback state that the store has made durable: the snapshot ID and
 * the size LIMIT.  Each is 0 if there is none.
 */
void
rollback_note (struct core *core, uint64_t id, uint64_t limit)
{
  *(uint64_t *) &core->rollback = id; /* see OWNED */
  *(uint64_t *) &core->limit = limit;
}

uint64_t
core_size (const struct core *core)
{
  return core->limit != 0 && core->limit < core->size ? core->limit
                                                      : core->size;
}

static bool
is_writing (const struct core *core)
{
  for (uint32_t i = 0; i < CORE_CONNS_MAX; i++)
    if (core->conns.list[i].state == CONN_OPEN &&
        core->conns.list[i].open.rollback != 0)
      return true;
  return false;
}

/* Why ordinary clients are refused; NONE: there is no rollback. */
enum reason
rollback_reason (const struct core *core)
{
  if (core->rollback == 0)
    return REASON_NONE;
  return is_writing (core) ? REASON_ROLLBACK_RUNS : REASON_ROLLBACK_INTERRUPTED;
}

/* Returns why the rollback state excludes this client, or NONE. */
enum reason
rollback_refusal (const struct core *core, const struct core_open *open)
{
  if (open->rollback == core->rollback)
    return REASON_NONE;
  return core->rollback == 0 || open->rollback != 0 ? REASON_ROLLBACK_OTHER
                                                    : rollback_reason (core);
}

static bool
is_same_there (const struct core *core)
{
  return core->this_link.rollback == core->rollback &&
    core->this_link.limit == core->limit;
}

/* Does the peer have this node's rollback state? */
bool
rollback_is_replicated (const struct core *core)
{
  return (core->rollback == 0 && core->limit == 0) ||
    (core->this_link.rollback_received && is_same_there (core));
}

/* Returns true if this node is the only one that may serve: it is solo, or it
 * is the primary of a linked pair.  Its rollback state then overrides the
 * peer's.
 */
bool
rollback_decides (const struct core *core)
{
  if (!core_is_primary (core) || core->record.data != DATA_CURRENT ||
      core->record.outdated)
    return false;
  return core->record.both
    ? core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC
    : core->peering.relation != REL_TARGET;
}

/* Must this node send its rollback state, because the peer's state differs? */
bool
rollback_is_due (const struct core *core)
{
  enum relation relation = core->peering.relation;

  return core->phase == LINK_DECIDED && rollback_decides (core) &&
    (relation == REL_SYNC || relation == REL_SOURCE) &&
    core->this_link.rollback_received && !is_same_there (core);
}
