/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * link-pause.c: a link that the operator has paused.  Only this file changes
 * core->pause.
 *
 * Before the link is dropped, the backup records durably that its copy is
 * outdated, and reports that.  This is called resigning.  The backup cannot
 * take over any more, so the primary goes solo.  If the link were dropped
 * first, two clients could make both nodes solo.
 *
 * Afterwards, the primary has the only copy.  So the primary first checks its
 * disk with an fdatasync, and only then asks the backup to resign.  If the disk
 * hangs, the backup stays a member and takes over (disk-failure.c).  A backup
 * whose own operator pauses the link asks the primary for these steps.
 *
 * The backup goes through these phases:
 *
 *   RESIGN_WANTED    the primary asked it to resign; it waits until no other
 *                    change is in progress
 *   RESIGN_SAVING    it is making the "outdated" flag durable
 *   RESIGN_REPORTED  it has told the primary, which then drops the link and
 *                    goes on alone
 *
 * Until a resync begins, the backup's copy stays as it was at the pause.  The
 * operator can make that copy valid again with promote --force.  The copy also
 * becomes valid if the primary never served alone, and the primary's own copy
 * is now failed or possibly outdated.
 *
 * Paused nodes still exchange hellos, and then drop the link.  So each knows
 * which copy is newer.  A node pauses the link only if it is solo, or if its
 * copy is outdated, which lets the peer go solo.  So a pause never leaves both
 * nodes waiting for each other.
 *
 * A pause is not stored.  A restarted node reconnects, which causes at worst an
 * early resync.
 */
#include "core/internal.h"
#include "core/state/alone.h"
#include "core/state/disk.h"
#include "core/state/heartbeat.h"
#include "core/state/lease.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/reconnect.h"
#include "core/state/role.h"
#include "core/state/record.h"
#include "link-pause.h"

static struct pause *
own (struct core *core)
{
  return (struct pause *) &core->pause;
}

/* --------------------------------------------------------------- resigning */

static void
check_disk (struct core *core)
{
  if (core->pause.resign_asked)
    return;
  own (core)->resign_asked = own (core)->checks_disk = true;
  own (core)->check_end_ms = core->now_ms + 2 * core->config.dead_ms;
  disk_want_sync (core);
}

/* A check that ends too late is dropped, because its command has failed. */
static void
ask_backup_after_check (struct core *core)
{
  if (!core->pause.checks_disk || !disk_is_synced (core))
    return;
  own (core)->checks_disk = false;
  if (core->disk.failed || core->disk.late ||
      core->now_ms >= core->pause.check_end_ms)
    own (core)->resign_asked = false;
  else
    link_send (core, WIRE_RESIGN);
}

static void
resign (struct core *core)
{
  if (core->pause.resigning == RESIGN_NONE)
    own (core)->resigning = RESIGN_WANTED;
}

/* Begins the steps in which the backup resigns, that is, gives up its right to
 * take over.  The administrator of either node can request this.
 */
void
link_pause_ask (struct core *core)
{
  if (core_is_primary (core))
    check_disk (core);
  else
    link_send (core, WIRE_RESIGN);
}

/* The backup's request can cross a switchover.  Its command then times out. */
void
link_pause_on_resign (struct core *core)
{
  bool is_offer = core_is_primary (core);

  if (core->peering.relation != REL_SYNC || core->record.primary == 0)
    link_error (core, REASON_BAD_RESIGN_REQUEST);
  else if (!is_offer)
    resign (core);
  else if (!role_is_changing (core) && !core->disk.failed)
    check_disk (core);
}

/* Returns why the backup has not resigned in time. */
enum reason
link_pause_timeout_reason (const struct core *core)
{
  if (core->disk.late)
    return REASON_DISK_LATE_HERE;
  return core_is_primary (core) ? REASON_RESIGN_TIMEOUT
                                : REASON_RESIGN_UNCONFIRMED;
}

static bool
may_resign (const struct core *core)
{
  return core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC &&
    !core_is_primary (core) && core->record.primary != 0 &&
    core->change.kind == GEN_NONE && record_is_saved (core) &&
    core->peering.switching == SWITCH_NONE && !core->disk.failed &&
    !core->stopping;
}

/* PAUSES is true if this node resigns because its own operator pauses the link.
 */
void
link_pause_advance (struct core *core, bool pauses)
{
  ask_backup_after_check (core);
  if (core->pause.resigning == RESIGN_WANTED && may_resign (core)) {
    record_outdate (core);
    own (core)->resigning = RESIGN_SAVING;
  }
  if (core->pause.resigning == RESIGN_SAVING && record_is_saved (core) &&
      !core->disk.failed) {
    own (core)->resigning = RESIGN_REPORTED;
    if (pauses)
      link_pause_begin (core);
    link_send (core, WIRE_RESIGNED)->frame.arg = core->pause.here;
    heartbeat_await_answer (core);
  }
}

/* The backup has marked its copy as outdated, so this node goes solo.  Returns
 * false if the frame violates the protocol.
 */
bool
link_pause_on_resigned (struct core *core, uint64_t paused)
{
  if (core->peering.relation != REL_SYNC || !core_is_primary (core)) {
    link_error (core, REASON_BAD_RESIGNATION);
    return false;
  }
  alone_peer_resigned (core);
  link_pause_set_peer (core, paused != 0);
  lease_resigned (core);
  link_drop_now (core, REASON_PEER_RESIGNED);
  return true;
}

void
link_pause_link_lost (struct core *core)
{
  own (core)->resigning = RESIGN_NONE;
  own (core)->resign_asked = own (core)->checks_disk = false;
}

/* ------------------------------------------------------------ paused links */

/* May this node stay without its peer indefinitely? */
bool
link_pause_is_safe (const struct core *core)
{
  return !core->record.both || core->record.data != DATA_CURRENT ||
    core->record.outdated;
}

/* Records that the administrator of this node has paused the link. */
void
link_pause_begin (struct core *core)
{
  own (core)->here = true;
}

void
link_pause_end (struct core *core)
{
  own (core)->here = false;
  reconnect_in (core, 0);
}

/* THERE is true if the administrator of the peer has paused the link. */
void
link_pause_set_peer (struct core *core, bool there)
{
  own (core)->there = there;
}

/* Is the node of RECORD unable to take over, even after a restart?  With
 * durability=flush, a restarted node may still do so for a proxy.  But with
 * clients=any, this mode has only one client, which chooses only one node.
 */
static bool
cannot_take_over (const struct core *core, const struct gen_record *record)
{
  return record->outdated || record->data == DATA_SYNCING ||
    record->data == DATA_FAILED ||
    (record->possibly_outdated &&
     !(core_uses_flush (core) && core->config.clients == CLIENTS_ONE));
}

/* Called at the end of the handshake.  If either node has paused the link,
 * drops the link and returns true.
 *
 * A paused link normally counts as a failed attempt to reach the peer, which
 * can allow this node to serve alone.  It does not count as one if VERDICT
 * shows that the peer's copy may be newer.
 */
bool
link_pause_handshake (struct core *core, enum gen_verdict verdict)
{
  const struct gen_record *peer = &core->peer.hello.record;
  bool there = (core->peer.hello.features & WIRE_PAUSED) != 0;

  link_pause_set_peer (core, there);
  if (verdict >= GEN_REFUSE_VOLUME || (!core->pause.here && !there))
    return false;
  if (verdict == GEN_SOURCE && core->record.both &&
      cannot_take_over (core, peer))
    alone_peer_resigned (core);
  /* This copy is valid again, but the restarted peer may serve alone, too. */
  else if (verdict == GEN_SOURCE && !link_pause_is_safe (core) &&
           !core->alone.consent)
    own (core)->here = false;
  reconnect_refused (core, verdict != GEN_SOURCE && verdict != GEN_DIVERGED);
  link_drop_now (core, there ? REASON_PAUSED_THERE : REASON_PAUSED_HERE);
  return true;
}

/* Returns a reason that says which node has paused the link, or REASON_NONE if
 * the link is not paused.
 */
enum reason
link_pause_reason (const struct core *core)
{
  if (core->phase == LINK_DECIDED)
    return REASON_NONE;
  if (core->pause.here)
    return REASON_PAUSED_HERE;
  return core->pause.there ? REASON_PAUSED_THERE : REASON_NONE;
}
