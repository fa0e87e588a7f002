/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * store-events.c: passes the results of operations on this node's files to the
 * owners of the state.  An error fails this copy (disk-failure.c).
 */
#include "core/clients/client-requests.h"
#include "core/clients/flush.h"
#include "core/commands/resize.h"
#include "core/commands/switchover.h"
#include "core/pair/disk-failure.h"
#include "core/state/alone.h"
#include "core/state/disk.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/reconnect.h"
#include "core/state/record.h"
#include "core/state/role.h"
#include "internal.h"
#include "link-events.h"
#include "store-events.h"

void
store_events_on_local_done (struct core *core, const struct core_event *event)
{
  if (event->error != 0)
    disk_note_error (core);
  client_requests_on_local_done (core, event);
  link_events_react (core);
  client_requests_continue (core, event->slot);
}

void
store_events_on_synced (struct core *core, const struct core_event *event)
{
  if (event->error != 0)
    disk_failure_begin (core, event->error, REASON_DATA_NOT_DURABLE);
  else
    disk_sync_done (core, event->version);
}

void
store_events_on_flushed (struct core *core, const struct core_event *event)
{
  if (event->error != 0) {
    flush_store_failed (core, event->version);
    disk_failure_begin (core, event->error, REASON_DATA_NOT_DURABLE);
  }
  else
    flush_store_done (core, event->version);
}

void
store_events_on_map (struct core *core, const struct core_event *event)
{
  disk_map_written (core, event->error);
  /* A node that stops cannot wait for room, and no longer needs new bits. */
  if (core->stopping && disk_is_full (event->error))
    return;
  if (event->error != 0)
    disk_failure_begin (core, event->error, REASON_METADATA_ERROR);
}

/* If the superblock cannot be written, the failure cannot be recorded either:
 * the peer is notified now, and the link ends.
 */
void
store_events_on_superblock (struct core *core, const struct core_event *event)
{
  disk_superblock_written (core);
  if (event->error == 0) {
    record_written (core, event->version);
    return;
  }
  disk_failure_begin (core, event->error, REASON_METADATA_ERROR);
  record_written (core, core->saving.version);
  disk_cancel_notice (core);
  link_bye (core, WIRE_BYE_STORE, REASON_METADATA_ERROR);
}

/* The peer may be waiting for this disk, and has a time limit of its own. */
static void
report_progress (struct core *core)
{
  if (core->phase == LINK_DECIDED)
    link_send (core, WIRE_PROGRESS);
  switchover_note_progress (core);
}

void
store_events_on_progress (struct core *core)
{
  disk_note_awake (core, core->now_ms);
  report_progress (core);
}

void
store_events_on_busy (struct core *core)
{
  if (disk_note_busy (core))
    report_progress (core);
}

enum core_setback
core_awaits_store (const struct core *core)
{
  bool is_idle = core->phase == LINK_NONE && role_is_drained (core) &&
    core->saving.durable == core->saving.version && !resize_runs (core);

  return core->disk.failed && !core->stopping && is_idle ? core->disk.setback
                                                         : SETBACK_NONE;
}

/* The node continues as after a restart: its copy stays failed until it is
 * resynced or recovers (disk-failure.c).
 */
void
store_events_on_back (struct core *core)
{
  if (core_awaits_store (core) == SETBACK_NONE)
    return;
  disk_recover (core);
  disk_failure_end (core);
  alone_reset (core);
  resize_resume (core);
  disk_restart_sync (core);
  reconnect_now (core);
}
