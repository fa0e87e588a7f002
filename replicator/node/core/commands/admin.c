/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * admin.c: runs the administrator's commands, one at a time.  In each step, the
 * node checks whether the command is complete, has become impossible, or has
 * timed out.  Each command gets exactly one answer.  A refusal gives the reason
 * and tells the administrator what to do.
 *
 * Commands use the same state transitions as clients and failures do, so it is
 * safe for a node or the link to fail in the middle of one.  For example, a
 * switchover creates the same kind of generation whether a command or a client
 * triggers it, and a discarded copy becomes a resync target simply because its
 * record says that it is outdated.
 */
#include <errno.h>

#include "core/clients/flush.h"
#include "core/internal.h"
#include "core/pair/disk-failure.h"
#include "core/pair/etcd.h"
#include "core/pair/new-generation.h"
#include "core/resync/verify.h"
#include "core/state/admin-reply.h"
#include "core/state/alone.h"
#include "core/state/conns.h"
#include "core/state/disk.h"
#include "core/state/etcd-key.h"
#include "core/state/link.h"
#include "core/state/overruled.h"
#include "core/state/peering.h"
#include "core/state/reboot.h"
#include "core/state/reconnect.h"
#include "core/state/record.h"
#include "core/state/role.h"
#include "core/structures/bitmaps.h"
#include "admin.h"
#include "discard.h"
#include "follow.h"
#include "link-pause.h"
#include "resize.h"
#include "snapshot.h"
#include "switchover.h"

enum {
  SWITCH_RETRY_MS = 100, /* pause before a switchover is requested again */
  /* How many operations on snapshots a command waits for before it begins. */
  TURN_OPERATIONS = 3,
};

static struct admin *
own (struct core *core)
{
  return (struct admin *) &core->admin;
}

static uint64_t
usual_deadline (const struct core *core)
{
  return core->now_ms + 2 * core->config.dead_ms + CORE_RETRY_MS;
}

/* Returns until when the command waits for other snapshot commands. */
static uint64_t
turn_deadline (const struct core *core)
{
  return core->admin.began_ms + TURN_OPERATIONS * snapshot_patience_ms (core);
}

/* --------------------------------------------------------- switchover */

static bool
is_switching (const struct core *core)
{
  return core->reply.due && core->admin.command.kind == ADMIN_SWITCH;
}

static void
repeat_switch (struct core *core)
{
  own (core)->asked = false;
  own (core)->retry_ms = core->now_ms + SWITCH_RETRY_MS;
}

/* The primary denies a switchover during a snapshot command.  Such a command is
 * short, so the switchover is requested again, and gets new time.
 */
void
admin_postpone_switch (struct core *core)
{
  if (!is_switching (core) || core->now_ms >= turn_deadline (core))
    return;
  repeat_switch (core);
  own (core)->deadline_ms = usual_deadline (core) + SWITCH_RETRY_MS;
}

/* Has the switchover ended, with the right node as the primary? */
static bool
switched (const struct core *core)
{
  return core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC &&
    core->record.primary != 0 && core_is_primary (core) == core->admin.to_me &&
    core->peering.peer_joined && core->change.kind == GEN_NONE &&
    record_is_saved (core) && core->peering.switching == SWITCH_NONE;
}

/* Starts the command's read of etcd, unless it has one. */
static void
read_etcd_once (struct core *core)
{
  if (core_uses_etcd (core) && core->admin.read == 0)
    own (core)->read = etcd_read_soon (core);
}

/* Has etcd been read since the command was given? */
static bool
etcd_was_read (const struct core *core)
{
  return !core_uses_etcd (core) ||
    (core->admin.read != 0 && etcd_read_done (core, core->admin.read));
}

/* Returns why a switchover is refused, or NONE. */
static enum reason
switch_refusal (const struct core *core)
{
  enum reason why;

  if (core->disk.failed || core->record.data == DATA_FAILED)
    return REASON_STORE_FAILED;
  if (core->pause.here || core->pause.there)
    return link_pause_reason (core);
  if (core->phase == LINK_NONE || core->phase == LINK_DROPPING)
    return core->admin.asked ? REASON_SWITCH_LINK_LOST : REASON_SWITCH_NO_PEER;
  if (core->phase != LINK_DECIDED)
    return REASON_NONE;
  why = peering_out_of_sync (core);
  if (why != REASON_NONE || core->peering.relation != REL_SYNC)
    return why;
  if (core->record.primary == 0)
    return REASON_NO_PRIMARY;
  if (!core->admin.asked && !etcd_key_allows_switch (core) &&
      etcd_was_read (core))
    return REASON_SWITCH_ETCD;
  if (core->admin.asked && core->peering.switching == SWITCH_NONE &&
      core->admin.denied != REASON_NONE)
    return core->admin.denied;
  if (core_is_primary (core) && !core->admin.command.end_plain &&
      conns_any_plain (core))
    return REASON_SWITCH_PLAIN_CLIENTS;
  return REASON_NONE;
}

/* Returns why the command must wait, or NONE if it can begin. */
static enum reason
wait_reason (const struct core *core)
{
  if (core->phase != LINK_DECIDED || core->peering.relation != REL_SYNC)
    return REASON_LINK_CHANGING;
  if (core->resync.phase != SYNC_OFF && core_is_primary (core))
    return REASON_RECONCILING;
  if (resize_runs (core))
    return REASON_GROWING;
  if (role_is_changing (core))
    return REASON_CHANGE_RUNS;
  return REASON_NONE;
}

static void
ask_for_switch (struct core *core)
{
  uint64_t how = core->admin.command.end_plain ? WIRE_SWITCH_END_PLAIN : 0;

  own (core)->asked = true;
  own (core)->denied = REASON_NONE;
  follow_operator_chose (core, core->admin.to_me);
  if (core->admin.to_me)
    switchover_request (core, NULL, how);
  else
    link_send (core, WIRE_SWITCH_OFFER)->frame.arg = how;
}

static void
advance_switch (struct core *core)
{
  enum reason why;

  if (switched (core)) {
    follow_operator_chose (core, core->admin.to_me);
    admin_reply (core, 0, REASON_NONE);
    return;
  }
  why = switch_refusal (core);
  if (why != REASON_NONE) {
    admin_reply (core, EPERM, why);
    return;
  }
  why = core->admin.asked ? REASON_SWITCH_FAILED : wait_reason (core);
  /* The last read may have failed, or may be from an earlier generation. */
  if (why == REASON_NONE && !etcd_key_allows_switch (core)) {
    read_etcd_once (core);
    why = REASON_ETCD_ASKING;
  }
  if (why == REASON_NONE && core->now_ms < core->admin.retry_ms)
    return;
  if (why == REASON_NONE)
    ask_for_switch (core);
  else if (core->now_ms >= core->admin.deadline_ms)
    admin_reply (core, ETIMEDOUT, why);
}

void
admin_denied (struct core *core, uint64_t why)
{
  own (core)->denied = why == WIRE_DENY_PLAIN ? REASON_SWITCH_PLAIN_CLIENTS
                                              : REASON_SWITCH_PEER_BUSY;
  if (why == WIRE_DENY_SNAPSHOT)
    admin_postpone_switch (core);
  else if (why == WIRE_DENY_BUSY && is_switching (core) &&
           follow_coincides (core, core->admin.began_ms) &&
           core->now_ms + SWITCH_RETRY_MS < core->admin.deadline_ms)
    repeat_switch (core);
}

/* ------------------------------------------------------ forced promotion */

/* Does this copy need a resync before it may serve? */
static bool
is_in_doubt (const struct core *core)
{
  return core->record.data == DATA_FAILED || core->record.data == DATA_SYNCING;
}

/* The region map of a target does not show what the resync has yet to send. */
bool
core_is_in_doubt (const struct core *core, uint64_t region)
{
  return core->record.data == DATA_SYNCING ||
    (core->record.data == DATA_FAILED &&
     bitmaps_region_active (core->bitmaps, region));
}

/* Has the command's attempt to reach the peer failed, or was its link refused?
 */
static bool
has_asked_peer (const struct core *core)
{
  return core->phase == LINK_NONE && core->admin.attempt != 0 &&
    (reconnect_has_failed (core, core->admin.attempt) ||
     (reconnect_has_ended (core, core->admin.attempt) &&
      core->peer.refused != REASON_NONE));
}

/* Returns why this copy may be the wrong choice, or NONE.  A copy in doubt is
 * the right one only if the peer has shown that it has no better copy.
 */
static enum reason
choice_refusal (const struct core *core)
{
  enum reason shown = core->peer.refused;

  if (shown == REASON_NO_WHOLE_THERE)
    return shown;
  if (!is_in_doubt (core) || shown == REASON_NO_WHOLE_HERE ||
      shown == REASON_DISCARDED_BOTH || core->config.alone)
    return REASON_NONE;
  return core->record.data == DATA_FAILED ? REASON_FORCE_FAILED_EARLIER
                                          : REASON_FORCE_INCOMPLETE;
}

/* Returns why "promote --force" is refused, or NONE.  With arbiter=etcd, the
 * command only makes a copy count again, and etcd approves the generation.
 */
static enum reason
force_refusal (const struct core *core)
{
  const struct gen_record *record = &core->record;

  if (core->disk.failed)
    return REASON_STORE_FAILED_FORCE;
  if (core_uses_etcd (core) && !is_in_doubt (core) && !record->doubt.given_up)
    return REASON_ETCD_DECIDES;
  if (record->data == DATA_BLANK)
    return REASON_FORCE_BLANK;
  if (record->history_count == 0)
    return REASON_FORCE_NEVER_FILLED;
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC)
    return REASON_FORCE_IN_SYNC;
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_SOURCE)
    return REASON_FORCE_SOURCE;
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_TARGET)
    return REASON_FORCE_PEER_NEWER;
  if (core->admin.attempt != 0 &&
      reconnect_found_newer (core, core->admin.attempt))
    return core->peer.refused != REASON_NONE ? core->peer.refused
                                             : REASON_FORCE_PAUSED;
  if (!is_in_doubt (core) && !record->both && record->answered &&
      !record->outdated && !reboot_awaits_peer (core))
    return REASON_FORCE_SERVES;
  return has_asked_peer (core) && !core->admin.command.any_copy
    ? choice_refusal (core)
    : REASON_NONE;
}

/* Have all generation changes and operations on the files finished? */
static bool
is_quiet (const struct core *core)
{
  return core->change.kind == GEN_NONE && record_is_saved (core) &&
    disk_is_synced (core) && role_is_drained (core);
}

/* A promotion may be forced if the copies have diverged, if the link was
 * refused, or if a new attempt to reach the peer has failed.
 */
static bool
may_force (const struct core *core)
{
  if (core->phase == LINK_DECIDED)
    return core->peering.relation == REL_DIVERGED;
  return flush_is_synced (core) && has_asked_peer (core);
}

/* A copy in doubt may differ from the peer's anywhere.  So all bits of its
 * region map must be durable before it counts as current.  With arbiter=etcd,
 * the node then asks etcd for the generation, as if the peer had resigned.
 */
static void
force (struct core *core)
{
  if (is_in_doubt (core)) {
    bitmaps_compare_all (core->bitmaps);
    if (bitmaps_pages_urgent (core->bitmaps))
      return;
    disk_failure_recover (core, true);
    link_drop_now (core, REASON_LINK_CHANGING);
  }
  own (core)->asked = true;
  peering_refused (core, REASON_NONE);
  if (core_uses_etcd (core)) {
    record_reinstate (core);
    alone_peer_resigned (core);
  }
  else {
    new_generation_begin (core, GEN_FORCE, 0, 0);
    record_confirm (core);
  }
}

static void
finish_force (struct core *core)
{
  if (core->disk.failed)
    admin_reply (core, EIO, REASON_STORE_FAILED);
  else if (core->change.kind != GEN_NONE || !record_is_saved (core))
    return;
  else if (core_uses_etcd (core) && etcd_key_is_later (core))
    admin_reply (core, EPERM, REASON_FORCE_ETCD_AHEAD);
  else if (!core_uses_etcd (core) || !core->record.both)
    admin_reply (core, 0, REASON_NONE);
  else if (core->now_ms >= core->admin.deadline_ms)
    admin_reply (core, ETIMEDOUT, REASON_ETCD_WAITS);
}

static void
advance_force (struct core *core)
{
  enum reason why;

  if (core->admin.asked) {
    finish_force (core);
    return;
  }
  why = force_refusal (core);
  if (why != REASON_NONE) {
    admin_reply (core, EPERM, why);
    return;
  }
  if (core->admin.attempt == 0 && core->phase == LINK_NONE && is_quiet (core) &&
      flush_is_synced (core))
    own (core)->attempt = reconnect_ask_patiently (core);
  if (is_quiet (core) && may_force (core))
    force (core);
  else if (core->now_ms >= core->admin.deadline_ms)
    admin_reply (core, ETIMEDOUT, REASON_LINK_CHANGING);
}

/* ----------------------------------------------------------- discard */

/* With arbiter=etcd, copies diverge only if one was restored or changed. */
static enum reason
discard_refusal (const struct core *core)
{
  enum freshness freshness = core->peering.freshness;

  if (core_uses_etcd (core) && freshness != FRESHNESS_KEEP_BOTH)
    return REASON_ETCD_DECIDES;
  if (core->disk.failed)
    return REASON_STORE_FAILED_DISCARD;
  if (core->record.outdated && freshness != FRESHNESS_KEEP_BOTH)
    return REASON_DISCARDED_ALREADY;
  if (core->phase != LINK_DECIDED || core->peering.relation != REL_DIVERGED ||
      freshness == FRESHNESS_KEEP_MINE)
    return REASON_DISCARD_NOT_DIVERGED;
  if (core->peer.hello.record.data != DATA_CURRENT)
    return REASON_DISCARD_PEER_FAILED;
  return REASON_NONE;
}

/* Discards this copy: durably records it as outdated, then drops the link, so
 * that the next handshake makes this node the resync target.  The resync
 * compares the regions that either node has written since they diverged.
 */
static void
advance_discard (struct core *core)
{
  enum reason why;

  if (!core->admin.asked && overruled_is_stuck (core)) {
    own (core)->asked = true;
    discard_without_snapshot (core);
  }
  if (!core->admin.asked) {
    why = discard_refusal (core);
    if (why != REASON_NONE) {
      admin_reply (core, EPERM, why);
      return;
    }
    own (core)->asked = true;
    discard_begin (core, false);
  }
  if (core->disk.failed)
    admin_reply (core, EIO, REASON_STORE_FAILED);
  else if (!core->record.outdated)
    admin_reply (core, EPERM, REASON_DISCARD_CANCELLED);
  else if (record_is_saved (core)) {
    if (core->phase == LINK_DECIDED && core->peering.relation == REL_DIVERGED)
      link_drop_now (core, REASON_DISCARDED);
    admin_reply (core, 0, REASON_NONE);
  }
}

/* --------------------------------------------------- pause and resume */

bool
admin_pauses (const struct core *core)
{
  return core->reply.due && core->admin.command.kind == ADMIN_PAUSE;
}

/* Returns true while the link is being set up, or while the nodes are changing
 * which node is primary or which copies count as up to date.
 */
static bool
in_transition (const struct core *core)
{
  return core->change.kind != GEN_NONE || !record_is_saved (core) ||
    etcd_key_is_undecided (core) || core->resync.phase == SYNC_JOIN ||
    core->phase == LINK_DRAINING || core->phase == LINK_HELLO ||
    core->peering.relation == REL_CREATE;
}

/* Returns why etcd would not let the primary continue alone.  Returns NONE if
 * etcd allows it, or has not been read yet.
 */
static enum reason
solo_refusal (const struct core *core)
{
  return etcd_was_read (core) && !etcd_key_allows_switch (core)
    ? REASON_ETCD_NOT_ALONE
    : REASON_NONE;
}

/* Returns why a pause is refused, or NONE. */
static enum reason
pause_refusal (const struct core *core)
{
  if (core->pause.here)
    return REASON_PAUSED_ALREADY;
  if (core->disk.failed)
    return REASON_PAUSE_FAILED;
  if (core->record.data == DATA_BLANK)
    return REASON_PAUSE_BLANK;
  if (in_transition (core))
    return REASON_NONE;
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_DIVERGED)
    return REASON_PAUSE_DIVERGED;
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC)
    return core->record.primary == 0 ? REASON_NO_PRIMARY : solo_refusal (core);
  if (core->phase != LINK_DECIDED && !link_pause_is_safe (core))
    return REASON_PAUSE_NO_LINK;
  return REASON_NONE;
}

/* Makes the backup resign, that is, mark its copy as outdated.  Returns NONE if
 * that has begun, or else why the command must wait.
 */
static enum reason
ask_to_resign (struct core *core)
{
  enum reason why;

  read_etcd_once (core);
  why = etcd_was_read (core) ? wait_reason (core) : REASON_ETCD_ASKING;
  if (why != REASON_NONE)
    return why;
  own (core)->asked = true;
  link_pause_ask (core);
  return REASON_NONE;
}

/* Called on the primary when the backup has resigned and the link is being
 * dropped.  Continues the pause or full resync that asked for the resignation.
 */
void
admin_backup_resigned (struct core *core)
{
  struct admin *admin = own (core);

  if (!core->reply.due || !admin->asked)
    return;
  if (admin->command.kind == ADMIN_PAUSE)
    link_pause_begin (core);
  if (admin->command.kind == ADMIN_RESYNC) {
    bitmaps_compare_all (core->bitmaps);
    admin->marked = true;
  }
}

/* Answers a running "pause" or "resync --full" command.  Both commands make the
 * backup resign, that is, mark its copy as outdated.  The answer is success if
 * DONE is true, and an error if the command failed or timed out.  Otherwise the
 * command keeps waiting.
 */
static void
advance_resigning (struct core *core, bool done)
{
  bool unlinked = core->phase == LINK_NONE || core->phase == LINK_DROPPING;
  bool resigned = core->pause.here || core->admin.marked;

  if (core->disk.failed)
    admin_reply (core, EIO, REASON_STORE_FAILED);
  else if (done)
    admin_reply (core, 0, REASON_NONE);
  else if (unlinked && !resigned)
    admin_reply (core, EPERM, REASON_SWITCH_LINK_LOST);
  else if (core->now_ms >= core->admin.deadline_ms) {
    if (core->pause.here && admin_pauses (core))
      link_pause_end (core);
    admin_reply (core, ETIMEDOUT,
                 resigned ? REASON_ALONE_TIMEOUT
                          : link_pause_timeout_reason (core));
  }
}

/* The first steps of a pause and of a full resync.  Refuses the command if
 * REFUSAL is not NONE.  Otherwise waits until the roles and the link are
 * stable.  Then, if the nodes are in sync, asks the backup to resign: to give
 * up its right to take over.  NO_BACKUP is true if no node has to resign.
 * Returns true if the caller can drop the link now.
 */
static bool
prepare_disconnect (struct core *core, enum reason refusal, bool no_backup)
{
  enum reason why = REASON_LINK_CHANGING;

  if (refusal != REASON_NONE) {
    admin_reply (core, EPERM, refusal);
    return false;
  }
  if (!in_transition (core)) {
    if (core->peering.relation == REL_SYNC)
      why = ask_to_resign (core);
    else if (no_backup)
      return true;
  }
  if (why != REASON_NONE && core->now_ms >= core->admin.deadline_ms)
    admin_reply (core, ETIMEDOUT, why);
  return false;
}

static void
advance_pause (struct core *core)
{
  bool unlinked = core->phase == LINK_NONE || core->phase == LINK_DROPPING;

  if (core->admin.asked) {
    advance_resigning (core,
                       core->pause.here && unlinked &&
                         link_pause_is_safe (core) && !in_transition (core));
    return;
  }
  if (prepare_disconnect (core, pause_refusal (core),
                          link_pause_is_safe (core))) {
    link_pause_begin (core);
    link_bye (core, WIRE_BYE_PAUSE, REASON_PAUSED_HERE);
    admin_reply (core, 0, REASON_NONE);
  }
}

static enum reason
resume (struct core *core)
{
  if (!core->pause.here)
    return core->pause.there ? REASON_NOT_PAUSED_HERE : REASON_NOT_PAUSED;
  link_pause_end (core);
  return REASON_NONE;
}

/* ------------------------------------------------------- full resync */

static enum reason
resync_refusal (const struct core *core)
{
  const struct gen_record *record = &core->record;

  if (core->disk.failed || record->data != DATA_CURRENT || record->outdated)
    return REASON_RESYNC_NOT_CURRENT;
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_DIVERGED)
    return REASON_RESYNC_DIVERGED;
  if (!core_is_primary (core) || core->peering.relation == REL_TARGET)
    return REASON_NOT_PRIMARY;
  if (in_transition (core))
    return REASON_NONE;
  if (core->phase != LINK_DECIDED && record->both)
    return REASON_RESYNC_NO_PEER;
  return core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC
    ? solo_refusal (core)
    : REASON_NONE;
}

/* Marks all regions for comparison.  The region map is saved, so the command
 * survives a restart.  The peer becomes the resync target now, or when it
 * returns.
 */
static void
advance_resync (struct core *core)
{
  const struct gen_record *record = &core->record;
  bool is_over = core->peering.relation == REL_SYNC &&
    core->resync.phase == SYNC_OFF;

  if (core->admin.asked) {
    advance_resigning (core,
                       core->admin.marked && (!record->both || is_over) &&
                         !in_transition (core) &&
                         !bitmaps_pages_urgent (core->bitmaps) &&
                         !core->disk.map_writing);
    return;
  }
  if (prepare_disconnect (core, resync_refusal (core), !record->both)) {
    own (core)->asked = own (core)->marked = true;
    link_drop_now (core, REASON_RESYNC_FULL);
    bitmaps_compare_all (core->bitmaps);
  }
}

/* --------------------------------------------------------- snapshots */

/* snapshot.c limits the time of all phases, but has to wait for this node's
 * disk.  The administrator is answered even if that disk hangs.
 */
static uint64_t
snapshot_answer_deadline (const struct core *core)
{
  if (!core->admin.asked)
    return turn_deadline (core);
  return core->snapshot.local_busy
    ? core->snapshot.local_ms + snapshot_patience_ms (core)
    : UINT64_MAX;
}

static void
advance_snapshot (struct core *core)
{
  struct admin *admin = own (core);

  if (!admin->asked) {
    admin->asked = true; /* the result may come at once */
    admin->asked = snapshot_for_admin (core, &admin->command);
  }
  admin->deadline_ms = snapshot_answer_deadline (core);
  if (core->reply.due && core->now_ms >= admin->deadline_ms)
    admin_reply (core, ETIMEDOUT,
                 admin->asked ? REASON_SNAPSHOT_TIMEOUT_HERE
                              : REASON_SNAPSHOT_BUSY_HERE);
}

/* ----------------------------------------------- automatic switchovers */

static bool
needs_primary (const struct core_command *command)
{
  return command->kind == ADMIN_RESIZE || command->kind == ADMIN_VERIFY ||
    command->kind == ADMIN_RESYNC ||
    (command->kind == ADMIN_SNAPSHOT &&
     command->snapshot == WIRE_SNAPSHOT_ROLLBACK);
}

/* Returns true while the command waits for an automatic switchover (follow.c).
 * If that switchover has demoted this node and the command needs the primary,
 * the node takes the role back.  The primary follows the holder again after the
 * command.
 */
static bool
wait_for_follow (struct core *core)
{
  const struct admin *admin = &core->admin;

  if (admin->asked || !follow_coincides (core, admin->began_ms) ||
      core->peering.relation != REL_SYNC || core->now_ms >= admin->deadline_ms)
    return false;
  if (role_is_changing (core))
    return true;
  if (!core->follow.granted || core_is_primary (core))
    return false;
  /* The new generation has invalidated what this node knew of etcd's key. */
  read_etcd_once (core);
  if (!needs_primary (&admin->command))
    return is_switching (core) && admin->to_me && !etcd_was_read (core);
  if (core->now_ms >= admin->retry_ms && switchover_may_request (core)) {
    own (core)->retry_ms = core->now_ms + SWITCH_RETRY_MS;
    switchover_request (core, NULL, 0);
  }
  return true;
}

/* ----------------------------------------------------- all commands */

void
admin_on_command (struct core *core, const struct core_event *event)
{
  if (!admin_reply_expect (core, event->slot))
    return;
  *own (core) = (struct admin){
    .command = event->command,
    .to_me = event->command.to == ADMIN_TO_ME ||
      (event->command.to == ADMIN_TO_OTHER && !core_is_primary (core)),
    .began_ms = core->now_ms,
    .deadline_ms = usual_deadline (core),
  };
}

static void
advance_resize (struct core *core)
{
  enum reason why = resize_begin (core, &core->admin.command);

  if (why != REASON_BACKLOG || core->now_ms >= core->admin.deadline_ms)
    admin_reply_result (core, why);
}

void
admin_advance (struct core *core)
{
  if (!core->reply.due)
    return;
  if (core->stopping) {
    admin_reply (core, ESHUTDOWN, REASON_STOPPING);
    return;
  }
  if (wait_for_follow (core))
    return;
  switch (core->admin.command.kind) {
  case ADMIN_SWITCH: advance_switch (core); break;
  case ADMIN_FORCE: advance_force (core); break;
  case ADMIN_DISCARD: advance_discard (core); break;
  case ADMIN_VERIFY:
    admin_reply_result (core, verify_begin (core, &core->admin.command));
    break;
  case ADMIN_VERIFY_STOP: admin_reply_result (core, verify_stop (core)); break;
  case ADMIN_PAUSE: advance_pause (core); break;
  case ADMIN_RESUME: admin_reply_result (core, resume (core)); break;
  case ADMIN_RESYNC: advance_resync (core); break;
  case ADMIN_RESIZE: advance_resize (core); break;
  case ADMIN_SNAPSHOT: advance_snapshot (core); break;
  case ADMIN_SAVE:
    record_save_again (core);
    admin_reply (core, 0, REASON_NONE);
    break;
  case ADMIN_KINDS: break;
  }
}

uint64_t
admin_deadline (const struct core *core)
{
  if (!core->reply.due)
    return UINT64_MAX;
  return core->now_ms < core->admin.retry_ms &&
      core->admin.retry_ms < core->admin.deadline_ms
    ? core->admin.retry_ms
    : core->admin.deadline_ms;
}
