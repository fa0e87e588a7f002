/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * status-view.c: what users see of the core: the state, the sentence that says
 * why, and the figures of core_view.
 *
 * A counter is incremented whenever core_step changes something that appears in
 * the status, the log or the web page.  The engine compares the whole status
 * only when this counter changes.
 */
#include "core/internal.h"
#include "core/pair/data-send.h"
#include "core/pair/etcd.h"
#include "core/resync/resync-writes.h"
#include "core/state/action.h"
#include "core/state/alone.h"
#include "core/state/client-sessions.h"
#include "core/state/disk.h"
#include "core/state/etcd-key.h"
#include "core/state/holder.h"
#include "core/state/lease.h"
#include "core/state/overruled.h"
#include "core/state/reboot.h"
#include "core/state/record.h"
#include "core/state/role.h"
#include "core/state/rollback.h"
#include "core/state/write-counter.h"
#include "core/structures/bitmaps.h"
#include "discard.h"
#include "link-pause.h"
#include "resize.h"
#include "status-view.h"

#define STATE_WORD(name, word) word,
static const char *const state_words[] = { CORE_STATES (STATE_WORD) };

const char *
core_state_name (enum core_state state)
{
  return state < CORE_STATE_COUNT ? state_words[state] : "?";
}

/* ------------------------------------------------------- user's states */

static enum reason
solo_reason (const struct core *core)
{
  if (core->change.kind != GEN_NONE || !record_is_saved (core))
    return REASON_GENERATION_SAVING;
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_SOURCE)
    return REASON_SOLO_RESYNC;
  if (core->config.alone)
    return REASON_SOLO_NO_PEER;
  if (core->peer.refused != REASON_NONE)
    return core->peer.refused;
  if (core->pause.here)
    return REASON_SOLO_PAUSED_HERE;
  if (core->pause.there)
    return REASON_SOLO_PAUSED_THERE;
  if (core->peer.failed)
    return REASON_SOLO_PEER_FAILED;
  return REASON_SOLO_PEER_AWAY;
}

/* Why this copy may be outdated. */
enum reason
status_view_outdated_reason (const struct core *core)
{
  return core->peer.replaced ? REASON_REPLACED : REASON_UNFLUSHED_LOST;
}

static enum reason
unlinked_reason (const struct core *core)
{
  if (core->peer.refused != REASON_NONE)
    return core->peer.refused;
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_CREATE)
    return REASON_CREATING;
  if (core->record.data == DATA_BLANK && core->config.has_existed)
    return core->config.alone ? REASON_VOLUME_LOST : REASON_BLANK_REPLACED;
  if (core->record.data == DATA_BLANK)
    return REASON_BLANK;
  if (core->phase == LINK_DECIDED)
    return REASON_JOINING_HERE;
  if (record_needs_peer (core))
    return status_view_outdated_reason (core);
  if (core->config.alone)
    return REASON_ALONE_HAD_PEER;
  if (reboot_awaits_peer (core))
    return REASON_REBOOTED;
  if (core->peer.lost != REASON_NONE)
    return core->peer.lost;
  return REASON_NO_PEER_YET;
}

static enum core_state
sync_state (const struct core *core, enum reason *reason)
{
  if (core_is_primary (core)) {
    *reason = core->resync.phase == SYNC_OFF &&
        core->record.compared.different_blocks > 0
      ? REASON_SYNC_DIFFERENT
      : core->resync.phase == SYNC_OFF ? REASON_SYNC_PRIMARY
      : core->verify.view.active       ? REASON_SYNC_REPAIRING
                                       : REASON_SYNC_RECONCILING;
    if (core->peering.switching == SWITCH_GRANTING ||
        core->peering.switching == SWITCH_GRANTED)
      *reason = REASON_SYNC_SWITCHING;
    return STATE_PRIMARY;
  }
  *reason = core->record.primary == 0 ? REASON_SYNC_NO_PRIMARY
                                      : REASON_SYNC_BACKUP;
  return STATE_BACKUP;
}

/* Does this diverged copy serve?  The operator must know that before discarding
 * either copy.
 */
static bool
diverged_serves (const struct gen_record *record)
{
  return !record->both && record->data == DATA_CURRENT && !record->outdated;
}

/* Is there a split brain, in which the two copies were written independently?
 * Returns false if the peer is about to discard its copy (discard.c).
 */
static bool
is_diverged (const struct core *core)
{
  return core->phase == LINK_DECIDED &&
    core->peering.relation == REL_DIVERGED && !discard_is_peers_turn (core);
}

static enum reason
restored_reason (const struct core *core)
{
  struct freshness_copy me = write_counter_describe (core, true);
  struct freshness_copy peer = write_counter_describe (core, false);

  if (me.record->doubt.proven && peer.record->doubt.proven)
    return REASON_DIVERGED_CHANGED_BOTH;
  return freshness_is_doubtful (&me, &peer) ? REASON_DIVERGED_RESTORED_HERE
                                            : REASON_DIVERGED_RESTORED_THERE;
}

static enum reason
diverged_reason (const struct core *core)
{
  bool peer = diverged_serves (&core->peer.hello.record);

  if (core->peering.freshness == FRESHNESS_KEEP_BOTH)
    return restored_reason (core);
  if (core->record.both || reboot_awaits_peer (core))
    return peer ? REASON_DIVERGED_SERVES_THERE : REASON_DIVERGED_SERVES_NONE;
  return peer ? REASON_DIVERGED_SERVES_BOTH : REASON_DIVERGED_SERVES_HERE;
}

static enum core_state
state_without_etcd (const struct core *core, enum reason *reason)
{
  if (core->disk.failed) {
    *reason = core->disk.reason;
    return STATE_FAILED;
  }
  if (core->record.data == DATA_FAILED) {
    *reason = core->peer.refused != REASON_NONE ? core->peer.refused
      : is_diverged (core)                      ? REASON_DIVERGED_FAILED
                                                : REASON_FAILED_EARLIER;
    return STATE_FAILED;
  }
  if (is_diverged (core)) {
    *reason = diverged_reason (core);
    return STATE_DIVERGED;
  }
  if (core->record.outdated && core->record.data == DATA_CURRENT) {
    *reason = core->peer.refused != REASON_NONE ? core->peer.refused
      : overruled_is_stuck (core)               ? REASON_OVERRULED_NO_SNAPSHOT
      : link_pause_reason (core) != REASON_NONE ? link_pause_reason (core)
      : core->counters.behind                   ? REASON_RESTORED_HERE
      : core->pause.resigning != RESIGN_NONE    ? REASON_RESIGNING
      : overruled_is_pending (core)             ? REASON_OVERRULED
                                                : REASON_DISCARDED_WAITS;
    return STATE_SYNCING;
  }
  if (core->record.data == DATA_SYNCING) {
    *reason = core->peer.refused != REASON_NONE ? core->peer.refused
      : link_pause_reason (core) != REASON_NONE ? link_pause_reason (core)
      : core->counters.behind                   ? REASON_RESTORED_HERE
      : core->phase == LINK_DECIDED             ? REASON_RESYNC_TARGET
                                                : REASON_RESYNC_WAITS;
    return STATE_SYNCING;
  }
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_TARGET &&
      core->change.kind == GEN_JOIN) {
    *reason = REASON_RESYNC_COMPLETE;
    return STATE_SYNCING;
  }
  if (core->record.data == DATA_CURRENT && !core->record.both &&
      (alone_searching (core) || etcd_key_is_ahead (core))) {
    *reason = REASON_ALONE_SEARCHING;
    return STATE_WAITING;
  }
  if (!core->record.both && reboot_awaits_peer (core)) {
    *reason = REASON_REBOOTED;
    return STATE_WAITING;
  }
  if (core->record.data == DATA_CURRENT && !core->record.both) {
    *reason = solo_reason (core);
    return STATE_SOLO;
  }
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC)
    return sync_state (core, reason);
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_SOURCE) {
    *reason = REASON_JOINING_THERE;
    return STATE_SOLO;
  }
  *reason = unlinked_reason (core);
  return core->peer.lost != REASON_NONE && core->record.data == DATA_CURRENT
    ? STATE_CANDIDATE
    : STATE_WAITING;
}

enum core_state
status_view_state (const struct core *core, enum reason *reason)
{
  enum core_state state = state_without_etcd (core, reason);
  /* If etcd blocks this copy, a blank peer is not what keeps it from serving.
   */
  bool is_blocked = core->peer.refused == REASON_BLANK_THERE_NOT_CHOSEN &&
    core_uses_etcd (core) && etcd_refuses (core);
  enum reason etcd = core->peer.refused == REASON_NONE || is_blocked
    ? etcd_reason (core)
    : REASON_NONE;

  if (etcd != REASON_NONE && state != STATE_FAILED && state != STATE_DIVERGED)
    *reason = etcd;
  return state;
}

/* If either node's disk is slow, replaces *REASON with one that reports this.
 */
static void
late_reason (const struct core *core, enum core_state state,
             enum reason *reason)
{
  if (state == STATE_FAILED || state == STATE_DIVERGED)
    return;
  if (core->disk.metadata_full != 0)
    *reason = REASON_METADATA_FULL;
  else if (core->disk.late)
    *reason = REASON_DISK_LATE_HERE;
  else if (core->heartbeat.late)
    *reason = REASON_DISK_LATE_THERE;
}

static enum core_state
peer_state_of (const struct core *core)
{
  if (core->phase != LINK_DECIDED)
    return core->peer.failed ? STATE_FAILED : STATE_WAITING;
  switch (core->peering.relation) {
  case REL_SYNC:
    return core->record.primary != 0 && !core_is_primary (core) ? STATE_PRIMARY
                                                                : STATE_BACKUP;
  case REL_SOURCE: return STATE_SYNCING;
  case REL_TARGET: return STATE_SOLO;
  case REL_DIVERGED: return is_diverged (core) ? STATE_DIVERGED : STATE_WAITING;
  case REL_NONE:
  case REL_CREATE: break;
  }
  return STATE_WAITING;
}

static bool
peer_serves (const struct core *core)
{
  enum core_state state = peer_state_of (core);

  return state == STATE_PRIMARY || state == STATE_SOLO ||
    (state == STATE_DIVERGED && diverged_serves (&core->peer.hello.record));
}

/* A node in charge holds requests back for a moment whenever it saves its
 * metadata, or a peer connects.  A wait for the lease, for etcd or for room on
 * the disk can last.
 */
static bool
is_ready (const struct core *core, enum core_state state)
{
  bool is_in_charge = state == STATE_PRIMARY || state == STATE_SOLO ||
    (state == STATE_DIVERGED && diverged_serves (&core->record));

  if (!is_in_charge || !core_is_primary (core) || core->stopping ||
      core->peering.switching == SWITCH_GRANTED)
    return false;
  return !core->record.possibly_outdated && core->disk.metadata_full == 0 &&
    lease_is_available (core) && !alone_searching (core) &&
    !reboot_awaits_peer (core) && !etcd_key_is_undecided (core) &&
    !etcd_key_is_ahead (core);
}

void
core_view (const struct core *core, struct core_view *view)
{
  *view = (struct core_view){
    .serving = role_is_serving (core),
    .linked = core->phase == LINK_DECIDED,
    .link_reason = core->peer.lost,
    .paused = core->pause.here,
    .peer_paused = core->pause.there,
    .gen_durable = core->change.kind == GEN_NONE && record_is_saved (core),
    .resyncing = core->phase == LINK_DECIDED && core->resync.phase != SYNC_OFF,
    .peer_state = peer_state_of (core),
    .peer_serving = peer_serves (core),
    .peer_version = core->phase == LINK_DECIDED ? core->peering.version : 0,
    .record = core->record,
    .dirty_bytes = bitmaps_dirty_bytes (core->bitmaps),
    .marked_bytes = bitmaps_marked_bytes (core->bitmaps),
    .resync_total_bytes = core->resync.total_bytes,
    .resync_started_ms = core->resync.started_ms,
    .requests = core->requests.used,
    .conns = core->conns.used,
    .rtt_ms = core->heartbeat.rtt_ms,
    .queue_ms = resync_writes_wait_for_ack (core) ? data_send_oldest_ms (core)
                                                  : 0,
    .verify = core->verify.view,
    .resize = core->grow.view,
    .arbiter_reached = core->etcd_key.reached,
    .attempt = (enum gen_kind) core->record.attempt.kind,
    .lease_left_ms = lease_left_ms (core),
    .grace_left_ms = lease_wait_ms (core),
    .disk_late_ms = disk_late_ms (core),
    .needs_peer = record_needs_peer (core),
    .unflushed_bytes = core->flush.wrote - core->flush.durable,
    .cloned = client_sessions_is_cloned (core),
    .held_ms = core->snapshot.held_ms,
    .rollback = core->rollback,
  };
  view->record.size = core_size (core);
  if (resize_runs (core) && core->grow.phase != GROW_UNDOING)
    view->growing_to = core->grow.to;
  view->diverged = is_diverged (core);
  if (view->diverged)
    view->fork = gen_fork (&core->record, &core->peer.hello.record);
  view->state = status_view_state (core, &view->reason);
  view->ready = view->serving || is_ready (core, view->state);
  /* The link keeps these figures after the resync has finished. */
  if (view->state == STATE_SYNCING) {
    view->missing_max_bytes = core->this_link.missing_max_bytes;
    view->missing_bytes = core->this_link.missing_bytes;
  }
  if (view->serving && core->rollback != 0)
    view->reason = rollback_reason (core);
  late_reason (core, view->state, &view->reason);
  view->exclusive = holder_is_enforced (core);
  view->rolling_back = core->rollback != 0 &&
    view->reason == rollback_reason (core);
  view->refused = core->peer.refused != REASON_NONE &&
    view->reason == core->peer.refused;
  if (view->refused)
    view->peer_size_bytes = core->peer.hello.record.size;
}

/* ------------------------------------------------------------- changes */

/* Detects changes in the status that users see, and counts them in
 * core->reported.  If the state or its reason changed, also notifies the engine
 * with ACT_STATE.  During shutdown, the state and the reason keep their last
 * values.
 */
void
status_view_advance (struct core *core)
{
  const struct reported *last = &core->reported;
  struct reported now = *last;

  if (!core->stopping) {
    now.state = status_view_state (core, &now.reason);
    late_reason (core, now.state, &now.reason);
  }
  now.linked = core->phase == LINK_DECIDED;
  now.resyncing = now.linked && core->resync.phase != SYNC_OFF;
  now.size = core_size (core);
  if (core->change.kind == GEN_NONE && record_is_saved (core)) {
    now.gen = gen_current (&core->record);
    now.holder = core->holder.binding;
  }
  if (now.state != last->state || now.reason != last->reason)
    action_emit (core, ACT_STATE)->reason = now.reason;
  else if (now.linked == last->linked && now.resyncing == last->resyncing &&
           gen_id_equal (now.gen, last->gen) && now.size == last->size &&
           now.holder == last->holder)
    return;
  now.changes++;
  *(struct reported *) last = now;
}

uint64_t
core_changes (const struct core *core)
{
  return core->reported.changes;
}
