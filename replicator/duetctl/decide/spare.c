/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * spare.c: a copy stays while it may have something that the others lack.
 */
#include "spare.h"

/* A resync has overwritten these copies, or has never completed them. */
static bool
is_incomplete (const struct gen_record *record)
{
  return record->history_count == 0 || record->data == DATA_SYNCING;
}

/* A node reports only durable values of its counter.  So a keeper with a lower
 * one than its peer remembers was restored.  The counters may miss the last
 * writes, but the regions of these writes are still dirty.
 */
bool
spare_is_ahead (const struct spare_metadata *spare,
                const struct spare_keeper *keeper)
{
  if (is_incomplete (&spare->record))
    return false;
  if (keeper->is_unconfirmed &&
      (spare->has_dirty_regions || keeper->counter == META_UNKNOWN))
    return true;
  return keeper->node == spare->record.peer &&
    spare->count.peer != META_UNKNOWN && keeper->counter < spare->count.peer;
}

static bool
is_among (uint64_t id, const uint64_t *ids, uint32_t count)
{
  for (uint32_t i = 0; i < count; i++)
    if (ids[i] == id)
      return true;
  return false;
}

/* The peer may not have adopted the newest generation.  That is harmless if no
 * client was answered in it.
 */
bool
spare_has_forked (const struct gen_record *spare, const uint64_t *history,
                  uint32_t count)
{
  if (is_incomplete (spare) ||
      is_among (spare->history[0].gen.id, history, count))
    return false;
  return spare->answered || spare->history_count < 2 ||
    !gen_keeps_both (spare->history[0].kind) ||
    !is_among (spare->history[1].gen.id, history, count);
}

bool
spare_misses_promotion (const struct gen_record *spare, uint64_t forced)
{
  for (uint32_t i = 0; i < spare->history_count; i++)
    if (spare->history[i].gen.id == forced)
      return false;
  return forced != 0 && !is_incomplete (spare);
}

bool
spare_may_read (const struct spare_metadata *spare, uint64_t offset,
                uint64_t length)
{
  uint64_t end = offset + length;

  for (uint32_t i = 0; i < spare->unreadable.count; i++) {
    const struct meta_range *bad = &spare->unreadable.ranges[i];

    if (bad->offset <= offset && offset < bad->offset + bad->length)
      offset = bad->offset + bad->length;
  }
  return offset < end && offset < spare->record.size;
}

/* ------------------------------------------------------------------ verdict */

/* A move sends the metadata last.  So files with metadata are a whole copy.  If
 * the volume was given up, or no node serves it, even a part of a copy may be
 * all that is left.
 */
static enum spare_verdict
decide_incoming (const struct spare_facts *facts)
{
  if (facts->is_expected)
    return SPARE_IN_USE;
  if (facts->is_empty || facts->is_erased)
    return SPARE_DELETE;
  if (!facts->has_metadata && !facts->is_import && facts->lacks_source)
    return SPARE_AWAITS_COPIES;
  if (!facts->has_metadata && (facts->is_import || facts->is_in_record))
    return SPARE_DELETE;
  if (!facts->is_in_record)
    return SPARE_VOLUME_GONE;
  if (facts->has_own_writes)
    return SPARE_OWN_WRITES;
  return facts->has_two_copies || facts->is_in_the_way ? SPARE_DELETE
                                                       : SPARE_AWAITS_COPIES;
}

enum spare_verdict
spare_decide (const struct spare_facts *facts)
{
  if (facts->kind == SPARE_INCOMING)
    return decide_incoming (facts);
  if (facts->kind == SPARE_NAMED && facts->is_in_record)
    return SPARE_IN_USE;
  /* After an interrupted rename, the metadata of a current copy can be here
   * without its data.
   */
  if (facts->is_returning)
    return SPARE_AWAITS_NAME;
  if (facts->is_empty || facts->is_erased)
    return SPARE_DELETE;
  if (!facts->is_in_record)
    return SPARE_VOLUME_GONE;
  if (!facts->has_metadata)
    return SPARE_DAMAGED;
  if (facts->has_own_writes)
    return SPARE_OWN_WRITES;
  if (!facts->is_answered)
    return SPARE_AWAITS_ANSWER;
  if (facts->has_own_snapshots)
    return SPARE_OWN_SNAPSHOTS;
  if (facts->comparison == SPARE_DIFFERENT)
    return SPARE_COPIES_DIFFER;
  /* A comparison repairs each block that one current copy can read. */
  if (facts->has_own_blocks)
    return facts->has_two_copies && facts->comparison == SPARE_NOT_COMPARED
      ? SPARE_AWAITS_COMPARISON
      : SPARE_OWN_BLOCKS;
  if (!facts->has_two_copies)
    return facts->is_in_the_way ? SPARE_DELETE : SPARE_AWAITS_COPIES;
  return facts->comparison == SPARE_EQUAL ? SPARE_DELETE
                                          : SPARE_AWAITS_COMPARISON;
}
