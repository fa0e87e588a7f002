/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * write-counter.c: detects a copy that was restored to an older state, and
 * determines which parts of the peer's copy a resync must compare.  Only this
 * file changes core->counters.
 *
 * Write counters.  A node that was restored from a snapshot or a backup comes
 * back with old data and old metadata.  So both nodes have a counter.  While
 * the link is up, a node that is writing increases its counter about once a
 * second.  The node stores the new value with its region map, and then sends
 * the value to the peer.  The peer makes the value durable before any dirty bit
 * of a region is cleared.
 *
 * If a node returns with a lower counter than the peer remembers, the node's
 * copy has lost writes that it once had.  All of its data is then compared.
 * This method has three limits:
 *
 *   - Writes of a solo node are not counted.  The dirty bits of their regions
 *     stay set until the nodes reconnect.
 *   - A restore to the last second before both nodes stopped is not detected.
 *   - A new node that dies before it saves its first counter cannot be told
 *     from one that was restored to that time.  If the peer's copy has failed
 *     but is intact, the node reports a restore, and that copy is kept.  With
 *     durability=flush, a restore to that time goes unnoticed if the peer has
 *     resigned in the same generation.
 *
 * Clones of a node start with the same counter.  To tell them apart, a node
 * adds a small number to its counter at the start of each link.  Each process
 * chooses that number at random.
 *
 * Comparison.  If all writes have gone through this node since the copies were
 * last equal, this node has a dirty bit for each block that the peer missed.
 * Other regions then need no comparison.
 *
 * The counter does not reveal a restore that undid only the writes since the
 * peer's last increase.  This node therefore remembers the blocks that the peer
 * acknowledged since that increase, and resyncs them if the peer restarts.
 *
 * Seals.  A running node's counter is odd.  At a clean stop, the node makes it
 * even, if its copy is durable and it knows of no difference to the peer's.  A
 * peer that returns with such a new, even counter has all that it has ever
 * acknowledged or sent.  So it gets only the dirty blocks, whichever node was
 * the primary.  Any older state of its files has a lower counter.
 *
 * If the peer refuses this node because a clone has taken its place, this copy
 * is possibly outdated from then on.
 */
#include <stdlib.h>

#include "core/internal.h"
#include "core/structures/bitmaps.h"
#include "etcd-key.h"
#include "link.h"
#include "peering.h"
#include "record.h"
#include "write-counter.h"

enum {
  RECENT = 65536, /* maximum number of acknowledged frames to remember */
  /* After receiving this many frames, a node increases its counter without
   * waiting for the next one-second tick.  The sender can then forget these
   * frames before its list of RECENT entries overflows.
   */
  RECENT_URGENT = RECENT / 4,
  JUMP_MAX = 16,
};

struct recent {
  uint64_t seq;
  uint64_t offset, length;
  uint64_t ms;
};

static struct counters *
own (struct core *core)
{
  return (struct counters *) &core->counters;
}

bool
write_counter_init (struct core *core)
{
  own (core)->recent = calloc (RECENT, sizeof *core->counters.recent);
  return core->counters.recent != NULL;
}

void
core_load_count (struct core *core, struct meta_count count)
{
  own (core)->count = count;
  own (core)->durable = own (core)->taken = count.own;
}

struct meta_count
core_count (const struct core *core)
{
  return core->counters.count;
}

/* ------------------------------------------------------------- counting */

static void
count_up (struct core *core)
{
  struct counters *counters = own (core);

  counters->count.own = counters->count.own >= META_UNKNOWN - 2
    ? 1
    : (counters->count.own + 1) | 1;
  /* counting_ms is the time of the oldest write that is waiting for an increase
   * of the counter to become durable.  If an earlier increase is still being
   * saved, keep that older time.
   */
  if (counters->counting_ms == 0)
    counters->counting_ms = counters->wrote_ms;
  counters->wrote_ms = 0;
  counters->counted_seq = core->target.applied_seq;
  bitmaps_want_first (core->bitmaps);
}

/* Starts counting writes on this link.  Called when both nodes have checked
 * each other's counter.
 */
void
write_counter_begin (struct core *core)
{
  struct counters *counters = own (core);

  record_checked (core);
  if (core->counters.counting)
    return;
  counters->counting = counters->may_seal = true;
  counters->seal_above = counters->hello_seals ? counters->hello_received
                                               : META_UNKNOWN;
  if (counters->count.own < META_UNKNOWN - 2 * JUMP_MAX)
    counters->count.own += 2 * (uint32_t) (core->config.boot % JUMP_MAX);
  count_up (core);
}

void
write_counter_link_lost (struct core *core)
{
  struct counters *counters = own (core);

  counters->counting = counters->restored = counters->peer_restored = false;
  counters->peer_counted_seq = 0;
  counters->hello_sent = counters->hello_received = 0;
  counters->hello_remembered = 0;
  counters->was_suspect = false;
  counters->hello_seals = counters->peer_is_sealed = false;
}

/* Called after a write, and again after its flush: an image of the disk from
 * the time between them may not have that write.
 */
void
write_counter_wrote (struct core *core)
{
  struct counters *counters = own (core);

  if (counters->wrote_ms == 0)
    counters->wrote_ms = core->now_ms;
  if (core->counters.counting && counters->durable == counters->count.own &&
      core->target.applied_seq - counters->counted_seq >= RECENT_URGENT)
    count_up (core);
}

/* Called about once a second.  Increases the counter if there were writes. */
void
write_counter_tick (struct core *core)
{
  const struct counters *counters = &core->counters;

  if (core->counters.counting && counters->wrote_ms != 0 &&
      counters->durable == counters->count.own)
    count_up (core);
}

/* Has this node's counter increased since the last save began? */
bool
write_counter_is_unsaved (const struct core *core)
{
  return core->counters.taken != core->counters.count.own;
}

/* Must the write of the superblock wait?  The counter of a replaced peer must
 * be erased on disk before the superblock names the new peer.  Otherwise the
 * old counter would be compared with the new peer's.  Likewise, counters that
 * show a restore must be corrected before the superblock ends the resync.
 */
bool
write_counter_forgets_peer (const struct core *core)
{
  return core->counters.forgets != FORGETS_NOTHING;
}

/* Called when a write of the region map's first page begins.  That page holds
 * the counters.
 */
void
write_counter_saving (struct core *core)
{
  own (core)->taken = core->counters.count.own;
  if (core->counters.forgets == FORGETS_PEER)
    own (core)->forgets = FORGETS_NOW;
}

/* Called when this node lets the peer become the primary.  Returns true if the
 * write counter was increased after this node's last write, and the new value
 * is durable.  If not, increases the counter now.
 */
bool
write_counter_granted (struct core *core)
{
  struct counters *counters = own (core);

  if (!core->counters.counting)
    return false;
  if (counters->wrote_ms == 0 && counters->durable == counters->count.own)
    return true;
  count_up (core);
  return false;
}

/* Called when the peer lets this node become the primary.  COUNTED is true if
 * the peer durably increased its write counter after its last write.  If
 * COUNTED is false, a restore of the peer's files could undo the uncounted
 * writes without lowering the counter.  So this node does not rely on the
 * peer's counter until the peer sends a new value.
 */
void
write_counter_grant_received (struct core *core, bool counted)
{
  if (!counted)
    own (core)->peer_counts = false;
}

/* Called when a write of the region map has become durable.  If it has saved
 * the newest counter, sends that counter to the peer, ahead of any frame that
 * depends on it.
 */
void
write_counter_durable (struct core *core)
{
  struct counters *counters = own (core);
  struct core_action *action;

  if (counters->forgets == FORGETS_NOW)
    counters->forgets = FORGETS_NOTHING;
  if (counters->taken == counters->durable)
    return;
  counters->durable = counters->taken;
  if (counters->durable != counters->count.own)
    return;
  counters->counting_ms = 0;
  if (!core->counters.counting)
    return;
  action = link_send (core, WIRE_COUNT);
  action->frame.arg = counters->durable;
  action->frame.seq = counters->counted_seq;
}

/* Removes the frames up to SEQ from "recent", because the peer increased its
 * write counter after it stored them.
 */
static void
forget_recent (struct counters *counters, uint64_t seq)
{
  while (counters->recent_count > 0 &&
         counters->recent[counters->recent_head].seq <= seq) {
    counters->recent_head = (counters->recent_head + 1) % RECENT;
    counters->recent_count--;
  }
  if (counters->missed_seq <= seq)
    counters->missed_ms = 0;
}

/* Handles WIRE_COUNT, in which the peer reports its write counter.
 *
 * A backup or resync target sends its own counter with its region map.  The
 * first WIRE_COUNT shows that the peer has checked that value.  Only then does
 * this node start to increase its counter.  Otherwise, if the link were lost
 * before the check, the increased value could hide that this node's files were
 * restored to an older state.
 */
void
write_counter_on_frame (struct core *core, const struct wire_frame *frame)
{
  if (core->phase == LINK_DECIDED &&
      (core->peering.relation == REL_SYNC ||
       core->peering.relation == REL_TARGET))
    write_counter_begin (core);
  if (!core->counters.counting || frame->arg == 0 ||
      frame->arg >= META_UNKNOWN || frame->seq > core->stream.tx_seq) {
    link_error (core, REASON_BAD_COUNT);
    return;
  }
  own (core)->count.peer = (uint32_t) frame->arg;
  own (core)->peer_counts = true;
  bitmaps_want_first (core->bitmaps);
  own (core)->peer_counted_seq = frame->seq;
  forget_recent (own (core), frame->seq);
}

/* Remembers a data frame that the peer has acknowledged, so that its range can
 * be resynced if the peer is restored to an older state.
 */
void
write_counter_acked (struct core *core, uint64_t seq, uint64_t offset,
                     uint64_t length)
{
  struct counters *counters = own (core);

  /* A backup that saves its record delays acknowledgements, but no counter. */
  if (!core->counters.counting || seq <= counters->peer_counted_seq ||
      length == 0)
    return;
  if (counters->recent_count == RECENT) {
    counters->known = false;
    if (counters->missed_ms == 0)
      counters->missed_ms = core->now_ms;
    counters->missed_seq = seq;
    return;
  }
  counters->recent[(counters->recent_head + counters->recent_count++) %
                   RECENT] = (struct recent){ seq, offset, length,
                                              core->now_ms };
}

/* Returns a time such that both nodes have durably counted all earlier writes
 * in their write counters.  Bits of regions that were written later must stay
 * set.
 */
uint64_t
write_counter_covered_ms (const struct core *core)
{
  const struct counters *counters = &core->counters;
  const uint64_t since[] = {
    counters->wrote_ms,
    counters->counting_ms,
    counters->missed_ms,
    counters->recent_count > 0 ? counters->recent[counters->recent_head].ms : 0,
  };
  uint64_t ms = core->now_ms;
  unsigned i;

  if (!core->counters.counting)
    return ms;
  if (!counters->peer_counts)
    return 0;
  for (i = 0; i < sizeof since / sizeof since[0]; i++)
    if (since[i] != 0 && since[i] < ms)
      ms = since[i];
  return ms;
}

/* ---------------------------------------------------------------- seals */

/* Would this copy be all that the peer expects, once it is synced? */
bool
write_counter_may_seal (const struct core *core)
{
  return core->counters.may_seal && !core->disk.failed &&
    !core->record.possibly_outdated && bitmaps_are_clean (core->bitmaps);
}

/* Called when the node stops, and its copy is durable. */
void
write_counter_seal (struct core *core)
{
  assert (core->stopping && core->counters.count.own % 2 == 1);
  own (core)->count.own++;
  own (core)->may_seal = false;
  bitmaps_want_first (core->bitmaps);
}

/* Is this node alone, and would it compare nothing with a sealed peer? */
bool
write_counter_knows_missed (const struct core *core)
{
  const struct counters *counters = &core->counters;

  return !core->record.both && core->record.data == DATA_CURRENT &&
    !core->record.possibly_outdated && !core->disk.failed &&
    (counters->known || counters->trusts_seal) &&
    bitmaps_compares_nothing (core->bitmaps, counters->trusts_seal);
}

/* Without a seal, the peer still gets the comparison of the loaded map. */
void
write_counter_load_missed (struct core *core, const struct core_missed *missed)
{
  struct counters *counters = own (core);

  counters->trusts_seal = true;
  counters->node = missed->peer;
  counters->gen = missed->peer_gen;
  counters->seal_above = missed->seal_above;
  counters->target = missed->was_target;
}

/* Has the peer sealed its copy since the last link that could carry data? */
static bool
has_sealed (const struct core *core)
{
  const struct counters *counters = &core->counters;
  uint32_t theirs = counters->hello_received;

  return theirs % 2 == 0 && theirs > counters->seal_above &&
    theirs >= counters->count.peer && !core->peer.hello.record.doubt.changed;
}

/* ------------------------------------------------------------ handshake */

/* Returns the counter that this node sends in its hello.  For a failed copy,
 * this is the lowest counter with which the peer has all of its writes.  For
 * any other copy, it is its own counter, or 0 if a clone has replaced it.
 */
uint32_t
write_counter_for_hello (struct core *core)
{
  struct counters *counters = own (core);

  counters->was_suspect = record_is_suspect (core);
  if (core->record.data == DATA_FAILED)
    counters->hello_sent = counters->count.peer > 0 ? counters->count.peer : 1;
  else
    counters->hello_sent = counters->was_suspect ? 0 : counters->durable;
  return counters->hello_sent;
}

void
write_counter_on_hello (struct core *core, const struct wire_frame *frame)
{
  own (core)->hello_received = (uint32_t) (frame->seq >> 32);
  own (core)->hello_remembered = (uint32_t) (frame->arg >> 32);
  own (core)->hello_seals = (frame->arg & WIRE_SEALS) != 0;
}

/* Release 0.9, as version_number returns it. */
#define PROOF_VERSION (UINT64_C (9) << 51)

/* Returns what the hello says of this node's copy (MINE), or of the peer's. */
struct freshness_copy
write_counter_describe (const struct core *core, bool mine)
{
  const struct counters *counters = &core->counters;

  return (struct freshness_copy){
    .record = mine ? &core->record : &core->peer.hello.record,
    .counter = mine ? counters->hello_sent : counters->hello_received,
    .remembered = mine ? counters->count.peer : counters->hello_remembered,
    .ignores_proof = (mine ? core->config.version : core->peering.version) <
      PROOF_VERSION,
  };
}

/* Must a failed copy recover instead of being overwritten, because the other
 * copy was restored, or replaced by a clone?  MINE selects this node's copy or
 * the peer's as the failed one.  Both nodes come to the same result.
 */
bool
write_counter_protects (const struct core *core, bool mine)
{
  const struct gen_record *peer = &core->peer.hello.record;
  uint32_t sent = core->counters.hello_sent;
  uint32_t received = core->counters.hello_received;

  return mine ? received < sent && gen_would_prevail (&core->record, peer)
              : sent < received && gen_would_prevail (peer, &core->record);
}

/* Is the peer's copy unchanged since the link was lost?  Frames from this node
 * that arrived late do not count as a change.  With durability=flush, only a
 * sealed copy is unchanged by a restart.
 */
static bool
peer_is_unchanged (const struct core *core, bool is_sealed)
{
  const struct gen_record *peer = &core->peer.hello.record;
  const struct counters *counters = &core->counters;

  if (counters->node != peer->node || peer->doubt.given_up)
    return false;
  if (!is_sealed &&
      (peer->possibly_outdated ||
       (core_uses_flush (core) && counters->boot != core->peer.hello.boot)))
    return false;
  if (peer->data == DATA_SYNCING)
    return counters->target;
  return peer->data == DATA_CURRENT &&
    gen_id_equal (gen_current (peer), counters->gen);
}

/* Adds a recently acknowledged range to the resync, in case the peer's files
 * were restored to a state without that data.  A large range is compared.  A
 * small range is simply sent, because that is faster.
 */
static void
resync_recent (struct core *core, const struct recent *recent)
{
  if (recent->length < BITMAPS_CHUNK / 8)
    bitmaps_dirty (core->bitmaps, recent->offset, recent->length);
  else
    bitmaps_compare_range (core->bitmaps, recent->offset, recent->length);
}

/* The handshake has ended with VERDICT.  Determines which part of the peer's
 * copy has to be compared.
 */
void
write_counter_handshake (struct core *core, enum gen_verdict verdict)
{
  struct counters *counters = own (core);
  bool source = verdict == GEN_SOURCE || verdict == GEN_ADOPT_MINE ||
    (verdict == GEN_SYNC && core_is_primary (core));
  bool restarted = counters->boot != core->peer.hello.boot,
       counted = counters->peer_counts;
  bool is_sealed = has_sealed (core);
  bool is_unchanged = source && peer_is_unchanged (core, is_sealed);
  uint32_t i;

  counters->peer_is_sealed = is_unchanged && is_sealed &&
    (counters->known || counters->trusts_seal);
  counters->known = counters->peer_is_sealed ||
    (is_unchanged && counters->known);
  if (counters->peer_is_sealed && counters->trusts_seal)
    bitmaps_cancel_active (core->bitmaps);
  counters->may_seal = counters->trusts_seal = false;
  counters->node = core->peer.hello.record.node;
  counters->peer_counts = false;
  /* Sequence number 0 means that the frame was sent on an earlier link. */
  for (i = 0; i < counters->recent_count; i++)
    counters->recent[(counters->recent_head + i) % RECENT].seq = 0;
  if (core->record.peer != counters->node && counters->count.peer != 0) {
    counters->count.peer = 0;
    counters->forgets = FORGETS_PEER;
    bitmaps_want_first (core->bitmaps);
  }
  /* Only the source of a resync continues below.  The other node keeps its list
   * of recently acknowledged frames (counters->recent), because it may be the
   * source on the next link.
   */
  if (!source)
    return;
  counters->boot = core->peer.hello.boot;
  if (counters->peer_is_sealed)
    return;
  /* A source that is not the primary was the backup until now.  It does not
   * know which blocks the former primary lost, for example in a power cut or a
   * restore.  So it compares all regions that are set in its region map.
   *
   * A primary also compares these regions if the peer restarted and the list of
   * recently acknowledged frames may be incomplete.  That happens, for example,
   * after an interrupted switchover.  The peer's region map is not enough then.
   * The peer's files may have been restored to an older state before the
   * restart, and an older region map lacks the recent dirty bits.
   */
  if (!core_is_primary (core) ||
      (restarted && (!counted || counters->missed_seq != 0)))
    bitmaps_compare_active (core->bitmaps);
  for (i = 0; restarted && i < counters->recent_count; i++)
    resync_recent (core,
                   &counters->recent[(counters->recent_head + i) % RECENT]);
  counters->missed_seq = 0;
}

/* Has this primary forgotten its counter, because another program has changed
 * its data?  The backup's copy must then win, even if the backup has not stored
 * that counter.  THEIRS is the backup's own counter.  The counters alone prove
 * nothing: the primary of a new pair can die before it saves its first one.
 *
 * A primary that a clone has replaced has a counter, but reports none.  It too
 * loses to a backup that reports one.
 */
static bool
has_forgotten (const struct core *core, uint64_t theirs)
{
  const struct gen_record *at_hello = &core->hello.record;
  bool is_certain = at_hello->possibly_outdated && at_hello->cache_id == 0;

  if (core->peering.relation != REL_SYNC)
    return false;
  if (core->counters.durable != 0)
    return core->counters.was_suspect && core->counters.hello_received != 0;
  return is_certain || (at_hello->doubt.changed && theirs > 0);
}

/* Checks whether either copy was restored to an older state.  FRAME, the first
 * frame of the peer's region map, carries the peer's counter and the last
 * counter that the peer received from this node (or from a clone of it).
 *
 * A peer that reports "possibly_outdated" is treated as restored.  The
 * exception is durability=flush, where every power cut sets that flag.  In that
 * mode it is enough to compare the regions that are set in the region map.
 */
void
write_counter_compare (struct core *core, const struct wire_frame *frame)
{
  struct counters *counters = own (core);
  uint64_t theirs = frame->seq, known = frame->length;

  own (core)->peer_restored = theirs < counters->count.peer ||
    (core->peer.hello.record.possibly_outdated && !core_uses_flush (core)) ||
    (core->peer.hello.record.data == DATA_CURRENT &&
     gen_joined_since (&core->record, gen_current (&core->peer.hello.record)));
  own (core)->restored = counters->durable < known ||
    has_forgotten (core, theirs);
  if (core->counters.peer_restored || core->counters.restored)
    counters->known = false;
  if (core->peering.relation != REL_SYNC &&
      (theirs < counters->count.peer || counters->durable < known))
    counters->forgets = FORGETS_PEER;
  /* A backup node whose files were restored must learn that its copy is old.
   * Keep the higher counter, so that the next handshake detects the restore
   * again if this link is lost.
   */
  if (core->peering.relation != REL_SYNC || !core->counters.peer_restored)
    counters->count.peer = theirs < META_UNKNOWN ? (uint32_t) theirs : 0;
  bitmaps_want_first (core->bitmaps);
  /* Likewise, a restored primary keeps its lower counter. */
  if (core->peering.relation == REL_SYNC && counters->restored &&
      !counters->peer_restored)
    return;
  if (counters->count.own < known || counters->count.own == META_UNKNOWN)
    counters->count.own = (uint32_t) known;
}

/* Records that this copy is older than the peer remembers. */
void
write_counter_set_behind (struct core *core)
{
  own (core)->behind = true;
}

/* Called when this node has adopted the peer's generation.  A restored node
 * can adopt a missed switchover before the peer has checked its counter.  That
 * counter must stay low until then, so that the next link shows the restore.
 */
void
write_counter_joined (struct core *core)
{
  own (core)->known = own (core)->behind = false;
  if (core->record.history[0].kind != GEN_SWITCH)
    write_counter_begin (core);
}

/* Called when a local write has failed.  The write may have succeeded on the
 * peer, so this node no longer knows exactly where the copies differ.
 */
void
write_counter_write_failed (struct core *core)
{
  own (core)->known = own (core)->may_seal = own (core)->trusts_seal = false;
}

static void
note_role (struct core *core)
{
  struct counters *counters = own (core);

  if (core->disk.failed)
    counters->may_seal = counters->trusts_seal = false;
  else if (counters->counting) {
    counters->trusts_seal = core->peering.relation == REL_SYNC &&
      !core_is_primary (core) && core->record.data == DATA_CURRENT;
    if (counters->trusts_seal)
      counters->gen = gen_current (&core->record);
  }
}

/* If the peer has refused a connection because another node, such as a clone of
 * this one, has taken this node's place, both may have accepted writes.  This
 * copy is then recorded as possibly outdated.  A generation that is being
 * created is finished first, because etcd may have it already.
 */
void
write_counter_advance (struct core *core)
{
  note_role (core);
  if (core->peer.replaced && core->phase == LINK_NONE &&
      core->change.kind == GEN_NONE && !etcd_key_is_undecided (core))
    record_suspect (core);
}

/* Called when the peer's whole region map has arrived.  If the copies were
 * believed to be in sync, but one was restored to an older state, returns which
 * one.  If both were restored, the backup's copy counts as the outdated one.
 */
enum restored
write_counter_map_received (struct core *core)
{
  struct counters *counters = own (core);
  bool behind = core->counters.restored,
       peer_behind = core->counters.peer_restored;

  if (behind || peer_behind)
    bitmaps_compare_all (core->bitmaps);
  if (core->peering.relation == REL_SYNC && peer_behind)
    return RESTORED_THERE;
  if (core->peering.relation == REL_SYNC && behind)
    return RESTORED_HERE;
  counters->known = true;
  counters->target = core->peering.relation == REL_SOURCE;
  counters->gen = gen_current (&core->record);
  write_counter_begin (core);
  return RESTORED_NONE;
}

/* Records that the current generation was sent to the peer, which may adopt it
 * at any time from now on.
 */
void
write_counter_adopt_sent (struct core *core)
{
  own (core)->gen = gen_current (&core->record);
}

/* Called when the peer confirms that it has adopted the current generation.  If
 * that took no resync, both copies are known to be equal.
 */
void
write_counter_adopted (struct core *core)
{
  own (core)->target = false;
  if (core->resync.phase == SYNC_OFF && core_is_primary (core))
    own (core)->known = true;
  write_counter_begin (core);
}
