/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * write-counter.c: detects a copy that was restored to an older state, and
 * determines which parts of the peer's copy a resync must compare.  Only this
 * file changes core->copy.
 *
 * Write counters.  A node that was restored from a snapshot or a backup comes
 * back with old data and old metadata.  So both nodes have a counter.  While
 * they are linked and one of them writes, it increases its counter about once a
 * second, stores it with the region map, and sends it to the peer.  The peer
 * makes it durable before any region is cleared.  If a node returns with a
 * lower counter than the peer remembers, its writes are missing, and all of its
 * data is compared.  Two limits:
 *
 *   - Writes of a solo node are not counted.  Their regions stay marked until
 *     the nodes reconnect.
 *   - A restore to the last second before both nodes stopped is not detected.
 *
 * Clones of a node start with the same counter.  So each link begins with a
 * jump of the counter, which differs between processes.
 *
 * Comparison.  A node that was the source ever since both copies were equal has
 * marked each block that the peer has missed.  It need not compare other
 * regions.  But the peer may have been restored to a moment after it last
 * increased its counter.  So the blocks that it has acknowledged since then are
 * remembered here, and are sent again.
 *
 * If the peer refuses this node because a clone has taken its place, this copy
 * is possibly outdated from then on.
 */
#include <errno.h>
#include <stdlib.h>

#include "client-requests.h"
#include "etcd.h"
#include "flush.h"
#include "handshake.h"
#include "internal.h"
#include "link.h"
#include "write-counter.h"

enum {
  RECENT = 65536,             /* frames that are remembered */
  RECENT_URGENT = RECENT / 4, /* frames that force a counter increase */
  JUMP_MAX = 16,
};

struct recent {
  uint64_t seq;
  uint64_t offset, length;
  uint64_t ms;
};

static struct copy *
own (struct core *core)
{
  return (struct copy *) &core->copy;
}

bool
copy_init (struct core *core)
{
  if (core->config.disabled & WIRE_CAN_COUNT)
    return true;
  own (core)->recent = calloc (RECENT, sizeof *core->copy.recent);
  return core->copy.recent != NULL;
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
  return core->copy.count;
}

/* ------------------------------------------------------------- counting */

static void
count_up (struct core *core)
{
  struct copy *copy = own (core);

  copy->count.own = copy->count.own >= META_UNKNOWN - 1 ? 1
                                                        : copy->count.own + 1;
  /* If the previous counter is not durable yet, keep the time of its oldest
   * write.
   */
  if (copy->counting_ms == 0)
    copy->counting_ms = copy->wrote_ms;
  copy->wrote_ms = 0;
  copy->counted_seq = core->target.applied_seq;
  marks_want_first (core->marks);
}

/* Both nodes have checked each other's counter.  From now on, they increase
 * their counters.
 */
void
copy_begin (struct core *core)
{
  struct copy *copy = own (core);

  if (core->this_link.counting || !link_can (core, WIRE_CAN_COUNT))
    return;
  core->this_link.counting = true;
  if (copy->count.own < META_UNKNOWN - JUMP_MAX)
    copy->count.own += (uint32_t) (core->config.boot % JUMP_MAX);
  count_up (core);
}

void
copy_wrote (struct core *core)
{
  struct copy *copy = own (core);

  if (copy->wrote_ms == 0)
    copy->wrote_ms = core->now_ms;
  if (core->this_link.counting && copy->durable == copy->count.own &&
      core->target.applied_seq - copy->counted_seq >= RECENT_URGENT)
    count_up (core);
}

/* Called about once a second.  Increases the counter if there were writes. */
void
copy_tick (struct core *core)
{
  const struct copy *copy = &core->copy;

  if (core->this_link.counting && copy->wrote_ms != 0 &&
      copy->durable == copy->count.own)
    count_up (core);
}

/* Must the write of the superblock wait?  The counter of a replaced peer must
 * be erased on disk before the superblock names the new peer.  Otherwise the
 * old counter would be compared with the new peer's.
 */
bool
copy_forgets_peer (const struct core *core)
{
  return core->copy.forgets != FORGETS_NOTHING;
}

/* The first page of the map, which has the counters, is being written. */
void
copy_taken (struct core *core)
{
  own (core)->taken = core->copy.count.own;
  if (core->copy.forgets == FORGETS_PEER)
    own (core)->forgets = FORGETS_NOW;
}

/* The peer is about to become the primary.  Returns whether the counter covers
 * all writes of this node.  If not, the next one will.
 */
bool
copy_granted (struct core *core)
{
  struct copy *copy = own (core);

  if (!core->this_link.counting)
    return false;
  if (copy->wrote_ms == 0 && copy->durable == copy->count.own)
    return true;
  count_up (core);
  return false;
}

/* COUNTED is true if the former primary's counter covers all of its writes.  If
 * not, a restore of the peer to a moment before them would not be noticed until
 * the peer counts again.
 */
void
copy_grant_received (struct core *core, bool counted)
{
  if (!counted)
    own (core)->peer_counts = false;
}

/* Pages of the map are durable.  The peer gets the counter before anything
 * that depends on it.
 */
void
copy_durable (struct core *core)
{
  struct copy *copy = own (core);
  struct core_action *action;

  if (copy->forgets == FORGETS_NOW)
    copy->forgets = FORGETS_NOTHING;
  if (copy->taken == copy->durable)
    return;
  copy->durable = copy->taken;
  if (copy->durable != copy->count.own)
    return;
  copy->counting_ms = 0;
  if (!core->this_link.counting)
    return;
  action = link_send (core, WIRE_COUNT);
  action->frame.arg = copy->durable;
  action->frame.seq = copy->counted_seq;
}

/* The peer's counter covers all frames up to SEQ. */
static void
forget_recent (struct copy *copy, uint64_t seq)
{
  while (copy->recent_count > 0 && copy->recent[copy->recent_head].seq <= seq) {
    copy->recent_head = (copy->recent_head + 1) % RECENT;
    copy->recent_count--;
  }
  if (copy->missed_seq <= seq)
    copy->missed_ms = 0;
}

/* The peer sends its first counter after it has checked this node's counter,
 * which came with the region map.  Only then does this node increase its own.
 * If it did so earlier and the link was lost, the higher counter could hide a
 * restore in the next handshake.
 */
void
on_count (struct core *core, const struct wire_frame *frame)
{
  if (core->phase == LINK_DECIDED &&
      (core->peering.relation == REL_SYNC ||
       core->peering.relation == REL_TARGET))
    copy_begin (core);
  if (!core->this_link.counting || frame->arg == 0 ||
      frame->arg >= META_UNKNOWN || frame->seq > core->stream.tx_seq) {
    link_error (core, REASON_BAD_COUNT);
    return;
  }
  own (core)->count.peer = (uint32_t) frame->arg;
  own (core)->peer_counts = true;
  marks_want_first (core->marks);
  forget_recent (own (core), frame->seq);
}

/* The peer has acknowledged a data frame. */
void
copy_acked (struct core *core, uint64_t seq, uint64_t offset, uint64_t length)
{
  struct copy *copy = own (core);

  if (!core->this_link.counting)
    return;
  if (copy->recent_count == RECENT) {
    copy->known = false;
    if (copy->missed_ms == 0)
      copy->missed_ms = core->now_ms;
    copy->missed_seq = seq;
    return;
  }
  copy->recent[(copy->recent_head + copy->recent_count++) % RECENT] =
    (struct recent){ seq, offset, length, core->now_ms };
}

/* Returns the time up to which the counters of both nodes cover all writes.
 * Bits of regions that were written later must stay set.
 */
uint64_t
copy_counted_ms (const struct core *core)
{
  const struct copy *copy = &core->copy;
  const uint64_t since[] = {
    copy->wrote_ms,
    copy->counting_ms,
    copy->missed_ms,
    copy->recent_count > 0 ? copy->recent[copy->recent_head].ms : 0,
  };
  uint64_t ms = core->now_ms;
  unsigned i;

  if (!core->this_link.counting)
    return ms;
  if (!copy->peer_counts)
    return 0;
  for (i = 0; i < sizeof since / sizeof since[0]; i++)
    if (since[i] != 0 && since[i] < ms)
      ms = since[i];
  return ms;
}

/* ------------------------------------------------------------ handshake */

/* Is the peer's copy unchanged since the link was lost?  It may have got more
 * frames that this node has sent.
 */
static bool
is_as_left (const struct core *core)
{
  const struct gen_record *peer = &core->peer.hello.record;
  const struct copy *copy = &core->copy;

  if (copy->node != peer->node || peer->outdated || peer->possibly_outdated ||
      (core_by_flush (core) && copy->boot != core->peer.hello.boot))
    return false;
  if (peer->data == DATA_SYNCING)
    return copy->target;
  return peer->data == DATA_CURRENT &&
    gen_id_equal (gen_current (peer), copy->gen);
}

/* Adds a recently acknowledged range to the resync, in case the peer was
 * restored.  A small range is sent, because that is faster than comparing it.
 */
static void
again (struct core *core, const struct recent *recent)
{
  if (recent->length < MARKS_CHUNK / 8)
    marks_dirty (core->marks, recent->offset, recent->length);
  else
    marks_suspect_range (core->marks, recent->offset, recent->length);
}

/* The handshake has ended with VERDICT.  Determines which part of the peer's
 * copy has to be compared.
 */
void
copy_handshake (struct core *core, enum gen_verdict verdict)
{
  struct copy *copy = own (core);
  bool source = verdict == GEN_SOURCE || verdict == GEN_ADOPT_MINE ||
    (verdict == GEN_SYNC && core_is_primary (core));
  bool restarted = copy->boot != core->peer.hello.boot,
       counted = copy->peer_counts;
  uint32_t i;

  if (!source || !is_as_left (core) || !link_can (core, WIRE_CAN_COUNT))
    copy->known = false;
  copy->node = core->peer.hello.record.node;
  copy->peer_counts = false;
  for (i = 0; i < copy->recent_count; i++) /* 0: sent on an earlier link */
    copy->recent[(copy->recent_head + i) % RECENT].seq = 0;
  if (core->record.peer != copy->node && copy->count.peer != 0) {
    copy->count.peer = 0;
    copy->forgets = FORGETS_PEER;
    marks_want_first (core->marks);
  }
  /* Keep "recent", because this node may be the source on the next link. */
  if (!source)
    return;
  /* A backup does not know which blocks the former primary has lost.  So the
   * marked regions are compared.  After a switchover that the peer did not
   * adopt, this node is the primary already, and its own marked regions count:
   * a peer that was restored since has lost some of its region bits, too.
   */
  if (!core_is_primary (core) ||
      (restarted && (!counted || copy->missed_seq != 0)))
    marks_suspect (core->marks);
  for (i = 0; restarted && i < copy->recent_count; i++)
    again (core, &copy->recent[(copy->recent_head + i) % RECENT]);
  copy->missed_seq = 0;
  copy->boot = core->peer.hello.boot;
}

/* Checks whether either copy was restored.  The first frame of the peer's
 * region map has the peer's counter, and the newest counter of this node that
 * the peer knows.  A clone of this node may have counted further.  With
 * durability=flush, a peer is possibly outdated after each power cut, and the
 * marked regions are enough.
 */
void
copy_compare (struct core *core, const struct wire_frame *frame)
{
  struct copy *copy = own (core);
  uint64_t theirs = frame->seq, known = frame->length;

  if (!link_can (core, WIRE_CAN_COUNT))
    return;
  core->this_link.peer_behind = theirs < copy->count.peer ||
    (core->peer.hello.record.possibly_outdated && !core_by_flush (core)) ||
    (core->peer.hello.record.data == DATA_CURRENT &&
     gen_joined_since (&core->record, gen_current (&core->peer.hello.record)));
  core->this_link.behind = copy->durable < known;
  if (core->this_link.peer_behind || core->this_link.behind)
    copy->known = false;
  /* A restored member must learn that its copy is old.  Keep the higher
   * counter, so that the next handshake detects the restore again if this link
   * is lost.
   */
  if (core->peering.relation != REL_SYNC || !core->this_link.peer_behind)
    copy->count.peer = theirs < META_UNKNOWN ? (uint32_t) theirs : 0;
  marks_want_first (core->marks);
  if (copy->count.own < known || copy->count.own == META_UNKNOWN)
    copy->count.own = (uint32_t) known;
}

/* Records that this copy is older than the peer remembers. */
void
copy_is_behind (struct core *core)
{
  own (core)->behind = true;
}

void
copy_demote (struct core *core)
{
  client_end (core, true, ESHUTDOWN);
  marks_dirty_all (core->marks);
  record_overwrite (core);
  copy_is_behind (core);
}

/* This copy has become a member by adopting the peer's generation. */
void
copy_joined (struct core *core)
{
  own (core)->known = own (core)->behind = false;
  copy_begin (core);
}

/* A write has failed here that the peer may have. */
void
copy_write_failed (struct core *core)
{
  own (core)->known = false;
}

/* The peer was reached, but it is linked to another node. */
void
copy_replaced (struct core *core)
{
  const struct gen_record *record = &core->record;

  if (!record->both || record->data != DATA_CURRENT || record->outdated ||
      record->possibly_outdated || core->change.kind != GEN_NONE ||
      etcd_undecided (core))
    return;
  peer_replaced (core);
  record_suspect (core);
}

/* The peer's whole region map has arrived.  Returns false if one of two members
 * has an older copy than before: then the link ends, and the copy gets a
 * resync.  If both are older, the backup counts as outdated.
 */
bool
copy_marks_received (struct core *core)
{
  struct copy *copy = own (core);
  bool behind = core->this_link.behind,
       peer_behind = core->this_link.peer_behind;

  if (behind || peer_behind)
    marks_dirty_all (core->marks);
  if (core->peering.relation == REL_SYNC && peer_behind) {
    link_bye (core, WIRE_BYE_BEHIND, REASON_RESTORED_THERE_FULL);
    return false;
  }
  if (core->peering.relation == REL_SYNC && behind) {
    copy_demote (core);
    link_bye (core, WIRE_BYE_AHEAD, REASON_RESTORED_HERE);
    return false;
  }
  copy->known = true;
  copy->target = core->peering.relation == REL_SOURCE;
  copy->gen = gen_current (&core->record);
  copy_begin (core);
  return true;
}

/* The peer was sent this generation, and may be in it from now on. */
void
copy_adopt_sent (struct core *core)
{
  own (core)->gen = gen_current (&core->record);
}

/* The peer is in this generation.  If no region map is exchanged, both copies
 * were equal.
 */
void
copy_adopted (struct core *core)
{
  own (core)->target = false;
  if (core->resync.phase == SYNC_OFF && core_is_primary (core))
    own (core)->known = true;
  copy_begin (core);
}
