/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * core.c: one step of the node's state machine: an event goes in, actions come
 * out.
 *
 * A step first records the event.  Then each rule checks whether its conditions
 * hold now (apply_rules).  Rules look at the state, not at the event.  So an
 * event that comes early, late or twice does no harm.
 *
 * What holds in each state that users see (invariants.c checks it):
 *
 *   waiting    no handshake is complete; since its start, this process has
 *              neither served a client nor lost a link
 *   candidate  no link, but both copies still count as up to date: the node
 *              acknowledges nothing
 *   primary    linked and in sync (REL_SYNC), and record.primary is this node:
 *              a write is acknowledged when both nodes have stored it
 *   backup     linked and in sync, and the peer is primary: the node refuses
 *              clients and stores the peer's writes
 *   syncing    a resync is overwriting this copy (DATA_SYNCING): the node does
 *              not serve, and cannot go solo
 *   solo       only this copy is up to date: a write is acknowledged when it
 *              is stored here and its dirty bit is set
 *   diverged   split brain: no data is replicated, and the node serves only if
 *              it went solo before the split brain was detected
 *   failed     does not serve; does not link until it is restarted, or until
 *              its disk has room or answers again.  Then it is resynced, or
 *              recovers
 *
 * The files of this folder must never block or make system calls.  A step never
 * allocates memory.
 */
#include <stdlib.h>
#include <string.h>

#include "core/clients/client-accept.h"
#include "core/clients/client-requests.h"
#include "core/clients/flush.h"
#include "core/commands/admin.h"
#include "core/commands/follow.h"
#include "core/commands/link-pause.h"
#include "core/commands/resize.h"
#include "core/commands/snapshot.h"
#include "core/commands/status-view.h"
#include "core/commands/switchover.h"
#include "core/pair/active-regions.h"
#include "core/pair/adoption.h"
#include "core/pair/clean-stop.h"
#include "core/pair/data-receive.h"
#include "core/pair/disk-failure.h"
#include "core/pair/etcd.h"
#include "core/pair/handshake.h"
#include "core/pair/liveness.h"
#include "core/pair/peer-bits.h"
#include "core/pair/serve-alone.h"
#include "core/resync/resync-holes.h"
#include "core/resync/resync-source.h"
#include "core/resync/resync-speed.h"
#include "core/resync/verify.h"
#include "core/state/action.h"
#include "core/state/alone.h"
#include "core/state/chunk.h"
#include "core/state/conns.h"
#include "core/state/disk.h"
#include "core/state/drain.h"
#include "core/state/grant.h"
#include "core/state/heartbeat.h"
#include "core/state/holder.h"
#include "core/state/lease.h"
#include "core/state/link.h"
#include "core/state/overruled.h"
#include "core/state/reboot.h"
#include "core/state/reconnect.h"
#include "core/state/record.h"
#include "core/state/rollback.h"
#include "core/state/write-counter.h"
#include "core/state/writer.h"
#include "core/structures/bitmaps.h"
#include "core/structures/range-locks.h"
#include "dispatch.h"
#include "internal.h"
#include "link-events.h"
#include "store-events.h"

struct core *
core_new (const struct core_config *config, const struct gen_record *record,
          const uint8_t *map, uint64_t map_bytes)
{
  struct core *core = calloc (1, sizeof *core);

  if (core == NULL)
    return NULL;
  assert (config->heartbeat_ms > 0 && config->dead_ms > config->heartbeat_ms);
  if (config->arbiter == ARBITER_ETCD) {
    assert (config->lease_ms > config->heartbeat_ms);
    assert (config->grace_ms >= core_grace_min (config->lease_ms));
  }
  if (config->durability == DURABILITY_FLUSH)
    assert (config->flush_bytes > 0 && config->flush_ms > 0);
  core->config = *config;
  record_load (core, record);
  resize_publish (core);
  rollback_note (core, config->rollback, config->limit);
  core->random = config->boot;
  core->bitmaps = bitmaps_new (record->size, record->region_size);
  core->ranges = ranges_new (CORE_REQUESTS_MAX + CORE_CHUNKS_MAX);
  if (core->bitmaps == NULL || core->ranges == NULL ||
      !write_counter_init (core)) {
    core_free (core);
    return NULL;
  }
  if (map != NULL) {
    assert (map_bytes == bitmaps_map_bytes (core->bitmaps));
    memcpy (bitmaps_map (core->bitmaps), map, map_bytes);
    bitmaps_loaded (core->bitmaps);
  }
  etcd_init (core);
  client_requests_init (core);
  flush_init (core);
  resync_source_reset (core);
  return core;
}

void
core_free (struct core *core)
{
  if (core == NULL)
    return;
  bitmaps_free (core->bitmaps);
  bitmaps_free (core->grow.room);
  ranges_free (core->ranges);
  free (core->counters.recent);
  free (core);
}

const struct gen_record *
core_record (const struct core *core)
{
  return &core->record;
}

const struct wire_hello *
core_hello (const struct core *core)
{
  return &core->hello;
}

const uint8_t *
core_map_page (const struct core *core, uint32_t page)
{
  return bitmaps_map (core->bitmaps) + (size_t) page * BITMAPS_PAGE_BYTES;
}

struct bitmaps_array
core_map_array (const struct core *core, unsigned number)
{
  return bitmaps_array (core->bitmaps, number);
}

uint64_t
core_cleared_regions (const struct core *core)
{
  return bitmaps_cleared_regions (core->bitmaps);
}

const uint64_t *
core_clear (const struct core *core)
{
  return core->clearing.regions;
}

bool
core_takes_data (const struct core *core)
{
  return !core->disk.failed;
}

/* ------------------------------------------------------------ the step */

static void
advance_requests (struct core *core)
{
  client_requests_advance (core, snapshot_holds (core));
}

static void
advance_pause (struct core *core)
{
  link_pause_advance (core, admin_pauses (core) && core->admin.asked);
}

/* Lets each protocol act on the new state.  If one of them drops the link, the
 * next one already sees the state without that link.
 */
static void
apply_rules (struct core *core)
{
  static void (*const rules[]) (struct core *) = {
    resize_advance, /* first, because the handshake waits for a resize */
    liveness_advance,
    write_counter_advance,
    clean_stop_advance,
    handshake_advance,
    drain_advance,
    switchover_advance,
    disk_notify_peer,
    reconnect_advance,
    serve_alone_advance,
    heartbeat_advance,
    etcd_advance,
    alone_advance,
    reboot_advance,
    data_receive_advance,
    flush_advance,
    snapshot_repeat_rollback,
    holder_advance,
    snapshot_advance,
    overruled_advance,
    writer_advance,
    client_accept_advance,
    grant_advance,
    advance_requests,
    peer_bits_advance,
    active_regions_advance,
    resync_source_advance,
    verify_advance,
    disk_failure_advance_full,
    disk_failure_advance_hung,
    follow_advance,
    admin_advance,
    advance_pause,
    resize_advance_limit, /* after all rules that can end a snapshot command */
  };

  for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
    rules[i](core);
    if (core->link_lost)
      link_events_react (core);
  }
}

static void
advance (struct core *core)
{
  unsigned rounds = 0;
  bool again;

  do {
    again = adoption_advance (core);
    link_events_react (core);
    apply_rules (core);
    again |= core->change.kind != GEN_NONE && record_is_saved (core) &&
      disk_is_synced (core);
    rounds++;
    assert (rounds < 8);
  } while (again);
  disk_save (core);
  status_view_advance (core);
}

static void
on_tick (struct core *core)
{
  liveness_check_answer (core);
  switchover_tick (core);
  liveness_tick (core);
  reconnect_tick (core);
  link_events_react (core);
  if (active_regions_tick (core) || core->phase != LINK_DECIDED ||
      write_counter_is_unsaved (core))
    disk_save_map (core);
}

static void
handle_event (struct core *core, const struct core_event *event)
{
  switch (event->type) {
  case EV_START:
    core->started = true;
    etcd_start (core);
    lease_grant (core);
    resync_speed_new (core);
    handshake_create_without_peer (core);
    disk_want_sync (core);
    disk_failure_end (core);
    reboot_start (core);
    record_start (core);
    holder_start (core);
    alone_start (core);
    break;
  case EV_TICK: on_tick (core); break;
  case EV_OPEN:
    heartbeat_note_work (core);
    client_accept_on_open (core, event);
    break;
  case EV_CLOSE:
    writer_on_disconnect (core, &core->conns.list[event->slot]);
    conns_on_close (core, event->slot);
    break;
  case EV_REQUEST:
    heartbeat_note_request (core);
    client_requests_on_request (core, event);
    break;
  case EV_LOCAL_DONE: store_events_on_local_done (core, event); break;
  case EV_LINK_UP: link_events_on_up (core, event); break;
  case EV_LINK_DOWN: link_events_on_down (core, event); break;
  case EV_CONNECT_FAILED: link_events_on_connect_failed (core, event); break;
  case EV_FRAME: dispatch_frame (core, event); break;
  case EV_APPLIED: data_receive_on_applied (core, event); break;
  case EV_SB_DURABLE: store_events_on_superblock (core, event); break;
  case EV_MAP_DURABLE: store_events_on_map (core, event); break;
  case EV_STORE_SYNCED: store_events_on_synced (core, event); break;
  case EV_CHUNK_DONE: resync_source_on_chunk_done (core, event); break;
  case EV_CHUNK_FREE: chunk_buffer_free (core, event->slot); break;
  case EV_HANGUP: client_requests_on_hangup (core, event->slot); break;
  case EV_STOP: clean_stop_begin (core); break;
  case EV_ADMIN:
    heartbeat_note_work (core);
    admin_on_command (core, event);
    break;
  case EV_STATUS: liveness_on_status (core); break;
  case EV_STORE_SHORT: disk_failure_truncated (core); break;
  case EV_STORE_MISSING: disk_failure_missing (core, event->version); break;
  case EV_LINK_CLOSING: lease_on_link_closing (core, event); break;
  case EV_ARBITER: etcd_on_answer (core, event); break;
  case EV_STORE_FLUSHED: store_events_on_flushed (core, event); break;
  case EV_GROWN: resize_on_grown (core, event); break;
  case EV_METADATA_FULL: disk_on_metadata_full (core, event); break;
  case EV_STORE_PROGRESS: store_events_on_progress (core); break;
  case EV_STORE_BUSY: store_events_on_busy (core); break;
  case EV_BUDGET:
    resync_speed_on_budget (core, event->budget);
    active_regions_on_budget (core, event->budget);
    break;
  case EV_STORE_BACK: store_events_on_back (core); break;
  case EV_HOLES: resync_holes_on_found (core, event); break;
  case EV_SNAPSHOT: snapshot_on_store_done (core, event); break;
  case EV_SNAPSHOTS: snapshot_on_store_changed (core, event); break;
  case EV_SNAPSHOT_MISSED: snapshot_on_missed (core, event); break;
  }
}

/* Was this process suspended?  The sign is a timer that is late by more than
 * half of dead_ms.  That is reliable, because the timer is always set for the
 * next heartbeat or for an operation in progress.
 */
static bool
was_suspended (const struct core *core, uint64_t now_ms)
{
  uint64_t dead_ms = core->config.dead_ms, due_ms;

  if (now_ms - core->now_ms <= dead_ms)
    return false;
  due_ms = core_deadline (core);
  return now_ms > due_ms && now_ms - due_ms > dead_ms / 2;
}

const struct core_actions *
core_step (struct core *core, const struct core_event *event)
{
  assert (core->started || event->type == EV_START);
  assert (event->now_ms >= core->now_ms);
  core->out.count = 0;
  core->out.more = false;
  if (was_suspended (core, event->now_ms)) {
    disk_note_awake (core, event->now_ms);
    writer_note_pause (core);
  }
  core->now_ms = event->now_ms;
  core->wall_s = event->wall_s;
  core->random ^= event->random;
  heartbeat_note_path (core, &event->path);
  handle_event (core, event);
  link_events_react (core);
  advance (core);
  if (!action_has_room (core))
    core->out.more = true;
  return &core->out;
}

uint64_t
core_deadline (const struct core *core)
{
  static uint64_t (*const parts[]) (const struct core *core) = {
    switchover_deadline,    liveness_deadline,       reconnect_deadline,
    client_accept_deadline, disk_deadline,           admin_deadline,
    verify_deadline,        etcd_deadline,           lease_deadline,
    resync_speed_deadline,  active_regions_deadline, flush_deadline,
    snapshot_deadline,      alone_deadline,          follow_deadline,
    drain_deadline,         clean_stop_deadline,     client_requests_deadline,
    grant_deadline,
  };
  uint64_t deadline = UINT64_MAX, other;
  size_t i;

  for (i = 0; i < sizeof parts / sizeof parts[0]; i++) {
    other = parts[i](core);
    if (other < deadline)
      deadline = other;
  }
  return deadline;
}
