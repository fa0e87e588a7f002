/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * move-keeper.c: repairs the copy that stays, before the other one moves.
 *
 * At the end of a move, the keeper has the only current copy, and resyncs the
 * new one.  A bad sector that nobody has noticed would then be lost on both.
 * So the keeper first reads and checks its data.  If that fails, a verify
 * repairs the sector from the leaving copy.
 */
#include "base/clock.h"
#include "move.h"
#include "spares.h"
#include "duetctl/host/compare.h"

enum {
  PART_MS = 30000, /* well within the time limit of a call */
};

bool
move_keeper_scan (const struct cluster *cluster, const char *key,
                  uint64_t *offset)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);

  if (!entry->exists)
    return fail_with (false, "the volume has changed meanwhile: duetctl list.");
  CLEANUP_FREE char *file = view_own_file (cluster, entry, entry->name);

  return file != NULL && copy_files_scan (file, offset, clock_ms () + PART_MS);
}

/* Also returns false if the keeper's release cannot do this step. */
static bool
reads_all (const struct cluster *cluster, const char *key,
           const struct conf_node *keeper, bool (*may_continue) (void *),
           void *opaque)
{
  for (struct request_scan scan = {}; scan.offset != INT64_MAX;) {
    if (!may_continue (opaque))
      return false;
    complain_silence (true);
    bool answers = calls_ask (
      cluster->pair, keeper,
      &(struct request){ REQ_SCAN, .key = key, .offset = scan.offset },
      AS (request_scan, &scan));

    complain_silence (false);
    if (!answers)
      return false;
  }
  return true;
}

bool
move_keeper_repair (const struct cluster *cluster,
                    const struct queue_claim *claim,
                    const struct conf_node *keeper, const char *own_control,
                    const char *keeper_control,
                    bool (*may_continue) (void *opaque), void *opaque)
{
  const char *name = claim->name;

  queue_claim_report (claim, "%s: reading the copy that stays on %s", name,
                      keeper->name);
  if (reads_all (cluster, claim->key, keeper, may_continue, opaque))
    return true;
  if (!may_continue (opaque))
    return false;
  queue_claim_report (
    claim,
    "%s: %s has not read all its data, so the copies are compared and "
    "repaired",
    name, keeper->name);
  if (compare_copies (name, own_control, keeper_control).is_complete)
    return true;
  return fail_advising (
    false, ADVISE ({ ADVICE_VERIFY, name }),
    "%s: the copy on %s may have blocks that cannot be read.", name,
    keeper->name);
}
