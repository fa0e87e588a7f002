/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * generation.c: generations, their history, and which copy is newer.
 *
 * gen_decide tries its rules in order.  Each rule is symmetric: two nodes that
 * exchange their records come to matching results without another message.
 *
 * The peer's record comes from a socket.  The decoder has checked its counts
 * and enums, but the record may contradict itself.  Then the result must be a
 * refusal or "diverged", never an abort and never two sources.
 *
 * Pure: values in, results out.
 */
#include <assert.h>
#include <string.h>

#include "generation.h"

#define GEN_NAME(name, text) text,
static const char *const kind_names[] = { GEN_KINDS (GEN_NAME) };
static const char *const data_names[] = { DATA_STATES (GEN_NAME) };
static const char *const verdict_texts[] = { GEN_VERDICTS (GEN_NAME) };

const char *
gen_kind_name (enum gen_kind kind)
{
  return (unsigned) kind < GEN_KIND_COUNT ? kind_names[kind] : "unknown";
}

const char *
gen_data_name (enum data_state state)
{
  return (unsigned) state < DATA_STATE_COUNT ? data_names[state] : "unknown";
}

const char *
gen_verdict_text (enum gen_verdict verdict)
{
  return (unsigned) verdict < GEN_VERDICT_COUNT ? verdict_texts[verdict]
                                                : "unknown";
}

struct gen_id
gen_current (const struct gen_record *record)
{
  if (record->history_count == 0)
    return (struct gen_id){ 0, 0 };
  return record->history[0].gen;
}

/* Returns the index of GEN in RECORD's history, or history_count.  Epoch 0
 * names no generation and is never found.
 */
static uint32_t
find (const struct gen_record *record, struct gen_id gen)
{
  uint32_t i;

  assert (record->history_count <= GEN_HISTORY);
  if (gen.epoch == 0)
    return record->history_count;
  for (i = 0; i < record->history_count; ++i)
    if (gen_id_equal (record->history[i].gen, gen))
      break;
  return i;
}

bool
gen_knows (const struct gen_record *record, struct gen_id gen)
{
  return find (record, gen) < record->history_count;
}

bool
gen_holds (const struct gen_record *record, struct gen_id gen)
{
  if (gen_knows (record, gen))
    return true;
  if (record->history_count < GEN_HISTORY)
    return false;
  return gen.epoch < record->history[GEN_HISTORY - 1].gen.epoch;
}

void
gen_advance (struct gen_record *record, enum gen_kind kind, uint64_t random,
             uint64_t client, uint64_t session)
{
  uint64_t epoch = gen_current (record).epoch;
  uint32_t keep = record->history_count;

  assert (kind > GEN_NONE);
  assert (kind < GEN_KIND_COUNT);
  assert (keep <= GEN_HISTORY);
  assert (epoch < UINT64_MAX);

  if (keep == GEN_HISTORY)
    keep--;
  memmove (&record->history[1], &record->history[0],
           keep * sizeof record->history[0]);
  record->history[0] = (struct generation){
    .gen = { .epoch = epoch + 1, .id = random },
    .client = client,
    .session = session,
    .kind = kind,
  };
  record->history_count = keep + 1;
  record->answered = false;
  record->idle = 0;
}

void
gen_replace (struct gen_record *record, uint64_t random, uint64_t session)
{
  struct generation *now = &record->history[0];

  assert (record->history_count > 0);
  assert (now->kind == GEN_SOLO || now->kind == GEN_TAKEOVER);
  assert (now->client != 0);
  assert (now->gen.epoch < UINT64_MAX);

  now->gen = (struct gen_id){ .epoch = now->gen.epoch + 1, .id = random };
  now->session = session;
  record->answered = false;
}

void
gen_adopt (struct gen_record *record, const struct gen_record *other)
{
  assert (other->history_count > 0);
  assert (other->history_count <= GEN_HISTORY);

  record->volume = other->volume;
  memcpy (record->history, other->history, sizeof record->history);
  record->history_count = other->history_count;
  record->primary = other->primary;
  record->answered = other->answered;
  record->both = true;
  record->data = DATA_CURRENT;
  record->outdated = false;
  record->has_data = false;
  record->possibly_outdated = false;
  record->overrules = false;
  record->doubt = (struct gen_doubt){ 0 };
  /* The primary may have served clients in the adopted generations, so none of
   * them counts as idle.
   */
  record->idle = 0;
}

void
gen_distrust (struct gen_record *record, enum gen_evidence evidence)
{
  record->doubt.changed = record->peer != 0 && record->history_count > 0;
  record->doubt.proven |= record->doubt.changed &&
    evidence == GEN_EVIDENCE_CONTENT;
  if (evidence == GEN_EVIDENCE_WEAK)
    return;
  record->cached |= record->data != DATA_BLANK;
  record->cache_id = 0;
}

/* --- the table -------------------------------------------------------- */

/* Returns the verdict for a resync from SOURCE, which must be a current copy.
 * MINE is true if SOURCE is this node's record.
 */
static enum gen_verdict
resync_from (bool mine, const struct gen_record *source)
{
  if (source->data != DATA_CURRENT)
    return GEN_REFUSE_STALE;
  return mine ? GEN_SOURCE : GEN_TARGET;
}

/* Two blank nodes: the one with data in its file creates the volume. */
static enum gen_verdict
decide_both_blank (const struct gen_record *me, const struct gen_record *peer)
{
  bool mine;

  if (me->has_data && peer->has_data)
    return GEN_REFUSE_DATA;
  if (me->has_data != peer->has_data)
    mine = me->has_data;
  else
    mine = me->node < peer->node;
  return mine ? GEN_CREATE_MINE : GEN_CREATE_PEER;
}

/* May RECORD's volume be created again, with the blank node BLANK as the peer?
 * That is allowed only if the volume is still in its first generation and has
 * never served a client.  Otherwise BLANK could be a former peer that had newer
 * data before its files were lost.
 */
static bool
is_just_created (const struct gen_record *record,
                 const struct gen_record *blank)
{
  if (record->history_count != 1)
    return false;
  if (record->history[0].kind != GEN_CREATE)
    return false;
  if (record->history[0].gen.epoch != 1)
    return false;
  if (!record->both || record->answered)
    return false;
  return record->peer == 0 || record->peer == blank->node;
}

/* Decides the case in which exactly one node is blank. The blank node replaces
 * the other node's previous peer, unless that peer may have taken over
 * meanwhile.
 */
static enum gen_verdict
decide_one_blank (bool mine, const struct gen_record *holder,
                  const struct gen_record *blank)
{
  if (blank->has_data && !blank->outdated)
    return GEN_REFUSE_DATA;
  if (holder->data != DATA_CURRENT)
    return GEN_REFUSE_STALE;
  if (is_just_created (holder, blank))
    return mine ? GEN_CREATE_MINE : GEN_CREATE_PEER;
  if (holder->both)
    return GEN_REFUSE_BLANK;
  return resync_from (mine, holder);
}

bool
gen_joined_since (const struct gen_record *record, struct gen_id gen)
{
  uint32_t i = find (record, gen);

  if (i == record->history_count)
    return false;
  while (i > 0)
    if (record->history[--i].kind == GEN_JOIN)
      return true;
  return false;
}

/* The generations that one copy added after the two histories forked. */
struct branch {
  const struct gen_record *record;
  uint32_t count; /* number of these generations */
  /* True if each generation was created by a finished resync (GEN_JOIN) or by a
   * switchover (GEN_SWITCH).
   */
  bool quiet;
  /* If the same client caused each of these generations, that client's id;
   * otherwise 0.  Generations created by a finished resync or a switchover are
   * ignored.
   */
  uint64_t client;
};

/* The branch of RECORD's newest COUNT generations. */
static struct branch
branch_of (const struct gen_record *record, uint32_t count)
{
  struct branch branch = { .record = record, .count = count, .quiet = true };
  const struct generation *gen;
  bool mixed = false;
  uint32_t i;

  for (i = 0; i < count; ++i) {
    gen = &record->history[i];
    if (gen->kind == GEN_JOIN || gen->kind == GEN_SWITCH)
      continue;
    branch.quiet = false;
    if (gen->kind != GEN_SOLO && gen->kind != GEN_TAKEOVER)
      mixed = true;
    if (gen->client == 0)
      mixed = true;
    if (branch.client != 0 && branch.client != gen->client)
      mixed = true;
    branch.client = gen->client;
  }
  if (mixed)
    branch.client = 0;
  return branch;
}

/* Returns CLIENT's newest session in BRANCH.  Session numbers of different
 * clients cannot be compared.
 */
static uint64_t
newest_session (const struct branch *branch, uint64_t client)
{
  uint64_t session = 0;
  uint32_t i;

  for (i = 0; i < branch->count; ++i)
    if (branch->record->history[i].client == client &&
        branch->record->history[i].session > session)
      session = branch->record->history[i].session;
  return session;
}

/* Were all generations of BRANCH created for one client, which then moved to
 * the branch OTHER before it got an answer? It does not matter which other
 * clients OTHER has served.
 */
static bool
is_abandoned (const struct branch *branch, const struct branch *other)
{
  return branch->client != 0 &&
    newest_session (other, branch->client) >
    newest_session (branch, branch->client);
}

uint32_t
gen_fork (const struct gen_record *me, const struct gen_record *peer)
{
  uint32_t mine = 0;

  while (mine < me->history_count && !gen_knows (peer, me->history[mine].gen))
    mine++;
  return mine;
}

bool
gen_written_alone (const struct gen_record *record)
{
  if (record->both || record->data != DATA_CURRENT || record->outdated)
    return false;
  for (uint32_t i = 0; i <= record->idle && i < record->history_count; i++)
    if (gen_keeps_both (record->history[i].kind))
      return false;
  return true;
}

/* Was one of RECORD's newest COUNT generations created by promote --force?  If
 * so, RECORD's copy may lack writes that the other node acknowledged.
 */
static bool
is_forced (const struct gen_record *record, uint32_t count)
{
  uint32_t i;

  for (i = 0; i < count; i++)
    if (record->history[i].kind == GEN_FORCE)
      return true;
  return false;
}

bool
gen_is_forced (const struct gen_record *me, const struct gen_record *peer)
{
  return is_forced (me, gen_fork (me, peer));
}

/* Can the copy ME be discarded without losing an acknowledged write? MINE and
 * THEIRS are the numbers of generations that ME and PEER have added since their
 * histories forked.
 */
static bool
is_discardable (const struct gen_record *me, uint32_t mine,
                const struct gen_record *peer, uint32_t theirs)
{
  return mine <= me->idle && peer->data == DATA_CURRENT &&
    !is_forced (peer, theirs);
}

/* If either copy could be discarded, the one with the lower node id is kept. */
bool
gen_can_discard (const struct gen_record *me, const struct gen_record *peer)
{
  uint32_t mine = gen_fork (me, peer), theirs = gen_fork (peer, me);

  if (mine == 0 || theirs == 0 || mine == me->history_count ||
      theirs == peer->history_count ||
      !gen_id_equal (me->history[mine].gen, peer->history[theirs].gen))
    return false;
  return is_discardable (me, mine, peer, theirs) &&
    (me->node > peer->node || !is_discardable (peer, theirs, me, mine));
}

/* Handles two copies that each have generations unknown to the other.  Chooses
 * the source of a resync if one copy can safely be overwritten.  Otherwise
 * returns GEN_DIVERGED.
 */
static enum gen_verdict
decide_fork (const struct gen_record *me, const struct gen_record *peer)
{
  uint32_t mine = gen_fork (me, peer), theirs = gen_fork (peer, me);
  struct branch a, b;

  if (mine == me->history_count || theirs == peer->history_count)
    return GEN_DIVERGED; /* nothing in common */
  if (!gen_id_equal (me->history[mine].gen, peer->history[theirs].gen))
    return GEN_DIVERGED; /* histories that contradict each other */

  a = branch_of (me, mine);
  b = branch_of (peer, theirs);
  if (a.quiet && b.quiet)
    return GEN_DIVERGED;
  if (a.quiet)
    return resync_from (false, peer);
  if (b.quiet)
    return resync_from (true, me);
  if (is_abandoned (&a, &b))
    return resync_from (false, peer);
  if (is_abandoned (&b, &a))
    return resync_from (true, me);
  return GEN_DIVERGED;
}

/* Returns what RECORD would be if its disk had not failed. */
static struct gen_record
unfailed (const struct gen_record *record)
{
  struct gen_record result = *record;

  if (result.data == DATA_FAILED)
    result.data = DATA_CURRENT;
  return result;
}

bool
gen_loses_fork (const struct gen_record *me, const struct gen_record *peer)
{
  struct gen_record mine = unfailed (me), theirs = unfailed (peer);

  if (peer->outdated || gen_fork (me, peer) == 0 ||
      gen_fork (peer, me) <= peer->idle)
    return false;
  switch (decide_fork (&mine, &theirs)) {
  case GEN_TARGET: return true;
  case GEN_DIVERGED: return gen_can_discard (&mine, &theirs);
  default: return false;
  }
}

/* Has the only copy that was written since a fork failed?  Then the copies have
 * not diverged, but OTHER cannot be replaced yet.
 */
static bool
has_winner_failed (const struct gen_record *winner,
                   const struct gen_record *other)
{
  return winner->data == DATA_FAILED && gen_loses_fork (other, winner);
}

/* Is COPY damaged, and without a write that OTHER has missed? */
static bool
is_damaged_and_idle (const struct gen_record *copy,
                     const struct gen_record *other)
{
  return copy->data == DATA_FAILED && !gen_is_intact (copy) &&
    gen_can_discard (copy, other);
}

/* Like decide_fork, but a copy may have failed.  After GEN_DIVERGED, a damaged
 * copy without writes is discarded, even if the client had moved to it.
 */
static enum gen_verdict
decide_failed_fork (const struct gen_record *me, const struct gen_record *peer)
{
  enum gen_verdict verdict = decide_fork (me, peer);

  if (has_winner_failed (me, peer) || has_winner_failed (peer, me))
    return GEN_REFUSE_STALE;
  if (verdict == GEN_REFUSE_STALE &&
      (is_damaged_and_idle (me, peer) || is_damaged_and_idle (peer, me)))
    return GEN_DIVERGED;
  return verdict;
}

/* Has OLDER missed only switchovers, compared with NEWER? */
static bool
only_switched (const struct gen_record *newer, const struct gen_record *older)
{
  uint32_t i;

  for (i = 0; !gen_id_equal (newer->history[i].gen, gen_current (older)); i++)
    if (newer->history[i].kind != GEN_SWITCH)
      return false;
  return true;
}

/* True if OLDER missed some of NEWER's generations, and no client was answered
 * in any of the missed generations.
 */
static bool
only_idle (const struct gen_record *newer, const struct gen_record *older)
{
  uint32_t count = gen_fork (newer, older);

  return count > 0 && count <= newer->idle &&
    gen_knows (newer, gen_current (older));
}

/* Did NEWER's node become primary by a switchover that OLDER's node has yet to
 * record?  A new primary serves no client until its peer records the
 * switchover.  So OLDER's copy still has all of NEWER's data.
 */
static bool
not_adopted (const struct gen_record *newer, const struct gen_record *older)
{
  return newer->both && older->both && !newer->answered &&
    newer->primary == newer->node && newer->data == DATA_CURRENT &&
    older->data == DATA_CURRENT;
}

/* NEWER descends from OLDER's generation, so NEWER is normally the source.  If
 * OLDER has missed only switchovers, both copies are current, and the
 * switchover is sent again.  If NEWER has failed, OLDER is the source, provided
 * that it has all acknowledged writes.  A new primary answers only when its
 * peer has recorded the switchover.  If it has answered, OLDER is an old copy.
 */
static enum gen_verdict
decide_descendant (bool mine, const struct gen_record *newer,
                   const struct gen_record *older)
{
  bool switched = only_switched (newer, older);

  if (switched && not_adopted (newer, older))
    return mine ? GEN_ADOPT_MINE : GEN_ADOPT_PEER;
  if (newer->data == DATA_CURRENT)
    return resync_from (mine, newer);
  bool has_all = (switched && !newer->answered) || only_idle (newer, older);

  return has_all ? resync_from (!mine, older) : GEN_REFUSE_STALE;
}

/* Decides whether two copies with the same generation need a resync, and in
 * which direction.  With durability=flush, a restarted node may have lost
 * unflushed writes, so a node that stayed up becomes the source of the resync.
 */
static enum gen_verdict
decide_members (const struct gen_record *me, const struct gen_record *peer)
{
  if (me->data != DATA_CURRENT)
    return resync_from (false, peer);
  if (peer->data != DATA_CURRENT)
    return resync_from (true, me);
  if (me->possibly_outdated == peer->possibly_outdated)
    return GEN_SYNC;
  return resync_from (peer->possibly_outdated,
                      peer->possibly_outdated ? me : peer);
}

/* Compares the histories of two copies of one volume.  The verdict says whether
 * the copies are in sync, need a resync, or have diverged.  Neither copy may be
 * marked as outdated or syncing.
 */
static enum gen_verdict
decide_history (const struct gen_record *me, const struct gen_record *peer)
{
  bool older, newer;

  newer = gen_knows (me, gen_current (peer));
  older = gen_knows (peer, gen_current (me));
  if (newer && older) {
    if (!gen_id_equal (gen_current (me), gen_current (peer)))
      return GEN_DIVERGED; /* each claims to descend from the other */
    return decide_members (me, peer);
  }
  if (newer)
    return decide_descendant (true, me, peer);
  if (older)
    return decide_descendant (false, peer, me);
  return decide_failed_fork (me, peer);
}

/* Does HOLDER accept OTHER as its peer?  Normally, OTHER must have the node id
 * that HOLDER recorded, if there is one.  A replacement for a lost peer is also
 * accepted if its first resync from HOLDER has begun, because HOLDER may have
 * crashed before it recorded the new node id.
 */
static bool
accepts_peer (const struct gen_record *holder, const struct gen_record *other)
{
  if (holder->peer == 0 || holder->peer == other->node)
    return true;
  return !holder->both && other->data == DATA_SYNCING &&
    other->history_count == 0 && other->peer == holder->node;
}

/* RESIGNED is the record of a node that marked its copy as outdated although
 * the copy had missed no write yet, as a backup does for "duetctl pause".
 * OTHER is the record of its peer.  Returns true if the mark can be removed.
 * This is the case if OTHER failed or lost its page cache before it answered
 * any client as a solo node.  The marked copy then still has every acknowledged
 * write.
 *
 * Also returns true if OTHER is already the target of a resync.  In that case,
 * an earlier handshake found the marked copy valid, but the node with that copy
 * stopped before it cleared the mark.
 */
static bool
is_reinstated (const struct gen_record *resigned,
               const struct gen_record *other)
{
  bool same = other->both &&
    gen_id_equal (gen_current (resigned), gen_current (other));

  if (!resigned->outdated || !resigned->both ||
      resigned->data != DATA_CURRENT || other->outdated ||
      !(same || only_idle (other, resigned)))
    return false;
  if (other->data == DATA_SYNCING)
    return true;
  return !resigned->possibly_outdated &&
    (other->data == DATA_FAILED || other->possibly_outdated);
}

/* Is OTHER even older than the outdated copy RESIGNED, as after a restore from
 * a backup?  Then neither node has the newest data.
 */
static bool
is_older (const struct gen_record *other, const struct gen_record *resigned)
{
  return resigned->outdated && !other->outdated &&
    resigned->data == DATA_CURRENT && other->data == DATA_CURRENT &&
    gen_knows (resigned, gen_current (other)) &&
    !gen_knows (other, gen_current (resigned));
}

/* The sizes may differ in two cases: a resize reached only one copy, or a blank
 * replacement node has an earlier size of the volume.  In both cases, the
 * smaller copy grows.  Two blank nodes of different sizes are a configuration
 * error.
 */
static bool
sizes_fit (const struct gen_record *me, const struct gen_record *peer)
{
  if (me->size == peer->size)
    return true;
  if (me->data == DATA_BLANK && peer->data == DATA_BLANK)
    return false;
  return (me->data != DATA_BLANK || me->size < peer->size) &&
    (peer->data != DATA_BLANK || peer->size < me->size);
}

enum gen_verdict
gen_decide (const struct gen_record *me, const struct gen_record *peer)
{
  if (me->node == peer->node)
    return GEN_REFUSE_SELF;
  if (me->region_size != peer->region_size)
    return GEN_REFUSE_REGION;
  if (!sizes_fit (me, peer))
    return GEN_REFUSE_SIZE;

  if (me->data == DATA_BLANK && peer->data == DATA_BLANK)
    return decide_both_blank (me, peer);
  if (me->data == DATA_BLANK)
    return decide_one_blank (false, peer, me);
  if (peer->data == DATA_BLANK)
    return decide_one_blank (true, me, peer);

  if (me->volume != peer->volume)
    return GEN_REFUSE_VOLUME;
  if (!accepts_peer (me, peer) || !accepts_peer (peer, me))
    return GEN_REFUSE_NODE;

  if (me->doubt.given_up != peer->doubt.given_up)
    return resync_from (peer->doubt.given_up, peer->doubt.given_up ? me : peer);
  if (me->outdated && peer->outdated)
    return GEN_REFUSE_STALE;
  if (is_reinstated (me, peer) || is_reinstated (peer, me))
    return decide_members (me, peer);
  if (is_older (me, peer) || is_older (peer, me))
    return GEN_REFUSE_STALE;
  if (me->outdated || peer->outdated)
    return resync_from (peer->outdated, peer->outdated ? me : peer);

  if (me->data == DATA_SYNCING && peer->data == DATA_SYNCING)
    return GEN_REFUSE_STALE;
  if (me->data == DATA_SYNCING)
    return resync_from (false, peer);
  if (peer->data == DATA_SYNCING)
    return resync_from (true, me);

  return decide_history (me, peer);
}

/* --- discarded generations ---------------------------------------------- */

enum gen_fate
gen_discarded_fate (const struct gen_discarded *discarded, uint64_t id)
{
  uint32_t i = 0;

  while (i < GEN_DISCARDED && discarded->ids[i] != id)
    i++;
  if (id == 0 || i == GEN_DISCARDED)
    return GEN_VALID;
  for (; i + 1 < GEN_DISCARDED; i++)
    if (discarded->ids[i] == 0 && discarded->ids[i + 1] != 0)
      return GEN_UNWRITTEN;
  return discarded->same_data ? GEN_UNWRITTEN : GEN_LOST;
}

static bool
has_id (const struct gen_record *record, uint64_t id)
{
  for (uint32_t i = 0; i < record->history_count; i++)
    if (record->history[i].gen.id == id)
      return true;
  return false;
}

struct gen_discarded
gen_discard (const struct gen_record *me, const struct gen_record *peer)
{
  uint32_t count = gen_fork (me, peer), used;
  struct gen_discarded next = {
    .same_data = !me->doubt.given_up && count <= me->idle &&
      gen_fork (peer, me) <= peer->idle,
  };

  for (used = 0; used < count && used < GEN_DISCARDED; used++)
    next.ids[used] = me->history[used].gen.id;
  for (uint32_t i = 0; i < GEN_DISCARDED && used < GEN_DISCARDED; i++) {
    uint64_t id = me->discarded.ids[i];
    enum gen_fate fate = gen_discarded_fate (&me->discarded, id);

    /* After promote --force, a discarded generation is in the history again. */
    if (fate == GEN_VALID || has_id (me, id))
      continue;
    if (fate == GEN_LOST && next.same_data) {
      if (++used == GEN_DISCARDED)
        break;
      next.same_data = false;
    }
    next.ids[used++] = id;
  }
  return next;
}

/* --- failed copies ------------------------------------------------------ */

/* Returns what RECORD would be after a recovery. */
static struct gen_record
recovered (const struct gen_record *record)
{
  struct gen_record result = *record;

  if (gen_is_intact (record))
    result.data = DATA_CURRENT;
  return result;
}

bool
gen_would_prevail (const struct gen_record *me, const struct gen_record *peer)
{
  struct gen_record mine = recovered (me), theirs = recovered (peer);

  if (!gen_is_intact (me))
    return false;
  switch (gen_decide (&mine, &theirs)) {
  case GEN_SYNC:
  case GEN_ADOPT_MINE:
  case GEN_ADOPT_PEER:
  case GEN_CREATE_MINE:
  case GEN_SOURCE: return true;
  case GEN_DIVERGED: return !gen_can_discard (&mine, &theirs);
  default: return false;
  }
}

/* If a resync from PEER is possible, it is preferred: that disk has not failed.
 * Otherwise the copies are judged as if both machines had lost power.
 */
bool
gen_can_recover (const struct gen_record *me, const struct gen_record *peer)
{
  enum gen_verdict now = gen_decide (me, peer);

  if (now == GEN_DIVERGED ? gen_can_discard (me, peer)
                          : now != GEN_REFUSE_STALE)
    return false;
  return gen_would_prevail (me, peer);
}

/* Ranks a copy by how much of a volume it is, regardless of its age. */
static unsigned
completeness (const struct gen_record *record)
{
  if (record->history_count == 0)
    return 0;
  return record->data == DATA_SYNCING ? 1 : 2;
}

/* If neither copy can resync the other: is A a better choice than B?  False in
 * both directions if nothing is known against either copy.
 */
static bool
is_better (const struct gen_record *a, const struct gen_record *b)
{
  if (completeness (a) != completeness (b))
    return completeness (a) > completeness (b);
  /* Each branch of a fork counts its own epochs, so they cannot be compared. */
  if (gen_loses_fork (a, b) || gen_loses_fork (b, a))
    return gen_loses_fork (b, a);
  if (gen_current (a).epoch != gen_current (b).epoch)
    return gen_current (a).epoch > gen_current (b).epoch;
  return recovered (a).data == DATA_CURRENT &&
    recovered (b).data != DATA_CURRENT;
}

/* --- what a refusal means to the user of this node ---------------------- */

static enum reason
data_refusal (const struct gen_record *me, const struct gen_record *peer)
{
  if (me->data == DATA_BLANK && me->has_data && peer->data == DATA_BLANK &&
      peer->has_data)
    return REASON_BLANK_BOTH_HAVE_DATA;
  if (me->data == DATA_BLANK && me->has_data)
    return REASON_BLANK_HERE_HAS_DATA;
  return REASON_BLANK_THERE_HAS_DATA;
}

static enum reason
blank_refusal (const struct gen_record *me)
{
  if (me->data == DATA_BLANK)
    return REASON_BLANK_HERE_NOT_CHOSEN;
  return REASON_BLANK_THERE_NOT_CHOSEN;
}

static enum reason
stale_refusal (const struct gen_record *me, const struct gen_record *peer)
{
  if (me->outdated && peer->outdated)
    return REASON_DISCARDED_BOTH;
  if (is_older (peer, me))
    return REASON_DISCARDED_FOR_OLDER;
  if (is_older (me, peer))
    return REASON_OLDER_THAN_DISCARDED;
  return is_better (peer, me) ? REASON_NO_WHOLE_THERE : REASON_NO_WHOLE_HERE;
}

enum reason
gen_refusal (enum gen_verdict verdict, const struct gen_record *me,
             const struct gen_record *peer)
{
  switch (verdict) {
  case GEN_REFUSE_DATA: return data_refusal (me, peer);
  case GEN_REFUSE_BLANK: return blank_refusal (me);
  case GEN_REFUSE_STALE: return stale_refusal (me, peer);
  case GEN_REFUSE_VOLUME: return REASON_OTHER_VOLUME;
  case GEN_REFUSE_REGION: return REASON_OTHER_REGION;
  case GEN_REFUSE_SIZE: return REASON_OTHER_SIZE;
  case GEN_REFUSE_NODE:
    if (me->peer != 0 && me->peer != peer->node)
      return REASON_OTHER_PEER_HERE;
    return REASON_OTHER_PEER_THERE;
  case GEN_REFUSE_ARBITER: return REASON_OTHER_ARBITER;
  case GEN_REFUSE_DURABILITY: return REASON_OTHER_DURABILITY;
  default: return REASON_OWN_ID;
  }
}
