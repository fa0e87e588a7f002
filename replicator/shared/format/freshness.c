/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * freshness.c: which copy is kept if one of them was restored or changed.
 *
 * A generation does not prove that a copy is fresh.  A restored node that
 * starts without its peer creates a new generation on top of old data, and its
 * history then looks like the newer one.  So the verdict of gen_decide is
 * checked here.  A copy is doubtful
 *
 *   - if its write counter is lower than the peer remembers;
 *   - if it is solo in a generation that has ended in the peer's history;
 *   - if it has forgotten the generation in which its peer has resigned;
 *   - or if another program may have changed its data.
 *
 * A doubtful copy replaces a complete one only after a command.  If no client
 * has written to the doubtful copy, it is given up.  Otherwise both are kept.
 *
 * If both copies may have been changed, as after moving both data files, only
 * one whose content proves the change is doubtful.
 *
 * Pure: values in, results out.
 */
#include "freshness.h"

/* A node that may have missed flushed writes reports the counter 0.  A failed
 * node reports another counter than its own.
 */
static bool
is_behind (const struct freshness_copy *copy,
           const struct freshness_copy *other)
{
  const struct gen_record *record = copy->record;

  if (record->data != DATA_CURRENT || other->record->peer != record->node ||
      (copy->counter == 0 && record->possibly_outdated))
    return false;
  return copy->counter < other->remembered;
}

/* Only a solo node itself can end its generation. */
static bool
has_forgotten_join (const struct gen_record *copy,
                    const struct gen_record *other)
{
  return !copy->both && gen_joined_since (other, gen_current (copy));
}

/* This also shows the restore of a node that reports no counter. */
static bool
has_forgotten_resignation (const struct gen_record *copy,
                           const struct gen_record *other)
{
  return other->outdated && other->both && !copy->outdated &&
    gen_knows (other, gen_current (copy)) &&
    !gen_knows (copy, gen_current (other));
}

bool
freshness_is_doubtful (const struct freshness_copy *copy,
                       const struct freshness_copy *other)
{
  return copy->record->doubt.changed || is_behind (copy, other) ||
    has_forgotten_join (copy->record, other->record) ||
    has_forgotten_resignation (copy->record, other->record);
}

/* Has no client written to COPY in a generation that OTHER has missed? */
static bool
is_unwritten (const struct gen_record *copy, const struct gen_record *other)
{
  uint32_t count = copy->doubt.unwritten > copy->idle ? copy->doubt.unwritten
                                                      : copy->idle;

  return count < copy->history_count &&
    gen_holds (other, copy->history[count].gen);
}

/* May a client have written to COPY in a generation that OTHER knows, after
 * OTHER got that generation?  Such a write changes the generation's session.
 */
static bool
is_written_again (const struct gen_record *copy, const struct gen_record *other)
{
  uint32_t mine = gen_fork (copy, other), theirs = gen_fork (other, copy);

  return copy->doubt.written &&
    (mine == copy->history_count || theirs == other->history_count ||
     copy->history[mine].session != other->history[theirs].session);
}

/* Is there a choice between COPY and OTHER?  VERDICT is that of COPY's node. */
static bool
is_open (const struct gen_record *copy, const struct gen_record *other,
         enum gen_verdict verdict)
{
  if (copy->data != DATA_CURRENT ||
      (other->data != DATA_CURRENT && !gen_is_intact (other)))
    return false;
  if (copy->doubt.given_up || other->doubt.given_up ||
      gen_is_forced (copy, other))
    return false;
  switch (verdict) {
  case GEN_SOURCE:
  case GEN_TARGET:
  case GEN_DIVERGED: return true;
  /* A restore is found when the nodes reconcile (write-counter.c). */
  case GEN_SYNC: return copy->doubt.changed;
  case GEN_ADOPT_MINE:
  case GEN_ADOPT_PEER: return copy->doubt.changed && other->doubt.changed;
  /* OTHER has resigned for a pause, in a generation that COPY has forgotten. */
  case GEN_REFUSE_STALE: return other->outdated && other->both;
  default: return false;
  }
}

/* Returns the result for the node of COPY, if that copy is doubtful. */
static enum freshness
judge (const struct freshness_copy *copy, const struct freshness_copy *other)
{
  const struct gen_record *mine = copy->record, *theirs = other->record;
  enum gen_verdict verdict = gen_decide (mine, theirs);

  if (!freshness_is_doubtful (copy, other) || !is_open (mine, theirs, verdict))
    return FRESHNESS_BY_HISTORY;
  if (is_written_again (mine, theirs))
    return FRESHNESS_KEEP_BOTH;
  if (verdict == GEN_TARGET)
    return FRESHNESS_BY_HISTORY;
  return is_unwritten (mine, theirs) && !freshness_is_doubtful (other, copy)
    ? FRESHNESS_KEEP_PEERS
    : FRESHNESS_KEEP_BOTH;
}

/* Is the change of COPY proven, and do both nodes take that into account? */
static bool
is_proven (const struct freshness_copy *copy,
           const struct freshness_copy *other)
{
  return copy->record->doubt.proven && !copy->ignores_proof &&
    !other->ignores_proof;
}

enum freshness
freshness_decide (const struct freshness_copy *me,
                  const struct freshness_copy *peer)
{
  enum freshness mine = judge (me, peer), theirs = judge (peer, me);

  if (me->record->doubt.changed && peer->record->doubt.changed) {
    mine = is_proven (me, peer) ? mine : FRESHNESS_BY_HISTORY;
    theirs = is_proven (peer, me) ? theirs : FRESHNESS_BY_HISTORY;
  }
  if (mine == FRESHNESS_KEEP_BOTH || theirs == FRESHNESS_KEEP_BOTH)
    return FRESHNESS_KEEP_BOTH;
  return theirs == FRESHNESS_KEEP_PEERS ? FRESHNESS_KEEP_MINE : mine;
}
