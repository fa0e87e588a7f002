/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * discard.c: gives up this copy in favour of the peer's after a fork.
 *
 * A copy is given up
 *
 *   - by the operator, with duetctl discard;
 *   - if its generations since the fork are idle (gen_can_discard);
 *   - if it was restored or changed, and not written since (freshness.c);
 *   - with overruled=resync, if take --fence has chosen the peer's copy.  If
 *     take --fence has chosen both copies, they stay diverged.
 *
 * The node records its copy as outdated and drops the link.  The next handshake
 * makes it the target of a resync.  For an overruled copy, that handshake waits
 * until a snapshot has the overruled state.  If the snapshot fails, only
 * duetctl discard lets the resync go ahead without it.
 *
 * A proxy that was served in a discarded generation still sends it, and no node
 * accepts that.  So the record lists these generations, and the refusal tells
 * the proxy to forget its generation.  Only a node that has recorded them may
 * tell that.  To any other node, an unknown generation can also mean that its
 * own copy was restored from a backup.  A proxy can be away during several
 * forks, so the list keeps the generations of earlier forks while it has room.
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/internal.h"
#include "core/state/record.h"
#include "core/state/write-counter.h"
#include "discard.h"
#include "link-pause.h"

/* Returns this node's enum wire_fencing. */
uint32_t
discard_fencing (const struct core *core)
{
  return (core->record.overrules ? WIRE_OVERRULES : 0u) |
    (core->config.overruled == OVERRULED_RESYNC ? WIRE_CAN_BE_OVERRULED : 0u);
}

/* Was LOSER resynced from WINNER after WINNER went solo?  Then WINNER was
 * restored, and its take --fence may be one that has already been carried out.
 */
static bool
was_resynced (const struct gen_record *loser, const struct gen_record *winner)
{
  uint32_t count = gen_fork (winner, loser);

  return count < winner->history_count &&
    winner->history[count].kind != GEN_CREATE &&
    !gen_keeps_both (winner->history[count].kind);
}

/* Does the copy WINNER replace LOSER?  MINE and THEIRS are the enum
 * wire_fencing of LOSER's node and of WINNER's node.
 */
static bool
is_overruled (uint32_t mine, uint32_t theirs, const struct gen_record *loser,
              const struct gen_record *winner)
{
  return (mine & WIRE_CAN_BE_OVERRULED) != 0 && (mine & WIRE_OVERRULES) == 0 &&
    (theirs & WIRE_OVERRULES) != 0 && winner->data == DATA_CURRENT &&
    !was_resynced (loser, winner);
}

/* Has take --fence on the other host decided against this copy? */
bool
discard_is_overruled (const struct core *core)
{
  return is_overruled (discard_fencing (core), core->peering.fencing,
                       &core->record, &core->peer.hello.record);
}

/* Records the generations that only this copy has. */
static void
note_generations (struct core *core, bool overruled)
{
  struct gen_discarded discarded = gen_discard (&core->record,
                                                &core->peer.hello.record);

  discarded.overruled = overruled;
  record_discard (core, &discarded);
}

/* Gives up this copy, which has diverged from that of the linked peer.  The
 * caller drops the link.
 */
void
discard_begin (struct core *core, bool overruled)
{
  if (core->peering.freshness == FRESHNESS_BY_HISTORY)
    record_outdate (core);
  else
    record_give_up (core);
  note_generations (core, overruled);
  client_requests_end_conns (core, true, ESHUTDOWN);
}

/* Gives up the writes of an overruled copy that no snapshot can keep. */
void
discard_without_snapshot (struct core *core)
{
  struct gen_discarded discarded = core->record.discarded;

  discarded.overruled = false;
  record_discard (core, &discarded);
  link_pause_end (core);
}

/* Gives up this copy, which was restored or changed.  Returns the reason. */
enum reason
discard_doubtful (struct core *core)
{
  discard_begin (core, false);
  if (core->record.doubt.changed)
    return REASON_CHANGED_HERE;
  write_counter_set_behind (core);
  return REASON_RESTORED_HERE;
}

/* If the operator has given up both copies at the same time, cancels that for
 * this copy and returns true.  The copies then count as diverged again.
 */
bool
discard_cancel_both (struct core *core)
{
  const struct gen_record *peer = &core->peer.hello.record;

  if (!core->record.doubt.given_up || core->record.data != DATA_CURRENT ||
      !peer->doubt.given_up || peer->node != core->record.peer)
    return false;
  record_reinstate (core);
  if (core->pause.here && !link_pause_is_safe (core))
    link_pause_end (core);
  return true;
}

/* Called if the handshake finds a fork.  If this copy loses without a command,
 * gives it up and returns the reason.  Otherwise returns NONE.
 */
enum reason
discard_if_decided (struct core *core)
{
  enum freshness freshness = core->peering.freshness;
  bool is_idle = freshness == FRESHNESS_BY_HISTORY &&
    gen_can_discard (&core->record, &core->peer.hello.record);

  if (freshness == FRESHNESS_KEEP_MINE ||
      (!is_idle && !discard_is_overruled (core)))
    return REASON_NONE;
  discard_begin (core, !is_idle);
  return is_idle ? REASON_NEVER_ANSWERED : REASON_OVERRULED;
}

/* Is the peer about to give up its copy, because of the same handshake? */
bool
discard_is_peers_turn (const struct core *core)
{
  const struct gen_record *peer = &core->peer.hello.record;
  enum freshness freshness = core->peering.freshness;

  return freshness == FRESHNESS_KEEP_MINE ||
    (freshness == FRESHNESS_BY_HISTORY &&
     gen_can_discard (peer, &core->record)) ||
    is_overruled (core->peering.fencing, discard_fencing (core), peer,
                  &core->record);
}

/* Called when this node becomes the target of a resync.  If its disk has failed
 * in idle generations, the peer's older copy is the source (gen_decide).  A
 * proxy may know those generations: from an error, or from a read with
 * clients=one.
 */
void
discard_note_target (struct core *core)
{
  const struct gen_record *record = &core->record;
  uint32_t count = gen_fork (record, &core->peer.hello.record);

  if (count > 0 && count <= record->idle &&
      !record_has_discarded (record, gen_current (record)))
    note_generations (core, false);
}

enum gen_fate
core_fate (const struct core *core, struct gen_id generation)
{
  const struct gen_record *record = &core->record;

  /* Until the resync begins, promote --force can make this copy count again. */
  if (!record_is_saved (core) ||
      (gen_knows (record, generation) && record->data == DATA_CURRENT &&
       !record->outdated))
    return GEN_VALID;
  return gen_discarded_fate (&record->discarded, generation.id);
}
