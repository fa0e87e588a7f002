/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * handshake.c: the nodes exchange their records (WIRE_HELLO_FRAME), and each
 * node acts on the result of comparing them.
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/commands/discard.h"
#include "core/commands/link-pause.h"
#include "core/commands/resize.h"
#include "core/internal.h"
#include "core/resync/resync-source.h"
#include "core/state/alone.h"
#include "core/state/disk.h"
#include "core/state/generation-change.h"
#include "core/state/heartbeat.h"
#include "core/state/lease.h"
#include "core/state/link.h"
#include "core/state/overruled.h"
#include "core/state/peering.h"
#include "core/state/reboot.h"
#include "core/state/reconnect.h"
#include "core/state/record.h"
#include "core/state/resync-progress.h"
#include "core/state/role.h"
#include "core/state/write-counter.h"
#include "core/structures/bitmaps.h"
#include "adoption.h"
#include "data-receive.h"
#include "disk-failure.h"
#include "handshake.h"
#include "liveness.h"
#include "serve-alone.h"

static void
create_volume (struct core *core)
{
  if (core->record.data == DATA_BLANK) {
    record_create (core);
    if (!core->record.both)
      bitmaps_compare_all (core->bitmaps);
  }
  peering_decided (core, REL_CREATE);
  generation_change_await (core, GEN_CREATE, false);
  generation_change_bind_link (core);
}

static bool
has_lost_copy (const struct core *core)
{
  return core->config.has_existed && core->record.data == DATA_BLANK &&
    !core->record.has_data;
}

/* Would VERDICT put an empty volume in the place of a lost one? */
static bool
replaces_lost_volume (const struct core *core, enum gen_verdict verdict)
{
  return (verdict == GEN_CREATE_MINE || verdict == GEN_CREATE_PEER) &&
    !core->record.has_data && !core->peer.hello.record.has_data &&
    (has_lost_copy (core) || (core->peering.fencing & WIRE_HAS_EXISTED) != 0);
}

/* With peer=none, a new volume has only one copy.  A peer that is added later
 * is blank.
 */
void
handshake_create_without_peer (struct core *core)
{
  if (core->config.alone && core->record.data == DATA_BLANK &&
      !has_lost_copy (core))
    record_create (core);
}

/* Makes this node the target of a resync.  Afterwards, data_receive_advance
 * records that this copy is being overwritten, and sends the region map.
 */
static void
become_target (struct core *core)
{
  client_requests_end_conns (core, true, ESHUTDOWN);
  peering_decided (core, REL_TARGET);
  discard_note_target (core);
  data_receive_follow (core, gen_current (&core->peer.hello.record));
  /* A blank or damaged copy may differ anywhere, and so may two copies of which
   * one was restored.  All bits of this node's region map are set, so that the
   * full comparison survives a crash of either node.
   */
  if (core->record.data == DATA_BLANK ||
      (core->record.data == DATA_FAILED && !disk_has_lost_nothing (core)) ||
      (core->record.doubt.given_up && core->record.data != DATA_SYNCING))
    bitmaps_compare_all (core->bitmaps);
  /* The histories forked, and this copy is discarded because it served no
   * client after the fork.  Its dirty bits may be incomplete, so compare all
   * regions.  For example, this node (A) now connects to B, but since the fork
   * it was in sync with C, a replacement or clone of B.  A then cleared its
   * dirty bits because it matched C, even in regions where it still differs
   * from B.  A generation that its only client has abandoned (generation.c) had
   * no link, so its dirty bits are complete.
   */
  if (core->record.idle > 0 &&
      (core->record.outdated || core->record.history[0].client == 0) &&
      !gen_knows (&core->peer.hello.record, gen_current (&core->record)))
    bitmaps_compare_all (core->bitmaps);
  bitmaps_forget (core->bitmaps);
  /* The resync does not rewrite blocks that are already equal, so sync the
   * store to make those blocks durable too.
   */
  if (core_uses_flush (core))
    disk_want_sync (core);
}

static void
become_member (struct core *core)
{
  peering_joined (core);
  data_receive_follow (core, gen_current (&core->record));
  if (core_is_primary (core))
    resync_source_start (core);
  else {
    client_requests_end_conns (core, true, ESHUTDOWN);
    bitmaps_forget (core->bitmaps);
    resync_progress_end (core);
    if (core->record.primary != 0)
      data_receive_defer_map (core);
  }
}

/* Resumes an interrupted switchover.  This node granted the switchover, and the
 * peer created the new generation, but the link was lost before this node
 * adopted that generation.  Both copies are still up to date, so the peer sends
 * the generation again.  This node sends its region map first, and adopts the
 * generation afterwards.
 */
static void
grant_again (struct core *core)
{
  client_requests_end_conns (core, true, ESHUTDOWN);
  peering_decided (core, REL_SYNC);
  peering_switch (core, SWITCH_GRANTED, core->now_ms + core->config.dead_ms);
  data_receive_send_map (core);
}

static void
refuse (struct core *core, enum gen_verdict verdict)
{
  peering_refused (
    core, gen_refusal (verdict, &core->record, &core->peer.hello.record));
  /* A node of another volume or pair is not the peer, so the attempt to reach
   * the peer has failed.  But if the link is refused because of a newer copy or
   * different settings, the peer counts as reachable, and this node must not
   * serve without it.
   */
  if (verdict != GEN_REFUSE_STALE && verdict != GEN_REFUSE_ARBITER &&
      verdict != GEN_REFUSE_DURABILITY)
    reconnect_refused (core, false);
  serve_alone_outdate_if_older (core, verdict);
  link_bye (core, verdict, core->peer.refused);
}

/* Handles a split brain, in which each copy has generations that the other does
 * not know, or in which one copy is doubtful (freshness.c).  discard.c decides
 * whether this copy is given up.
 */
static void
diverge (struct core *core)
{
  enum reason discarded;

  peering_decided (core, REL_DIVERGED);
  /* The status shows the dirty bits as the most that a discard can lose. */
  if (core->peering.freshness == FRESHNESS_KEEP_BOTH)
    bitmaps_compare_all (core->bitmaps);
  discarded = discard_if_decided (core);
  if (discarded != REASON_NONE)
    link_drop_now (core, discarded);
  else if (core->record.both)
    client_requests_end_conns (core, true, ESHUTDOWN);
}

static bool
same_arbiter (const struct core *core)
{
  const struct wire_hello *peer = &core->peer.hello;

  return ((peer->features & WIRE_ETCD) != 0) == core_uses_etcd (core) &&
    peer->lease_ms == core->config.lease_ms &&
    peer->grace_ms == core->config.grace_ms;
}

static enum freshness
freshness_of (const struct core *core)
{
  struct freshness_copy me = write_counter_describe (core, true);
  struct freshness_copy peer = write_counter_describe (core, false);

  return freshness_decide (&me, &peer);
}

static bool
is_peer_too_old (const struct core *core)
{
  return core->peering.version < WIRE_OLDEST_VERSION;
}

/* Checks *VERDICT for a copy that was restored or changed, and replaces it by
 * GEN_DIVERGED if it does not hold.  Returns true if the link was dropped.
 */
static bool
check_freshness (struct core *core, enum gen_verdict *verdict)
{
  enum freshness freshness = freshness_of (core);

  if (freshness == FRESHNESS_BY_HISTORY || *verdict > GEN_REFUSE_STALE)
    return false;
  *verdict = GEN_DIVERGED;
  peering_judged (core, freshness);
  if (gen_is_intact (&core->record)) {
    disk_failure_recover (core, false);
    link_drop_now (core, REASON_RECOVERED);
  }
  else if (freshness == FRESHNESS_KEEP_PEERS)
    link_drop_now (core, discard_doubtful (core));
  return core->phase != LINK_DECIDED;
}

static void
decide (struct core *core)
{
  const struct gen_record *peer = &core->peer.hello.record;
  enum gen_verdict verdict = gen_decide (&core->record, peer);

  /* Such a peer is reachable, so this node must not serve without it. */
  if (is_peer_too_old (core)) {
    peering_refused (core, REASON_PEER_OLD);
    link_bye (core, GEN_REFUSE_STALE, REASON_PEER_OLD);
    return;
  }
  if (verdict < GEN_REFUSE_VOLUME && !same_arbiter (core))
    verdict = GEN_REFUSE_ARBITER;
  if (verdict < GEN_REFUSE_VOLUME &&
      ((core->peer.hello.features & WIRE_CACHED) != 0) !=
        core_uses_flush (core))
    verdict = GEN_REFUSE_DURABILITY;
  /* If the nodes are in sync, each must have recorded both copies as up to
   * date.
   */
  if (verdict == GEN_SYNC && !(core->record.both && peer->both)) {
    link_error (core, REASON_BAD_GENERATION);
    return;
  }
  link_enter (core, LINK_DECIDED);
  peering_identified (core);
  alone_reset (core);
  heartbeat_progress (core);
  heartbeat_await_answer (core);
  /* The next handshake has the new records. */
  if (gen_can_recover (&core->record, peer) ||
      (verdict == GEN_TARGET && write_counter_protects (core, true))) {
    disk_failure_recover (core, false);
    link_drop_now (core, REASON_RECOVERED);
    return;
  }
  if (verdict == GEN_SOURCE && write_counter_protects (core, false)) {
    record_suspect (core);
    link_bye (core, WIRE_BYE_AHEAD, REASON_RESTORED_HERE);
    return;
  }
  if (replaces_lost_volume (core, verdict)) {
    peering_refused (core, REASON_VOLUME_LOST);
    link_bye (core, GEN_REFUSE_STALE, REASON_VOLUME_LOST);
    return;
  }
  if (discard_cancel_both (core)) {
    link_drop_now (core, REASON_DISCARD_CANCELLED);
    return;
  }
  /* A pause has ended since the hello, so the snapshot is tried again. */
  if (overruled_awaits_snapshot (core)) {
    link_drop_now (core, REASON_OVERRULED);
    return;
  }
  if (check_freshness (core, &verdict))
    return;
  if (verdict == GEN_SOURCE)
    record_reinstate (core);
  reboot_on_handshake (core, verdict);
  if (link_pause_handshake (core, verdict) ||
      resize_handshake (core, verdict)) {
    serve_alone_outdate_if_older (core, verdict);
    return;
  }
  write_counter_handshake (core, verdict);
  /* Before a switchover is adopted, the peer has yet to check this counter. */
  bool awaits_check = verdict == GEN_ADOPT_PEER && record_is_suspect (core);

  if (verdict <= GEN_CREATE_PEER)
    record_set_peer (core, verdict != GEN_TARGET && !awaits_check);
  switch (verdict) {
  case GEN_SYNC: become_member (core); break;
  case GEN_ADOPT_MINE:
    become_member (core);
    adoption_send (core, GEN_SWITCH);
    break;
  case GEN_ADOPT_PEER: grant_again (core); break;
  case GEN_SOURCE:
    peering_decided (core, REL_SOURCE);
    resync_source_start (core);
    break;
  case GEN_TARGET: become_target (core); break;
  case GEN_CREATE_MINE: create_volume (core); break;
  case GEN_CREATE_PEER: peering_decided (core, REL_CREATE); break;
  case GEN_DIVERGED: diverge (core); break;
  default: refuse (core, verdict); break;
  }
  /* The primary's lease begins when this ping is answered. */
  if (core_uses_etcd (core) && core->phase == LINK_DECIDED)
    liveness_ping (core);
}

/* An older peer that is refused after the handshake connects again at once.  It
 * waits if it has got no hello.  So after such a refusal, this node reads the
 * peer's hello first, and sends none if it must refuse again.
 */
static void
send_hello (struct core *core)
{
  bool was_refused = core->peer.lost == REASON_PEER_OLD;
  struct core_action *hello;
  uint64_t counter;

  if (was_refused && !core->peering.hello_received)
    return;
  counter = write_counter_for_hello (core);
  link_fill_hello (core);
  link_enter (core, LINK_HELLO);
  if (was_refused && is_peer_too_old (core))
    return;
  hello = link_send (core, WIRE_HELLO_FRAME);
  hello->frame.arg = (uint64_t) core->counters.count.peer << 32 |
    WIRE_HELLO_BITS | WIRE_SEALS | peering_settings (core);
  hello->frame.offset = core->config.version;
  hello->frame.seq = counter << 32 | core->record.idle;
  hello->frame.length = discard_fencing (core) |
    wire_encode_doubt (&core->record.doubt) |
    (has_lost_copy (core) ? WIRE_HAS_EXISTED : 0);
}

void
handshake_advance (struct core *core)
{
  if (core->phase == LINK_DRAINING && role_is_drained (core) &&
      !resize_runs (core))
    send_hello (core);
  if (core->phase == LINK_HELLO && core->peering.hello_received)
    decide (core);
}

void
handshake_on_hello (struct core *core, const struct wire_hello *hello,
                    const struct wire_frame *frame)
{
  if (core->peering.hello_received ||
      (core->phase != LINK_DRAINING && core->phase != LINK_HELLO)) {
    link_error (core, REASON_BAD_HELLO);
    return;
  }
  peering_hello (core, hello, frame);
  write_counter_on_hello (core, frame);
  /* A hello proves that the peer lost the previous link.  The peer's lease
   * ended with that link, so this node need not wait for the lease to expire.
   */
  lease_resigned (core);
}
